/*
 * Every system call in the sandbox tables is needed. strace(1) records the
 * calls of each process while a daemon goes through everything that normally
 * happens. A call that is allowed but was not recorded must be listed below,
 * with the reason. The parent's list must not lack a call.
 */
#include <sys/prctl.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/dig.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"
#include "weaved/privsep/child.h"
#include "weaved/privsep/sandbox.h"

#define CALLS_MAX 128
#define PIDS_MAX 64

/*
 * System calls that the sandbox must allow, although this test does not always
 * see a process make them.
 */
static const struct {
	const char *process; /* NULL for all processes */
	const char *call;
} rare[] = {
    /* the kernel makes this call when a stopped process continues */
    {NULL, "restart_syscall"},
    /* the C library's allocator chooses among these */
    {NULL, "brk"},
    {NULL, "mmap"},
    {NULL, "mprotect"},
    {NULL, "munmap"},
    {NULL, "mremap"},
    {NULL, "madvise"},
    /* a thread makes this call only if it ends before its process */
    {NULL, "exit"},
    /* libc makes this call only if threads wait for a lock */
    {NULL, "futex"},
    /* needed if the clock source has no vDSO */
    {NULL, "clock_gettime"},
    {NULL, "gettimeofday"},
    /* only some versions of libevent and libc make these calls */
    {NULL, "epoll_pwait"},
    {NULL, "epoll_pwait2"},
    {NULL, "readv"},
    {NULL, "writev"},
    /*
     * libc needs these calls for signals; the test does not see them, because a
     * running child normally gets no signals
     */
    {NULL, "rt_sigreturn"},
    {NULL, "rt_sigprocmask"},
    /*
     * the test does not see this call if a process needs no random numbers, or
     * if libsodium reads them from a device
     */
    {NULL, "getrandom"},
    /*
     * a child makes this call when it finds its pipe closed; the test does not
     * see the call if the child is killed before that
     */
    {NULL, "exit_group"},
    /* only without the setting dns-upstream */
    {"dns", "openat"},
    /* qsort(3) of older versions of glibc, for large arrays */
    {NULL, "sysinfo"},
    /* only with iptables-legacy, as in host_firewall_test */
    {"netcfg", "getsockopt"},
    {"netcfg", "setsockopt"},
    /*
     * NULL stands for all system calls. Which ones these processes make depends
     * on /etc/nsswitch.conf, its modules, and the versions of libc and, for the
     * kube process, of libcurl and its TLS library.
     */
    {"resolver", NULL},
    {"kube", NULL},
    /* these have only the calls that all children have */
    {"learner", NULL},
    {"health", NULL},
};

struct seen {
	pid_t pid;
	const char *process;
};

static struct seen processes[PIDS_MAX];
static size_t nprocesses;
static char used[PROC_MAX][CALLS_MAX][24];
static size_t nused[PROC_MAX];

static pid_t trace_begin(struct host *, const char *);
static void trace_end(pid_t);
static void record_processes(struct host *);
static void read_trace(const char *);
static void record_call(pid_t, const char *);
static bool is_used(enum proc_id, const char *);
static bool is_rare(const char *, const char *);
static void restart(struct host *, const char *);
static void clients(struct pair *);
static void live(struct pair *);

/*
 * Attaches strace to all processes of the daemon and to those that they start.
 */
static pid_t
trace_begin(struct host *host, const char *path)
{
	static char pids[PROCESS_CHILDREN_MAX + 1][16];
	const char *args[2 * (PROCESS_CHILDREN_MAX + 1) + 8];
	pid_t children[PROCESS_CHILDREN_MAX], pid;
	size_t n = process_children(host->pid, children), nargs = 0;

	args[nargs++] = "strace";
	args[nargs++] = "-f";
	args[nargs++] = "-qq";
	args[nargs++] = "-o";
	args[nargs++] = path;
	for (size_t i = 0; i <= n; i++) {
		snprintf(pids[i], sizeof(pids[i]), "%d",
		    (int)(i == n ? host->pid : children[i]));
		args[nargs++] = "-p";
		args[nargs++] = pids[i];
	}
	args[nargs] = NULL;
	ATF_REQUIRE((pid = fork()) != -1);
	if (pid == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		execvp("strace", (char *const *)(uintptr_t)args);
		_exit(127);
	}
	for (size_t i = 0; i <= n; i++) {
		char value[32];

		NET_WAIT(process_status((pid_t)atoi(pids[i]), "TracerPid",
			     value, sizeof(value)) &&
		    atoi(value) == pid);
	}
	return pid;
}

static void
trace_end(pid_t pid)
{
	int status;

	kill(pid, SIGTERM);
	NET_WAIT(waitpid(pid, &status, WNOHANG) == pid);
}

/*
 * Records the name of the process behind each pid. The name stays recorded
 * after the process has ended.
 */
static void
record_processes(struct host *host)
{
	for (uint32_t proc = PROC_ENGINE; proc < PROC_MAX; proc++) {
		const char *name = proc_name((enum proc_id)proc);
		pid_t pid = host_process(host, name);

		if (pid <= 0 || nprocesses == PIDS_MAX)
			continue;
		processes[nprocesses].pid = pid;
		processes[nprocesses++].process = name;
	}
}

static void
restart(struct host *host, const char *name)
{
	pid_t old = host_process(host, name), pid;

	if (old <= 0)
		return;
	kill(old, SIGKILL);
	NET_WAIT((pid = host_process(host, name)) > 0 && pid != old);
}

static void
record_call(pid_t pid, const char *call)
{
	for (size_t i = 0; i < nprocesses; i++)
		for (uint32_t proc = PROC_ENGINE; proc < PROC_MAX; proc++)
			if (processes[i].pid == pid &&
			    strcmp(processes[i].process,
				proc_name((enum proc_id)proc)) == 0 &&
			    !is_used((enum proc_id)proc, call) &&
			    nused[proc] < CALLS_MAX)
				strlcpy(used[proc][nused[proc]++], call,
				    sizeof(used[proc][0]));
}

/*
 * Returns true if the process has made this system call. "call" may be an entry
 * of the sandbox tables. Some entries have a second word, which limits the
 * call's arguments; it is ignored here.
 */
static bool
is_used(enum proc_id proc, const char *call)
{
	size_t len = strcspn(call, " ");

	for (size_t i = 0; i < nused[proc]; i++)
		if (strlen(used[proc][i]) == len &&
		    strncmp(used[proc][i], call, len) == 0)
			return true;
	return false;
}

/* Reads the output of strace(1), in which each line begins with "PID call(". */
static void
read_trace(const char *path)
{
	char line[512], call[24];
	FILE *f = fopen(path, "re");
	int pid;

	ATF_REQUIRE(f != NULL);
	while (fgets(line, sizeof(line), f) != NULL) {
		if (sscanf(line, "%d %23[a-z0-9_](", &pid, call) == 2)
			record_call(pid, call);
		/*
		 * The kernel itself may lack the other calls. The filter cannot
		 * check the flags of clone3(2), so threads come from clone(2).
		 */
		ATF_CHECK_MSG(strstr(line, "ENOSYS") == NULL ||
			strstr(line, "clone3") != NULL ||
			strstr(line, "landlock") != NULL ||
			strstr(line, "close_range") != NULL,
		    "missing in weaved/parent/process/confine.c: %s", line);
	}
	fclose(f);
}

static bool
is_rare(const char *process, const char *call)
{
	for (size_t i = 0; i < sizeof(rare) / sizeof(rare[0]); i++)
		if ((rare[i].process == NULL ||
			strcmp(rare[i].process, process) == 0) &&
		    (rare[i].call == NULL || strcmp(rare[i].call, call) == 0))
			return true;
	return false;
}

static void
clients(struct pair *pair)
{
	static char out[1 << 18];

	ATF_CHECK_EQ(0, host_ctl(pair->a, out, sizeof(out), "report"));
	ATF_CHECK_EQ(0, host_ctl(pair->a, out, sizeof(out), "ip allocate x"));
	ATF_CHECK_EQ(0, host_ctl(pair->a, out, sizeof(out), "expose"));
	NET_WAIT(net_try(pair->a->ns,
		     "curl -sf http://127.0.0.1:6782/metrics >/dev/null") == 0);
	/* Nothing listens at the upstream server's port. */
	for (int tcp = 0; tcp < 2; tcp++)
		NET_WAIT(strstr(dig(pair->net, pair->a->ns,
				    tcp ? "@127.0.0.1 +tcp a.invalid"
					: "@127.0.0.1 a.invalid"),
			     "SERVFAIL") != NULL);
	NET_WAIT(net_try(pair->a->ns,
		     "curl -s -d {} --unix-socket %s/docker/plugins/weave.sock "
		     "http://plugin/IpamDriver.RequestPool | grep -q subnet",
		     pair->a->directory) == 0);
	ATF_CHECK_EQ(0, host_ctl(pair->a, out, sizeof(out), "hide"));
}

/*
 * Causes everything that a daemon normally has to handle: traffic, control
 * clients, peers that come, go and are refused, names to resolve.
 */
static void
live(struct pair *pair)
{
	static char out[1 << 18];
	struct host *unknown_src;

	pair_require(pair);
	ATF_CHECK(pod_exchanges_tcp(pair->x, pair->y, 1 << 20));
	ATF_CHECK_EQ(0,
	    host_ctl(pair->a, out, sizeof(out), "password stage --generate"));
	ATF_CHECK_EQ(0, host_ctl(pair->a, out, sizeof(out), "password abort"));
	ATF_CHECK_EQ(0, host_ctl(pair->a, out, sizeof(out), "config reload"));
	clients(pair);
	host_ctl(pair->a, out, sizeof(out), "connect nowhere.invalid");
	host_kill(pair->b, SIGKILL);
	host_start(pair->b);
	pair_require(pair);
	snprintf(out, sizeof(out), "connect %s", pair->b->address);
	host_ctl(pair->a, out, sizeof(out), out);
	kill(host_process(pair->b, "engine"), SIGKILL);
	pair_require(pair);
	/* Add a peer that is refused. */
	unknown_src = net_host(pair->net);
	snprintf(unknown_src->password, sizeof(unknown_src->password),
	    "another password");
	host_start(unknown_src);
	snprintf(out, sizeof(out), "connect %s", unknown_src->address);
	host_ctl(pair->a, out, sizeof(out), out);
	NET_WAIT(host_has_cause(pair->a, CAUSE_PASSWORD));
}

TEST_WITH(every_allowed_call_is_used, "require.progs", "strace")
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	char path[160];
	pid_t tracer;

#ifdef WEAVED_SANITIZE
	atf_tc_skip("the sanitizers' runtime needs more calls");
#endif
	host_option(pair.a, "ipalloc-init", "consensus=1");
	host_option(pair.a, "workers", "2");
	host_option(pair.a, "metrics", "127.0.0.1:6782");
	host_option_containers(pair.a);
	pair_start(&pair, PAIR_MTU);
	snprintf(path, sizeof(path), "%s/trace", pair.net->directory);
	tracer = trace_begin(pair.a, path);
	record_processes(pair.a);
	live(&pair);
	/*
	 * Restart each process, so that strace records it from the first call
	 * to the last.
	 */
	for (uint32_t proc = PROC_ENGINE; proc < PROC_MAX; proc++)
		restart(pair.a, proc_name((enum proc_id)proc));
	pair_require(&pair);
	record_processes(pair.a);
	clients(&pair);
	host_stop(pair.a);
	trace_end(tracer);
	read_trace(path);
	for (uint32_t proc = PROC_ENGINE; proc < PROC_MAX; proc++) {
		const char *name = proc_name((enum proc_id)proc);
		const char *const *call = sandbox_allowed((enum proc_id)proc);

		ATF_CHECK_MSG(nused[proc] > 0 || is_rare(name, *call),
		    "nothing seen of %s", name);
		for (; *call != NULL; call++)
			ATF_CHECK_MSG(is_used((enum proc_id)proc, *call) ||
				is_rare(name, *call),
			    "%s may %s and never does", name, *call);
	}
}
