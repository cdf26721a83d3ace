/*
 * Two hosts differ only in that the disk of one is full at its first start.
 * Once it has room, it must get each file of file_list.h that the other has.
 */
#include <sys/mount.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/kube/tenants.h"
#include "regress/lib/test.h"
#include "weaved/parent/state/file_list.h"

static struct host *roomy, *full;

static bool
has(const struct host *host, enum state_file which)
{
	const char *path =
	    DETAIL("%s/state/%s", host->directory, file_list[which].name);

	return access(path, F_OK) == 0;
}

static bool
status_has(const char *text)
{
	char status[8192];

	host_ctl(full, status, sizeof(status), "status");
	return strstr(status, text) != NULL;
}

/* Only a start makes the file "secret", because only a start can use it. */
static bool
has_caught_up(void)
{
	for (enum state_file i = 0; i < STATE_FILES; i++)
		if (i != STATE_FILE_SECRET && has(roomy, i) && !has(full, i)) {
			printf("%s is missing\n", file_list[i].name);
			return false;
		}
	return true;
}

/* "latest" is the file that a daemon writes last after its start. */
static void
check_files(enum state_file latest)
{
	const char *state = DETAIL("%s/state", full->directory);

	net_run(full->ns, "mkdir -p %s", state);
	ATF_REQUIRE_EQ(
	    0, mount("tmpfs", state, "tmpfs", 0, "mode=700,size=1m"));
	net_try(full->ns, "cat /dev/zero >%s/filler", state);
	host_start(roomy);
	host_start(full);
	NET_WAIT(has(roomy, latest) && status_has(file_list[latest].name));
	ATF_CHECK(status_has(cause_words(CAUSE_STATE_UNSAVED)));
	net_run(full->ns, "rm %s/filler", state);
	NET_WAIT(has_caught_up() && !status_has("cannot save"));
}

TEST(host_writes_each_file_once_it_has_room)
{
	struct net *net = net_new(NET_ENCRYPTED);

	roomy = net_host(net);
	full = net_host(net);
	host_peer(full, roomy->address);
	host_option(roomy, "ipalloc-range", "10.32.0.0/12");
	host_option(full, "ipalloc-range", "10.32.0.0/12");
	check_files(STATE_FILE_MEMBERS);
}

TEST(node_writes_each_file_once_it_has_room)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct kubeapi *api = kubeapi_new(net_host(net));

	roomy = tenants_node(api, net);
	full = tenants_node(api, net);
	host_option(roomy, "flows", "yes");
	host_option(full, "flows", "yes");
	check_files(STATE_FILE_MEMBERS);
}
