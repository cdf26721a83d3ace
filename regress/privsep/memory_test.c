/*
 * Secrets of a live connection must be only in the memory of the process that
 * needs them, and only as long as it needs them. A test peer (member.h) knows
 * all these secrets.
 */
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/uio.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/member.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"
#include "weaved/engine/cipher/aegis.h"

#define PASSWORD "a password that is looked for, 8c1d"

static struct host *daemon_start(struct net *);
static size_t in_children(struct host *, const void *, size_t);
static void check_absent(struct host *, const char *, const void *, size_t);
static bool engine_has(struct host *, const uint8_t[MEMBER_KEY]);

static struct host *
daemon_start(struct net *net)
{
	struct host *host = net_host(net);

	snprintf(host->password, sizeof(host->password), PASSWORD);
	host_start(host);
	/*
	 * Add a second host. The test itself connects from that host's network,
	 * as a member of the mesh.
	 */
	net_host(net);
	return host;
}

/* Returns how often these bytes occur in the memory of all child processes. */
static size_t
in_children(struct host *host, const void *bytes, size_t len)
{
	pid_t children[PROCESS_CHILDREN_MAX];
	size_t n = process_children(host->pid, children), found = 0;

	ATF_REQUIRE(n >= 3);
	for (size_t i = 0; i < n; i++)
		found += process_memory_has(children[i], bytes, len);
	return found;
}

static void
check_absent(struct host *host, const char *what, const void *bytes, size_t len)
{
	size_t found = in_children(host, bytes, len);

	ATF_CHECK_EQ_MSG(0, found, "%s lies %zu times in memory", what, found);
}

static bool
engine_has(struct host *host, const uint8_t key[MEMBER_KEY])
{
	return process_memory_has(
		   host_process(host, "engine"), key, MEMBER_KEY) > 0;
}

/*
 * Children must not have the parent's secrets in memory. The test searches for
 * the first 16 bytes of each secret, so that it also finds a secret whose end
 * was overwritten.
 */
TEST(children_lack_secrets_of_parent)
{
	static const char *const labels[] = {
	    "confirm i", "confirm r", "esp", "parent i", "parent r", "reauth"};
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = daemon_start(net);
	struct member member;
	uint8_t key[MEMBER_KEY];

	member_join(&member, &net->hosts[1], host, PASSWORD);
	/* Check that the search works: these keys must be found. */
	ATF_CHECK(engine_has(host, member.keys.tcp[0]));
	ATF_CHECK(engine_has(host, member.keys.tcp[1]));
	check_absent(host, "the password", PASSWORD, strlen(PASSWORD));
	check_absent(host, "PRS", member.prs, 16);
	check_absent(host, "the generator", member.generator, 16);
	check_absent(host, "ISK", member.isk, 16);
	check_absent(host, "prk", member.prk, 16);
	for (size_t i = 0; i < sizeof(labels) / sizeof(labels[0]); i++) {
		member_key(&member, labels[i], key);
		check_absent(host, labels[i], key, 16);
	}
	member_rekey(&member);
	check_absent(host, "PRS, later", member.prs, 16);
	check_absent(host, "prk, later", member.prk, 16);
	member_leave(&member);
}

/*
 * After two rekeys no key of the first epoch is left. After the connection has
 * ended, no key at all is left.
 */
TEST(past_keys_are_wiped)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = daemon_start(net);
	struct rekey_keys first;
	struct member member;
	uint8_t chain[MEMBER_KEY];

	member_join(&member, &net->hosts[1], host, PASSWORD);
	first = member.keys;
	memcpy(chain, member.chain, sizeof(chain));
	ATF_CHECK(engine_has(host, chain));
	/*
	 * AEGIS-256 uses the packet key itself, so the key stays in memory. For
	 * XSalsa20, only keys derived from the packet key are kept.
	 */
	ATF_CHECK_EQ(aegis_name(0) != NULL, engine_has(host, first.udp[0]));
	member_rekey(&member);
	NET_WAIT(engine_has(host, member.keys.tcp[1]));
	check_absent(host, "the first link of the chain", chain, 16);
	member_rekey(&member);
	NET_WAIT(in_children(host, first.tcp[0], MEMBER_KEY) == 0 &&
	    in_children(host, first.tcp[1], MEMBER_KEY) == 0 &&
	    in_children(host, first.udp[0], MEMBER_KEY) == 0 &&
	    in_children(host, first.udp[1], MEMBER_KEY) == 0);
	first = member.keys;
	ATF_CHECK(engine_has(host, first.tcp[0]));
	memcpy(chain, member.chain, sizeof(chain));
	member_leave(&member);
	NET_WAIT(in_children(host, chain, MEMBER_KEY) == 0 &&
	    in_children(host, first.tcp[0], MEMBER_KEY) == 0 &&
	    in_children(host, first.tcp[1], MEMBER_KEY) == 0 &&
	    in_children(host, first.udp[0], MEMBER_KEY) == 0 &&
	    in_children(host, first.udp[1], MEMBER_KEY) == 0);
}

/*
 * Tries to read the parent's memory, as an intruder with the uid of the child
 * processes would. Returns 0 if every attempt was refused.
 */
static int
try_parent(pid_t parent, uint32_t uid)
{
	char path[64], byte;
	struct iovec here = {&byte, 1}, there = {(void *)0x1000, 1};
	int result = 0;

	if (setgid(uid) == -1 || setuid(uid) == -1)
		return 1;
	snprintf(path, sizeof(path), "/proc/%d/mem", (int)parent);
	if (open(path, O_RDONLY) != -1 || errno != EACCES)
		result |= 2;
	snprintf(path, sizeof(path), "/proc/%d/environ", (int)parent);
	if (open(path, O_RDONLY) != -1 || errno != EACCES)
		result |= 4;
	if (process_vm_readv(parent, &here, 1, &there, 1, 0) != -1 ||
	    errno != EPERM)
		result |= 8;
	return result;
}

TEST(parent_is_out_of_reach)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = daemon_start(net);
	char uid[64];
	int status;
	pid_t pid;

	ATF_REQUIRE(process_status(
	    host_process(host, "engine"), "Uid", uid, sizeof(uid)));
	/*
	 * Check that the search works: root must find the password in the
	 * parent's memory.
	 */
	ATF_CHECK(
	    process_memory_has(host->pid, PASSWORD, strlen(PASSWORD)) > 0);
	ATF_REQUIRE((pid = fork()) != -1);
	if (pid == 0)
		_exit(try_parent(host->pid, (uint32_t)atoi(uid)));
	ATF_REQUIRE(waitpid(pid, &status, 0) == pid);
	ATF_CHECK_MSG(WIFEXITED(status) && WEXITSTATUS(status) == 0,
	    "status %#x", (unsigned)status);
}

static void
check_no_core(pid_t pid)
{
	ATF_CHECK_EQ(0, process_limit(pid, "Max core file size"));
	ATF_CHECK_MSG(!process_dumpable(pid), "%d can be dumped", (int)pid);
}

/*
 * No process may leave a core dump. A resource limit prevents core files, but
 * not dumps that are piped to a program such as systemd-coredump(8). Therefore
 * the processes must also be undumpable.
 */
TEST(no_process_dumps_core)
{
	struct net *net = net_new(NET_ENCRYPTED);
	pid_t children[PROCESS_CHILDREN_MAX];
	struct rlimit limit;
	struct host *host;
	pid_t bare;
	size_t n;

	ATF_REQUIRE(getrlimit(RLIMIT_CORE, &limit) == 0);
	limit.rlim_cur = limit.rlim_max;
	ATF_REQUIRE(setrlimit(RLIMIT_CORE, &limit) == 0);
	if (limit.rlim_max == 0)
		atf_tc_skip("no process here may leave a core");
	/*
	 * Check that process_dumpable() can return true: the process made here
	 * is dumpable.
	 */
	if ((bare = net_fork()) == 0) {
		for (int cap = 0; prctl(PR_CAPBSET_DROP, cap) == 0; cap++)
			;
		execlp("sleep", "sleep", "infinity", (char *)NULL);
		_exit(127);
	}
	NET_WAIT(process_dumpable(bare));
	host = daemon_start(net);
	check_no_core(host->pid);
	n = process_children(host->pid, children);
	ATF_REQUIRE(n >= 4);
	for (size_t i = 0; i < n; i++)
		check_no_core(children[i]);
}

/*
 * Requires that the parent has this secret in memory if "kept" is true, and
 * does not have it there if "kept" is false. In neither case may a core dump
 * contain the secret.
 */
static void
check_core(struct host *host, const char *what, const void *bytes, size_t len,
    bool kept)
{
	ATF_CHECK_EQ_MSG(
	    kept, process_memory_has(host->pid, bytes, len) > 0, "%s", what);
	ATF_CHECK_EQ_MSG(0, process_core_has(host->pid, bytes, len),
	    "%s would be in a core", what);
}

/* Even if a core dump were written, it would contain no secrets. */
TEST(core_dump_has_no_secrets)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = daemon_start(net);
	struct member member;
	uint8_t key[MEMBER_KEY];

	member_join(&member, &net->hosts[1], host, PASSWORD);
	member_key(&member, "parent i", key);
	check_core(host, "the password", PASSWORD, strlen(PASSWORD), true);
	check_core(host, "PRS", member.prs, 16, true);
	check_core(host, "a key between parents", key, 16, true);
	check_core(host, "the generator", member.generator, 16, false);
	check_core(host, "ISK", member.isk, 16, false);
	check_core(host, "prk", member.prk, 16, false);
	check_core(host, "a key of the engine", member.chain, 16, false);
	/* Check that the search works: the host's name must be found. */
	ATF_CHECK(
	    process_core_has(host->pid, host->name, strlen(host->name)) > 0);
	member_leave(&member);
}

/* Returns true if the process has handled all signals and sleeps again. */
static bool
is_idle(pid_t pid)
{
	char pending[32], state[32];

	return process_status(pid, "ShdPnd", pending, sizeof(pending)) &&
	    strspn(pending, "0") == strlen(pending) &&
	    process_status(pid, "State", state, sizeof(state)) &&
	    state[0] == 'S';
}

/*
 * For a signal, the kernel saves the registers on the stack. After an exchange
 * they often still hold the keys that went to the engine.
 */
TEST(signal_leaves_no_key_on_stack)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = daemon_start(net);
	struct member member;

	for (int i = 0; i < 4; i++) {
		member_join(&member, &net->hosts[1], host, PASSWORD);
		ATF_REQUIRE(kill(host->pid, SIGCHLD) == 0);
		NET_WAIT(is_idle(host->pid));
		ATF_CHECK_EQ(
		    0, process_memory_has(host->pid, member.chain, 16));
		member_leave(&member);
		NET_WAIT(!host_connected(host, &net->hosts[1]));
	}
}

/*
 * A daemon takes over the stretched key from the daemon before it. A core dump
 * must not contain that key.
 */
TEST(inherited_key_is_not_dumped)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);
	struct member member;

	snprintf(host->password, sizeof(host->password), PASSWORD);
	net_host(net);
	host_start(host);
	host_stop(host);
	host_start(host);
	ATF_REQUIRE(host_log_has(host, "using the key that weaved made"));
	member_join(&member, &net->hosts[1], host, PASSWORD);
	check_absent(host, "PRS", member.prs, 16);
	check_core(host, "PRS", member.prs, 16, true);
	member_leave(&member);
}
