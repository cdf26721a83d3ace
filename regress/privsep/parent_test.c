/*
 * What the confined parent can and cannot do. The test's own process takes the
 * parent's place, among files of the test.
 */
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/files/landlock.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"
#include "weaved/parent/process/confine.h"

/* A confined process cannot write ATF's files, so it reports on stderr. */
#define EXPECT(condition) expect(condition, #condition)

static int failures;

static void
expect(bool holds, const char *text)
{
	if (!holds)
		fprintf(stderr, "not %s: %s\n", text, strerror(errno));
	failures += !holds;
}

static void
run_confined(void (*attempts)(void))
{
	static char state[] = "lib/state", control[] = "run/sock";
	const struct conf conf = {
	    .state_directory = state, .control_socket = control};
	const char *const passwords[] = {"etc/password", NULL};
	int status;
	pid_t pid;

	ATF_REQUIRE_EQ(0,
	    system(
		"mkdir -p lib/state run etc other && touch other/file && cp /bin/true other"));
	if ((pid = net_fork()) == 0) {
		EXPECT(confine_parent(&conf, passwords));
		attempts();
		_exit(failures);
	}
	ATF_REQUIRE_EQ(pid, waitpid(pid, &status, 0));
	ATF_CHECK_EQ(0, status);
}

static bool
opens(const char *path, int flags)
{
	int fd = open(path, flags, 0600);

	return fd != -1 && close(fd) == 0;
}

static bool
runs(const char *path)
{
	int status;
	pid_t pid = fork();

	if (pid == 0) {
		close(STDOUT_FILENO);
		execl(path, path, "-l", NULL);
		_exit(errno == EACCES ? 127 : 0);
	}
	return waitpid(pid, &status, 0) == pid && WEXITSTATUS(status) != 127;
}

static void
try_files(void)
{
	const int create = O_WRONLY | O_CREAT | O_EXCL;

	EXPECT(opens("lib/state/name", create));
	EXPECT(opens("run/sock.key", create));
	EXPECT(opens("etc/password.next", create));
	EXPECT(opens("other/file", O_RDONLY));
	EXPECT(!opens("lib/new", create) && errno == EACCES);
	EXPECT(!opens("other/new", create) && errno == EACCES);
	EXPECT(!opens("other/file", O_WRONLY) && errno == EACCES);
	EXPECT(unlink("other/file") == -1 && errno == EACCES);
	EXPECT(renameat(AT_FDCWD, "other/file", AT_FDCWD, "etc/file") == -1);
	EXPECT(runs("/proc/self/exe"));
	EXPECT(!runs("other/true"));
	EXPECT(!runs("/bin/true"));
	EXPECT(landlock_version() < 6 || kill(getppid(), 0) == -1);
	EXPECT(unlink("lib/state/name") == 0 && rmdir("lib/state") == 0);
}

TEST(parent_writes_only_allowed_paths)
{
	if (landlock_version() == 0)
		atf_tc_skip("this kernel has no Landlock");
	run_confined(try_files);
}

/* Landlock does not cover a file's mode and owner, but seccomp does. */
static void
try_calls(void)
{
	EXPECT(chmod("other/file", 0777) == -1 && errno == ENOSYS);
	EXPECT(chown("other/file", 1, 1) == -1 && errno == ENOSYS);
	EXPECT(truncate("other/file", 0) == -1 && errno == ENOSYS);
	EXPECT(symlink("file", "etc/link") == -1 && errno == ENOSYS);
	EXPECT(unshare(CLONE_NEWUSER) == -1 && errno == ENOSYS);
#ifndef WEAVED_SANITIZE
	/* The kernel itself would refuse these flags with EINVAL. */
	EXPECT(syscall(SYS_clone, CLONE_NEWUSER | CLONE_FS, 0, 0, 0, 0) == -1 &&
	    errno == ENOSYS);
#endif
}

TEST(parent_makes_only_allowed_calls)
{
	run_confined(try_calls);
}

/*
 * The daemon is confined. If a reload finds the password file in another
 * directory, it rotates that password in memory.
 */
TEST(daemon_is_confined)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);
	char out[8192], file[256];

	net_run(host->ns,
	    "umask 077; mkdir a b; echo first-one >a/password; cp a/password b; "
	    "echo second-one >new; ln -s a link");
	host->variable = true; /* the option takes precedence */
	host_option(host, "password-file", "%s/link/password",
	    getcwd(file, sizeof(file)));
	host_start(host);
	ATF_REQUIRE(process_status(host->pid, "Seccomp", out, sizeof(out)));
	ATF_CHECK_EQ(2, atoi(out));
	if (landlock_version() == 0)
		return;
	host_ctl(host, out, sizeof(out), "status");
	ATF_CHECK_MSG(
	    strstr(out, "six capabilities, landlock") != NULL, "%s", out);
	net_run(host->ns, "ln -sfn b link");
	ATF_CHECK_EQ(0, host_ctl(host, out, sizeof(out), "config reload"));
	net_run(host->ns, "%s -s %s/ctl password stage --file new",
	    net_program("weavectl"), host->directory);
	ATF_CHECK(access("b/password.next", F_OK) == -1);
	host_stop(host);
	host_start(host);
	net_run(host->ns, "%s -s %s/ctl password stage --file new",
	    net_program("weavectl"), host->directory);
	ATF_CHECK(access("b/password.next", F_OK) == 0);
}
