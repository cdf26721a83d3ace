/*
 * A child process enters the pod's network namespace, and gets a private /etc
 * with copies of the pod's resolv.conf and hosts. It confines itself, because
 * the pod controls these files and the answers, and then calls this host's
 * resolver. No program or library of the pod runs.
 */
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <linux/openat2.h>
#include <netdb.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "common/sockaddr.h"
#include "weavectl/doctor/confine.h"
#include "weavectl/doctor/lookup.h"

#define FILE_MAX (1 << 20) /* no more of a pod's file is read, bytes */
#define DEADLINE_MS 12000 /* the resolver waits 5 s for each silent server */

/* Descriptors, or -1 for a file that the pod lacks. */
struct files {
	int resolv, hosts;
};

static bool
is_same_file(const struct stat *wanted, const char *directory, const char *name)
{
	char path[PATH_MAX];
	struct stat found;

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	return stat(path, &found) == 0 && found.st_dev == wanted->st_dev &&
	    found.st_ino == wanted->st_ino;
}

/* Opens only a regular file. No symbolic link leads out of "root". */
static int
open_below(const char *root, const char *path)
{
	const struct open_how how = {.flags = O_PATH | O_CLOEXEC,
	    .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
	const int dir = open(root, O_PATH | O_CLOEXEC);
	const int found =
	    (int)syscall(__NR_openat2, dir, path, &how, sizeof(how));
	char again[32];
	struct stat st;
	int fd = -1;

	snprintf(again, sizeof(again), "/proc/self/fd/%d", found);
	if (found != -1 && fstat(found, &st) == 0 && S_ISREG(st.st_mode))
		fd = open(again, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (found != -1)
		close(found);
	if (dir != -1)
		close(dir);
	return fd;
}

/*
 * Takes the files of a process in the namespace. One with our own mounts is
 * only a visitor, such as nsenter(1).
 */
static bool
open_files_of_process(const struct stat *ns, struct files *files)
{
	char root[PATH_MAX];
	struct stat mounts;
	glob_t all;

	if (stat("/proc/self/ns/mnt", &mounts) == -1 ||
	    glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &all) != 0)
		return false;
	for (size_t i = 0; i < all.gl_pathc && files->resolv == -1; i++) {
		if (!is_same_file(ns, all.gl_pathv[i], "ns/net") ||
		    is_same_file(&mounts, all.gl_pathv[i], "ns/mnt"))
			continue;
		snprintf(root, sizeof(root), "%s/root", all.gl_pathv[i]);
		if ((files->resolv = open_below(root, "etc/resolv.conf")) != -1)
			files->hosts = open_below(root, "etc/hosts");
	}
	globfree(&all);
	return files->resolv != -1;
}

/* Takes the files that "ip netns exec" would give a program. */
static bool
open_files_of_named_ns(const struct stat *ns, struct files *files)
{
	glob_t all;

	if (glob("/etc/netns/?*", GLOB_NOSORT, NULL, &all) != 0)
		return false;
	for (size_t i = 0; i < all.gl_pathc && files->resolv == -1; i++) {
		const char *dir = all.gl_pathv[i];

		if (!is_same_file(ns, "/run/netns", strrchr(dir, '/') + 1) ||
		    (files->resolv = open_below(dir, "resolv.conf")) == -1)
			continue;
		if ((files->hosts = open_below(dir, "hosts")) == -1)
			files->hosts = open_below("/", "etc/hosts");
	}
	globfree(&all);
	return files->resolv != -1;
}

/* The copy is empty if "from" is -1. */
static bool
copy_file(int from, const char *path)
{
	const int to = open(path, O_WRONLY | O_CREAT | O_EXCL, 0644);

	return to != -1 &&
	    (from == -1 || sendfile(to, from, NULL, FILE_MAX) != -1) &&
	    close(to) == 0;
}

static bool
replace_etc(const struct files *files)
{
	FILE *order;

	umask(022);
	if (unshare(CLONE_NEWNS) == -1 ||
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == -1 ||
	    mount("etc", "/etc", "tmpfs", MS_NOEXEC, "mode=755") == -1 ||
	    (order = fopen("/etc/nsswitch.conf", "wx")) == NULL)
		return false;
	fputs("hosts: files dns\n", order);
	return fclose(order) == 0 &&
	    copy_file(files->resolv, "/etc/resolv.conf") &&
	    copy_file(files->hosts, "/etc/hosts");
}

static struct ipaddr
first_name_server(void)
{
	FILE *file = fopen("/etc/resolv.conf", "re");
	struct ipaddr server = {0};
	char line[256], word[64];

	if (file == NULL)
		return server;
	while (fgets(line, sizeof(line), file) != NULL)
		if (sscanf(line, "nameserver %63s", word) == 1 &&
		    ipaddr_parse(word, &server))
			break;
	fclose(file);
	return server;
}

/* Sends the result that holds if no answer comes in time, then the real one. */
static void
resolve(const char *name)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct lookup result = {EAI_AGAIN, .server = first_name_server()};
	struct addrinfo *found = NULL;

	send(CONFINE_DOCTOR_FD, &result, sizeof(result), MSG_NOSIGNAL);
	result.error = getaddrinfo(name, NULL, &hints, &found);
	for (; found != NULL && result.count < LOOKUP_ADDRESSES_MAX;
	    found = found->ai_next) {
		union sockaddr_ip address = {0};

		memcpy(&address, found->ai_addr, found->ai_addrlen);
		result.addresses[result.count++] = sockaddr_get(&address).addr;
	}
	send(CONFINE_DOCTOR_FD, &result, sizeof(result), MSG_NOSIGNAL);
}

/* Changes *result only if a valid one comes. */
static bool
receive(int fd, struct lookup *result)
{
	struct lookup got;

	if (poll(&(struct pollfd){fd, POLLIN}, 1, DEADLINE_MS) != 1 ||
	    recv(fd, &got, sizeof(got), 0) != sizeof(got) ||
	    got.count > LOOKUP_ADDRESSES_MAX ||
	    (got.error == 0) != (got.count > 0))
		return false;
	*result = got;
	return true;
}

static void
child_main(int ns, int fd, const char *name)
{
	struct files files = {-1, -1};
	struct stat st;

	if (fstat(ns, &st) == -1 ||
	    (!open_files_of_named_ns(&st, &files) &&
		!open_files_of_process(&st, &files)))
		return;
	if (replace_etc(&files) && confine_isolate(ns, fd) &&
	    confine_enter(CONFINE_LOOKUP))
		resolve(name);
}

bool
lookup_in_pod(int ns, const char *name, struct lookup *result)
{
	int pair[2];
	bool tried;
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) == -1)
		return false;
	if ((pid = fork()) == 0) {
		child_main(ns, pair[1], name);
		_exit(0);
	}
	close(pair[1]);
	tried = receive(pair[0], result);
	if (tried)
		receive(pair[0], result);
	close(pair[0]);
	if (pid != -1) {
		kill(-pid, SIGKILL);
		kill(pid, SIGKILL); /* it may not have its own group yet */
		waitpid(pid, NULL, 0);
	}
	return tried;
}
