/*
 * What podman gives its network driver. The driver either refuses with a
 * message, or accepts only a container that has a valid id and interface. That
 * container's namespace does not exist, so nothing is attached.
 */
#include <stdlib.h>
#include <string.h>

#include "weave-net/netavark.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const commands[] = {"setup", "create"};
	struct cni_error error = {0};
	json_t *input = netconf_load((const char *)data, size, &error);

	for (size_t i = 0; input != NULL && i < 2; i++) {
		struct call call = {0};
		json_t *output;

		error.msg[0] = '\0';
		if (netavark_run(commands[i], "/proc/self/ns/none", input,
			&call, &output, &error) == -1
			? error.msg[0] == '\0'
			: output == NULL)
			abort();
		if (i == 0 && error.code == CNI_NO_CONTAINER &&
		    (!env_valid_name(call.env.container, ENV_CONTAINER_MAX) ||
			!env_valid_ifname(call.env.ifname)))
			abort();
		json_decref(output);
		netconf_free(&call.conf);
	}
	json_decref(input);
	return 0;
}
