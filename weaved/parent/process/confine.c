#include <sys/auxv.h>
#include <sys/prctl.h>

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <sched.h>
#include <seccomp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/files/landlock.h"
#include "weaved/parent/process/confine.h"
#include "weaved/privsep/sandbox.h"

#define REPLACE (LANDLOCK_WRITE | LANDLOCK_MAKE_FILE | LANDLOCK_REMOVE_FILE)
#define SYSCTL_DIR "/proc/sys/net"
#define NAMESPACES                                                   \
	(CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWPID | \
	    CLONE_NEWIPC | CLONE_NEWUTS | CLONE_NEWCGROUP)

/* System calls besides those in the children's lists, and clone(2). */
/* clang-format off */
static const char *const calls[] = {
    /* to start, watch and end children */
    "socketpair", "dup", "dup2", "dup3", "close_range", "execve", "wait4",
    "waitid", "kill", "prlimit64",
    /* for the loader and the libraries in a new child */
    "arch_prctl", "set_tid_address", "set_robust_list", "rseq", "pipe2",
    "eventfd2", "epoll_create1",
    /* for a child to confine itself */
    "chroot", "chdir", "setgroups", "setresgid", "setresuid", "setuid",
    "capget", "capset", "prctl", "seccomp", "landlock_create_ruleset",
    "landlock_add_rule", "landlock_restrict_self",
    /* for the engine to ask for short time slices */
    "sched_getattr", "sched_setattr",
    /* for the state and the password files */
    "faccessat", "flock", "fsync", "renameat", "renameat2", "unlink",
    "unlinkat", "rmdir", "clock_nanosleep",
    /* for the sockets of metrics and status after a reload */
    "listen",
    /* to keep secrets out of swap space */
    "mlock", "munlock",
    /* for abort(3) */
    "gettid", "tgkill",
    NULL};
/* clang-format on */

static char text[CTL_TEXT_MAX];

/* Grants Landlock access rights in the directory that contains this path. */
static void
allow_in_dirname(int rules, const char *path, uint64_t allowed)
{
	char copy[PATH_MAX];

	strlcpy(copy, path, sizeof(copy));
	landlock_allow(rules, dirname(copy), allowed);
}

/*
 * Restricts only writing and executing, because a reload may need to read any
 * file.
 */
static bool
limit_file_access(const struct conf *conf, const char *const *passwords)
{
	int rules = landlock_deny((struct landlock_access){
	    .files = LANDLOCK_FILES & ~(LANDLOCK_READ | LANDLOCK_IOCTL),
	    .outside = LANDLOCK_SIGNAL});
	char loader[PATH_MAX];
	Dl_info info;

	if (rules == -1)
		return false;
	landlock_allow(rules, conf->state_directory, REPLACE);
	/* A reset removes the state directory once it is empty. */
	allow_in_dirname(
	    rules, conf->state_directory, LANDLOCK_REMOVE_DIRECTORY);
	allow_in_dirname(rules, conf->control_socket, REPLACE);
	for (; *passwords != NULL; passwords++)
		allow_in_dirname(rules, *passwords, REPLACE);
	landlock_allow(rules, "/dev/null", LANDLOCK_WRITE);
	landlock_allow(rules, "/dev/net/tun", LANDLOCK_WRITE);
	/*
	 * A rule belongs to an inode, and /proc makes a new one for a directory
	 * that has left the kernel's cache. So keep the directory open.
	 */
	if (open(SYSCTL_DIR, O_PATH | O_CLOEXEC) != -1)
		landlock_allow(rules, SYSCTL_DIR, LANDLOCK_WRITE);
	landlock_allow(rules, "/proc/self/exe", LANDLOCK_EXECUTE);
	/*
	 * The kernel executes the loader, too. Allow its directory, because an
	 * upgrade of the C library replaces the file while we run.
	 */
	if (dladdr((void *)getauxval(AT_BASE), &info) != 0 &&
	    realpath(info.dli_fname, loader) != NULL)
		allow_in_dirname(rules, loader, LANDLOCK_EXECUTE);
	return landlock_enforce(rules) == 0;
}

/*
 * Allows these system calls with any arguments, if this architecture has them.
 */
static bool
allow_calls(scmp_filter_ctx filter, const char *const *list)
{
	char name[32];
	int call;

	for (; *list != NULL; list++) {
		snprintf(name, sizeof(name), "%.*s", (int)strcspn(*list, " "),
		    *list);
		if ((call = seccomp_syscall_resolve_name(name)) >= 0 &&
		    seccomp_rule_add(filter, SCMP_ACT_ALLOW, call, 0) != 0)
			return false;
	}
	return true;
}

/*
 * Other system calls fail with ENOSYS instead of killing the process: a newer C
 * library then falls back to older calls, and nothing would restart a killed
 * parent.
 */
static bool
limit_calls(void)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(ENOSYS));
	bool done;

	if (filter == NULL)
		return false;
	done = seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(clone), 1,
		   SCMP_A0(SCMP_CMP_MASKED_EQ, NAMESPACES, 0)) == 0 &&
	    allow_calls(filter, calls);
	for (enum proc_id i = PROC_ENGINE; i < PROC_MAX; i++)
		done = done && allow_calls(filter, sandbox_allowed(i));
	done = done && seccomp_load(filter) == 0;
	seccomp_release(filter);
	return done;
}

bool
confine_parent(const struct conf *conf, const char *const *passwords)
{
	int landlock = landlock_version();
	char detail[32] = "";
	bool files_ok, seccomp_ok;

	/* Landlock and seccomp both need no_new_privs. */
	prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
	/* A kernel without Landlock (version 0) is not a failure here. */
	files_ok = landlock == 0 || limit_file_access(conf, passwords);
	seccomp_ok = limit_calls();
	if (files_ok && landlock > 0)
		snprintf(detail, sizeof(detail), ", landlock %d", landlock);
	snprintf(text, sizeof(text), "root, six capabilities%s%s", detail,
	    seccomp_ok ? ", seccomp" : "");
	if (!files_ok || !seccomp_ok)
		strlcat(text, "; missing:", sizeof(text));
	if (!files_ok)
		strlcat(text, " landlock", sizeof(text));
	if (!seccomp_ok)
		strlcat(text, " seccomp", sizeof(text));
	return (files_ok && seccomp_ok) ||
	    (enum sandbox_policy)conf->set.sandbox == SANDBOX_BEST_EFFORT;
}

const char *
confine_text(void)
{
	return text;
}
