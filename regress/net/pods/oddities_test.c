/* The daemon starts, and pods keep their network, on hosts with oddities. */
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

static char out[8192];

static void
start_with_pods(struct pair *pair)
{
	for (size_t i = 0; i < 2; i++) {
		host_option(
		    &pair->net->hosts[i], "ipalloc-range", "10.32.0.0/12");
		host_option(
		    &pair->net->hosts[i], "ipalloc-init", "consensus=2");
		host_start(&pair->net->hosts[i]);
	}
	pair->x = cni_pod(pair->a, "x");
	pair->y = cni_pod(pair->b, "y");
	pair_require(pair);
}

/* VPN clients replace the default route by parts of it. */
TEST(split_default_routes_are_no_overlap)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	net_run(pair.a->ns,
	    "for to in 0.0.0.0/1 128.0.0.0/1 8.0.0.0/5; do "
	    "ip route add $to via 10.77.0.254 || exit; done");
	start_with_pods(&pair);
	net_run(
	    pair.a->ns, "%s ip check 10.32.0.0/12", net_program("weavectl"));
	ATF_CHECK(!host_doctor_says(pair.a, "overlaps"));
	net_run(pair.a->ns, "ip route add 10.0.0.0/8 via 10.77.0.254");
	ATF_CHECK(
	    host_doctor_says(pair.a, "overlaps this host's route 10.0.0.0/8"));
	net_run(
	    pair.a->ns, "! %s ip check 10.32.0.0/12", net_program("weavectl"));
}

static void
set_mode(const char *directory, unsigned long mode)
{
	ATF_REQUIRE(mount(NULL, directory, NULL, MS_REMOUNT | MS_BIND | mode,
			NULL) == 0);
}

/* The kernel makes a file system read-only after an error of its disk. */
TEST(read_only_state_warns_and_gives_no_address)
{
	const char *warning = cause_words(CAUSE_STATE_READ_ONLY);
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct cni_call add = {.host = pair.a,
	    .command = "ADD",
	    .container = "z",
	    .ifname = "eth0",
	    .conf = CNI_CONF};
	char state[256];

	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0);
	ATF_REQUIRE(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	start_with_pods(&pair);
	host_stop(pair.a);
	snprintf(state, sizeof(state), "%s/state", pair.a->directory);
	ATF_REQUIRE(mount(state, state, NULL, MS_BIND, NULL) == 0);
	set_mode(state, MS_RDONLY);
	host_start(pair.a);
	pair_require(&pair);
	ATF_CHECK(host_doctor_says(pair.a, warning));
	/* A second daemon is still kept out. */
	net_run(net_namespace(pair.net),
	    "%s -d -f /dev/null -o encryption=none -o state-directory=%s 2>&1 | grep -q 'in use by another'",
	    net_program("weaved"), state);
	/* An address that cannot be saved is not given. */
	add.netns = cni_netns(net_namespace(pair.net));
	ATF_CHECK(cni_run(&add)->status != 0);
	pair_require(&pair);
	set_mode(state, 0);
	NET_WAIT(!host_doctor_says(pair.a, warning));
	NET_WAIT(cni_run(&add)->status == 0);
	ATF_REQUIRE(umount2(state, MNT_DETACH) == 0);
}

/* Starts a daemon as systemd does, and returns what it is told, or "". */
static const char *
notified(struct host *host, const char *mode)
{
	struct sockaddr_un at = {.sun_family = AF_UNIX, .sun_path = "\0notify"};
	static int fd = -1;
	ssize_t n;

	if (fd == -1) {
		net_enter(host->ns);
		fd = socket(
		    AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
		ATF_REQUIRE(
		    bind(fd, (struct sockaddr *)&at,
			offsetof(struct sockaddr_un, sun_path) + 7) == 0);
		net_leave(host->net);
	}
	net_run(host->ns,
	    "echo long-enough >password; chmod %s password; rm -f ended", mode);
	if (net_fork() == 0)
		_exit(net_try(host->ns,
		    "NOTIFY_SOCKET=@notify %s -d -f /dev/null -o password-file=$PWD/password -o ipalloc-range=10.32.0.0/12 "
		    "-o state-directory=%s/state -o control-socket=%s/ctl 2>log & echo $! >pid; wait; touch ended",
		    net_program("weaved"), host->directory, host->directory));
	NET_WAIT((n = recv(fd, out, sizeof(out) - 1, 0)) > 0 ||
	    access("ended", F_OK) == 0);
	out[n > 0 ? n : 0] = '\0';
	return out;
}

TEST(systemd_is_notified_only_after_a_start)
{
	struct host *host = net_host(net_new(NET_ENCRYPTED));

	ATF_CHECK_STREQ("", notified(host, "644"));
	ATF_CHECK_STREQ("READY=1", notified(host, "600"));
	ATF_CHECK_EQ(0, host_ctl(host, out, sizeof(out), "connect 10.77.0.2"));
	ATF_CHECK_EQ(0, host_ctl(host, out, sizeof(out), "status connections"));
	net_run(host->ns, "kill $(cat pid)");
	NET_WAIT(access("ended", F_OK) == 0);
}
