#include <stdio.h>
#include <string.h>

#include "common/podid.h"

#define WEAVE_NETWORK "weave"
#define WEAVE_IFNAME "eth0"
#define CONTAINER_LEN 64

static bool
is_container(const char *id)
{
	return strlen(id) == CONTAINER_LEN &&
	    strspn(id, "0123456789abcdef") == CONTAINER_LEN;
}

bool
podid_is_pod(const char *id)
{
	const char *slash = strchr(id, '/');

	return is_container(id) ||
	    strncmp(id, PODID_NETNS, strlen(PODID_NETNS)) == 0 ||
	    strncmp(id, CTL_PORT_ID, strlen(CTL_PORT_ID)) == 0 ||
	    (slash != NULL && strchr(slash + 1, '/') != NULL);
}

int
podid_make(const char *network, const char *ifname, const char *container,
    char id[CTL_IP_ID_MAX])
{
	int n;

	if (strcmp(network, WEAVE_NETWORK) == 0 &&
	    strcmp(ifname, WEAVE_IFNAME) == 0 && is_container(container))
		n = snprintf(id, CTL_IP_ID_MAX, "%s", container);
	else
		n = snprintf(
		    id, CTL_IP_ID_MAX, "%s/%s/%s", network, ifname, container);
	return n < CTL_IP_ID_MAX ? 0 : -1;
}

bool
podid_is_of(const char *id, const char *network)
{
	size_t len = strlen(network);

	if (is_container(id))
		return strcmp(network, WEAVE_NETWORK) == 0;
	return strncmp(id, network, len) == 0 && id[len] == '/';
}

bool
podid_is_interface(const char *id, const char *ifname, const char *container)
{
	char network[CTL_IP_ID_MAX] = WEAVE_NETWORK, made[CTL_IP_ID_MAX];

	if (!is_container(id))
		snprintf(network, sizeof(network), "%.*s",
		    (int)strcspn(id, "/"), id);
	return podid_make(network, ifname, container, made) == 0 &&
	    strcmp(made, id) == 0;
}
