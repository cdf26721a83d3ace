/*
 * Recognises the daemon's network namespace by its bridge, and finds that of a
 * pod from its nsid, which is all that netlink reports.
 */
#include <glob.h>
#include <unistd.h>

#include "common/net/pod.h"
#include "weavectl/doctor/doctor.h"

bool
doctor_find_bridge(struct netlink *netlink, const struct ctl_status *status,
    struct netlink_link *bridge)
{
	return netlink != NULL &&
	    netlink_get_link(netlink, status->bridge, bridge) == 0;
}

static int
open_ns_with_id(struct netlink *netlink, const char *name, int wanted)
{
	char ignored[POD_ERROR_MAX];
	int nsid, ns = pod_open_ns(name, ignored);

	if (ns == -1 ||
	    (netlink_get_nsid(netlink, ns, &nsid) == 0 && nsid == wanted))
		return ns;
	close(ns);
	return -1;
}

int
doctor_open_ns(struct netlink *netlink, int nsid, const char *hint)
{
	char path[PORT_NAME_MAX];
	glob_t paths;
	int ns;

	if (nsid == NETLINK_NSID_NONE)
		return -1;
	/* A port label stores a path with underscores in place of slashes. */
	strlcpy(path, hint, sizeof(path));
	for (char *at = path; hint[0] == '_' && (at = strchr(at, '_')) != NULL;)
		*at = '/';
	if ((ns = open_ns_with_id(netlink, path, nsid)) != -1 ||
	    glob("{/run/netns/?*,/proc/[0-9]*/ns/net}",
		GLOB_BRACE | GLOB_NOSORT, NULL, &paths) != 0)
		return ns;
	for (size_t i = 0; i < paths.gl_pathc && ns == -1; i++)
		ns = open_ns_with_id(netlink, paths.gl_pathv[i], nsid);
	globfree(&paths);
	return ns;
}
