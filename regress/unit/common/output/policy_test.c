/* How verdicts and denials are shown. The tests make up the rows. */
#include <jansson.h>

#include "common/output/policy.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/test.h"

#define ADD(type, name, ...) \
	sample_add(          \
	    &report, (type), &(struct name){__VA_ARGS__}, sizeof(struct name))
#define SHOWS(pattern) atf_utils_grep_file("%s", "out", (pattern))

static struct report report;

/* Writes the text and the JSON of the report to the file "out". */
static void
print(void (*text)(const struct report *, FILE *),
    json_t *(*json)(const struct report *))
{
	FILE *out = fopen("out", "w");
	json_t *root = json(&report);

	ATF_REQUIRE(out != NULL);
	text(&report, out);
	json_dumpf(root, out, 0);
	fclose(out);
	json_decref(root);
	report_free(&report);
}

TEST(verdict_without_room_or_of_a_newer_daemon_is_a_refusal)
{
	static const uint32_t verdicts[] = {
	    CTL_VERDICT_NO_ROOM, CTL_VERDICT_MAX};

	for (size_t i = 0; i < 2; i++) {
		ADD(CTL_END_VERDICT, ctl_end_verdict, 1, verdicts[i]);
		print(output_verdicts_text, output_verdicts_json);
		ATF_CHECK(SHOWS("^refused$") && SHOWS("\"Allowed\": false"));
	}
}

TEST(rule_that_passes_has_not_decided)
{
	ADD(CTL_END_VERDICT, ctl_end_verdict, 1, CTL_VERDICT_ADMITTED);
	ADD(CTL_DECIDER, ctl_decider, 1, 3, .action = CTL_PASS, .policy = "p");
	ADD(CTL_DECIDER, ctl_decider, 1, 4, .action = CTL_ACCEPT,
	    .policy = "q");
	print(output_verdicts_text, output_verdicts_json);
	ATF_CHECK(SHOWS("^  to .* by ingress rule 4 of the cluster policy q"));
	ATF_CHECK(!SHOWS("^  to .*rule 3"));
	ATF_CHECK(SHOWS("passed on by ingress rule 3"));
	ATF_CHECK(SHOWS("\"Action\": \"Accept\""));
}

TEST(denial_names_the_servers_rule_and_only_isolating_policies)
{
	ADD(CTL_DENIAL, ctl_denial, 1, .client = "a/b", .server = "a/c");
	ADD(CTL_DECIDER, ctl_decider, 1, 2, .action = CTL_DENY, .policy = "p");
	ADD(CTL_POLICY_NOTE, ctl_policy_note, 1, CTL_NOTE_NAME, "db.example");
	ADD(CTL_POLICY_NOTE, ctl_policy_note, 1, CTL_NOTE_ISOLATED, "a/lock");
	print(output_denials_text, output_denials_json);
	ATF_CHECK(SHOWS("denied by ingress rule 2 of the cluster policy p"));
	ATF_CHECK(SHOWS(": \\[\"a/lock\"\\]"));
}
