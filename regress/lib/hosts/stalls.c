#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/stalls.h"

/* linux/fs.h has these, but conflicts with older versions of sys/mount.h. */
#define FREEZE _IOWR('X', 119, int)
#define THAW _IOWR('X', 120, int)
#define GET_FLAGS _IOR('f', 1, long)
#define SET_FLAGS _IOW('f', 2, long)
#define IMMUTABLE 0x10
/* EXT4_IOC_SHUTDOWN, and its flag EXT4_GOING_FLAGS_NOLOGFLUSH */
#define SHUT_DOWN _IOR('X', 125, uint32_t)
#define WITHOUT_FLUSH 2

#define DISK_SIZE (32 << 20)
#define SLOW_US 100000

static pid_t reader, thawer, brake, owner;
static int fifo, disk, thawer_pipe;
static char disk_path[PATH_MAX];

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
	if ((thawer = fork()) != 0) {
		thawer_pipe = ends[1];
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

static void
open_disk(struct host *host)
{
	struct stat outer, inner;

	disk = open(disk_path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	/* Never freeze the machine's own file system. */
	ATF_REQUIRE(stat(host->directory, &outer) == 0 &&
	    fstat(disk, &inner) == 0 && outer.st_dev != inner.st_dev);
	thaw_at_end();
}

static void
stop_brake(void)
{
	if (brake == 0)
		return;
	kill(brake, SIGKILL);
	waitpid(brake, NULL, 0);
	brake = 0;
}

/* Runs before the test's network waits for the end of its daemons. */
static void
thaw_at_exit(void)
{
	if (getpid() != owner)
		return;
	stop_brake();
	ioctl(disk, THAW, 0);
}

void
stalls_give_disk(struct host *host)
{
	snprintf(disk_path, sizeof(disk_path), "%s/disk", host->directory);
	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0 &&
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	if (net_try(host->ns,
		"d=%s; mkdir $d && truncate -s %d $d.image && "
		"mkfs.ext4 -q $d.image && mount -o loop $d.image $d && "
		"mkdir -m 700 $d/state $d/etc",
		disk_path, DISK_SIZE) != 0)
		atf_tc_skip("no file system on a loop device here");
	open_disk(host);
	owner = getpid();
	ATF_REQUIRE(atexit(thaw_at_exit) == 0);
	host_option(host, "state-directory", "%s/state", disk_path);
}

static void
set_immutable(const char *name, bool on)
{
	const int fd = openat(disk, name, O_RDONLY | O_CLOEXEC);
	int flags = 0;

	if (fd == -1) /* "leave" has removed it */
		return;
	ATF_REQUIRE(ioctl(fd, GET_FLAGS, &flags) == 0);
	flags = on ? flags | IMMUTABLE : flags & ~IMMUTABLE;
	ATF_REQUIRE(ioctl(fd, SET_FLAGS, &flags) == 0);
	close(fd);
}

static void
fill(void)
{
	const int fd =
	    openat(disk, "filler", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	off_t at = 0;

	ATF_REQUIRE(fd != -1);
	for (off_t size = DISK_SIZE; size >= 1024; size /= 2)
		while (fallocate(fd, 0, at, size) == 0)
			at += size;
	close(fd);
}

/* Keeps the file system frozen nearly all the time. */
static void
start_brake(void)
{
	if ((brake = net_fork()) != 0)
		return;
	for (;;) {
		ioctl(disk, FREEZE, 0);
		usleep(SLOW_US);
		ioctl(disk, THAW, 0);
		usleep(100);
	}
}

void
stalls_disk(enum stalls_disk state)
{
	stop_brake();
	ioctl(disk, THAW, 0);
	unlinkat(disk, "filler", 0);
	set_immutable("state", state == STALLS_FAILING);
	set_immutable("etc", state == STALLS_FAILING);
	if (state == STALLS_SLOW)
		start_brake();
	else if (state == STALLS_FROZEN)
		ATF_REQUIRE(ioctl(disk, FREEZE, 0) == 0);
	else if (state == STALLS_FULL)
		fill();
}

void
stalls_cut_power(struct host *host)
{
	stop_brake();
	ATF_REQUIRE(ioctl(disk, SHUT_DOWN, &(uint32_t){WITHOUT_FLUSH}) == 0);
	ATF_REQUIRE(host->pid > 0 && kill(host->pid, SIGKILL) == 0);
	ioctl(disk, THAW, 0);
	NET_WAIT(host_ended(host) != -1);
}

void
stalls_restore_power(struct host *host)
{
	close(disk);
	close(thawer_pipe);
	ATF_REQUIRE(waitpid(thawer, NULL, 0) == thawer);
	NET_WAIT(umount(disk_path) == 0);
	net_run(host->ns, "mount -o loop %s.image %s", disk_path, disk_path);
	open_disk(host);
	stalls_disk(STALLS_WELL);
}
