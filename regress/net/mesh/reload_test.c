/* A running daemon gets a new configuration. A bad one changes nothing. */
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/causes.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"
#include "weaved/parent/conf/conf.h"
#include "regress/lib/clients/web.h"
#include "weaved/weaved.h"

static char reload_file[256];

static void reload_start(struct pair *);
static rlim_t few_descriptors(pid_t, int);

static void
reload_start(struct pair *pair)
{
	snprintf(reload_file, sizeof(reload_file), "%s/weaved.conf",
	    pair->b->directory);
	net_write_file(reload_file, "# nothing yet\ndiscovery: yes\n");
	pair->b->file = reload_file;
	pair_start(pair, PAIR_MTU);
}

TEST(invalid_file_changes_nothing)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	char out[1024];
	pid_t engine;

	reload_start(&pair);
	engine = host_process(pair.b, "engine");
	net_write_file(reload_file, "discovery: no\nno-such-key: 1\n");
	ATF_CHECK_EQ(1, host_ctl(pair.b, out, sizeof(out), "config reload"));
	ATF_CHECK_MSG(strstr(out, "weaved.conf:2: ") != NULL, "%s", out);
	net_write_file(reload_file, "discovery: no\nmtu: many\n");
	kill(pair.b->pid, SIGHUP);
	NET_WAIT(host_log_has(pair.b, "weaved.conf:2: "));
	NET_WAIT(host_log_has(pair.b, "mtu"));
	ATF_CHECK_EQ(engine, host_process(pair.b, "engine"));
	ATF_CHECK(host_connected(pair.b, pair.a));
	ATF_CHECK(pod_pings(pair.x, pair.y, 56));
	net_check(pair.net);
}

/* After a reload with another MTU, existing connections use the new MTU. */
TEST(new_mtu_applies_to_open_connections)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	char out[1024];

	reload_start(&pair);
	net_write_file(reload_file, "mtu: 1300\n");
	ATF_REQUIRE_EQ(0, host_ctl(pair.b, out, sizeof(out), "config reload"));
	NET_WAIT(!pod_pings_df(pair.y, pair.x, PAIR_MTU - 28));
	ATF_CHECK_EQ(1300, pod_path_mtu(pair.y, pair.x));
	net_write_file(reload_file, "mtu: 1376\n");
	ATF_REQUIRE_EQ(0, host_ctl(pair.b, out, sizeof(out), "config reload"));
	net_run(pair.y->ns, "ip route flush cache");
	NET_WAIT(pod_pings_df(pair.y, pair.x, PAIR_MTU - 28));
}

/*
 * A failed reload closes the sockets that it opened, so that the next reload
 * can open them.
 */
TEST(failed_reload_closes_its_sockets)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	char next[256], out[1024];

	reload_start(&pair);
	snprintf(next, sizeof(next), "%s/password.next", pair.b->directory);
	net_write_file(reload_file, "metrics: 127.0.0.1:6782\n");
	ATF_REQUIRE_EQ(0, mkfifo(next, 0600));
	ATF_CHECK_EQ(1, host_ctl(pair.b, out, sizeof(out), "config reload"));
	ATF_CHECK_MSG(strstr(out, "password.next") != NULL, "%s", out);
	ATF_REQUIRE_EQ(0, unlink(next));
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(pair.b, out, sizeof(out), "config reload"), "%s", out);
	NET_WAIT(host_log_has(pair.b, "metrics on http"));
}

/*
 * Returns the RLIMIT_NOFILE with which the process can open only this many more
 * descriptors.
 */
static rlim_t
few_descriptors(pid_t pid, int more)
{
	char path[64];
	rlim_t limit;

	for (limit = 0; more > 0; limit++) {
		snprintf(path, sizeof(path), "/proc/%d/fd/%lu", (int)pid,
		    (unsigned long)limit);
		more -=
		    faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) != 0;
	}
	return limit;
}

/*
 * If the parent has enough free descriptors for the socket of the http process,
 * but not for starting that process, it starts the process later.
 */
TEST(http_starts_when_descriptors_are_free)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	struct rlimit limit, few;

	snprintf(reload_file, sizeof(reload_file), "%s/weaved.conf",
	    host->directory);
	net_write_file(reload_file, "discovery: yes\n");
	host->file = reload_file;
	host_start(host);
	net_write_file(reload_file, "metrics: 127.0.0.1:6782\n");
	ATF_REQUIRE_EQ(0, prlimit(host->pid, RLIMIT_NOFILE, NULL, &limit));
	few = limit;
	few.rlim_cur = few_descriptors(host->pid, 2);
	ATF_REQUIRE_EQ(0, prlimit(host->pid, RLIMIT_NOFILE, &few, NULL));
	kill(host->pid, SIGHUP);
	NET_WAIT(host_log_has(host, "cannot start the http process"));
	ATF_REQUIRE_EQ(0, prlimit(host->pid, RLIMIT_NOFILE, &limit, NULL));
	NET_WAIT(web_get(host, "127.0.0.1:6782", "/metrics")->status == 200);
}

/*
 * A running daemon continues if a reload finds an error that would prevent the
 * daemon from starting.
 */
TEST(bad_reload_keeps_daemon_running)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);

	ATF_REQUIRE(mkdir("/run/weaved", 0755) == 0 || errno == EEXIST);
	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0);
	ATF_REQUIRE(mount("", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(
	    mount("tmpfs", "/run/weaved", "tmpfs", 0, "mode=0755") == 0);
	snprintf(reload_file, sizeof(reload_file), "%s/weaved.conf",
	    host->directory);
	net_write_file(reload_file, "discovery: yes\n");
	host->file = reload_file;
	host_start(host);
	ATF_REQUIRE_EQ(0, rmdir(EMPTY_ROOT));
	net_write_file(reload_file, "metrics: 127.0.0.1:6782\n");
	kill(host->pid, SIGHUP);
	NET_WAIT(host_log_has(host, " error parent: "));
	ATF_REQUIRE_EQ(0, mkdir(EMPTY_ROOT, 0555));
	NET_WAIT(web_get(host, "127.0.0.1:6782", "/metrics")->status == 200);
}

/*
 * If the configuration file is a symbolic link, each reload reads the current
 * target. The status then shows the warnings that the settings in this target
 * cause.
 */
TEST(reload_follows_current_symlink)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	char one[256], two[256], out[1024];

	/*
	 * This weaved is started without -f, so a reload reads the default
	 * configuration file. It is no error if that file is missing.
	 */
	host_start(host);
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(host, out, sizeof(out), "config reload"), "%s", out);
	host_stop(host);
	snprintf(one, sizeof(one), "%s/one", host->directory);
	snprintf(two, sizeof(two), "%s/two", host->directory);
	snprintf(reload_file, sizeof(reload_file), "%s/weaved.conf",
	    host->directory);
	net_write_file(one, "expect-npc: no\n");
	net_write_file(two, "expect-npc: yes\n");
	ATF_REQUIRE_EQ(0, symlink("one", reload_file));
	host->file = reload_file;
	host_start(host);
	for (int i = 0; i < 3; i++) {
		ATF_CHECK_EQ_MSG(0,
		    host_ctl(host, out, sizeof(out), "config reload"), "%s",
		    out);
		ATF_CHECK_EQ(0, host_ctl(host, out, sizeof(out), "status"));
		ATF_CHECK_EQ_MSG(i == 1,
		    strstr(out, cause_words(CAUSE_NO_POLICIES)) != NULL, "%s",
		    out);
		ATF_REQUIRE_EQ(0, unlink(reload_file));
		ATF_REQUIRE_EQ(0, symlink(i == 0 ? "two" : "one", reload_file));
	}
}

/* Writes a configuration with as many peers as weaved allows. */
static void
write_peers(const char *first)
{
	char text[32768];
	size_t len;

	len = (size_t)snprintf(text, sizeof(text), "peers: [%s", first);
	for (int i = 1; i < CONF_PEERS_MAX; i++)
		len += (size_t)snprintf(text + len, sizeof(text) - len,
		    ", 10.78.%d.%d", i / 250, i % 250 + 1);
	snprintf(text + len, sizeof(text) - len, "]\n");
	net_write_file(reload_file, text);
}

/*
 * If the configuration has as many peers as weaved allows, a reload can still
 * replace one of them, and keeps all others.
 */
TEST(reload_replaces_peer_in_full_list)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	char out[1024];
	json_t *list;

	snprintf(reload_file, sizeof(reload_file), "%s/weaved.conf",
	    host->directory);
	host->file = reload_file;
	write_peers("10.79.0.1");
	host_start(host);
	write_peers("10.79.0.2");
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(host, out, sizeof(out), "config reload"), "%s", out);
	list = host_show(host, "status targets");
	ATF_CHECK_EQ(CONF_PEERS_MAX, json_array_size(list));
	json_decref(list);
}

TEST(valid_file_applies_without_restart)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct host *c = net_host(pair.net);
	char out[1024], text[128];
	pid_t engine;

	host_option(pair.a, "discovery", "no");
	host_option(c, "discovery", "no");
	reload_start(&pair);
	host_start(c);
	engine = host_process(pair.b, "engine");
	snprintf(
	    text, sizeof(text), "discovery: no\npeers: [%s]\n", c->address);
	net_write_file(reload_file, text);
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(pair.b, out, sizeof(out), "config reload"), "%s", out);
	NET_WAIT(host_connected(pair.b, c));
	ATF_CHECK_EQ(engine, host_process(pair.b, "engine"));
	ATF_CHECK(host_connected(pair.b, pair.a));
	ATF_CHECK(host_ctl(pair.b, out, sizeof(out), "status") == 0 &&
	    strstr(out, "PeerDiscovery: disabled") != NULL);
	net_check(pair.net);
}

static bool
warns(struct host *host, enum cause cause)
{
	char out[8192];

	host_ctl(host, out, sizeof(out), "status");
	ATF_CHECK(strstr(out, "s3cret") == NULL);
	return strstr(out, cause_words(cause)) != NULL;
}

/* The status says what it takes to bring the file into force. */
TEST(status_says_reload_or_restart_is_due)
{
	static const struct {
		const char *text;
		enum cause cause;
	} files[] = {{"discovery: no\ndns: 127.0.0.1:53\n", CAUSE_RESTART_DUE},
	    {"# another comment\n", CAUSE_NONE},
	    {"mtu: s3cret\n", CAUSE_CONF_BROKEN},
	    {"discovery: no\n", CAUSE_RELOAD_DUE}};
	struct pair pair = pair_new(NET_PLAIN);
	char out[1024];

	reload_start(&pair);
	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
		net_write_file(reload_file, files[i].text);
		for (enum cause c = CAUSE_RESTART_DUE; c <= CAUSE_CONF_BROKEN;
		    c++)
			NET_WAIT(warns(pair.b, c) == (c == files[i].cause));
	}
	ATF_REQUIRE_EQ(0, host_ctl(pair.b, out, sizeof(out), "config reload"));
	NET_WAIT(!warns(pair.b, CAUSE_RELOAD_DUE));
}
