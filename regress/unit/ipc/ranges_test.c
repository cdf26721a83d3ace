/* The table of host-ranges, as people write it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/addr.h"
#include "regress/lib/test.h"
#include "weaved/ipc/ranges.h"

#define KEY "EAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA" /* first byte 16 */
#define ZERO "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
#define HOST(n) " 00:00:00:00:00:0" #n " " KEY
#define LAST "\n10.32.9.0/24" HOST(9)

static struct ranges table;

static void
parse(const char *text)
{
	free(table.list);
	ATF_REQUIRE(ranges_parse(&table, text, strlen(text)));
}

static uint64_t
owner(const char *text)
{
	const struct host_range *range;
	uint32_t addr;

	ATF_REQUIRE(ipv4_parse(text, &addr));
	range = ranges_find(&table, addr);
	return range == NULL ? 0 : range->peer;
}

TEST(common_file_styles_parse)
{
	static const char *const texts[] = {
	    "10.32.1.0/24" HOST(1),
	    "\xef\xbb\xbf"
	    "10.32.1.0/24" HOST(1) "\r\n\r\n",
	    "# hosts\n\n \t10.32.1.0/24\t" HOST(1) "=  # with padding\n",
	    "10.32.1.0/24" HOST(1) "\n10.32.2.0/24\n10.32.1.0/24" HOST(1) "#\n",
	};
	uint8_t key[CTL_HOST_KEY_LEN] = {16};

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		parse(texts[i]);
		ATF_REQUIRE_MSG(table.n == 1 && table.malformed == 0 &&
			table.overlapping == 0,
		    "%s", texts[i]);
		ATF_CHECK(owner("10.32.1.0") == 1 && owner("10.32.1.255") == 1);
		ATF_CHECK(owner("10.32.0.255") == 0 && owner("10.32.2.0") == 0);
	}
	ATF_CHECK(range_is_of(table.list, 1, key));
	ATF_CHECK(!range_is_of(table.list, 2, key));
	key[CTL_HOST_KEY_LEN - 1] = 1;
	ATF_CHECK(!range_is_of(table.list, 1, key));
	parse("");
	ATF_CHECK_EQ(0, owner("10.32.1.0"));
}

TEST(no_line_is_lost_silently)
{
	parse("10.32.1.0/24" HOST(1) " # a\r10.32.2.0/24" HOST(2) " # b\r");
	ATF_CHECK(table.n == 2 && table.malformed == 0);
	parse(
	    "\r\n10.32.1.0/24" HOST(1) " # host110.32.2.0/24" HOST(2) " # b\n");
	ATF_CHECK(table.n == 1 && table.malformed == 2);
	parse("10.32.1.0/24" HOST(1) " # was a /23\n#10.32.2.0/24" HOST(2));
	ATF_CHECK(table.n == 1 && table.malformed == 0);
	parse("10.32.1.0/24" HOST(1) " # was a /23 until May");
	ATF_CHECK(table.n == 1 && table.malformed == 0);
}

/* A bad line harms no other one. */
TEST(bad_line_harms_no_other)
{
	static const char *const lines[] = {"nonsense", "10.32.1.7/24" HOST(1),
	    "0.0.0.0/0" HOST(1), "0.0.0.0/8" HOST(1), "192.0.0.0/2" HOST(1),
	    "fd00::/64" HOST(1), "10.32.1.0/24 00:00:00:00:00:01",
	    "10.32.1.0/24" HOST(0), "10.32.1.0/24 host1 " KEY,
	    "10.32.1.0/24" HOST(1) " more", "10.32.1.0/24" HOST(1) "AAAA",
	    "10.32.1.0/24 00:00:00:00:00:01 EAAA",
	    "10.32.1.0/24 00:00:00:00:00:01 " ZERO};
	static const char nul[] = "10.32.1.0/24" HOST(1) "\0x" LAST;
	char text[512];

	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
		snprintf(text, sizeof(text), "\n%s" LAST, lines[i]);
		parse(text);
		ATF_CHECK_MSG(table.malformed == 2 && table.n == 1 &&
			owner("10.32.9.1") == 9,
		    "%s", lines[i]);
	}
	free(table.list);
	ATF_REQUIRE(ranges_parse(&table, nul, sizeof(nul) - 1));
	ATF_CHECK(table.malformed == 1 && table.n == 1);
}

TEST(overlapping_lines_are_dropped)
{
	static const char *const texts[] = {
	    "10.32.1.0/24" HOST(1) "\n10.32.1.0/24" HOST(2) LAST,
	    "10.32.1.0/24" HOST(1) "\n10.32.1.0/24" LAST,
	    "10.32.1.0/24" HOST(1) "\n10.32.1.0/25" HOST(1) LAST,
	    "10.32.1.0/24" HOST(1) "\n10.32.1.0/24 bad name" LAST,
	    "10.32.1.0/24" HOST(1) "\n10.32.1.255/32" HOST(1) LAST,
	    "10.32.3.0/24" HOST(1) "\n10.32.0.0/22" HOST(
		2) "\n10.32.1.0/24" HOST(3) LAST,
	};

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		parse(texts[i]);
		ATF_CHECK_MSG(table.overlapping == 1 && table.n == 1 &&
			owner("10.32.9.1") == 9,
		    "%s", texts[i]);
	}
}

TEST(too_many_ranges_are_refused)
{
	char *text;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	for (unsigned i = RANGES_MAX; i-- > 0;)
		fprintf(out, "10.%u.%u.0/24" HOST(1) "\n", i >> 8, i & 0xff);
	fflush(out);
	parse(text);
	ATF_CHECK(table.n == RANGES_MAX && owner("10.63.255.255") == 1);
	fputs("11.0.0.0/8", out);
	fclose(out);
	free(table.list);
	ATF_CHECK(!ranges_parse(&table, text, len));
	ATF_CHECK(table.n == 0 && table.list == NULL);
	free(text);
}
