/*
 * Messages between our own processes and from control clients, over a UNIX
 * stream socket, each with at most one descriptor. The interface follows that
 * of OpenBSD's imsg_init(3) in 2024. All buffers are wiped once their bytes
 * have been used.
 */
#ifndef COMMON_IMSG_H
#define COMMON_IMSG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define IMSG_MAX 16384 /* maximum length of a message with header, bytes */
#define IMSG_DATA_MAX (IMSG_MAX - sizeof(struct imsg_hdr))
#define IMSG_QUEUE_MAX 4096 /* maximum number of messages waiting to be sent */

struct imsg_hdr {
	uint32_t type;
	uint32_t len; /* length of the message, including this header */
	uint32_t id; /* id of the request, or 0 if there is none */
	uint32_t flags; /* IMSG_HASFD */
};
#define IMSG_HASFD 1u
_Static_assert(sizeof(struct imsg_hdr) == 16, "imsg_hdr has no padding");

struct imsg {
	struct imsg_hdr hdr;
	void *data; /* aligned for any structure, valid until imsg_clear() */
	size_t len; /* length of the data, bytes */
	int fd; /* descriptor for imsg_take_fd(), or -1 if there is none */
};

struct imsgbuf;

/*
 * Takes over fd and makes it non-blocking. Returns NULL and sets errno on
 * failure.
 */
struct imsgbuf *imsgbuf_new(int fd);
/*
 * Wipes the buffers and closes the socket and all queued descriptors. buf may
 * be NULL.
 */
void imsgbuf_free(struct imsgbuf *buf);
int imsgbuf_fd(const struct imsgbuf *buf);

/*
 * Reads the available bytes. Returns 1 if it has read some or there are none
 * yet, 0 at the end of file, or -1 with errno (EPROTO: descriptors were lost).
 */
int imsgbuf_read(struct imsgbuf *buf);
/*
 * Returns 1 and fills *imsg, or 0 if no message is complete, or -1 with errno
 * EPROTO if the message is invalid.
 */
int imsg_get(struct imsgbuf *buf, struct imsg *imsg);
/* Wipes the data. Closes the descriptor, unless imsg_take_fd() took it. */
void imsg_clear(struct imsg *imsg);
int imsg_take_fd(struct imsg *imsg);

/*
 * Queues one message. fd is -1 or a descriptor that the buffer takes over and
 * closes after sending it or on failure. Returns 0, or -1 with errno (EMSGSIZE,
 * ENOBUFS).
 */
int imsg_compose(struct imsgbuf *buf, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len);
/*
 * Appends an item to the last queued message, if that has this type and room,
 * and has not begun to leave. Otherwise acts like imsg_compose(), with id 0.
 */
int imsg_compose_item(
    struct imsgbuf *buf, uint32_t type, const void *item, size_t len);
/*
 * Sends as much as the socket accepts. Returns 0 even if messages are left (see
 * imsgbuf_pending()), or -1 with errno.
 */
int imsgbuf_write(struct imsgbuf *buf);
/* Returns the number of messages not yet sent. */
size_t imsgbuf_pending(const struct imsgbuf *buf);

#endif
