/* How terminal, page and metrics show the paths to peers. */
#include <stdlib.h>
#include <string.h>

#include "common/output/output.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/test.h"
#include "weaved/http/metrics.h"
#include "weaved/http/page.h"

static char *text;

/* host2 is reached by TCP, and relays sealed frames to host3. */
static void
print_all(void)
{
	const struct ctl_path rows[] = {{.peer = SAMPLE_NAME(2),
					    .kind = CTL_PATH_TCP,
					    .cause = CAUSE_PATH_UDP,
					    .neighbour = 1,
					    .nickname = "host2"},
	    {.peer = SAMPLE_NAME(3),
		.via = SAMPLE_NAME(2),
		.kind = CTL_PATH_SEALED,
		.cause = CAUSE_PATH_BLOCKED,
		.mtu = 1356,
		.nickname = "host\"3",
		.via_nickname = "<b>\033",
		.why = "a <firewall>"},
	    {.peer = SAMPLE_NAME(8),
		.via = SAMPLE_NAME(2),
		.kind = CTL_PATH_READABLE,
		.cause = CAUSE_PATH_UNUSED,
		.nickname = "idle"},
	    {.peer = SAMPLE_NAME(9), .kind = 99, .nickname = "future"}};
	struct report report = {0};
	size_t len;
	FILE *out = open_memstream(&text, &len);

	ATF_REQUIRE(out != NULL);
	sample_report(&report, 3);
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		sample_add(&report, CTL_PATH, &rows[i], sizeof(rows[i]));
	output_text(&report, OUTPUT_CONNECTIONS, out);
	output_text(&report, OUTPUT_MESH, out);
	output_text(&report, OUTPUT_COMPLIANCE, out);
	output_json(&report, OUTPUT_MESH, out);
	metrics_print(&report, out);
	fputs("PAGE", out);
	page_print(&report, out);
	fclose(out);
	report_free(&report);
}

TEST(paths_appear_escaped_in_all_views)
{
	static const char *const wanted[] = {", by TCP\n",
	    " sealed      8a:3e:00:00:00:03(host\"3) mtu=1356, a <firewall>\n",
	    "\nhost2  by TCP  ", "\nhost3  sealed through <b>",
	    "relays can read the packets for 1 host\n",
	    "Packets for 1 more hosts pass through peers, which can read",
	    "Unicast packets for 1 more hosts are encrypted from end to end",
	    "\"Kind\": \"sealed\"", "weaved_paths{path=\"readable\"} 1\n",
	    "nickname=\"host\\\"3\",path=\"sealed\"} 1\n", "<td>by TCP",
	    "<td>sealed through &#60;b&#62;", ">a &#60;firewall&#62;"};

	print_all();
	for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]); i++)
		ATF_CHECK_MSG(strstr(text, wanted[i]) != NULL, "%s", wanted[i]);
	ATF_CHECK(strchr(text, '\033') == NULL);
	ATF_CHECK(strstr(strstr(text, "PAGE"), "<b>") == NULL);
	ATF_CHECK(strstr(text, "nickname=\"idle\"") == NULL);
	free(text);
}
