/*
 * The sandbox of a child of doctor; see confine.h. confine_enter() wipes the
 * environment, drops root, and limits files (Landlock) and system calls
 * (seccomp).
 *
 * Inside it, one program runs at a time. confine_run() starts the program and
 * returns a stream whose reads fail after CONFINE_PROGRAM_S. confine_end()
 * closes that stream.
 */
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <poll.h>
#include <sched.h>
#include <seccomp.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/files/landlock.h"
#include "weavectl/doctor/confine.h"

#define NOBODY 65534
#define PROGRAM_MEMORY (UINT64_C(1) << 30) /* bytes */

/* All in "directories"; the last one has NixOS's links into /nix/store. */
#define FIXED_PATH                                                      \
	"/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:" \
	"/run/current-system/sw/bin"

/* Software, and the files by which nft names protocols and ports. */
static const char *const directories[] = {
    "/usr", "/lib", "/lib64", "/bin", "/sbin", "/nix/store", NULL};
static const char *const files[] = {"/etc/ld.so.cache", "/etc/nsswitch.conf",
    "/etc/protocols", "/etc/services", NULL};

/*
 * No list of allowed calls would fit every build of the programs. These would
 * reach other processes of the user nobody, outlive doctor, or bypass the
 * filter.
 */
static const char *const forbidden[] = {"kill", "tkill", "tgkill",
    "rt_sigqueueinfo", "rt_tgsigqueueinfo", "pidfd_open", "ptrace",
    "process_vm_readv", "process_vm_writev", "setsid", "setpgid", "setns",
    "unshare", "socketpair", "bpf", "io_uring_setup", NULL};

/* the program that runs now */
static struct {
	pid_t pid;
	int fd;
	uint64_t deadline; /* ms */
} program;

bool
confine_isolate(int ns, int fd)
{
	const int null = open("/dev/null", O_RDWR);

	if (setpgid(0, 0) == -1 ||
	    (ns != -1 && setns(ns, CLONE_NEWNET) == -1) ||
	    dup2(null, 0) == -1 || dup2(null, 1) == -1 || dup2(null, 2) == -1 ||
	    dup2(fd, CONFINE_DOCTOR_FD) == -1)
		return false;
	closefrom(CONFINE_DOCTOR_FD + 1);
	return true;
}

/* In the DaemonSet, the environment may have the password. */
static bool
replace_environment(void)
{
	for (char **at = environ; *at != NULL; at++)
		explicit_bzero(*at, strlen(*at));
	return clearenv() == 0 && setenv("PATH", FIXED_PATH, 1) == 0;
}

/*
 * Keeps only these capabilities, and passes them on to programs that it runs.
 */
static bool
drop_root(uint32_t caps)
{
	struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct data[2];

	if (geteuid() == 0 &&
	    (prctl(PR_SET_KEEPCAPS, 1) == -1 || setgroups(0, NULL) == -1 ||
		setresgid(NOBODY, NOBODY, NOBODY) == -1 ||
		setresuid(NOBODY, NOBODY, NOBODY) == -1))
		return false;
	if (syscall(SYS_capget, &header, data) == -1)
		return false;
	caps &= data[0].permitted;
	data[0] = (struct __user_cap_data_struct){caps, caps, caps};
	data[1] = (struct __user_cap_data_struct){0};
	if (syscall(SYS_capset, &header, data) == -1)
		return false;
	for (int cap = 0; cap < 32; cap++)
		if (caps & 1u << cap)
			prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, cap, 0, 0);
	return true;
}

/* Without Landlock, only the permissions of nobody apply. */
static bool
apply_landlock(enum confine_job job)
{
	int rules;

	if (landlock_version() == 0)
		return true;
	rules = landlock_deny((struct landlock_access){LANDLOCK_FILES,
	    job == CONFINE_LOOKUP ? 0 : LANDLOCK_TCP,
	    LANDLOCK_ABSTRACT_SOCKET | LANDLOCK_SIGNAL});
	if (rules == -1)
		return false;
	for (const char *const *at = directories; *at != NULL; at++)
		landlock_allow(rules, *at, LANDLOCK_READ | LANDLOCK_EXECUTE);
	for (const char *const *at = files; *at != NULL; at++)
		landlock_allow(rules, *at, LANDLOCK_READ_FILE);
	if (job == CONFINE_LOOKUP) {
		landlock_allow(rules, "/etc/resolv.conf", LANDLOCK_READ_FILE);
		landlock_allow(rules, "/etc/hosts", LANDLOCK_READ_FILE);
	}
	return landlock_enforce(rules) == 0;
}

/*
 * Refuses the "forbidden" calls. Also refuses UNIX sockets, because Landlock
 * does not cover connections to those of the host.
 */
static bool
limit_calls(void)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
	bool done;

	if (filter == NULL)
		return false;
	done = seccomp_rule_add(filter, SCMP_ACT_ERRNO(EPERM), SCMP_SYS(socket),
		   1, SCMP_A0(SCMP_CMP_MASKED_EQ, UINT32_MAX, AF_UNIX)) == 0;
	for (const char *const *at = forbidden; *at != NULL; at++)
		done = done &&
		    seccomp_rule_add(filter, SCMP_ACT_ERRNO(EPERM),
			seccomp_syscall_resolve_name(*at), 0) == 0;
	done = done && seccomp_load(filter) == 0;
	seccomp_release(filter);
	return done;
}

bool
confine_enter(enum confine_job job)
{
	static const uint32_t caps[] = {
	    [CONFINE_NFTABLES] = 1u << CAP_NET_ADMIN,
	    [CONFINE_LEGACY] = 1u << CAP_NET_ADMIN | 1u << CAP_NET_RAW,
	    [CONFINE_LOOKUP] = 0,
	};

	/* Change the user first, because that would clear the death signal. */
	return replace_environment() && drop_root(caps[job]) &&
	    prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 &&
	    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
	    apply_landlock(job) && limit_calls();
}

/* Fails at the deadline, even if another process holds the pipe open. */
static ssize_t
read_output(void *cookie, char *buf, size_t size)
{
	const uint64_t now = clock_ms(CLOCK_MONOTONIC);

	if (now >= program.deadline ||
	    poll(&(struct pollfd){program.fd, POLLIN}, 1,
		(int)(program.deadline - now)) != 1)
		return -1;
	return read(program.fd, buf, size);
}

FILE *
confine_run(const char *const argv[])
{
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) == -1)
		return NULL;
	if ((program.pid = fork()) == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		if (strcmp(argv[0], "nft") == 0)
			prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_LOWER, CAP_NET_RAW,
			    0, 0);
		setrlimit(RLIMIT_AS,
		    &(struct rlimit){PROGRAM_MEMORY, PROGRAM_MEMORY});
		if (dup2(ends[1], STDOUT_FILENO) != -1) {
			closefrom(STDERR_FILENO + 1);
			execvp(argv[0], (char *const *)(uintptr_t)argv);
		}
		_exit(1);
	}
	close(ends[1]);
	if (program.pid == -1) {
		close(ends[0]);
		return NULL;
	}
	program.fd = ends[0];
	program.deadline =
	    clock_ms(CLOCK_MONOTONIC) + CONFINE_PROGRAM_S * UINT64_C(1000);
	return fopencookie(NULL, "r", (cookie_io_functions_t){read_output});
}

/* Does not wait for a program that hangs; it is killed with the witness. */
bool
confine_end(FILE *output)
{
	bool in_time;

	if (output == NULL)
		return true;
	in_time = !ferror(output);
	fclose(output);
	close(program.fd);
	if (in_time)
		waitpid(program.pid, NULL, 0);
	return in_time;
}
