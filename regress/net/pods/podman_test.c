/*
 * Containers of podman(1), which runs the CNI plugin, on three hosts. Each host
 * has its own mount namespace, storage and runtime directory.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/ctl.h"
#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"

#define HOSTS 3

static void write_script(struct host *);
static size_t rows(struct host *);

/*
 * Runs on each host. It starts a container from an image that has only busybox,
 * checks that podman reports the address that the plugin assigned, pings all
 * other containers, and waits until the other hosts are done.
 */
static const char script[] =
    "set -eu\n"
    "mount --make-rprivate /\n"
    "for d in /var/lib/cni /etc/cni/net.d /run/netns /run/containers \\\n"
    "    /run/libpod /var/lib/containers; do\n"
    "	mkdir -p $d && mount -t tmpfs tmpfs $d\n"
    "done\n"
    "mount -t cgroup2 cgroup2 /sys/fs/cgroup\n"
    "cd $DIR\n"
    "mkdir -p tmp rootfs/bin bin\n"
    "cp /bin/busybox rootfs/bin/busybox\n"
    "for n in sh ping sleep; do ln -sf busybox rootfs/bin/$n; done\n"
    "ln -sf $PLUGIN bin/weave-net\n"
    "cat >containers.conf <<END\n"
    "[network]\n"
    "network_backend = \"cni\"\n"
    "cni_plugin_dirs = [\"$DIR/bin\", \"/usr/lib/cni\"]\n"
    "network_config_dir = \"/etc/cni/net.d\"\n"
    "[engine]\n"
    "cgroup_manager = \"cgroupfs\"\n"
    "events_logger = \"none\"\n"
    "runtime = \"crun\"\n"
    "END\n"
    "cat >/etc/cni/net.d/10-weave.conflist <<END\n"
    "{\"cniVersion\": \"1.0.0\", \"name\": \"weave\", \"plugins\": [\n"
    "{\"type\": \"weave-net\", \"controlSocket\": \"$CONTROL\"}]}\n"
    "END\n"
    "export CONTAINERS_CONF=$DIR/containers.conf TMPDIR=$DIR/tmp\n"
    "p() {\n"
    "	podman --root $DIR/root --runroot $DIR/run --storage-driver vfs "
    "\"$@\"\n"
    "}\n"
    "tar -C rootfs -c . | p import - busybox >/dev/null\n"
    "p run -d --name c --network weave --cgroups disabled \\\n"
    "    --security-opt seccomp=unconfined --pull never busybox \\\n"
    "    sleep 600 >id\n"
    "p inspect -f '{{(index .NetworkSettings.Networks "
    "\"weave\").IPAddress}}' c >ip.new\n"
    "mv ip.new ip\n"
    "finish() { p rm -f -t 0 c >/dev/null; }\n"
    "trap finish EXIT\n"
    "for n in 1 2 3; do\n"
    "	until [ -s ../$n/ip ]; do sleep 0.2; done\n"
    "	until p exec c ping -c 1 -W 1 $(cat ../$n/ip) >/dev/null; do\n"
    "		sleep 0.5\n"
    "	done\n"
    "done\n"
    "touch reached\n"
    "for n in 1 2 3; do\n"
    "	until [ -e ../$n/reached ]; do sleep 0.2; done\n"
    "done\n";

static void
write_script(struct host *host)
{
	char path[192], text[sizeof(script) + 1024];

	snprintf(text, sizeof(text), "DIR=%s\nCONTROL=%s/ctl\nPLUGIN=%s\n%s",
	    host->directory, host->directory, net_program("weave-net"), script);
	snprintf(path, sizeof(path), "%s/life.sh", host->directory);
	net_write_file(path, text);
}

/* Returns how many addresses are allocated, except the host's own. */
static size_t
rows(struct host *host)
{
	json_t *list = host_show(host, "ip list"), *row;
	size_t i, n = 0;

	json_array_foreach(list, i, row)
		n += strcmp(json_string_value(json_object_get(row, "ID")),
			 CTL_EXPOSE_ID) != 0;
	json_decref(list);
	return n;
}

TEST_WITH(containers_on_three_hosts_leave_nothing_behind, "require.progs",
    "podman crun conmon busybox unshare nsenter")
{
	struct net *net = net_new(NET_ENCRYPTED);
	char command[4096] = "";
	size_t len = 0;

	if (net_try(net->host_ns, "podman -v | grep -q 'version [34]'") != 0)
		atf_tc_skip("podman has no CNI since version 5");
	for (size_t i = 0; i < HOSTS; i++) {
		struct host *host = net_host(net);

		host_option(host, "ipalloc-range", "10.32.0.0/24");
		host_option(host, "ipalloc-init", "consensus=3");
		if (i > 0)
			host_peer(host, net->hosts[0].address);
		host_start(host);
		write_script(host);
		len += (size_t)snprintf(command + len, sizeof(command) - len,
		    "nsenter --net=%s unshare -m -p -f --mount-proc "
		    "sh %s/life.sh >%s/life.log 2>&1 & p%zu=$!; ",
		    net_path(host->ns), host->directory, host->directory, i);
	}
	NET_WAIT(net_full_mesh(net));
	snprintf(command + len, sizeof(command) - len,
	    "r=0; for p in $p0 $p1 $p2; do wait $p || r=1; done; "
	    "[ $r = 0 ] || cat %s/?/life.log; exit $r",
	    net->directory);
	net_run(net->host_ns, "%s", command);
	/* Deleting the containers leaves no address and no link. */
	for (size_t i = 0; i < HOSTS; i++) {
		struct host *host = &net->hosts[i];

		ATF_CHECK_EQ(0, rows(host));
		ATF_CHECK_EQ(
		    0, net_try(host->ns, "! ip -o link | grep vethwepl"));
	}
	net_check(net);
}
