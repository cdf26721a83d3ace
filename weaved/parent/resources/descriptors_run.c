/* The directory /run/weaved, and UNIX sockets (descriptors.h). */
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "weaved/parent/resources/descriptors_internal.h"
#include "weaved/weaved.h"

/*
 * Removes an old UNIX socket on which no process listens. Returns 0 if the
 * path is free then, or -1 with errno.
 */
static int
descriptors_unlink_stale(const struct sockaddr_un *sun)
{
	struct stat st;
	int fd, busy;

	if (lstat(sun->sun_path, &st) == -1)
		return errno == ENOENT ? 0 : -1;
	if (!S_ISSOCK(st.st_mode)) {
		errno = EEXIST;
		return -1;
	}
	if ((fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) == -1)
		return -1;
	busy = connect(fd, (const struct sockaddr *)sun, sizeof(*sun)) == 0;
	close(fd);
	if (busy) {
		errno = EADDRINUSE;
		return -1;
	}
	return unlink(sun->sun_path);
}

int
descriptors_open_unix(
    const char *path, uint32_t gid, const char *key, char error[CONF_ERROR_MAX])
{
	struct sockaddr_un sun = {.sun_family = AF_UNIX};
	int fd, bound, tries = 0;
	mode_t mask;

	strlcpy(sun.sun_path, path, sizeof(sun.sun_path));
	while (descriptors_unlink_stale(&sun) == -1)
		if (errno != EADDRINUSE ||
		    !descriptors_wait_retry(&tries, BUSY_TRIES))
			return descriptors_fail(error, key, path);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd == -1)
		return descriptors_fail(error, key, path);
	/*
	 * Create the socket with the right group. To change the group later
	 * needs CAP_CHOWN, which a container may lack.
	 */
	mask = umask(0177);
	bound = setegid(gid) == -1
	    ? -1
	    : bind(fd, (struct sockaddr *)&sun, sizeof(sun));
	umask(mask);
	if (setegid(getgid()) == -1 || bound == -1 ||
	    chmod(sun.sun_path, 0660) == -1 ||
	    listen(fd, LISTEN_BACKLOG) == -1) {
		descriptors_fail(error, key, path);
		close(fd);
		return -1;
	}
	return fd;
}

/*
 * Makes a directory with this mode, whatever the umask is. Users reach the
 * control socket through /run/weaved, so they must be able to enter that
 * directory. Fails if the directory exists and somebody other than root owns it
 * or can write to it, because that user could replace its contents.
 */
static int
descriptors_directory(const char *path, mode_t mode, char *error)
{
	mode_t mask = umask(0);
	int made = mkdir(path, mode), saved_errno = errno;
	struct stat st;

	umask(mask);
	errno = saved_errno;
	if ((made == -1 && errno != EEXIST) || lstat(path, &st) == -1)
		return descriptors_fail(error, "directory", path);
	if (S_ISDIR(st.st_mode) && st.st_uid == 0 &&
	    (st.st_mode & 0222 & ~mode) == 0)
		return 0;
	snprintf(error, CONF_ERROR_MAX,
	    "directory %s: must belong to root and have mode %03o", path,
	    (unsigned int)mode);
	return -1;
}

int
descriptors_make_root(char error[CONF_ERROR_MAX])
{
	if (descriptors_directory("/run/weaved", 0755, error) == -1)
		return -1;
	return descriptors_directory(EMPTY_ROOT, 0555, error);
}
