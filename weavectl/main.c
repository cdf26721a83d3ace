/*
 * weavectl, the command for operators. This file parses the global options,
 * finds the command (parse.c) and runs it.
 */
#include <getopt.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/output/spelling.h"
#include "common/stdfd.h"
#include "weavectl/parse.h"
#include "weavectl/pods/names.h"
#include "weavectl/setup/setup.h"

static const struct option long_options[] = {
    {"help", no_argument, NULL, 'h'},
    {"json", no_argument, NULL, 'j'},
    {"verbose", no_argument, NULL, 'v'},
    {"version", no_argument, NULL, 'V'},
    {NULL, 0, NULL, 0},
};

static const char *
socket_path(const char *option)
{
	const char *environment = getenv("WEAVED_CONTROL");

	if (option != NULL)
		return option;
	if (environment != NULL && environment[0] != '\0')
		return environment;
	return CTL_SOCKET_PATH;
}

/* Prints an error and returns false if text is not a valid timeout. */
static bool
parse_seconds(const char *text, int *seconds)
{
	const char *error;

	*seconds = (int)strtonum(text, 1, CTL_IP_WAIT_MAX / 1000, &error);
	if (error != NULL)
		print_error("-w %.32s: seconds from 1 to %d", text,
		    CTL_IP_WAIT_MAX / 1000);
	return error == NULL;
}

/* Removes -j and -v from the words of the command. */
static void
take_output_options(char **args, struct call *call)
{
	char **kept = args;

	for (; *args != NULL; args++)
		if (strcmp(*args, "-j") == 0 || strcmp(*args, "--json") == 0)
			call->json = true;
		else if (strcmp(*args, "-v") == 0 ||
		    strcmp(*args, "--verbose") == 0)
			call->verbose = true;
		else
			*kept++ = *args;
	*kept = NULL;
}

/*
 * After a failure, names the option that a mistyped one is close to. "command"
 * may be NULL. Returns false if it has printed nothing.
 */
static bool
suggest_option(char *const *args, const struct command *command)
{
	const char *usage = command == NULL || command->argument == NULL
	    ? ""
	    : command->argument;

	for (; *args != NULL; args++) {
		struct spelling spelling = {*args + strspn(*args, "-")};

		if (strncmp(*args, "--", 2) != 0)
			continue;
		for (const struct option *at = long_options; at->name != NULL;
		    at++)
			spelling_offer(&spelling, at->name, strlen(at->name));
		for (const char *at = usage; (at = strstr(at, "--")) != NULL;) {
			at += 2;
			spelling_offer(&spelling, at, strcspn(at, " ]"));
		}
		if (spelling.nearest[0] != '\0' &&
		    strcmp(spelling.nearest, spelling.typed) != 0) {
			print_error("did you mean --%s?", spelling.nearest);
			return true;
		}
	}
	return false;
}

/* In these commands "-h NAME" means "--name NAME", as in Weave Net. */
static bool
h_means_name(const struct command *command)
{
	return command != NULL &&
	    (command->run == names_change || command->run == ip_expose);
}

/*
 * Finds the command in "args" and runs it. Returns the exit status. After -h or
 * --help, shows the help instead, even if the arguments are wrong.
 */
static int
run(char **args, struct call *call)
{
	static char name[] = "--name";
	char error[PARSE_ERROR_MAX];
	bool parsed;
	int result;

	take_output_options(args, call);
	if (args[0] == NULL)
		return help_show(args);
	parsed = parse_command(args, call, error);
	for (char **arg = args; *arg != NULL; arg++) {
		if (strcmp(*arg, "-h") == 0 && arg[1] != NULL &&
		    h_means_name(call->command))
			*arg++ = name;
		else if (strcmp(*arg, "-h") == 0 ||
		    strcmp(*arg, "--help") == 0) {
			*arg = NULL;
			return help_show(args);
		}
	}
	if (!parsed) {
		print_error("%s", error);
		suggest_option(args, call->command);
		return EXIT_USAGE;
	}
	call->terminal = !call->json && isatty(STDOUT_FILENO);
	result = call->command->run(call);
	if (result != EXIT_DONE)
		suggest_option(args, call->command);
	ctlclient_close(call->link);
	return result;
}

/* Flushes the output. Returns "result", or EXIT_FAILED if that fails. */
static int
finish(int result)
{
	return streams_flush("weavectl") ? result : EXIT_FAILED;
}

int
main(int argc, char *argv[])
{
	struct call call = {.seconds = IP_SECONDS};
	int c;

	if (streams_open() == -1)
		return EXIT_FAILED;
	if (setup_refuses_token(argv))
		return EXIT_USAGE;
	while ((c = getopt_long(argc, argv, "+hjs:vVw:", long_options, NULL)) !=
	    -1) {
		switch (c) {
		case 'h':
			help_usage(stdout);
			return finish(EXIT_DONE);
		case 'j':
			call.json = true;
			break;
		case 's':
			call.path = optarg;
			break;
		case 'v':
			call.verbose = true;
			break;
		case 'w':
			if (!parse_seconds(optarg, &call.seconds))
				return EXIT_USAGE;
			break;
		case 'V':
			return finish(help_version(&(struct call){0}));
		default:
			if (!suggest_option(argv, NULL))
				help_usage(stderr);
			return EXIT_USAGE;
		}
	}
	call.path = socket_path(call.path);
	return finish(run(argv + optind, &call));
}
