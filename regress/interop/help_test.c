/* Each command line of the help of 0.5.0, against today's weavectl. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/hosts/releases.h"
#include "weavectl/parse.h"

#define ARGS_MAX 16

/* Returns the command that the line runs, with its first word cut to "len". */
static const struct command *
parse(const char *text, size_t len)
{
	char line[256], error[PARSE_ERROR_MAX], *args[ARGS_MAX] = {0};
	struct call call;
	size_t n = 0;

	strlcpy(line, text, sizeof(line));
	for (char *word = strtok(line, " \n"); word != NULL && n < ARGS_MAX - 1;
	    word = strtok(NULL, " \n"))
		args[n++] = word;
	if (n > 0 && strlen(args[0]) > len)
		args[0][len] = '\0';
	return n > 0 && parse_command(args, &call, error) && call.legacy_syntax
	    ? call.command
	    : NULL;
}

/*
 * The release prints an example for each command, and says for each beginning
 * of its first word whether that names the same command.
 */
TEST(examples_and_abbreviations_of_0_5_keep_their_meaning)
{
	char line[512], *example;
	size_t commands = 0, len;
	FILE *lines;

	snprintf(line, sizeof(line),
	    "old=%s/weavectl; $old -h | sed -nE 's/^  ([a-z][a-z-]*( [a-z][a-z-]*| --weave-net)?).*/\\1/p' | while read -r first rest; do "
	    "example=$($old help $first $rest | sed -n 's/^example: weavectl //p'); word=$first; "
	    "while [ -n \"$word\" ] && $old help $word $rest 2>&1 | grep -qxF \"example: weavectl $example\"; do "
	    "echo \"${#word} $example\"; word=${word%%?}; done; done",
	    release_build("c38b17fb"));
	ATF_REQUIRE((lines = popen(line, "r")) != NULL);
	while (fgets(line, sizeof(line), lines) != NULL) {
		const struct command *command;

		example = strchr(line, ' ') + 1;
		len = strtoul(line, NULL, 10);
		commands += len == strcspn(example, " \n");
		ATF_REQUIRE_MSG(
		    (command = parse(example, SIZE_MAX)) != NULL, "%s", line);
		ATF_CHECK_MSG(
		    command->removes || parse(example, len) == command, "%s",
		    line);
	}
	pclose(lines);
	ATF_CHECK_EQ(52, commands);
}
