/* The distance between a mistyped word and a known one. */
#include <stdint.h>

#include "common/output/spelling.h"
#include "regress/lib/test.h"

TEST(words_beyond_32_characters_resemble_nothing)
{
	const char *const too_long = "abcdefghijklmnopqrstuvwxyz0123456";

	ATF_CHECK_EQ(1, edit_distance(too_long + 1, too_long + 2));
	ATF_CHECK_EQ(1, edit_distance(too_long + 2, too_long + 1));
	ATF_CHECK_EQ(SIZE_MAX, edit_distance(too_long, too_long + 1));
	ATF_CHECK_EQ(SIZE_MAX, edit_distance(too_long + 1, too_long));
}
