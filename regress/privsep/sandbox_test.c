/*
 * Tests in the real kernel what a sandboxed process may do. A system call that
 * is not in the process's table must kill it; a call in the table must not.
 */
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <seccomp.h>
#include <sodium.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"
#include "weaved/engine/topology/routes.h"
#include "weaved/engine/topology/topology.h"
#include "weaved/parent/resources/descriptors.h"
#include "weaved/privsep/child.h"
#include "weaved/privsep/sandbox.h"

#define CALL_MAX 470 /* higher than any system call number in current kernels */

/* Exit status of a child that the filter for system calls did not kill. */
enum {
	SURVIVED = 10,
	NO_SANDBOX
};

static void
confine(enum proc_id proc)
{
	char text[CTL_TEXT_MAX];

	if (!sandbox_enter(proc, SANDBOX_REQUIRED, WEAVED_UID_FALLBACK,
		WEAVED_UID_FALLBACK, NULL, text))
		_exit(NO_SANDBOX);
}

/*
 * Runs act() in a child process that has entered the sandbox of the process
 * "proc". Returns the child's status.
 */
static int
run(enum proc_id proc, void (*act)(long), long arg)
{
	int status;
	pid_t pid;

	ATF_REQUIRE((pid = fork()) != -1);
	if (pid == 0) {
		confine(proc);
		act(arg);
		syscall(SYS_exit_group, SURVIVED);
	}
	ATF_REQUIRE(waitpid(pid, &status, 0) == pid);
	ATF_REQUIRE_MSG(!WIFEXITED(status) || WEXITSTATUS(status) != NO_SANDBOX,
	    "sandbox did not hold");
	return status;
}

static void
prepare(void)
{
	char error[CONF_ERROR_MAX];

	ATF_REQUIRE_MSG(descriptors_make_root(error) == 0, "%s", error);
}

/*
 * Makes a system call with invalid arguments, so that an allowed call has no
 * effect.
 */
static void
act_call(long number)
{
	syscall(number, -1L, -1L, -1L, -1L, -1L, -1L);
}

static bool
is_allowed(enum proc_id proc, long number)
{
	const char *const *calls = sandbox_allowed(proc);

	for (; *calls != NULL; calls++)
		if (seccomp_syscall_resolve_name(*calls) == number)
			return true;
	return false;
}

/*
 * Returns true for system calls that act_call() cannot test, because they do
 * not return, they block, or the filter checks their arguments.
 */
static bool
is_special(long number)
{
	static const long special[] = {SYS_exit, SYS_exit_group,
	    SYS_rt_sigreturn, SYS_restart_syscall, SYS_mmap, SYS_mprotect,
	    SYS_fcntl, SYS_ppoll,
#ifdef SYS_poll
	    SYS_poll,
#endif
	    /*
	     * uretprobe and uprobe: only the kernel's own probes make these
	     * calls, and seccomp filters do not apply to them
	     */
	    335, 336};

	for (size_t i = 0; i < sizeof(special) / sizeof(special[0]); i++)
		if (special[i] == number)
			return true;
	return false;
}

static void
check_all_calls(enum proc_id proc)
{
	prepare();
	for (long number = 0; number < CALL_MAX; number++) {
		int status;

		if (is_special(number))
			continue;
		status = run(proc, act_call, number);
		if (is_allowed(proc, number))
			ATF_CHECK_MSG(
			    !WIFSIGNALED(status) || WTERMSIG(status) != SIGSYS,
			    "call %ld is in the table but refused", number);
		else
			ATF_CHECK_MSG(
			    WIFSIGNALED(status) && WTERMSIG(status) == SIGSYS,
			    "call %ld is not in the table but allowed", number);
	}
}

TEST_WITH(engine_makes_only_listed_calls, "require.user", "root")
{
	check_all_calls(PROC_ENGINE);
}

TEST_WITH(control_makes_only_listed_calls, "require.user", "root")
{
	check_all_calls(PROC_CONTROL);
}

TEST_WITH(resolver_makes_only_listed_calls, "require.user", "root")
{
	check_all_calls(PROC_RESOLVER);
}

TEST_WITH(netcfg_makes_only_listed_calls, "require.user", "root")
{
	check_all_calls(PROC_NETCFG);
}

TEST_WITH(http_makes_only_listed_calls, "require.user", "root")
{
	check_all_calls(PROC_HTTP);
}

TEST_WITH(dns_makes_only_listed_calls, "require.user", "root")
{
	check_all_calls(PROC_DNS);
}

TEST_WITH(learner_makes_only_listed_calls, "require.user", "root")
{
	check_all_calls(PROC_LEARNER);
}

TEST_WITH(health_makes_only_listed_calls, "require.user", "root")
{
	check_all_calls(PROC_HEALTH);
}

TEST_WITH(kube_makes_only_listed_calls, "require.user", "root")
{
	check_all_calls(PROC_KUBE);
}

static bool
hide_parent(void)
{
	return sandbox_limit_parent() == 0;
}

static bool
hide_child(void)
{
	char text[CTL_TEXT_MAX];

	return sandbox_enter(PROC_ENGINE, SANDBOX_REQUIRED, 0, 0, NULL, text);
}

/*
 * Requires that hide() makes a process undumpable. The process keeps its uid,
 * because if fs.suid_dumpable is 0, a change of uid alone would make it
 * undumpable.
 */
static void
check_undumpable(bool (*hide)(void))
{
	int hidden[2], end[2];
	char byte;
	pid_t pid;

	ATF_REQUIRE(pipe(hidden) == 0 && pipe(end) == 0);
	ATF_REQUIRE((pid = fork()) != -1);
	if (pid == 0) {
		close(end[1]);
		close(hidden[0]);
		if (!hide())
			_exit(NO_SANDBOX);
		close(hidden[1]);
		syscall(SYS_exit_group, (int)read(end[0], &byte, 1));
	}
	close(hidden[1]);
	ATF_REQUIRE(read(hidden[0], &byte, 1) == 0);
	ATF_CHECK(process_alive(pid));
	ATF_CHECK(!process_dumpable(pid));
	close(end[1]);
}

TEST_WITH(processes_are_not_dumpable, "require.user", "root")
{
	prepare();
	check_undumpable(hide_parent);
	check_undumpable(hide_child);
}

/*
 * Compares the list of system calls that the process may make with a golden
 * file. So nobody can change the list by accident: the file must be changed,
 * too.
 */
static void
check_golden(enum proc_id proc)
{
	const char *top = getenv("WEAVED_SRCDIR");
	const char *const *call = sandbox_allowed(proc);
	char path[512], line[64];
	FILE *f;

	ATF_REQUIRE(top != NULL);
	snprintf(path, sizeof(path), "%s/regress/privsep/golden/%s.calls", top,
	    proc_name(proc));
	ATF_REQUIRE_MSG((f = fopen(path, "re")) != NULL, "no %s", path);
	for (; fgets(line, sizeof(line), f) != NULL; call++) {
		line[strcspn(line, "\n")] = '\0';
		ATF_REQUIRE_MSG(*call != NULL, "%s may not %s any more",
		    proc_name(proc), line);
		ATF_CHECK_STREQ_MSG(
		    line, *call, "calls of %s", proc_name(proc));
	}
	ATF_CHECK_MSG(*call == NULL, "%s may %s too", proc_name(proc), *call);
	fclose(f);
}

TEST(allowed_calls_match_golden_files)
{
#ifdef WEAVED_SANITIZE
	atf_tc_skip("the sanitizers' runtime needs more calls");
#endif
	for (uint32_t proc = PROC_ENGINE; proc < PROC_MAX; proc++)
		check_golden((enum proc_id)proc);
}

/* Attacks that are likely after a takeover of the engine. */
static void
act_escape(long which)
{
	char *const argv[] = {NULL};

	switch (which) {
	case 0:
		open("/etc/passwd", O_RDONLY);
		break;
	case 1:
		socket(AF_INET, SOCK_STREAM, 0);
		break;
	case 2:
		execve("/bin/sh", argv, argv);
		break;
	case 3:
		ptrace(PTRACE_ATTACH, getppid(), NULL, NULL);
		break;
	case 4:
		syscall(SYS_kill, 1, 0);
		break;
	case 5:
		mmap(NULL, 4096, PROT_READ | PROT_EXEC,
		    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
		break;
	case 6:
		mprotect((void *)0x10000, 4096, PROT_WRITE | PROT_EXEC);
		break;
	case 7:
		fcntl(0, F_SETOWN, 1);
		break;
	case 8:
		fork();
		break;
	case 9:
		syscall(SYS_process_vm_readv, 1, NULL, 0, NULL, 0, 0);
		break;
	case 10:
		(void)!setuid(0);
		break;
	case 11:
		syscall(SYS_io_uring_setup, 1, NULL);
		break;
	case 12:
		(void)!chroot("..");
		break;
	}
}

TEST_WITH(forbidden_calls_kill_the_process, "require.user", "root")
{
	static const enum proc_id procs[] = {
	    PROC_ENGINE, PROC_CONTROL, PROC_NETCFG};

#ifdef WEAVED_SANITIZE
	atf_tc_skip("the sanitizers' runtime needs more calls");
#endif
	prepare();
	for (size_t i = 0; i < sizeof(procs) / sizeof(procs[0]); i++)
		for (long which = 0; which <= 12; which++) {
			int status = run(procs[i], act_escape, which);

			ATF_CHECK_MSG(
			    WIFSIGNALED(status) && WTERMSIG(status) == SIGSYS,
			    "process %d, escape %ld: status %#x", procs[i],
			    which, (unsigned int)status);
		}
}

/* The resolver may open only what it needs to find and ask name servers. */
static void
act_resolver(long which)
{
	int fd;

	if (which == 0) {
		if ((fd = open("/etc/hosts", O_RDONLY)) == -1 &&
		    errno != ENOENT)
			_exit(1);
	} else if (which == 1) {
		if (open("/proc/self/status", O_RDONLY) != -1 ||
		    errno != EACCES)
			_exit(1);
	} else if (open("/etc/weaved-test", O_WRONLY | O_CREAT, 0600) != -1 ||
	    errno != EACCES)
		_exit(1);
}

static int
compare_orders(const void *a, const void *b)
{
	const uint16_t *x = a, *y = b;

	return *x - *y;
}

/*
 * getaddrinfo(3) sorts addresses with qsort(3), which allocates memory if there
 * are a thousand of them. The sandbox must allow that.
 */
static void
act_sort(long unused)
{
	uint16_t order[1000];

	for (uint16_t i = 0; i < 1000; i++)
		order[i] = 1000 - i;
	qsort(order, 1000, sizeof(order[0]), compare_orders);
	if (order[0] != 1)
		_exit(1);
}

/*
 * Checks that act() returns normally in the sandboxes of the two processes that
 * call getaddrinfo(3).
 */
static void
resolvers_survive(void (*act)(long))
{
	static const enum proc_id procs[] = {PROC_RESOLVER, PROC_KUBE};

	prepare();
	for (size_t i = 0; i < sizeof(procs) / sizeof(procs[0]); i++) {
		int status = run(procs[i], act, 0);

		ATF_CHECK_MSG(
		    WIFEXITED(status) && WEXITSTATUS(status) == SURVIVED,
		    "process %d: %#x", procs[i], (unsigned int)status);
	}
}

TEST_WITH(sandbox_allows_sorting_of_addresses, "require.user", "root")
{
	resolvers_survive(act_sort);
}

/*
 * nsswitch.conf(5) can request modules. If the kernel has no Landlock, libc can
 * open a module, but the system call filter does not let it map the module as
 * code: mmap() fails with EACCES, and libc tries the next module.
 */
static void
act_module(long unused)
{
	int fd = open("/etc/hosts", O_RDONLY);

	if (mmap(NULL, 4096, PROT_READ | PROT_EXEC, MAP_PRIVATE, fd, 0) !=
		MAP_FAILED ||
	    errno != EACCES)
		_exit(1);
}

TEST_WITH(resolver_survives_loading_nss_modules, "require.user", "root")
{
#ifdef WEAVED_SANITIZE
	atf_tc_skip("the sanitizers' runtime may load modules");
#endif
	resolvers_survive(act_module);
}

TEST_WITH(resolver_works_in_sandbox, "require.user", "root")
{
	prepare();
	for (long which = 0; which < 3; which++) {
		int status = run(PROC_RESOLVER, act_resolver, which);

		ATF_CHECK_MSG(
		    WIFEXITED(status) && WEXITSTATUS(status) == SURVIVED,
		    "case %ld: %#x", which, (unsigned int)status);
	}
}

/*
 * The kube process can read the same files as the resolver. It can also make
 * sockets, for TLS to the API server. It cannot write files, listen, start a
 * program or signal another process.
 */
static void
act_kube(long which)
{
	static const char *const closed[] = {"/proc/self/status", "/dev/null",
	    "/usr/bin/env", "/var/lib", "/run", "/"};
	const size_t n = sizeof(closed) / sizeof(closed[0]);

	if (which == 0) {
		if (socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0) == -1)
			_exit(1);
	} else if (which == 1) {
		if (open("/etc/passwd", O_RDONLY) == -1)
			_exit(1);
	} else if (which == 2) {
		if (open("/etc/weaved-test", O_WRONLY | O_CREAT, 0600) != -1 ||
		    errno != EACCES)
			_exit(1);
	} else {
		for (size_t i = 0; i < n; i++)
			if (open(closed[i], O_RDONLY) != -1 || errno != EACCES)
				_exit((int)(20 + i));
	}
}

static void
act_kube_escape(long which)
{
	char *const argv[] = {NULL};

	switch (which) {
	case 0:
		listen(0, 1);
		break;
	case 1:
		accept4(0, NULL, NULL, 0);
		break;
	case 2:
		execve("/bin/sh", argv, argv);
		break;
	case 3:
		ptrace(PTRACE_ATTACH, getppid(), NULL, NULL);
		break;
	case 4:
		syscall(SYS_kill, 1, 0);
		break;
	case 5:
		mmap(NULL, 4096, PROT_READ | PROT_EXEC,
		    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
		break;
	case 6:
		fcntl(0, F_SETOWN, 1);
		break;
	case 7:
		fork();
		break;
	case 8:
		syscall(SYS_process_vm_readv, 1, NULL, 0, NULL, 0, 0);
		break;
	case 9:
		(void)!setuid(0);
		break;
	case 10:
		(void)!unlink("/etc/weaved-test");
		break;
	case 11:
		syscall(SYS_io_uring_setup, 1, NULL);
		break;
	}
}

TEST_WITH(kube_works_but_cannot_escape, "require.user", "root")
{
	int status;

#ifdef WEAVED_SANITIZE
	atf_tc_skip("the sanitizers' runtime needs more calls");
#endif
	prepare();
	for (long which = 0; which <= 3; which++) {
		status = run(PROC_KUBE, act_kube, which);
		ATF_CHECK_MSG(
		    WIFEXITED(status) && WEXITSTATUS(status) == SURVIVED,
		    "case %ld: %#x", which, (unsigned int)status);
	}
	for (long which = 0; which <= 11; which++) {
		status = run(PROC_KUBE, act_kube_escape, which);
		ATF_CHECK_MSG(WIFSIGNALED(status) && WTERMSIG(status) == SIGSYS,
		    "escape %ld: %#x", which, (unsigned int)status);
	}
}

/*
 * Runs the engine's code for a large mesh in the engine's sandbox. Library
 * functions may make some system calls only if their input is large, and the
 * sandbox must allow these, too.
 */
#define CROWD 500

static uint32_t
any(void *arg, uint32_t bound)
{
	return randombytes_uniform(bound);
}

static struct topology *
crowd_new(void)
{
	struct topology *topo = topology_new(1, "crowd", 7, any, NULL);

	ATF_REQUIRE(topo != NULL);
	for (uint64_t peer_id = 2; peer_id < 2 + CROWD; peer_id++) {
		ATF_REQUIRE(
		    topology_add(topo, peer_id, "", peer_id, false, 0) != NULL);
		ATF_REQUIRE(
		    topology_connect(topo, peer_id, "10.0.0.1:1", true));
	}
	return topo;
}

static void
act_crowd(long unused)
{
	struct topology *topo = crowd_new(), *other;
	struct routes *routes = routes_new();
	struct topology_update update = {0};
	struct gob_encoder enc;
	uint64_t *peer_ids;
	char cause[256];
	size_t count, from = 0;

	gob_encode_init(&enc, 2 * TOPOLOGY_UPDATE_MAX);
	peer_ids = topology_peer_ids(topo, &count);
	other = topology_new(CROWD + 100, "other", 8, any, NULL);
	if (peer_ids == NULL || other == NULL || routes == NULL ||
	    !topology_encode(topo, peer_ids, count, &from, &enc) ||
	    !topology_merge(other, PEER_ID_UNKNOWN, enc.data, enc.len, &update,
		cause, sizeof(cause)) ||
	    update.nnamed != count || !routes_compute(routes, topo) ||
	    routes_unicast(routes, ROUTES_ALL, 2) != 2)
		_exit(1);
}

TEST_WITH(sandbox_lets_engine_merge_large_topology, "require.user", "root")
{
	int status;

	prepare();
	ATF_REQUIRE(sodium_init() != -1);
	status = run(PROC_ENGINE, act_crowd, 0);
	ATF_CHECK_MSG(WIFEXITED(status) && WEXITSTATUS(status) == SURVIVED,
	    "status %#x", (unsigned int)status);
}

static int
compare_longs(const void *a, const void *b)
{
	return (*(const long *)a > *(const long *)b) -
	    (*(const long *)a < *(const long *)b);
}

/* The C library makes some calls only for large arrays and allocations. */
static void
act_on_large_array(long n)
{
	long *array = NULL;

	for (long size = 1; size <= n; size *= 2) {
		if ((array = reallocarray(
			 array, (size_t)size, sizeof(*array))) == NULL)
			_exit(1);
		for (long i = 0; i < size; i++)
			array[i] = -i;
		qsort(array, (size_t)size, sizeof(*array), compare_longs);
	}
	free(array);
}

TEST_WITH(each_child_can_grow_and_sort_large_arrays, "require.user", "root")
{
	prepare();
	for (enum proc_id i = PROC_ENGINE; i < PROC_MAX; i++) {
		const int status = run(i, act_on_large_array, 1 << 17);

		ATF_CHECK_MSG(
		    WIFEXITED(status) && WEXITSTATUS(status) == SURVIVED,
		    "process %d: status %#x", (int)i, (unsigned)status);
	}
}

TEST_WITH(refused_call_is_named_on_standard_error, "require.user", "root")
{
	char text[64] = "", expected[64];
	const int saved = dup(STDERR_FILENO);
	int errors[2], status;

	prepare();
	ATF_REQUIRE(pipe2(errors, O_NONBLOCK) == 0);
	dup2(errors[1], STDERR_FILENO);
	status = run(PROC_NETCFG, act_call, SYS_getpgid);
	dup2(saved, STDERR_FILENO);
	ATF_CHECK(WIFSIGNALED(status) && WTERMSIG(status) == SIGSYS);
	ATF_REQUIRE(read(errors[0], text, sizeof(text) - 1) > 0);
	snprintf(expected, sizeof(expected),
	    "the sandbox refused system call %d", SYS_getpgid);
	ATF_CHECK_STREQ(expected, text);
}
