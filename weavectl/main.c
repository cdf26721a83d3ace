/* weavectl, the command for operators: finds the command, and runs it. */
#include <stdlib.h>
#include <unistd.h>

#include "common/stdfd.h"
#include "weavectl/parse.h"
#include "weavectl/setup/setup.h"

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

int
main(int argc, char *argv[])
{
	struct call call = {.seconds = IP_SECONDS};
	char error[PARSE_ERROR_MAX];
	int result;

	if (streams_open() == -1)
		return EXIT_FAILED;
	if (setup_refuses_token(argv))
		return EXIT_USAGE;
	if (!parse_command(argv, &call, error)) {
		print_error("%s", error);
		return EXIT_USAGE;
	}
	if (call.options[OPTION_WAIT] != NULL &&
	    !parse_seconds(call.options[OPTION_WAIT], &call.seconds))
		return EXIT_USAGE;
	call.path = socket_path(call.options[OPTION_SOCKET]);
	call.json = call.options[OPTION_JSON] != NULL;
	call.verbose = call.options[OPTION_VERBOSE] != NULL;
	call.terminal = !call.json && isatty(STDOUT_FILENO);
	result = call.command->run(&call);
	ctlclient_close(call.link);
	return streams_flush("weavectl") ? result : EXIT_FAILED;
}
