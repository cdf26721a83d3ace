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
