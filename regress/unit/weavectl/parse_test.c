/* Parses commands, including all examples in the manual. */
#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"
#include "regress/lib/typed.h"
#include "weavectl/rotate.h"

#define ARGS_MAX 16

/* Parses a command line. The call stays valid until the next one. */
static bool
parse_call(const char *text, struct call *call, char *error)
{
	static char line[256];
	const char *words[ARGS_MAX];
	size_t n = 0;

	strlcpy(line, text, sizeof(line));
	for (char *word = strtok(line, " \n"); word != NULL && n < ARGS_MAX - 1;
	    word = strtok(NULL, " \n"))
		words[n++] = word;
	words[n] = NULL;
	return typed_parse(words, call, error);
}

/* Returns the full name of a command line's command, or NULL. */
static const char *
parse(const char *text, char *error)
{
	struct call call;

	return parse_call(text, &call, error) ? call.command->words : NULL;
}

TEST(empty_word_abbreviates_nothing)
{
	const char *words[] = {"multicast", "", NULL};
	char error[PARSE_ERROR_MAX];
	struct call call;

	ATF_CHECK(!typed_parse(words, &call, error));
}

/* Command lines, with the command or the error that each gives. */
static const struct {
	const char *text, *words, *error;
} lines[] = {
    {"status", "status", NULL},
    {"s", "status", NULL},
    {"st c", "peer connections", NULL},
    {"rep", "report", NULL},
    {"connect a b c", "peer add", NULL},
    {"conn a", "peer add", NULL},
    {"pol", "policy status", NULL},
    {"ip cl a b", "ip claim", NULL},
    {"ps", "pod list", NULL},
    {"b a 5 100", "bench", NULL},
    {"pa stag --generate", "password stage", NULL},
    {"rotate-key --mesh --generate", "password rotate", NULL},
    {"pe l --watch", "peer list", NULL},
    {"connections", "peer connections", NULL},
    {"dns", "dns list", NULL},
    {"reset", "leave", NULL},
    {"rmpeer --unreachable-for 1d --yes", "ip reclaim", NULL},
    {"peer", "peer list", NULL},
    {"peer --watch", "peer list", NULL},
    {"peer ls", "peer list", NULL},
    {"pe conn", "peer connections", NULL},
    {"peer rm a", "peer remove", NULL},
    {"ip", "ip list", NULL},
    {"ip ls", "ip list", NULL},
    {"policy show", "policy status", NULL},
    {"config", "config show", NULL},
    {"ping host2", "doctor", NULL},
    {"dns add db 10.32.0.7", "dns add", NULL},
    {"migrate claim --weave-net", "migrate claim", NULL},
    {"attach", NULL,
	"pod attach: NETNS is missing; usage: weavectl pod attach "
	"[--no-guard] [--name NAME] [ADDRESS...] NETNS"},
    {"attach --no-guard", NULL,
	"pod attach: NETNS is missing; usage: weavectl pod attach "
	"[--no-guard] [--name NAME] [ADDRESS...] NETNS"},
    {"bench a 5 100 7", NULL,
	"bench: unexpected argument: 7; usage: weavectl bench PEER [SECONDS"
	" [MBITS]]"},
    {"peer sessions x", NULL,
	"peer sessions: unexpected argument: x; usage: weavectl peer "
	"sessions [--watch]"},
    {"peer remove", NULL,
	"peer remove: PEER is missing; usage: weavectl peer remove [--yes] "
	"PEER... | --unreachable-for TIME"},
    {"peer remove a --unreachable-for 1d", NULL,
	"peer remove: unexpected argument: a; usage: weavectl peer remove "
	"[--yes] PEER... | --unreachable-for TIME"},
    {"ip allocate --yes", NULL,
	"ip allocate: unknown option: --yes; usage: weavectl ip allocate ID [SUBNET]"},
    {"ip allocate -- --yes", "ip allocate", NULL},
    {"leave --yes=no", NULL,
	"leave: --yes takes no value; usage: weavectl leave [--yes]"},
    {"policy try", NULL,
	"policy try: -f is missing; usage: weavectl policy try -f FILE"},
    {"policy try -f", NULL,
	"policy try: FILE is missing after -f; usage: weavectl policy try -f FILE"},
    {"password st", NULL, "st can mean: password status, password stage"},
    {"re", NULL, "re can mean: report, leave"},
    {"stauts", NULL,
	"unknown command: stauts; did you mean \"weavectl status\"?"},
    {"conect a", NULL,
	"unknown command: conect; did you mean \"weavectl peer add\"?"},
    {"pod atach a", NULL,
	"unknown command: pod atach; did you mean \"weavectl pod attach\"?"},
    {"lookup db", NULL,
	"unknown command: lookup; did you mean \"weavectl dns lookup\"?"},
    {"dance", NULL, "unknown command: dance; see weavectl help"},
    {"dns dance", NULL, "dns dance: use one of: list, add, remove, lookup"},
    {"migrate", NULL, "migrate: use one of: claim"},
    {"logs", NULL, "to read the log, run: journalctl -u weaved"},
    {"peers", NULL,
	"unknown command: peers; did you mean \"weavectl peer topology\"?"},
    {"res", NULL, "leave is never run by an abbreviation: type it in full"},
    {"lea", NULL, "leave is never run by an abbreviation: type it in full"},
    {"peer rem a", NULL,
	"peer remove is never run by an abbreviation: type it in full"},
    {"hi", NULL, "ip hide is never run by an abbreviation: type it in full"},
    {"ip rel a", NULL,
	"ip release is never run by an abbreviation: type it in full"},
    {"ro --mesh", NULL,
	"password rotate is never run by an abbreviation: type it in full"},
    {"password fin", NULL,
	"password finish is never run by an abbreviation: type it in full"},
};

TEST(each_line_gives_its_command_or_error)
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

/* Writes the command with its example, and then the given words. */
static const char *
example_with(const struct command *command, const char *words)
{
	static char text[256];

	snprintf(text, sizeof(text), "%s %s %s", command->words,
	    command->example, words);
	return text;
}

TEST(every_command_refuses_options_that_its_usage_lacks)
{
	char error[PARSE_ERROR_MAX];
	const struct command *command;

	for (size_t i = 0; (command = command_at(i)) != NULL; i++) {
		const char *foreign =
		    command->run == leave_run ? "--watch" : "--yes";

		ATF_CHECK(
		    parse(example_with(command, "--dance"), error) == NULL);
		CHECK_HAS(error, "unknown option: --dance");
		ATF_CHECK(parse(example_with(command, "-x"), error) == NULL);
		CHECK_HAS(error, "unknown option: -x");
		if (command->argument == NULL ||
		    strstr(command->argument, foreign) == NULL)
			ATF_CHECK_MSG(parse(example_with(command, foreign),
					  error) == NULL,
			    "%s", command->words);
	}
}

TEST(value_follows_its_option_in_either_way_and_at_any_place)
{
	static const char *const texts[] = {"pod attach --name gate blue",
	    "pod attach --name=gate blue", "pod attach blue --name gate",
	    "--name=gate pod -j attach blue", "attach -h gate blue"};
	char error[PARSE_ERROR_MAX];
	struct call call;

	for (size_t i = 0; i < NROWS(texts); i++) {
		ATF_REQUIRE_MSG(
		    parse_call(texts[i], &call, error), "%s", error);
		ATF_CHECK_STREQ("pod attach", call.command->words);
		ATF_CHECK_STREQ("gate", call.options[OPTION_NAME]);
		ATF_CHECK_STREQ("blue", call.arguments[0]);
		ATF_CHECK(call.arguments[1] == NULL);
	}
	ATF_REQUIRE(parse_call("policy flows -nshop", &call, error));
	ATF_CHECK_STREQ("shop", call.options[OPTION_NAMESPACE]);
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
	    {"password stage -", empty},
	    {"password stage --file -", empty},
	    {"password stage --file=-", empty},
	    {"rotate-key finish",
		"password rotate: unexpected argument: finish"},
	    {"rotate-key abort", "password rotate: unexpected argument: abort"},
	};
	char error[ROTATE_ERROR_MAX];
	struct ctl_rotate message;
	struct call call;

	ATF_REQUIRE(freopen("/dev/null", "r", stdin) != NULL);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		ATF_REQUIRE(parse_call(cases[i].text, &call, error));
		ATF_CHECK(rotate_parse(&call, &message, error) != EXIT_DONE);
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

TEST(every_alias_names_a_command)
{
	const struct alias *alias;

	for (size_t i = 0; (alias = alias_at(i)) != NULL; i++)
		ATF_CHECK_MSG(alias->command == NULL
			? alias->hint != NULL
			: parse_resolve_alias(alias) != NULL,
		    "%s", alias->words);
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
