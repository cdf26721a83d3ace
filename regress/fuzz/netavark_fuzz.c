/*
 * What podman gives its network driver, for each command. The driver either
 * refuses with a message, or attaches a container that has a valid id and
 * interface, and registers only valid names for it.
 */
#include <stdlib.h>
#include <string.h>

#include "common/names.h"
#include "weave-net/command.h"
#include "weave-net/netavark.h"

int
command_run(enum program program, struct call *call, json_t **output,
    struct cni_error *error)
{
	if (!env_valid_name(call->env.container, ENV_CONTAINER_MAX) ||
	    !env_valid_ifname(call->env.ifname))
		abort();
	*output = call->env.command != COMMAND_ADD
	    ? NULL
	    : json_pack("{s[{ss}]s[{ss}]}", "interfaces", "mac",
		  "02:00:00:00:00:01", "ips", "address", "10.32.0.1/12");
	return 0;
}

int
ctlclient_query(struct ctlclient *client, uint32_t type, const void *data,
    size_t len, ctlclient_row row, void *arg, char error[CTLCLIENT_ERROR_MAX])
{
	const struct ctl_name *name = data;
	char whole[NAMES_SIZE];

	if (!ctl_valid(type, data, len) || !names_complete(name->name, whole))
		abort();
	return 0;
}

enum cause
ctlclient_refusal(const struct ctlclient *client)
{
	return CAUSE_NONE;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const commands[] = {"setup", "teardown", "create"};
	struct cni_error error = {0};
	json_t *input = netconf_load((const char *)data, size, &error);

	for (size_t i = 0; input != NULL && i < 3; i++) {
		struct call call = {0};
		json_t *output;

		error.msg[0] = '\0';
		if (netavark_run(commands[i], "/run/netns/a", input, &call,
			&output, &error) == -1
			? error.msg[0] == '\0'
			: (output == NULL) != (i == 1))
			abort();
		json_decref(output);
		netconf_free(&call.conf);
	}
	json_decref(input);
	return 0;
}
