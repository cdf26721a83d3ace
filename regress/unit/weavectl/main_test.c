/* How the real program treats -h and wrong words. It reaches no daemon. */
#include <sys/wait.h>
#include <stdio.h>
#include <stdlib.h>

#include "regress/lib/test.h"
#include "weavectl/client/call.h"

#define LONG "0123456789012345678901234567890123456789012345678"

TEST(h_asks_for_help_unless_it_gives_a_name)
{
	static const struct {
		const char *arguments, *output;
		int status;
	} rows[] = {{"", "usage: weavectl", EXIT_DONE},
	    {"dns list -h", "usage: weavectl dns list\n", EXIT_DONE},
	    {"dns list -h x", "usage: weavectl dns list\n", EXIT_DONE},
	    {"dns add x --help", "example: weavectl dns add", EXIT_DONE},
	    {"dns add -h", "example: weavectl dns add", EXIT_DONE},
	    {"dns add x y", "weavectl: ", EXIT_FAILED},
	    {"dns add -h x", "POD is missing", EXIT_USAGE},
	    {"ip expose -h x wrong", "wrong is not an", EXIT_USAGE},
	    {"dance -h x", "unknown command: dance", EXIT_USAGE},
	    {"--jsno status", "did you mean --json?", EXIT_USAGE},
	    {"status --jsno", "did you mean --json?", EXIT_USAGE},
	    {"password stage --genrate", "did you mean --generate?",
		EXIT_USAGE},
	    {"--dance", "unknown option: --dance", EXIT_USAGE},
	    {"dns list x", "weavectl: ", EXIT_USAGE},
	    {"help weaved1_" LONG, "paste it at the prompt\n", EXIT_USAGE}};

	setenv("WEAVED_CONTROL", "no-socket", 1);
	for (size_t i = 0; i < NROWS(rows); i++) {
		char command[256], output[4096];
		FILE *program;
		int status;

		snprintf(command, sizeof(command),
		    "\"$WEAVED_BUILDDIR\"/weavectl -s no-socket %s 2>&1",
		    rows[i].arguments);
		ATF_REQUIRE((program = popen(command, "r")) != NULL);
		output[fread(output, 1, sizeof(output) - 1, program)] = '\0';
		status = pclose(program);
		ATF_CHECK_MSG(
		    WIFEXITED(status) && WEXITSTATUS(status) == rows[i].status,
		    "%s: %d", rows[i].arguments, status);
		CHECK_HAS(output, rows[i].output);
		CHECK_LACKS(output, "0123456789");
	}
}
