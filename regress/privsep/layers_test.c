/*
 * The layers of a child's sandbox cover for each other, so a fault in one of
 * them seldom shows. These tests look at one layer at a time.
 */
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "common/files/landlock.h"
#include "regress/lib/test.h"
#include "weaved/privsep/sandbox.h"

#define UID WEAVED_UID_FALLBACK

/* What became of a child, unless an errno value says it. */
enum {
	CONFINED = 200,
	NO_ROOT,
	NO_SANDBOX,
	KILLED
};

struct call {
	enum proc_id proc;
	int expected;
	long number;
	long args[3];
};

static const struct sockaddr_un abstract = {AF_UNIX, "\0outside"};
static pid_t sibling;

/* Gives the test a network and a /run of its own. */
static void
setup(void)
{
	ATF_REQUIRE(unshare(CLONE_NEWNS | CLONE_NEWNET) == 0);
	ATF_REQUIRE(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(mount("tmpfs", "/run", "tmpfs", 0, "mode=0755") == 0);
	ATF_REQUIRE(mkdir("/run/weaved", 0755) == 0);
	ATF_REQUIRE(mkdir(EMPTY_ROOT, 0555) == 0);
}

/*
 * Confines a child as "proc". It runs unfiltered() when all layers but the
 * filter are in force, and makes the call when all are. Either may be NULL.
 */
static int
run(enum proc_id proc, void (*unfiltered)(void), const struct call *call)
{
	char text[CTL_TEXT_MAX];
	int status;
	pid_t pid;

	ATF_REQUIRE((pid = fork()) != -1);
	if (pid == 0) {
		if (!sandbox_enter(
			proc, SANDBOX_REQUIRED, UID, UID, unfiltered, text))
			_exit(strcmp(text, "empty root") == 0 ? NO_ROOT
							      : NO_SANDBOX);
		if (call != NULL)
			syscall(call->number, call->args[0], call->args[1],
			    call->args[2], 0, 0);
		syscall(SYS_exit_group, CONFINED);
	}
	ATF_REQUIRE(waitpid(pid, &status, 0) == pid);
	ATF_REQUIRE(WIFEXITED(status) || WTERMSIG(status) == SIGSYS);
	return WIFEXITED(status) ? WEXITSTATUS(status) : KILLED;
}

/* Somebody else could fill such a directory. */
TEST(foreign_root_directory_is_refused)
{
	setup();
	ATF_CHECK_EQ(CONFINED, run(PROC_ENGINE, NULL, NULL));
	ATF_REQUIRE(chmod(EMPTY_ROOT, 0557) == 0);
	ATF_CHECK_EQ(NO_ROOT, run(PROC_ENGINE, NULL, NULL));
	ATF_REQUIRE(chmod(EMPTY_ROOT, 0555) == 0);
	ATF_REQUIRE(chown(EMPTY_ROOT, UID, 0) == 0);
	ATF_CHECK_EQ(NO_ROOT, run(PROC_ENGINE, NULL, NULL));
}

static void
try_relative_path(void)
{
	struct stat st;

	_exit(stat("../etc", &st) == 0 ? 0 : errno);
}

/* A working directory outside the root would lead to all files. */
TEST(working_directory_is_inside_root)
{
	setup();
	ATF_REQUIRE(chdir("/etc") == 0);
	ATF_CHECK_EQ(0, run(PROC_RESOLVER, try_relative_path, NULL));
	ATF_CHECK_EQ(ENOENT, run(PROC_ENGINE, try_relative_path, NULL));
}

static void
try_connect(const void *to, socklen_t len)
{
	int s =
	    socket(((const struct sockaddr *)to)->sa_family, SOCK_STREAM, 0);

	_exit(s != -1 && connect(s, to, len) == 0 ? 0 : errno);
}

static void
try_tcp(void)
{
	const struct sockaddr_in sin = {
	    AF_INET, htons(1), {htonl(INADDR_LOOPBACK)}};

	try_connect(&sin, sizeof(sin));
}

TEST(landlock_denies_tcp_to_engine)
{
	setup();
	if (landlock_version() < 4)
		atf_tc_skip("this kernel's Landlock does not know TCP");
	ATF_CHECK_EQ(ENETUNREACH, run(PROC_KUBE, try_tcp, NULL));
	ATF_CHECK_EQ(EACCES, run(PROC_ENGINE, try_tcp, NULL));
}

static void
try_abstract(void)
{
	try_connect(&abstract, sizeof(abstract));
}

static void
try_signal(void)
{
	_exit(kill(sibling, 0) == 0 ? 0 : errno);
}

/*
 * Landlock must stop a child from reaching an abstract socket outside its
 * sandbox, and from signalling another child, although both have the same uid.
 */
TEST(landlock_scopes_sockets_and_signals)
{
	int s, ready[2];
	char byte;

	setup();
	if (landlock_version() < 6)
		atf_tc_skip("this kernel's Landlock has no scopes");
	ATF_REQUIRE((s = socket(AF_UNIX, SOCK_STREAM, 0)) != -1);
	ATF_REQUIRE(
	    bind(s, (const struct sockaddr *)&abstract, sizeof(abstract)) == 0);
	ATF_REQUIRE(listen(s, 1) == 0);
	ATF_CHECK_EQ(EPERM, run(PROC_RESOLVER, try_abstract, NULL));
	ATF_REQUIRE(pipe(ready) == 0 && (sibling = fork()) != -1);
	if (sibling == 0) {
		if (setuid(UID) == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 &&
		    write(ready[1], "", 1) == 1)
			pause();
		_exit(1);
	}
	close(ready[1]);
	ATF_REQUIRE(read(ready[0], &byte, 1) == 1);
	ATF_CHECK_EQ(EPERM, run(PROC_RESOLVER, try_signal, NULL));
}

/* The filter allows some calls only with certain arguments. */
TEST(filter_checks_syscall_arguments)
{
	static const struct call calls[] = {
	    {PROC_ENGINE, CONFINED, SYS_getsockopt, {-1, SOL_TCP, TCP_INFO}},
	    {PROC_ENGINE, KILLED, SYS_getsockopt, {-1, SOL_TCP, TCP_NODELAY}},
	    {PROC_ENGINE, KILLED, SYS_getsockopt, {-1, SOL_IP, TCP_INFO}},
	    {PROC_DNS, CONFINED, SYS_socket, {AF_INET, SOCK_DGRAM}},
	    {PROC_DNS, CONFINED, SYS_socket, {AF_INET6, SOCK_DGRAM}},
	    {PROC_DNS, KILLED, SYS_socket, {AF_UNIX, SOCK_DGRAM}},
	    {PROC_DNS, KILLED, SYS_socket, {AF_NETLINK, SOCK_DGRAM}},
	    {PROC_DNS, CONFINED, SYS_ioctl, {-1, SIOCGIFNAME}},
	    {PROC_DNS, CONFINED, SYS_ioctl, {-1, SIOCGIFINDEX}},
	    {PROC_DNS, KILLED, SYS_ioctl, {-1, SIOCSIFFLAGS}},
	    {PROC_NETCFG, KILLED, SYS_ioctl, {-1, SIOCSIFFLAGS}},
	    {PROC_HTTP, CONFINED, SYS_ioctl, {-1, FIONREAD}},
	    {PROC_HTTP, KILLED, SYS_ioctl, {-1, TIOCSTI}},
	    {PROC_DOCKER, KILLED, SYS_ioctl, {-1, FIOASYNC}}};

#ifdef WEAVED_SANITIZE
	atf_tc_skip("the sanitizers' runtime needs more calls");
#endif
	setup();
	for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++)
		ATF_CHECK_EQ_MSG(calls[i].expected,
		    run(calls[i].proc, NULL, &calls[i]), "call %zu", i);
}
