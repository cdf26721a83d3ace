/* How the page shows a finding's advice. */
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/printed.h"
#include "weaved/http/page.h"

TEST(commands_are_code_and_stay_text)
{
	static const char *const rows[][2] = {
	    {"see weavectl ip owners",
		"see <code>weavectl ip owners</code></span>"},
	    {"weavectl test shows it. Run weavectl leave, or not",
		"<code>weavectl test</code> shows it. Run <code>weavectl leave</code>, or"},
	    {"run: modprobe x; tee <b>",
		"run: <code>modprobe x; tee &#60;b&#62;</code>"},
	    {"run \"ip rule\", too", "&#34;<code>ip rule</code>&#34;, too"},
	    {"restart weaved", "\">restart weaved</span>"}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		struct ctl_finding row = {.cause = CAUSE_ALONE, .warning = 1};
		struct report report = {0};

		strlcpy(row.advice, rows[i][0], sizeof(row.advice));
		sample_add(&report, CTL_FINDING, &row, sizeof(row));
		capture_begin();
		capture_end(page_print(&report, stdout));
		CHECK_HAS(printed.out, rows[i][1]);
		CHECK_LACKS(printed.out, ">Pods<");
		report_free(&report);
	}
}
