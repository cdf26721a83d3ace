/* What a terminal gets. The tests make up the rows. */
#include <stdlib.h>
#include <string.h>

#include "common/ctl_policy.h"
#include "common/output/output.h"
#include "common/output/table.h"
#include "common/output/text.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/golden.h"
#include "regress/lib/test.h"

#define ADD(type, name, ...) \
	sample_add(          \
	    &report, (type), &(struct name){__VA_ARGS__}, sizeof(struct name))

static struct report report;
static char *text;
static size_t len;

static FILE *
begin(void)
{
	FILE *out;

	free(text);
	ATF_REQUIRE((out = open_memstream(&text, &len)) != NULL);
	return out;
}

TEST(terminal_views_match_golden_files)
{
	static const enum output_view views[] = {OUTPUT_STATUS,
	    OUTPUT_CONNECTIONS, OUTPUT_PEERS, OUTPUT_TARGETS, OUTPUT_KEYS,
	    OUTPUT_IPAM, OUTPUT_ADDRESSES, OUTPUT_MESH};
	FILE *out = begin();

	setenv("NO_COLOR", "1", 1);
	sample_report(&report, 3);
	ADD(CTL_PEER_CONNECTION, ctl_peer_connection, SAMPLE_NAME(2),
	    "a\tb\033[2J", "10.0.0.2:6783", 1, 1);
	ADD(CTL_RTT, ctl_rtt, SAMPLE_NAME(2), 280000, 25);
	ADD(CTL_PATH, ctl_path, SAMPLE_NAME(3), SAMPLE_NAME(2),
	    .kind = CTL_PATH_SEALED, .nickname = "host3",
	    .via_nickname = "host2");
	ADD(CTL_TARGET, ctl_target, "10.0.0.4");
	ADD(CTL_IPAM, ctl_ipam, CTL_IPAM_READY, .total = 65536);
	ADD(CTL_ADDRESS, ctl_address, "netns:4026534631@e0406f93", 0x0a200001,
	    12);
	ADD(CTL_ADDRESS, ctl_address, "printer", 0x0a200002, 12);
	ADD(CTL_PORT, ctl_port, .id = "netns:4026534631@e0406f93",
	    .name = "blue");
	for (size_t i = 0; i < sizeof(views) / sizeof(views[0]); i++) {
		fputs(i == 0 ? "" : "----\n", out);
		output_terminal(&report, views[i], out);
	}
	fclose(out);
	golden_check("terminal.txt", text);
	report.verbose = true;
	ADD(CTL_RANGES, ctl_ranges, 1);
	output_terminal(&report, OUTPUT_STATUS, out = begin());
	fclose(out);
	ATF_CHECK(strstr(text, "Offloads:") != NULL);
	ATF_CHECK(strstr(text, ", host ranges on\n") != NULL);
	report_free(&report);
}

TEST(nickname_lists_are_formatted)
{
	static const char *const texts[][2] = {
	    {"5a:00:00:00:00:01(a) and 5a:00:00:00:00:02(b)", "a and b"},
	    {"the MAC 5a:00:00:00:00:01 (a)"}, {"5a:00:00:00:00:01(a"},
	    {"5a:00:00:00:00:01()"}, {"5a:00:00:00:00:01("},
	    {"5a:00:00:00:00:0x(a)"}, {""}};
	char buf[TEXT_CLEAN_MAX];

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		ATF_CHECK_STREQ(texts[i][texts[i][1] != NULL],
		    text_nicknames(texts[i][0], buf));
}

static void
check_table(const char *wanted)
{
	struct table table;
	FILE *out = begin(), *cells = table_begin(&table, "A\tB", out);

	table_paint(TABLE_RED, "gone", cells);
	fprintf(cells, "\tx\n%060d\ty\n", 0);
	table_end(&table);
	fclose(out);
	ATF_CHECK_MSG(strncmp(text, wanted, strlen(wanted)) == 0, "%s", text);
	ATF_CHECK(strstr(text, "00  y\n") != NULL);
}

/* Neither a colour nor a very long cell widens a column. */
TEST(colours_do_not_widen_columns)
{
	setenv("NO_COLOR", "", 1);
	setenv("TERM", "xterm", 1);
	check_table("\033[1mA     B\033[m\n\033[31mgone\033[m  x\n");
	setenv("TERM", "dumb", 1);
	check_table("A     B\ngone  x\n");
	setenv("TERM", "xterm", 1);
	setenv("NO_COLOR", "1", 1);
	check_table("A     B\ngone  x\n");
}

TEST(failed_connection_is_named_by_its_path)
{
	FILE *out = begin();

	ADD(CTL_CONNECTION, ctl_connection, CTL_FAILED, .address = "192.0.2.3",
	    .peer = SAMPLE_NAME(3), .retry_in = CTL_NEVER);
	ADD(CTL_PATH, ctl_path, SAMPLE_NAME(3), .nickname = "host3");
	output_terminal(&report, OUTPUT_CONNECTIONS, out);
	fclose(out);
	ATF_CHECK_MSG(strstr(text, "host3  <- 192.0.2.3") != NULL, "%s", text);
	ATF_CHECK_MSG(strstr(text, "next try") == NULL, "%s", text);
	report_free(&report);
}

TEST(connection_without_a_path_mentions_none)
{
	FILE *out = begin();
	char *without;

	ADD(CTL_CONNECTION, ctl_connection, CTL_PENDING, .has_peer = 1,
	    .address = "192.0.2.3", .peer = SAMPLE_NAME(3));
	output_terminal(&report, OUTPUT_CONNECTIONS, out);
	output_text(&report, OUTPUT_CONNECTIONS, out);
	fclose(out);
	ATF_REQUIRE((without = strdup(text)) != NULL);
	ADD(CTL_PATH, ctl_path, SAMPLE_NAME(3), .kind = CTL_PATH_NONE,
	    .neighbour = 1);
	output_terminal(&report, OUTPUT_CONNECTIONS, out = begin());
	output_text(&report, OUTPUT_CONNECTIONS, out);
	fclose(out);
	ATF_CHECK_STREQ(without, text);
	free(without);
	report_free(&report);
}
