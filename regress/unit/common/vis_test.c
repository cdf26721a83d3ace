/* Encoded text never exceeds its buffer, whatever the input and its length. */
#include <string.h>

#include "common/vis.h"
#include "regress/lib/test.h"

#define CAPACITY 16

TEST(encoded_text_stays_in_buffer)
{
	static const char *const texts[] = {
	    "a", "\1", "\xe4", "\xc3\xa4", "\n", "\\"};
	char text[2 * CAPACITY + 1], out[CAPACITY + 1];

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		for (size_t n = 0; n <= CAPACITY; n++)
			for (size_t size = 1; size <= CAPACITY; size++) {
				text[0] = '\0';
				for (size_t j = 0; j < n; j++)
					strlcat(text, texts[i], sizeof(text));
				memset(out, '#', sizeof(out));
				encode_text(out, size, text,
				    VIS_CSTYLE | VIS_NL | VIS_TAB);
				ATF_REQUIRE_EQ_MSG('#', out[size],
				    "case %zu, %zu times, into %zu", i, n,
				    size);
				ATF_CHECK(memchr(out, '\0', size) != NULL);
			}
	encode_text(
	    out, sizeof(out), "a\nb\033", VIS_CSTYLE | VIS_NL | VIS_OCTAL);
	ATF_CHECK_STREQ("a\\nb\\033", out);
}
