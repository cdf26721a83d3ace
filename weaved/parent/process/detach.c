#include <sys/socket.h>
#include <sys/un.h>

#include <fcntl.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "weaved/parent/process/detach.h"

/* pipe to the process that waits in the foreground, or -1 */
static int waiting = -1;

int
detach_begin(void)
{
	int ends[2];
	char done;
	pid_t pid;

	if (pipe2(ends, O_CLOEXEC) == -1)
		return -1;
	if ((pid = fork()) == -1) {
		close(ends[0]);
		close(ends[1]);
		return -1;
	}
	if (pid != 0) {
		close(ends[1]);
		_exit(read(ends[0], &done, 1) == 1 ? 0 : 1);
	}
	close(ends[0]);
	waiting = ends[1];
	setsid();
	return 0;
}

void
detach_done(void)
{
	int null;

	if (waiting == -1)
		return;
	if (chdir("/") == 0 && (null = open("/dev/null", O_RDWR)) != -1) {
		for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
			dup2(null, fd);
		if (null > STDERR_FILENO)
			close(null);
	}
	if (write(waiting, "", 1) == 1)
		close(waiting);
	waiting = -1;
}

int
detach_notify_systemd(void)
{
	static const char ready[] = "READY=1";
	struct sockaddr_un to = {.sun_family = AF_UNIX};
	const char *path = getenv("NOTIFY_SOCKET");
	ssize_t sent;
	size_t len;
	int fd;

	if (path == NULL)
		return 0;
	if ((fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)) == -1)
		return -1;
	len = strnlen(path, sizeof(to.sun_path));
	memcpy(to.sun_path, path, len);
	if (path[0] == '@')
		to.sun_path[0] = '\0'; /* an abstract name */
	sent = sendto(fd, ready, sizeof(ready) - 1, 0, (struct sockaddr *)&to,
	    (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len));
	close(fd);
	return sent == -1 ? -1 : 0;
}
