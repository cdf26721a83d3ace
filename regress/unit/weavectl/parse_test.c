/* Parses commands, including all examples in the manual. */
#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"
#include "weavectl/parse.h"
#include "weavectl/rotate.h"

#define ARGS_MAX 16

static size_t split(char *line, char *args[ARGS_MAX]);
static const char *parse(const char *text, char *error);

static size_t
split(char *line, char *args[ARGS_MAX])
{
	size_t n = 0;

	for (char *word = strtok(line, " \n"); word != NULL && n < ARGS_MAX - 1;
	    word = strtok(NULL, " \n"))
		args[n++] = word;
	args[n] = NULL;
	return n;
}

/* Parses a command line. Returns the command's full name, or NULL. */
static const char *
parse(const char *text, char *error)
{
	char line[256], *args[ARGS_MAX];
	const struct command *command;
	char *const *rest;

	snprintf(line, sizeof(line), "%s", text);
	split(line, args);
	command = parse_command(args, &rest, error);
	return command == NULL ? NULL : command->words;
}

/* Command lines, with the command or the error that each gives. */
static const struct {
	const char *text, *words, *error;
} lines[] = {
    {"status", "status", NULL},
    {"status connections", "status connections", NULL},
    {"st c", "status connections", NULL},
    {"s", "status", NULL},
    {"rep", "report", NULL},
    {"rel", "reload", NULL},
    {"connect a b c", "connect", NULL},
    {"log debug", "log", NULL},
    {"attach 4711", "attach", NULL},
    {"detach 10.0.0.1/8 ip:10.0.0.2/8 4711", "detach", NULL},
    {"ps", "ps", NULL},
    {"attach", NULL,
	"attach: NETNS is missing; usage: weavectl attach "
	"[--no-guard] [--name NAME] [ADDRESS...] NETNS"},
    {"bench a", "bench", NULL},
    {"b a 5 100", "bench", NULL},
    {"bench a 5 100 7", NULL,
	"bench: unexpected argument: 7; usage: weavectl bench PEER "
	"[SECONDS [MBITS]]"},
    {"rotate-key status", "rotate-key status", NULL},
    {"ro stag --generate", "rotate-key stage", NULL},
    {"rotate-key stage --mesh", "rotate-key stage", NULL},
    {"rotate-key --mesh --generate", "rotate-key", NULL},
    {"rotate-key", NULL,
	"rotate-key: use one of status, stage, commit, finish, abort "
	"or --mesh"},
    {"rotate-key commit --hardened", "rotate-key commit", NULL},
    {"rotate-key st", NULL, "st can mean status or stage"},
    {"", NULL, "no command given; weavectl -h lists all"},
    {"re", NULL, "re can mean report, reset or reload"},
    {"statusx", NULL, "unknown command: statusx; weavectl -h lists all"},
    {"ip", NULL, "ip: use one of allocate, claim, release or list"},
    {"ip dance", NULL, "ip dance: use one of allocate, claim, release or list"},
    {"ip claim x", NULL,
	"ip claim: ADDRESS/LENGTH is missing; usage: weavectl ip claim "
	"ID ADDRESS/LENGTH"},
    {"status x", NULL,
	"status x: use one of connections, peers, targets, keys, ipam, "
	"dns, mesh or settings"},
    {"status --watch", "status", NULL},
    {"st m --watch", "status mesh", NULL},
    {"status --watch mesh", NULL,
	"status --watch: use one of connections, peers, targets, keys, "
	"ipam, dns, mesh or settings"},
    {"keys x", NULL,
	"status keys: unexpected argument: x; usage: weavectl status "
	"keys [--watch]"},
    {"reload now", NULL,
	"reload: unexpected argument: now; usage: weavectl reload"},
    {"connect", NULL,
	"connect: PEER is missing; usage: weavectl connect PEER..."},
    /* Each of these words alone is short for a status command. */
    {"connections", "status connections", NULL},
    {"peers", "status peers", NULL},
    {"targets", "status targets", NULL},
    {"keys", "status keys", NULL},
    {"ipam", "status ipam", NULL},
    {"mesh", "status mesh", NULL},
    {"compliance", "compliance", NULL},
    {"conn a", "connect", NULL},
    /* Commands that remove something must be typed in full. */
    {"reset", "reset", NULL},
    {"res", NULL, "reset is never run by an abbreviation: type it in full"},
    {"rm a", NULL, "rmpeer is never run by an abbreviation: type it in full"},
    {"hi", NULL, "hide is never run by an abbreviation: type it in full"},
    {"det a", NULL, "detach is never run by an abbreviation: type it in full"},
    {"ip rel a", NULL,
	"ip release is never run by an abbreviation: type it in full"},
    {"rotate-key fin", NULL,
	"rotate-key finish is never run by an abbreviation: type it in full"},
    {"ro --mesh", NULL,
	"rotate-key is never run by an abbreviation: type it in full"},
};

TEST(command_lines_parse)
{
	char error[PARSE_ERROR_MAX];

	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
		const char *words = parse(lines[i].text, error);

		if (lines[i].words != NULL) {
			ATF_REQUIRE_MSG(
			    words != NULL, "%s: %s", lines[i].text, error);
			ATF_CHECK_STREQ(lines[i].words, words);
		} else {
			ATF_CHECK_MSG(words == NULL, "%s", lines[i].text);
			ATF_CHECK_STREQ(lines[i].error, error);
		}
	}
}

/*
 * The new password can come from a file or from standard input. Standard input
 * is empty in this test, so commands that read the password from it fail.
 */
TEST(password_comes_from_file_or_stdin)
{
	static const char empty[] = "standard input: the password is empty";
	static const struct {
		const char *text, *error;
	} cases[] = {
	    {"rotate-key stage -", empty},
	    {"rotate-key stage --file -", empty},
	    {"rotate-key stage --file", "rotate-key stage: FILE is missing"},
	    {"rotate-key commit --file x",
		"rotate-key commit: unexpected argument: --file"},
	};
	char line[64], *args[ARGS_MAX], error[ROTATE_ERROR_MAX];
	const struct command *command;
	struct ctl_rotate message;
	char *const *rest;

	ATF_REQUIRE(freopen("/dev/null", "r", stdin) != NULL);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		snprintf(line, sizeof(line), "%s", cases[i].text);
		split(line, args);
		command = parse_command(args, &rest, error);
		ATF_REQUIRE(command != NULL);
		ATF_CHECK(
		    rotate_parse(command, rest, &message, error) != EXIT_DONE);
		ATF_CHECK_STREQ(cases[i].error, error);
	}
}

/*
 * The help text needs a description of each command, and an example that works.
 */
TEST(every_command_has_working_example)
{
	char error[PARSE_ERROR_MAX], text[256];
	const struct command *command;
	const char *words;

	for (size_t i = 0; (command = command_at(i)) != NULL; i++) {
		ATF_CHECK_MSG(command->phrase != NULL, "%s", command->words);
		snprintf(text, sizeof(text), "%s %s", command->words,
		    command->example);
		words = parse(text, error);
		ATF_REQUIRE_MSG(words != NULL, "%s: %s", text, error);
		ATF_CHECK_STREQ(command->words, words);
	}
}

TEST(manual_covers_every_command)
{
	static const char prefix[] = ".Dl # weavectl ";
	char line[256], error[PARSE_ERROR_MAX];
	size_t examples = 0, documented = 0, commands = 0;
	FILE *manual;

	manual = fopen(vectors_path("man/weavectl.8"), "r");
	ATF_REQUIRE(manual != NULL);
	while (fgets(line, sizeof(line), manual) != NULL) {
		char *text = line + sizeof(prefix) - 1;

		documented += strncmp(line, ".It Cm ", 7) == 0;
		if (strncmp(line, prefix, sizeof(prefix) - 1) != 0)
			continue;
		text[strcspn(text, "|>\n")] = '\0';
		if (strncmp(text, "-j ", 3) == 0)
			text += 3;
		if (strncmp(text, "-s ", 3) == 0)
			text = strchr(text + 3, ' ');
		ATF_REQUIRE_MSG(text != NULL && parse(text, error) != NULL,
		    "%s: %s", line, error);
		examples++;
	}
	fclose(manual);
	while (command_at(commands) != NULL)
		commands++;
	ATF_CHECK(examples >= 5);
	ATF_CHECK_EQ(commands, documented);
}
