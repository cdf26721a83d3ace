/* How verdicts and denials are shown. The tests make up the rows. */
#include <jansson.h>
#include <string.h>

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

/* Prints the verdicts of a client without an address, and of its server. */
static void
print_ends(const char *client, enum ctl_verdict at_server)
{
	struct ctl_end_verdict row = {0, CTL_VERDICT_NO_POD};

	strlcpy(row.object, client, sizeof(row.object));
	sample_add(&report, CTL_END_VERDICT, &row, sizeof(row));
	ADD(CTL_END_VERDICT, ctl_end_verdict, 1, at_server,
	    at_server == CTL_VERDICT_DENIED, 1, "a/server", "p");
	print(output_verdicts_text, output_verdicts_json);
	report = (struct report){0};
}

TEST(hints_stand_only_at_the_end_that_they_concern)
{
	print_ends("a/client", CTL_VERDICT_NO_POD);
	ATF_CHECK(
	    SHOWS("^  to .*for a service") && !SHOWS("^  from .*service"));
	ATF_CHECK(!SHOWS("kubelet"));
	ADD(CTL_DOMAIN_RULE, ctl_decider, 0, 1, .policy = "p");
	print_ends("a/client", CTL_VERDICT_NO_POD);
	ATF_CHECK(!SHOWS("for a service"));
	print_ends("a/client", CTL_VERDICT_REFUSED);
	ATF_CHECK(SHOWS("kubelet"));

	ADD(CTL_DECIDER, ctl_decider, 1, 1, .action = CTL_DENY, .policy = "p");
	print_ends("192.0.2.1", CTL_VERDICT_DENIED);
	ATF_CHECK(SHOWS("^refused$") && !SHOWS("kubelet"));
	ATF_CHECK(!SHOWS("^  from .* by ") && !SHOWS("rule 1.*rule 1"));
}

TEST(each_denial_has_its_own_side_rule_and_notes)
{
	ADD(CTL_DENIAL, ctl_denial, 1, .refused_by = CTL_DENIED_BY_INGRESS,
	    .client = "a/b", .server = "a/c");
	ADD(CTL_DECIDER, ctl_decider, 0, 2, .action = CTL_DENY, .policy = "p");
	ADD(CTL_POLICY_NOTE, ctl_policy_note, 2, CTL_NOTE_DNS, "foreign");
	ADD(CTL_POLICY_NOTE, ctl_policy_note, 3, CTL_NOTE_ISOLATED, "foreign");
	ADD(CTL_POLICY_NOTE, ctl_policy_note, 0, CTL_NOTE_ISOLATED, "a/lock");
	ADD(CTL_POLICY_NOTE, ctl_policy_note, 0, CTL_NOTE_DNS, "expired");
	ADD(CTL_POLICY_NOTE, ctl_policy_note, 1, CTL_NOTE_NAME, "db.example");
	print(output_denials_text, output_denials_json);
	ATF_CHECK(SHOWS("refused by ingress policies of the server$"));
	ATF_CHECK(SHOWS("denied by egress rule 2") && SHOWS("^    expired$"));
	ATF_CHECK(!SHOWS("foreign") && !SHOWS("isolated by (db|expired)"));
}
