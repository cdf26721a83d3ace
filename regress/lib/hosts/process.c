#include <sys/syscall.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <dirent.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/process.h"

#define DESCRIPTORS_MAX 256
#define CHUNK 65536
/*
 * Largest mapping that is searched, bytes. Only a sanitizer's shadow memory is
 * larger. Its parts have 256 MB or more, and none of the program's data.
 */
#ifdef WEAVED_SANITIZE
#define MAPPING_MAX (UINT64_C(1) << 27)
#else
#define MAPPING_MAX (UINT64_C(1) << 30)
#endif

static size_t process_scan(int, uint64_t, uint64_t, const void *, size_t);
static FILE *process_open_memory(pid_t, const char *, int *);
static bool process_become(uint32_t, uint32_t);
static uint32_t process_id(pid_t, const char *);

size_t
process_children(pid_t parent, pid_t children[PROCESS_CHILDREN_MAX])
{
	char path[64];
	size_t n = 0;
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%d/task/%d/children", (int)parent,
	    (int)parent);
	if ((f = fopen(path, "re")) == NULL)
		return 0;
	while (n < PROCESS_CHILDREN_MAX && fscanf(f, "%d", &children[n]) == 1)
		n++;
	fclose(f);
	return n;
}

pid_t
process_child(pid_t parent, const char *name)
{
	pid_t children[PROCESS_CHILDREN_MAX];
	char buf[256], wanted[64];
	size_t i, n, size;
	long len;

	/*
	 * Search each child's arguments for "-P NAME". A child that has not yet
	 * called exec is not found, because it still has the parent's
	 * arguments.
	 */
	size =
	    (size_t)snprintf(wanted, sizeof(wanted), "-P%c%s", '\0', name) + 1;
	n = process_children(parent, children);
	for (i = 0; i < n; i++) {
		len = process_file(children[i], "cmdline", buf, sizeof(buf));
		if (len > 0 && memmem(buf, (size_t)len, wanted, size) != NULL)
			return children[i];
	}
	return 0;
}

bool
process_alive(pid_t pid)
{
	char state[32];

	return process_status(pid, "State", state, sizeof(state)) &&
	    state[0] != 'Z';
}

bool
process_status(pid_t pid, const char *key, char *buf, size_t size)
{
	size_t len = strlen(key);
	char path[64], line[512];
	bool found = false;
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
	if ((f = fopen(path, "re")) == NULL)
		return false;
	while (!found && fgets(line, sizeof(line), f) != NULL) {
		if (strncmp(line, key, len) != 0 || line[len] != ':')
			continue;
		line[strcspn(line, "\n")] = '\0';
		snprintf(buf, size, "%s",
		    line + len + 1 + strspn(line + len + 1, " \t"));
		found = true;
	}
	fclose(f);
	return found;
}

uint64_t
process_limit(pid_t pid, const char *name)
{
	char limits[4096], *line, hard[32];
	long len = process_file(pid, "limits", limits, sizeof(limits) - 1);

	if (len <= 0)
		return UINT64_MAX;
	limits[len] = '\0';
	if ((line = strstr(limits, name)) == NULL ||
	    sscanf(line + strlen(name), "%*s %31s", hard) != 1 ||
	    strcmp(hard, "unlimited") == 0)
		return UINT64_MAX;
	return strtoull(hard, NULL, 10);
}

bool
process_link(pid_t pid, const char *link, char *buf, size_t size)
{
	char path[64];
	ssize_t n;

	snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, link);
	if ((n = readlink(path, buf, size - 1)) == -1)
		return false;
	buf[n] = '\0';
	return true;
}

long
process_file(pid_t pid, const char *file, char *buf, size_t size)
{
	char path[64];
	ssize_t n;
	int fd;

	snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, file);
	if ((fd = open(path, O_RDONLY | O_CLOEXEC)) == -1)
		return -1;
	n = read(fd, buf, size);
	close(fd);
	return n;
}

size_t
process_descriptors(pid_t pid, const char *prefix)
{
	char path[64], link[32], target[256];
	struct dirent *entry;
	size_t n = 0;
	DIR *dir;

	snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
	if ((dir = opendir(path)) == NULL)
		return 0;
	while ((entry = readdir(dir)) != NULL) {
		if (entry->d_name[0] == '.')
			continue;
		snprintf(link, sizeof(link), "fd/%.20s", entry->d_name);
		if (prefix == NULL ||
		    (process_link(pid, link, target, sizeof(target)) &&
			strncmp(target, prefix, strlen(prefix)) == 0))
			n++;
	}
	closedir(dir);
	return n;
}

static size_t
process_scan(int fd, uint64_t from, uint64_t to, const void *bytes, size_t len)
{
	static char buf[CHUNK + 4096];
	size_t found = 0, kept = 0;
	char *at;
	ssize_t n;

	if (to - from > MAPPING_MAX)
		return 0;
	for (; from < to; from += (uint64_t)n) {
		n = pread(fd, buf + kept, to - from < CHUNK ? to - from : CHUNK,
		    (off_t)from);
		if (n <= 0)
			break;
		kept += (size_t)n;
		for (at = buf; (at = memmem(at, kept - (size_t)(at - buf),
				    bytes, len)) != NULL;
		    at++)
			found++;
		if (kept >= len) {
			memmove(buf, buf + kept - len + 1, len - 1);
			kept = len - 1;
		}
	}
	return found;
}

/*
 * Opens a file of /proc/PID that lists the process's mappings, such as "maps".
 * *fd becomes a descriptor of the process's memory.
 */
static FILE *
process_open_memory(pid_t pid, const char *list, int *fd)
{
	char path[64];
	FILE *maps;

	snprintf(path, sizeof(path), "/proc/%d/mem", (int)pid);
	if ((*fd = open(path, O_RDONLY | O_CLOEXEC)) == -1)
		return NULL;
	snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, list);
	if ((maps = fopen(path, "re")) == NULL)
		close(*fd);
	return maps;
}

size_t
process_memory_has(pid_t pid, const void *bytes, size_t len)
{
	unsigned long from, to;
	char line[512], mode[8];
	size_t found = 0;
	FILE *maps;
	int fd;

	if ((maps = process_open_memory(pid, "maps", &fd)) == NULL)
		return SIZE_MAX;
	while (fgets(line, sizeof(line), maps) != NULL)
		if (sscanf(line, "%lx-%lx %7s", &from, &to, mode) == 3 &&
		    mode[0] == 'r')
			found += process_scan(fd, from, to, bytes, len);
	fclose(maps);
	close(fd);
	return found;
}

size_t
process_core_has(pid_t pid, const void *bytes, size_t len)
{
	unsigned long from, to, first = 0, end = 0;
	char line[512], mode[8];
	bool readable = false;
	size_t found = 0;
	FILE *maps;
	int fd;

	if ((maps = process_open_memory(pid, "smaps", &fd)) == NULL)
		return SIZE_MAX;
	/*
	 * VmFlags is the last line of each mapping; "dd" means "do not dump".
	 */
	while (fgets(line, sizeof(line), maps) != NULL)
		if (sscanf(line, "%lx-%lx %7s", &from, &to, mode) == 3) {
			first = from;
			end = to;
			readable = mode[0] == 'r';
		} else if (readable && strncmp(line, "VmFlags:", 8) == 0 &&
		    strstr(line, " dd") == NULL)
			found += process_scan(fd, first, end, bytes, len);
	fclose(maps);
	close(fd);
	return found;
}

/* Returns the real uid or gid. */
static uint32_t
process_id(pid_t pid, const char *key)
{
	char value[64];

	return process_status(pid, key, value, sizeof(value))
	    ? (uint32_t)strtoul(value, NULL, 10)
	    : UINT32_MAX;
}

/*
 * Switches to this uid, with all capabilities except those that allow a process
 * to inspect any other.
 */
static bool
process_become(uint32_t uid, uint32_t gid)
{
	struct __user_cap_header_struct header = {
	    _LINUX_CAPABILITY_VERSION_3, 0};
	struct __user_cap_data_struct data[2];

	if (prctl(PR_SET_KEEPCAPS, 1) == -1 || setgroups(0, NULL) == -1 ||
	    setresgid(gid, gid, gid) == -1 || setresuid(uid, uid, uid) == -1 ||
	    syscall(SYS_capget, &header, data) == -1)
		return false;
	data[0].permitted &= ~(1u << CAP_SYS_PTRACE | 1u << CAP_SYS_ADMIN);
	data[1].permitted &= ~(1u << (CAP_PERFMON - 32));
	for (int i = 0; i < 2; i++)
		data[i].effective = data[i].permitted;
	return syscall(SYS_capset, &header, data) == 0;
}

bool
process_dumpable(pid_t pid)
{
	uint32_t uid = process_id(pid, "Uid"), gid = process_id(pid, "Gid");
	int status = -1;
	pid_t child;
	char byte;

	if ((child = fork()) == 0)
		_exit(!process_become(uid, gid)                        ? 2
			: process_file(pid, "environ", &byte, 1) == -1 ? 1
								       : 0);
	return child == -1 || waitpid(child, &status, 0) != child ||
	    !WIFEXITED(status) || WEXITSTATUS(status) != 1;
}

uint64_t
process_rss(pid_t pid)
{
	char buf[64];

	return process_status(pid, "VmRSS", buf, sizeof(buf))
	    ? strtoull(buf, NULL, 10)
	    : 0;
}

bool
process_fits(uint64_t memory, uint64_t limit)
{
#ifdef WEAVED_SANITIZE
	return true;
#else
	return memory < limit;
#endif
}

int
process_copy_fd(pid_t pid, int fd)
{
	int pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
	int copy = (int)syscall(SYS_pidfd_getfd, pidfd, fd, 0);

	if (pidfd != -1)
		close(pidfd);
	return copy;
}

int
process_next_fd(pid_t pid, int *fd)
{
	int copy = -1;

	while (copy == -1 && *fd < DESCRIPTORS_MAX)
		copy = process_copy_fd(pid, (*fd)++);
	return copy;
}
