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
	struct call call;

	snprintf(line, sizeof(line), "%s", text);
	split(line, args);
	return parse_command(args, &call, error) ? call.command->words : NULL;
}

TEST(empty_word_abbreviates_nothing)
{
	char noun[] = "multicast", empty[] = "", error[PARSE_ERROR_MAX];
	char *args[] = {noun, empty, NULL};
	struct call call;

	ATF_CHECK(!parse_command(args, &call, error));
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
    /* The unit, the chart and kubectl weave of 0.10.0 run these. */
    {"reload", "config reload", NULL},
    {"claim", "migrate claim", NULL},
    {"claim --weave-net", "migrate claim --weave-net", NULL},
    {"status keys", "peer sessions", NULL},
    {"rotate-key status", "password status", NULL},
    {"rotate-key finish", "password finish", NULL},
    {"flows", "policy flows", NULL},
    {"compliance", "config compliance", NULL},
    {"guard", "pod guard", NULL},
    {"ping host2", "doctor", NULL},
    {"dns add db 10.32.0.7", "dns add", NULL},
    {"migrate claim --weave-net", "migrate claim --weave-net", NULL},
    {"attach", NULL,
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
    {"migrate", NULL, "migrate: use one of: claim, claim --weave-net"},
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
	    {"password stage --file", "password stage: FILE is missing"},
	    {"password commit --file x",
		"password commit: unexpected argument: --file"},
	    {"rotate-key abort", "password rotate: unexpected argument: abort"},
	};
	char line[64], *args[ARGS_MAX], error[ROTATE_ERROR_MAX];
	struct ctl_rotate message;
	struct call call;

	ATF_REQUIRE(freopen("/dev/null", "r", stdin) != NULL);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		snprintf(line, sizeof(line), "%s", cases[i].text);
		split(line, args);
		ATF_REQUIRE(parse_command(args, &call, error));
		ATF_CHECK(rotate_parse(call.command, call.arguments, &message,
			      error) != EXIT_DONE);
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
