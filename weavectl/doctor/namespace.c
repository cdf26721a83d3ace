/*
 * Finds a pod's network namespace from its nsid, which is all that netlink
 * reports, and runs programs there.
 */
#include <sys/wait.h>

#include <fcntl.h>
#include <glob.h>
#include <sched.h>
#include <unistd.h>

#include "common/net/pod.h"
#include "weavectl/doctor/doctor.h"

static int
open_if(struct netlink *netlink, const char *name, int wanted)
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
	if ((ns = open_if(netlink, path, nsid)) != -1 ||
	    glob("{/run/netns/?*,/proc/[0-9]*/ns/net}",
		GLOB_BRACE | GLOB_NOSORT, NULL, &paths) != 0)
		return ns;
	for (size_t i = 0; i < paths.gl_pathc && ns == -1; i++)
		ns = open_if(netlink, paths.gl_pathv[i], nsid);
	globfree(&paths);
	return ns;
}

FILE *
doctor_spawn(int ns, const char *const argv[])
{
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) == -1)
		return NULL;
	if (fork() == 0) {
		if ((ns == -1 || setns(ns, CLONE_NEWNET) == 0) &&
		    dup2(ends[1], STDOUT_FILENO) != -1 &&
		    freopen("/dev/null", "w", stderr) != NULL)
			execvp(argv[0], (char *const *)(uintptr_t)argv);
		_exit(1);
	}
	close(ends[1]);
	return fdopen(ends[0], "r");
}

void
doctor_spawn_end(FILE *output)
{
	if (output == NULL)
		return;
	fclose(output);
	wait(NULL);
}
