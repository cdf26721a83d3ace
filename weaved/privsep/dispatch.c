/*
 * Reading: pipe_readable() passes each complete message to its handler.
 * Writing: pipe_send() only queues, and pipe_wake() has the event loop call
 * pipe_writable().
 *
 * A pipe goes away in two steps. pipe_end() stops its events and notifies the
 * owner, who then calls pipe_free(). The owner may also call pipe_free() first,
 * even from a handler. Inside a handler or ended(), the memory is still in use
 * ("dispatching"), so pipe_free() only sets "freed", and pipe_destroy() follows
 * when the callback has returned.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/privsep/dispatch.h"
#include "weaved/privsep/lock.h"
#include "weaved/weaved.h"

struct pipe {
	struct imsgbuf *buf;
	struct event *read;
	struct event *write;
	const struct dispatch_entry *table;
	size_t entries;
	void (*ended)(void *, enum pipe_end);
	void (*drained)(void *);
	void *arg;
	struct lock_call wake; /* calls pipe_wake() */
	bool dead; /* has ended or was freed: call no more handlers */
	bool dispatching; /* a callback runs, so pipe_free() must defer */
	bool freed; /* destroy the pipe when that callback returns */
	bool overflow; /* a message was lost, so the pipe must end */
	uint32_t lost_type; /* of the first such message */
	struct imsg parts; /* those of a long message that have come so far */
};

/* What pipe_fault() describes. It is all zero outside a pipe's callbacks. */
static struct {
	const struct imsg *imsg;
	const struct pipe *pipe;
} subject;

static void pipe_event(evutil_socket_t, short, void *);
static void pipe_readable(struct pipe *);
static void pipe_writable(struct pipe *);
static void pipe_wake(void *);
static void pipe_destroy(struct pipe *);

struct pipe *
pipe_new(struct event_base *base, int fd, const struct dispatch_entry *table,
    size_t entries, void (*ended)(void *, enum pipe_end), void *arg)
{
	struct pipe *pipe;

	if ((pipe = calloc(1, sizeof(*pipe))) == NULL ||
	    (pipe->buf = imsgbuf_new(fd)) == NULL) {
		close(fd);
		free(pipe);
		return NULL;
	}
	pipe->table = table;
	pipe->entries = entries;
	pipe->ended = ended;
	pipe->arg = arg;
	pipe->wake = (struct lock_call){pipe_wake, pipe};
	pipe->read =
	    event_new(base, fd, EV_READ | EV_PERSIST, pipe_event, pipe);
	pipe->write = event_new(base, fd, EV_WRITE, pipe_event, pipe);
	if (pipe->read == NULL || pipe->write == NULL ||
	    event_add(pipe->read, NULL) == -1) {
		pipe_destroy(pipe);
		return NULL;
	}
	return pipe;
}

static void
pipe_destroy(struct pipe *pipe)
{
	if (pipe->read != NULL)
		event_free(pipe->read);
	if (pipe->write != NULL)
		event_free(pipe->write);
	imsgbuf_free(pipe->buf);
	free(pipe->parts.data);
	free(pipe);
}

/*
 * If a handler frees the pipe whose message it handles, the memory is released
 * only after the handler has returned.
 */
void
pipe_free(struct pipe *pipe)
{
	if (pipe == NULL)
		return;
	pipe->dead = true;
	pipe->freed = true;
	if (!pipe->dispatching)
		pipe_destroy(pipe);
}

static const struct dispatch_entry *
dispatch_find(const struct dispatch_entry *table, size_t entries, uint32_t type)
{
	for (size_t i = 0; i < entries; i++)
		if (table[i].type == type)
			return &table[i];
	return NULL;
}

const struct dispatch_entry *
dispatch_check(
    const struct dispatch_entry *table, size_t entries, const struct imsg *imsg)
{
	const struct dispatch_entry *entry =
	    dispatch_find(table, entries, imsg->hdr.type);

	if (entry == NULL || imsg->len < entry->min || imsg->len > entry->max ||
	    entry->with_fd != (imsg->fd != -1))
		return NULL;
	return entry->is_list && imsg->len % entry->min != 0 ? NULL : entry;
}

const char *
pipe_fault(void)
{
	static char text[128];
	const struct pipe *pipe = subject.pipe;
	const struct imsg *imsg = subject.imsg;
	const struct dispatch_entry *entry = imsg == NULL
	    ? NULL
	    : dispatch_find(pipe->table, pipe->entries, imsg->hdr.type);

	if (entry != NULL && entry->name != NULL)
		snprintf(text, sizeof(text),
		    "sent an invalid message (%s, %zu bytes)", entry->name,
		    imsg->len);
	else if (imsg != NULL)
		snprintf(text, sizeof(text),
		    "sent an invalid message (type %u, %zu bytes)",
		    imsg->hdr.type, imsg->len);
	else if (pipe != NULL && pipe->overflow)
		snprintf(text, sizeof(text),
		    "reads its messages too slowly (lost one of type %u)",
		    pipe->lost_type);
	else
		return "sent an invalid message";
	return text;
}

static void
pipe_handle_list(struct pipe *pipe, const struct dispatch_entry *entry,
    const struct imsg *list)
{
	for (size_t at = 0; at < list->len && !pipe->dead; at += entry->min) {
		struct imsg item = {
		    list->hdr, (uint8_t *)list->data + at, entry->min, -1};

		entry->handler(pipe->arg, &item);
	}
}

static void
pipe_end(struct pipe *pipe, enum pipe_end end)
{
	if (pipe->dead)
		return;
	pipe->dead = true;
	event_del(pipe->read);
	event_del(pipe->write);
	pipe->ended(pipe->arg, end);
}

static void
pipe_handle(struct pipe *pipe, struct imsg *imsg)
{
	const struct dispatch_entry *entry =
	    dispatch_check(pipe->table, pipe->entries, imsg);

	subject.imsg = imsg;
	if (entry == NULL)
		pipe_end(pipe, PIPE_BROKEN);
	else if (entry->is_list)
		pipe_handle_list(pipe, entry, imsg);
	else
		entry->handler(pipe->arg, imsg);
	subject.imsg = NULL;
}

/* Returns false if the part does not belong to the message, or is too much. */
static bool
pipe_add_part(struct pipe *pipe, const struct imsg *part, size_t max)
{
	struct imsg *parts = &pipe->parts;
	uint8_t *data;

	if (part->fd != -1 || part->len == 0 || parts->len + part->len > max ||
	    (parts->len > 0 && parts->hdr.type != part->hdr.type) ||
	    (data = realloc(parts->data, parts->len + part->len)) == NULL)
		return false;
	memcpy(data + parts->len, part->data, part->len);
	*parts = (struct imsg){part->hdr, data, parts->len + part->len, -1};
	return true;
}

/* Handles a message, or a long one as soon as this is its last part. */
static void
pipe_take(struct pipe *pipe, struct imsg *imsg)
{
	const struct dispatch_entry *entry =
	    dispatch_find(pipe->table, pipe->entries, imsg->hdr.type);
	const bool has_more = imsg->hdr.id == PIPE_MORE_PARTS;

	if (entry == NULL || entry->max <= IMSG_DATA_MAX ||
	    (!has_more && pipe->parts.len == 0))
		pipe_handle(pipe, imsg);
	else if (!pipe_add_part(pipe, imsg, entry->max))
		pipe_end(pipe, PIPE_BROKEN);
	else if (!has_more) {
		pipe_handle(pipe, &pipe->parts);
		free(pipe->parts.data);
		pipe->parts = (struct imsg){0};
	}
}

/* Handles all messages received so far. Ends the pipe at an invalid one. */
static void
pipe_dispatch(struct pipe *pipe)
{
	struct imsg imsg;
	int got = 0;

	while (!pipe->dead && (got = imsg_get(pipe->buf, &imsg)) == 1) {
		pipe_take(pipe, &imsg);
		imsg_clear(&imsg);
	}
	if (got == -1)
		pipe_end(pipe, PIPE_BROKEN);
}

static void
pipe_event(evutil_socket_t fd, short what, void *pipe)
{
	lock_take();
	subject.pipe = pipe;
	if ((what & EV_READ) != 0)
		pipe_readable(pipe);
	else
		pipe_writable(pipe);
	subject.pipe = NULL;
	lock_release();
}

static void
pipe_readable(struct pipe *pipe)
{
	int got;

	pipe->dispatching = true;
	got = imsgbuf_read(pipe->buf);
	if (got == -1)
		pipe_end(pipe, errno == EPROTO ? PIPE_BROKEN : PIPE_EOF);
	else
		pipe_dispatch(pipe);
	if (got == 0)
		pipe_end(pipe, PIPE_EOF);
	pipe->dispatching = false;
	if (pipe->freed)
		pipe_destroy(pipe);
}

/*
 * Sends queued messages. If the queue overflowed in pipe_send(), ends the pipe
 * instead. If a write fails, does nothing, because pipe_readable() then sees
 * the end of file and ends the pipe.
 */
static void
pipe_writable(struct pipe *pipe)
{
	if (pipe->dead)
		return;
	if (pipe->overflow) {
		pipe->dispatching = true;
		pipe_end(pipe, PIPE_BROKEN);
		pipe->dispatching = false;
		if (pipe->freed)
			pipe_destroy(pipe);
		return;
	}
	if (imsgbuf_write(pipe->buf) == -1)
		return;
	if (imsgbuf_pending(pipe->buf) > 0)
		event_add(pipe->write, NULL);
	else if (pipe->drained != NULL)
		pipe->drained(pipe->arg);
}

void
pipe_on_drain(struct pipe *pipe, void (*drained)(void *))
{
	pipe->drained = drained;
}

/* Makes the event loop call pipe_writable(). */
static void
pipe_wake(void *arg)
{
	struct pipe *pipe = arg;

	if (pipe->dead)
		return;
	if (pipe->overflow)
		event_active(pipe->write, EV_WRITE, 0);
	else
		event_add(pipe->write, NULL);
}

static void
pipe_lose(struct pipe *pipe, uint32_t type)
{
	if (!pipe->overflow)
		pipe->lost_type = type;
	pipe->overflow = true;
}

void
pipe_send(struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	if (imsg_compose(pipe->buf, type, id, fd, data, len) == -1)
		pipe_lose(pipe, type);
	lock_call(&pipe->wake);
}

void
pipe_send_item(struct pipe *pipe, uint32_t type, const void *item, size_t len)
{
	if (imsg_compose_item(pipe->buf, type, item, len) == -1)
		pipe_lose(pipe, type);
	lock_call(&pipe->wake);
}

void
pipe_row(
    struct pipe *pipe, uint32_t id, uint32_t type, const void *row, size_t len)
{
	uint8_t data[IMSG_DATA_MAX];

	if (len > sizeof(data) - sizeof(type))
		fatal_bug("a row is too long for a message");
	memcpy(data, &type, sizeof(type));
	memcpy(data + sizeof(type), row, len);
	if (pipe != NULL)
		pipe_send(pipe, IMSG_ROW, id, -1, data, sizeof(type) + len);
}

size_t
pipe_pending(const struct pipe *pipe)
{
	return imsgbuf_pending(pipe->buf);
}

void
pipe_flush(struct pipe *pipe)
{
	imsgbuf_write(pipe->buf);
}

struct event *
timer_new(struct event_base *base, event_callback_fn call, void *arg)
{
	struct event *timer = evtimer_new(base, call, arg);

	if (timer == NULL)
		fatalx("out of memory");
	return timer;
}

struct event *
watch_new(struct event_base *base, int fd, short what, event_callback_fn call,
    void *arg)
{
	struct event *event =
	    event_new(base, fd, (short)(what | EV_PERSIST), call, arg);

	if (event == NULL || event_add(event, NULL) == -1)
		fatal("cannot add an event to the event loop");
	return event;
}

int
event_after(struct event *event, uint64_t ms)
{
	const struct timeval delay = {
	    (time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000)};

	return event_add(event, &delay);
}
