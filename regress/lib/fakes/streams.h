/*
 * Imitates TCP connections between simulated hosts in one process. The kernel
 * is not involved, so a test can have hundreds of thousands of connections.
 * Time is fake, and data arrives 1 ms after it was sent.
 *
 * The code under test calls send(), recv(), shutdown(), getsockopt() and
 * close() as usual. A program that uses this file must be linked with
 * STREAMS_WRAP of tests.mk, which replaces these functions by ours. For
 * descriptors of the kernel, they call the real functions.
 */
#ifndef LIB_FAKES_STREAMS_H
#define LIB_FAKES_STREAMS_H

#include <sys/queue.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* What a simulated host has sent, or has received, on all its streams. */
struct stream_count {
	uint64_t messages;
	uint64_t bytes;
	uint64_t calls; /* how many calls of send() or recv() moved data */
};

TAILQ_HEAD(stream_list, stream);

struct stream_owner {
	/*
	 * The owner of a stream is a simulated host. Hosts in different
	 * networks cannot reach each other. Their data waits until they are in
	 * the same network again.
	 */
	uint32_t network;
	struct stream_count sent;
	struct stream_count received;
	struct stream_list ready; /* streams that have something to do now */
	struct stream_list later; /* streams that will be ready later */
};

/* One end of a connection. */
struct stream {
	TAILQ_ENTRY(stream) entry;
	struct stream_owner *owner;
	/* the owner's list that contains this stream, or NULL */
	struct stream_list *list;
	int fd;
	struct stream *peer; /* NULL if the peer has closed its end */

	/*
	 * The peer closed its end while the two hosts were cut off from each
	 * other, so this end does not notice. All that we send is lost.
	 */
	bool lost;

	/*
	 * Set by the owner. "conn" is the owner's id of this connection. "read"
	 * and "write" say whether the owner waits until it can read or write.
	 */
	uint32_t conn;
	bool read, write;

	/* data that the peer has sent: it is in data[start..end-1] */
	uint8_t *data;
	size_t start, end, size;
	size_t coming; /* how many bytes in "data" arrive at the time "due" */
	/*
	 * when the "coming" bytes arrive, or UINT64_MAX while the two hosts
	 * are cut off from each other
	 */
	uint64_t due;
	uint64_t ended; /* when the peer's end of data arrives, or UINT64_MAX */

	/* to count the messages in the data that we send: */
	uint32_t rest; /* bytes until the next message begins */
	/*
	 * Length field of the next message, as a number. If the field is sent
	 * in pieces, the number consists only of the bytes sent so far.
	 */
	uint32_t length;
	uint32_t have; /* how many bytes of the length field were sent */
};

/*
 * Streams call "wake" to say that their owner will have something to do at the
 * time "at": data or the end of data arrives, or there is room to send again.
 */
void streams_init(void (*wake)(struct stream_owner *owner, uint64_t at));
void streams_free(void);
void streams_set_time(uint64_t now);
/*
 * Connects two owners, and sets fds to the imitated descriptors of both ends.
 * Their numbers are higher than those of all real descriptors.
 */
void streams_connect(
    struct stream_owner *a, struct stream_owner *b, int fds[2]);
/*
 * Delivers the data that waited because its sender and its receiver were in
 * different networks, if they are in the same network now.
 */
void streams_heal(void);
/* Returns the open stream with this descriptor, or NULL. */
struct stream *stream_find(int fd);
void stream_owner_init(struct stream_owner *owner);
/*
 * Puts the stream into its owner's list "ready" if the time "at" has come.
 * Otherwise puts it into the list "later", unless it is in a list already.
 */
void stream_wake(struct stream *stream, uint64_t at);
/* Moves streams that now have something to do from "later" to "ready". */
void streams_arrive(struct stream_owner *owner);
/*
 * Takes the first stream from the list "ready". Returns NULL if the list is
 * empty.
 */
struct stream *streams_take(struct stream_owner *owner);
/*
 * Returns true if recv() has something to return: data, or 0 at the end of the
 * data.
 */
bool stream_readable(const struct stream *stream);
bool stream_writable(const struct stream *stream);
/*
 * Returns the time when more data or the end of the data arrives, or UINT64_MAX
 * if neither is on its way.
 */
uint64_t stream_next(const struct stream *stream);

#endif
