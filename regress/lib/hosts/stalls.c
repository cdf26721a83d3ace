#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/stalls.h"

/* linux/fs.h has these, but conflicts with older versions of sys/mount.h. */
#define FREEZE _IOWR('X', 119, int)
#define THAW _IOWR('X', 120, int)

static pid_t reader;
static int fifo, disk;

void
stalls_start_piped(struct host *host)
{
	char log[sizeof(host->log)], data[4096];
	ssize_t len;
	int in, out;

	memcpy(log, host->log, sizeof(log));
	strlcat(host->log, ".fifo", sizeof(host->log));
	ATF_REQUIRE(mkfifo(host->log, 0600) == 0);
	fifo = open(host->log, O_RDWR | O_NONBLOCK | O_CLOEXEC);
	if ((reader = net_fork()) == 0) {
		in = open(host->log, O_RDONLY);
		out = open(log, O_WRONLY | O_CREAT | O_APPEND, 0644);
		while ((len = read(in, data, sizeof(data))) > 0)
			(void)!write(out, data, (size_t)len);
		_exit(0);
	}
	host_launch(host);
	memcpy(host->log, log, sizeof(log));
	host->log_start = 0;
	NET_WAIT(host_ctl(host, data, sizeof(data), "status") == 0);
}

void
stalls_log(bool stalled)
{
	ATF_REQUIRE(kill(reader, stalled ? SIGSTOP : SIGCONT) == 0);
	if (!stalled)
		return;
	ATF_REQUIRE(waitpid(reader, NULL, WUNTRACED) == reader);
	while (write(fifo, "\n", 1) == 1)
		continue;
}

/* No signal ends a process that writes to a frozen file system. */
static void
thaw_at_end(void)
{
	int ends[2];
	char none;

	ATF_REQUIRE(pipe2(ends, O_CLOEXEC) == 0);
	if (fork() != 0) {
		close(ends[0]);
		return;
	}
	setsid();
	dup2(ends[0], 0);
	dup2(disk, 1);
	close_range(2, ~0u, 0);
	(void)!read(0, &none, 1);
	ioctl(1, THAW, 0);
	_exit(0);
}

void
stalls_give_disk(struct host *host)
{
	char path[PATH_MAX];
	struct stat outer, inner;

	snprintf(path, sizeof(path), "%s/disk", host->directory);
	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0 &&
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	if (net_try(host->ns,
		"d=%s; mkdir $d && truncate -s 100M $d.image && "
		"mkfs.ext4 -q $d.image && mount -o loop $d.image $d",
		path) != 0)
		atf_tc_skip("no file system on a loop device here");
	disk = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	/* Never freeze the machine's own file system. */
	ATF_REQUIRE(stat(host->directory, &outer) == 0 &&
	    fstat(disk, &inner) == 0 && outer.st_dev != inner.st_dev);
	thaw_at_end();
	host_option(host, "state-directory", "%s/state", path);
}

void
stalls_disk(bool frozen)
{
	ATF_REQUIRE(ioctl(disk, frozen ? FREEZE : THAW, 0) == 0);
}
