/*
 * Lets a test act as an attacker who controls one of weaved's processes: the
 * process is stopped, and the test uses its descriptors.
 */
#ifndef LIB_HOSTS_TAKEOVER_H
#define LIB_HOSTS_TAKEOVER_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "common/imsg.h"

#define TAKEOVER_PIPES_MAX 8

struct takeover {
	pid_t pid;
	/* the process's end of its pipe to the parent */
	struct imsgbuf *parent;
	/*
	 * The process's other UNIX sockets: pipes to other children, and
	 * control clients.
	 */
	struct imsgbuf *others[TAKEOVER_PIPES_MAX];
	size_t nothers;
};

/*
 * Stops the process and copies its descriptors. The test fails if that is
 * impossible.
 */
struct takeover takeover_begin(pid_t pid);
/* Closes the copied descriptors. The process stays stopped. */
void takeover_end(struct takeover *takeover);
/*
 * Writes these bytes to the pipe, even if they are not a valid message. Returns
 * false if the receiver has closed the pipe.
 */
bool takeover_write(struct imsgbuf *pipe, const void *data, size_t len);
/* Writes a complete message with len bytes of data. */
bool takeover_send(
    struct imsgbuf *pipe, uint32_t type, const void *data, size_t len);
/*
 * Waits a few seconds for the next message. Returns false if none came or the
 * pipe was closed.
 */
bool takeover_get(struct imsgbuf *pipe, struct imsg *imsg);

/* Starts "weaved -P NAME" as a child. The test plays the parent process. */
pid_t takeover_child(const char *name, struct imsgbuf **pipe);

#endif
