/*
 * Pipes between our own processes: imsg on the event loop. Each message is
 * checked against a table before its handler sees it, so the table defines what
 * each process may send.
 */
#ifndef PRIVSEP_DISPATCH_H
#define PRIVSEP_DISPATCH_H

#include <event2/event.h>
#include <stddef.h>
#include <stdint.h>

#include "common/imsg.h"

typedef void dispatch_handler(void *arg, struct imsg *imsg);

struct dispatch_entry {
	uint32_t type;
	size_t min; /* least length of the data, bytes */
	size_t max; /* above IMSG_DATA_MAX, the message may come in parts */
	/* true: the message must bring a descriptor; false: it must not */
	bool with_fd;
	dispatch_handler *handler;
	const char *name; /* of the type, for the log; may be NULL */
	/* the data is a list, and the handler gets each item of "min" bytes */
	bool is_list;
};

#define DISPATCH(type, payload, handler) \
	{(type), sizeof(payload), sizeof(payload), false, (handler), #type}
#define DISPATCH_EMPTY(type, handler) {(type), 0, 0, false, (handler), #type}
#define DISPATCH_FD(type, handler) {(type), 0, 0, true, (handler), #type}
#define DISPATCH_WITH_FD(type, payload, handler) \
	{(type), sizeof(payload), sizeof(payload), true, (handler), #type}
/* For what pipe_send_item() sends. */
#define DISPATCH_LIST(type, item, handler)                                  \
	{(type), sizeof(item), IMSG_DATA_MAX / sizeof(item) * sizeof(item), \
	    false, (handler), #type, true}

/* For a value (values.h) of varying length. */
#define DISPATCH_VARYING(type, min, max, handler) \
	{(type), (min), (max), false, (handler), #type}

#define PIPE_MORE_PARTS 1 /* the id of each part of a message but the last */

enum pipe_end {
	PIPE_EOF, /* the other process closed the pipe */
	PIPE_BROKEN /* the other process sent an invalid message */
};

struct pipe;

/*
 * Takes over fd, also on failure. The array "table" belongs to the caller and
 * must outlive the pipe. The callback ended() is called once, from the event
 * loop. After that the pipe calls no handler, and its owner must free it, which
 * ended() itself may do. Returns NULL and sets errno on failure.
 */
struct pipe *pipe_new(struct event_base *base, int fd,
    const struct dispatch_entry *table, size_t entries,
    void (*ended)(void *arg, enum pipe_end end), void *arg);
void pipe_free(struct pipe *pipe);
/*
 * Queues a message and takes over fd, which may be -1. If the queue is full,
 * the message is lost and the event loop ends the pipe with PIPE_BROKEN.
 */
void pipe_send(struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len);
/*
 * Like pipe_send(), but consecutive items of one type share a message. Use it
 * where the count grows with the host or the mesh, so that the queue suffices.
 */
void pipe_send_item(
    struct pipe *pipe, uint32_t type, const void *item, size_t len);
/*
 * Sends one row of the answer to request "id"; "type" is the row's (ctl.h).
 * Does nothing if the pipe is NULL.
 */
void pipe_row(
    struct pipe *pipe, uint32_t id, uint32_t type, const void *row, size_t len);
/* Returns how many messages wait to be sent, so that callers can slow down. */
size_t pipe_pending(const struct pipe *pipe);
/*
 * Sets the function that the event loop calls each time the last queued message
 * has been sent.
 */
void pipe_on_drain(struct pipe *pipe, void (*drained)(void *arg));
/*
 * Tries to send all queued messages immediately, without waiting for the event
 * loop. Call this before the process exits.
 */
void pipe_flush(struct pipe *pipe);

/*
 * For a handler that refuses its message, and after PIPE_BROKEN: returns what
 * the other process did, such as "sent an invalid message (IMSG_DIAL, 4
 * bytes)", in a static buffer.
 */
const char *pipe_fault(void);

/* Returns a timer for event_after(). Exits if out of memory. */
struct event *timer_new(
    struct event_base *base, event_callback_fn call, void *arg);
/*
 * Returns an event that is active already: the event loop calls call() whenever
 * fd is ready for "what", until the event is deleted. With EV_SIGNAL, fd is the
 * number of a signal. Exits on failure.
 */
struct event *watch_new(struct event_base *base, int fd, short what,
    event_callback_fn call, void *arg);
/*
 * Makes the event loop call the event's callback after "ms" milliseconds, or
 * when the event happens, if that is earlier. Returns -1 on failure.
 */
int event_after(struct event *event, uint64_t ms);

/*
 * Returns the entry for this message, or NULL if the table does not allow it.
 */
const struct dispatch_entry *dispatch_check(const struct dispatch_entry *table,
    size_t entries, const struct imsg *imsg);

#endif
