/* etc/plugin_flows_test expects the same lines of "kubectl weave". */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"
#include "weavectl/command.h"

TEST(trial_is_printed_as_by_the_plugin)
{
	json_t *answer =
	    json_load_file(vectors_path("regress/golden/trial.json"), 0, NULL);
	FILE *patterns =
	    fopen(vectors_path("regress/golden/trial.patterns"), "r");
	char pattern[256];

	ATF_REQUIRE(answer != NULL && patterns != NULL);
	ATF_REQUIRE(freopen("out", "w", stdout) != NULL);
	ATF_CHECK_EQ(1, flows_print_trial(answer));
	fflush(stdout);
	while (fgets(pattern, sizeof(pattern), patterns) != NULL) {
		pattern[strcspn(pattern, "\n")] = '\0';
		ATF_CHECK_MSG(
		    atf_utils_grep_file("%s", "out", pattern), "%s", pattern);
	}
	fclose(patterns);
	json_decref(answer);
}

/* Prints this answer to the file "out", and returns the exit status. */
static int
print_trial(const char *text)
{
	json_t *answer = json_loads(text, 0, NULL);
	int status;

	ATF_REQUIRE(answer != NULL && freopen("out", "w", stdout) != NULL);
	status = flows_print_trial(answer);
	fflush(stdout);
	json_decref(answer);
	return status;
}

TEST(omitted_flows_or_unlisted_pods_make_a_trial_uncertain)
{
	ATF_CHECK_EQ(EXIT_DONE, print_trial("{\"Passing\": 1}"));
	ATF_CHECK(print_trial("{\"Passing\": 1, \"Omitted\": 4}") != EXIT_DONE);
	ATF_CHECK(atf_utils_grep_file("4 flows were left out", "out"));
	ATF_CHECK(print_trial("{\"Passing\": 1, \"Waiting\": 1}") != EXIT_DONE);
	ATF_CHECK(atf_utils_grep_file("does not list yet", "out"));
}

TEST(each_known_culprit_of_losses_is_named_once)
{
	print_trial("{\"Lost\": 3, \"Losses\": "
		    "[{\"By\": \"a/b\"}, {}, {\"By\": \"a/b\"}]}");
	ATF_CHECK(atf_utils_grep_file("ago; a/b has too many flows$", "out"));
}

TEST(refusal_shows_a_port_range_and_a_side_without_policies)
{
	print_trial(
	    "{\"Flows\": [{\"Port\": 80, \"EndPort\": 90, \"Protocol\": "
	    "\"tcp\", \"IsolatedBy\": {\"Egress\": []}}]}");
	ATF_CHECK(atf_utils_grep_file("80-90/tcp", "out"));
	ATF_CHECK(atf_utils_grep_file("no egress rule allows it$", "out"));
}
