/* Commands that change what weaved does: connect, forget, reload and log. */
#include "common/log.h"
#include "weavectl/command.h"

int
change_targets(struct call *call)
{
	int result = EXIT_DONE;

	for (char *const *peer = call->arguments; *peer != NULL; peer++) {
		struct ctl_target target = {0};

		if (!call_copy_peer(
			*peer, target.address, sizeof(target.address)) ||
		    call_command(call, call->command->request, &target,
			sizeof(target)) != EXIT_DONE)
			result = EXIT_FAILED;
	}
	return result;
}

int
change_reload(struct call *call)
{
	return call_command(call, CTL_RELOAD, NULL, 0);
}

int
change_log_level(struct call *call)
{
	int level = log_parse_level(call->arguments[0]);
	const struct ctl_log_level message = {(uint32_t)level};

	if (level != -1)
		return call_command(
		    call, CTL_LOG_LEVEL, &message, sizeof(message));
	print_error(
	    "unknown log level %.32s; use one of: debug, info, warning, error",
	    call->arguments[0]);
	return EXIT_USAGE;
}
