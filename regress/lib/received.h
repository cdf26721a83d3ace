/*
 * Counts what this process receives by recvmsg(2), as libnl does. Include this
 * in one file of a test program: it replaces the C library's function.
 */
#ifndef REGRESS_RECEIVED_H
#define REGRESS_RECEIVED_H

#include <sys/socket.h>
#include <sys/syscall.h>

#include <unistd.h>

static size_t received_bytes;

ssize_t
recvmsg(int fd, struct msghdr *message, int flags)
{
	ssize_t n = syscall(SYS_recvmsg, fd, message, flags);

	if (n > 0 && (flags & MSG_PEEK) == 0)
		received_bytes += (size_t)n;
	return n;
}

/* Returns the bytes since the last call. */
static size_t
received_take(void)
{
	size_t n = received_bytes;

	received_bytes = 0;
	return n;
}

#endif
