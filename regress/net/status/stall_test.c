/* A stalled log or disk does not stop the network. */
#include <signal.h>
#include <string.h>

#include "regress/lib/clients/web.h"
#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/stalls.h"
#include "regress/lib/kube/kube_net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define STATUS "127.0.0.1:6784"

static struct host *sick, *peer;
static char out[8192];

static void
prepare(void)
{
	struct net *net = net_new(NET_ENCRYPTED);

	sick = guarded_host(net, 2);
	peer = guarded_host(net, 2);
	host_option(sick, "status", STATUS);
}

static void
start_peer(void)
{
	host_start(peer);
	cni_pod(sick, "a");
	cni_pod(peer, "b");
	NET_WAIT(net_pings_all(sick->net));
}

static bool
warns(enum cause cause)
{
	host_ctl(sick, out, sizeof(out), "status");
	return strstr(out, cause_words(cause)) != NULL;
}

static int
healthz(void)
{
	return web_get(sick, STATUS, "/healthz")->status;
}

/* That takes a key exchange in the sick host's parent. */
static void
restart_peer(void)
{
	host_stop(peer);
	host_start(peer);
	NET_WAIT(net_pings_all(sick->net));
}

TEST(stalled_log_drops_lines_and_counts_them)
{
	prepare();
	stalls_start_piped(sick);
	start_peer();
	stalls_log(true);
	restart_peer();
	cni_pod(sick, "new");
	for (int i = 0; i < 300; i++)
		ATF_REQUIRE_EQ(
		    0, host_ctl(sick, out, sizeof(out), "config reload"));
	NET_WAIT(warns(CAUSE_LOG_STALLED));
	ATF_CHECK_EQ(200, healthz());
	stalls_log(false);
	NET_WAIT(!warns(CAUSE_LOG_STALLED) &&
	    host_log_has(sick, "log lines, because nothing read them"));
}

TEST(frozen_disk_delays_only_what_must_be_saved)
{
	struct host *newcomer;

	prepare();
	stalls_give_disk(sick);
	host_start(sick);
	start_peer();
	stalls_disk(STALLS_FROZEN);
	ATF_CHECK(host_ctl(sick, out, sizeof(out), "peer add 10.77.0.99") != 0);
	ATF_CHECK_MSG(strstr(out, "may still be made") != NULL, "%s", out);
	ATF_CHECK_EQ(0, host_ctl(sick, out, sizeof(out), "config reload"));
	NET_WAIT(warns(CAUSE_STATE_STALLED));
	ATF_CHECK_MSG(strstr(out, "/disk/state") != NULL, "%s", out);
	ATF_CHECK(host_ctl(sick, out, sizeof(out), "-w 1 ip allocate x") != 0);
	restart_peer();
	host_start(newcomer = guarded_host(sick->net, 2));
	NET_WAIT(host_connected(sick, newcomer));
	kill(host_process(sick, "engine"), SIGKILL);
	NET_WAIT(net_pings_all(sick->net));
	NET_WAIT(healthz() == 200);
	stalls_disk(STALLS_WELL);
	NET_WAIT(!warns(CAUSE_STATE_STALLED));
	cni_pod(sick, "new");
	/* The change is made after all, and the new key is saved. */
	NET_WAIT(host_ctl(sick, out, sizeof(out), "status targets") == 0 &&
	    strstr(out, "10.77.0.99") != NULL);
	net_run(sick->ns, "grep -q 10.77.0.99 %s/disk/state/targets",
	    sick->directory);
	NET_WAIT(net_try(sick->ns, "grep -q %s %s/disk/state/hosts",
		     newcomer->name, sick->directory) == 0);
}

TEST(reload_waits_for_the_write_of_an_earlier_one)
{
	prepare();
	stalls_give_disk(sick);
	net_run(sick->ns, "umask 077; echo '%s' >%s/disk/etc/password",
	    NET_PASSWORD, sick->directory);
	sick->variable = true; /* keeps host_start() from writing a file */
	host_option(
	    sick, "password-file", "%s/disk/etc/password", sick->directory);
	host_option(sick, "password-reload", "rotate");
	host_start(sick);
	net_run(sick->ns, "echo 'new %s' >%s/disk/etc/password", NET_PASSWORD,
	    sick->directory);
	stalls_disk(STALLS_FROZEN);
	for (int i = 0; i < 2; i++) {
		host_ctl(sick, out, sizeof(out), "-w 1 config reload");
		ATF_REQUIRE_MSG(
		    strstr(out, "may still be made") != NULL, "%s", out);
	}
	kill(sick->pid, SIGHUP);
	NET_WAIT(warns(CAUSE_STATE_STALLED));
	stalls_disk(STALLS_WELL);
	NET_WAIT(kube_count_log(sick, "configuration reloaded") == 3);
}

TEST(daemon_ends_while_its_log_stalls)
{
	prepare();
	stalls_start_piped(sick);
	stalls_log(true);
	host_stop(sick);
}

/* The kernel keeps a thread that writes to a frozen file system. */
TEST(daemon_ends_while_its_disk_stalls)
{
	prepare();
	stalls_give_disk(sick);
	host_start(sick);
	start_peer();
	stalls_disk(STALLS_FROZEN);
	kill(sick->pid, SIGTERM);
	NET_WAIT(host_log_has(sick, "parent: stopped"));
	NET_WAIT(net_try(sick->ns, "grep -q '^State:.Z' /proc/%d/status",
		     sick->pid) == 0);
	stalls_disk(STALLS_WELL);
	NET_WAIT(host_ended(sick) != -1);
}

TEST(healthz_fails_for_a_parent_that_stays_silent)
{
	prepare();
	host_start(sick);
	NET_WAIT(healthz() == 200);
	kill(sick->pid, SIGSTOP);
	NET_WAIT(warns(CAUSE_PROCESS_SILENT));
	ATF_CHECK_EQ(200, healthz());
	NET_WAIT(healthz() == 503);
	ATF_CHECK(strstr(web_get(sick, STATUS, "/healthz")->body, "parent"));
	kill(sick->pid, SIGCONT);
	NET_WAIT(healthz() == 200);
}
