#include <sys/socket.h>
#include <err.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/fakes/streams.h"
#include "weaved/engine/connection/wire.h"

#define FIRST_FD (1 << 24) /* first fake descriptor; the kernel's are lower */
/* bytes that a peer may leave unread before send() fails with EAGAIN */
#define WINDOW (256u * 1024)
#define CHUNK 1024 /* smallest size of a buffer for data, bytes */

ssize_t __wrap_send(int, const void *, size_t, int);
ssize_t __wrap_recv(int, void *, size_t, int);
int __wrap_shutdown(int, int);
int __wrap_getsockopt(int, int, int, void *, socklen_t *);
int __wrap_close(int);
ssize_t __real_send(int, const void *, size_t, int);
ssize_t __real_recv(int, void *, size_t, int);
int __real_shutdown(int, int);
int __real_getsockopt(int, int, int, void *, socklen_t *);
int __real_close(int);

static struct {
	uint64_t now;
	void (*wake)(struct stream_owner *, uint64_t);
	struct stream **all; /* by descriptor; NULL if closed */
	int *unused; /* closed descriptors */
	size_t count, nunused, size;
} streams;

void
streams_init(void (*wake)(struct stream_owner *owner, uint64_t at))
{
	memset(&streams, 0, sizeof(streams));
	streams.wake = wake;
}

void
streams_free(void)
{
	free(streams.all);
	free(streams.unused);
	memset(&streams, 0, sizeof(streams));
}

void
streams_set_time(uint64_t now)
{
	streams.now = now;
}

static struct stream *
stream_new(struct stream_owner *owner)
{
	struct stream *stream = calloc(1, sizeof(*stream));

	if (streams.nunused == 0 && streams.count == streams.size) {
		streams.size = streams.size * 2 + 64;
		streams.all = reallocarray(
		    streams.all, streams.size, sizeof(struct stream *));
		streams.unused = reallocarray(
		    streams.unused, streams.size, sizeof(*streams.unused));
	}
	if (stream == NULL || streams.all == NULL || streams.unused == NULL)
		err(1, "no memory for a connection");
	stream->fd = streams.nunused > 0 ? streams.unused[--streams.nunused]
					 : (int)streams.count++;
	streams.all[stream->fd] = stream;
	stream->fd += FIRST_FD;
	stream->owner = owner;
	stream->due = stream->ended = UINT64_MAX;
	stream->rest = WIRE_HEADER_LEN;
	return stream;
}

void
streams_connect(struct stream_owner *a, struct stream_owner *b, int fds[2])
{
	struct stream *from = stream_new(a), *to = stream_new(b);

	from->peer = to;
	to->peer = from;
	fds[0] = from->fd;
	fds[1] = to->fd;
}

struct stream *
stream_find(int fd)
{
	return fd < FIRST_FD ? NULL : streams.all[fd - FIRST_FD];
}

void
stream_owner_init(struct stream_owner *owner)
{
	memset(owner, 0, sizeof(*owner));
	TAILQ_INIT(&owner->ready);
	TAILQ_INIT(&owner->later);
}

static void
stream_list(struct stream *stream, struct stream_list *list)
{
	if (stream->list != NULL)
		TAILQ_REMOVE(stream->list, stream, entry);
	stream->list = list;
	if (list != NULL)
		TAILQ_INSERT_TAIL(list, stream, entry);
}

void
stream_wake(struct stream *stream, uint64_t at)
{
	struct stream_owner *owner = stream->owner;

	if (at <= streams.now)
		stream_list(stream, &owner->ready);
	else if (stream->list == NULL)
		stream_list(stream, &owner->later);
	streams.wake(owner, at);
}

void
streams_arrive(struct stream_owner *owner)
{
	struct stream *stream, *next;

	TAILQ_FOREACH_SAFE(stream, &owner->later, entry, next)
		if (stream_readable(stream) ||
		    stream_next(stream) == UINT64_MAX)
			stream_list(stream, &owner->ready);
}

struct stream *
streams_take(struct stream_owner *owner)
{
	struct stream *stream = TAILQ_FIRST(&owner->ready);

	if (stream != NULL)
		stream_list(stream, NULL);
	return stream;
}

static size_t
arrived(const struct stream *stream)
{
	return stream->end - stream->start -
	    (stream->due <= streams.now ? 0 : stream->coming);
}

bool
stream_readable(const struct stream *stream)
{
	return arrived(stream) > 0 || stream->ended <= streams.now;
}

bool
stream_writable(const struct stream *stream)
{
	return stream->peer == NULL ||
	    stream->peer->end - stream->peer->start < WINDOW;
}

uint64_t
stream_next(const struct stream *stream)
{
	if (stream->coming > 0 && stream->due > streams.now)
		return stream->due;
	return stream->ended > streams.now ? stream->ended : UINT64_MAX;
}

static bool
is_cut(const struct stream *stream)
{
	return stream->peer != NULL &&
	    stream->owner->network != stream->peer->owner->network;
}

void
streams_heal(void)
{
	struct stream *stream;

	for (size_t i = 0; i < streams.count; i++) {
		stream = streams.all[i];
		if (stream == NULL || stream->coming == 0 ||
		    stream->due != UINT64_MAX || is_cut(stream))
			continue;
		stream->due = streams.now + 1;
		stream_wake(stream, stream->due);
	}
}

/*
 * Counts the messages that begin in the data. The length field of each message
 * tells where the next one begins.
 */
static void
count_messages(struct stream *stream, const uint8_t *data, size_t len)
{
	size_t skipped;

	while (len > 0) {
		if (stream->rest == 0) {
			stream->length = stream->length << 8 | *data;
			skipped = 1;
			if (++stream->have == WIRE_LENGTH_LEN) {
				stream->rest = stream->length;
				stream->length = stream->have = 0;
				stream->owner->sent.messages++;
				stream->peer->owner->received.messages++;
			}
		} else {
			skipped = len < stream->rest ? len : stream->rest;
			stream->rest -= (uint32_t)skipped;
		}
		data += skipped;
		len -= skipped;
	}
}

static void
append(struct stream *to, const void *data, size_t len)
{
	size_t held = to->end - to->start;

	if (to->size - to->end < len) {
		if (held > 0)
			memmove(to->data, to->data + to->start, held);
		to->start = 0;
		to->end = held;
	}
	if (to->size - to->end < len) {
		to->size = (held + len) * 2 < CHUNK ? CHUNK : (held + len) * 2;
		if ((to->data = realloc(to->data, to->size)) == NULL)
			err(1, "no memory for data");
	}
	memcpy(to->data + to->end, data, len);
	to->end += len;
}

ssize_t
__wrap_send(int fd, const void *data, size_t len, int flags)
{
	struct stream *stream = stream_find(fd), *to;

	if (stream == NULL)
		return __real_send(fd, data, len, flags);
	if (stream->lost)
		return (ssize_t)len;
	if ((to = stream->peer) == NULL) {
		errno = EPIPE;
		return -1;
	}
	if (!stream_writable(stream)) {
		errno = EAGAIN;
		return -1;
	}
	if (len > WINDOW - (to->end - to->start))
		len = WINDOW - (to->end - to->start);
	append(to, data, len);
	if (to->due <= streams.now)
		to->coming = 0;
	to->coming += len;
	to->due = is_cut(stream) ? UINT64_MAX : streams.now + 1;
	if (to->due != UINT64_MAX)
		stream_wake(to, to->due);
	count_messages(stream, data, len);
	stream->owner->sent.bytes += len;
	stream->owner->sent.calls++;
	to->owner->received.bytes += len;
	return (ssize_t)len;
}

ssize_t
__wrap_recv(int fd, void *data, size_t len, int flags)
{
	struct stream *stream = stream_find(fd);
	bool full;

	if (stream == NULL)
		return __real_recv(fd, data, len, flags);
	if (arrived(stream) == 0) {
		errno = EAGAIN;
		return stream->ended <= streams.now ? 0 : -1;
	}
	if (len > arrived(stream))
		len = arrived(stream);
	full = stream->end - stream->start >= WINDOW;
	memcpy(data, stream->data + stream->start, len);
	stream->start += len;
	stream->owner->received.calls++;
	if (full && stream->peer != NULL)
		stream_wake(stream->peer, streams.now + 1);
	if (stream->start == stream->end) {
		free(stream->data);
		stream->data = NULL;
		stream->start = stream->end = stream->size = 0;
	}
	return (ssize_t)len;
}

int
__wrap_shutdown(int fd, int how)
{
	struct stream *stream = stream_find(fd);

	if (stream == NULL)
		return __real_shutdown(fd, how);
	if (stream->peer != NULL && stream->peer->ended == UINT64_MAX &&
	    !is_cut(stream)) {
		stream->peer->ended = streams.now + 1;
		stream_wake(stream->peer, streams.now + 1);
	}
	return 0;
}

int
__wrap_getsockopt(int fd, int level, int name, void *value, socklen_t *len)
{
	if (stream_find(fd) == NULL)
		return __real_getsockopt(fd, level, name, value, len);
	memset(value, 0, *len);
	return 0;
}

int
__wrap_close(int fd)
{
	struct stream *stream = stream_find(fd);

	if (stream == NULL)
		return __real_close(fd);
	__wrap_shutdown(fd, SHUT_WR);
	if (stream->peer != NULL) {
		stream->peer->lost = is_cut(stream);
		stream->peer->peer = NULL;
	}
	streams.all[fd - FIRST_FD] = NULL;
	streams.unused[streams.nunused++] = fd - FIRST_FD;
	if (stream->list != NULL)
		TAILQ_REMOVE(stream->list, stream, entry);
	free(stream->data);
	free(stream);
	return 0;
}
