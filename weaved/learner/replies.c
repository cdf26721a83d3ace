#include <sys/endian.h>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/learner/replies.h"

#define STREAMS_MAX 128
#define STREAMS_EACH_MAX 32 /* streams of one client */
#define WINDOW (96 << 10) /* unread bytes of a stream; a message has 64 KiB */

struct ends {
	uint8_t server[16], client[16], ports[4];
};

/*
 * A TCP stream is parsed only if its SYN was seen. If we guessed where a
 * message begins, an attacker's TXT record could be mistaken for an answer.
 */
static struct stream {
	struct ends ends;
	uint64_t used; /* LRU stamp; 0 if the slot is free */
	uint32_t seq; /* sequence number of data[0], the start of a message */
	uint8_t *data, *arrived; /* arrived[i] is 1 if data[i] is known */
	size_t len, whole; /* "whole" bytes have no gap */
} streams[STREAMS_MAX];

static void stream_clear(struct stream *);
static struct stream *stream_find(const struct ends *);
static bool grow(uint8_t **, size_t, size_t);
static bool stream_add(struct stream *, uint32_t, const uint8_t *, size_t);
static void stream_read(struct stream *, struct reader *);
static void read_segment(
    struct ends *, const uint8_t *, size_t, struct reader *);

static void
stream_clear(struct stream *stream)
{
	free(stream->data);
	free(stream->arrived);
	*stream = (struct stream){0};
}

/* Returns the stream with these endpoints, or else the one to evict. */
static struct stream *
stream_find(const struct ends *ends)
{
	struct stream *oldest = streams, *own = NULL;
	size_t n = 0;

	for (struct stream *it = streams; it < streams + STREAMS_MAX; it++) {
		if (memcmp(&it->ends, ends, sizeof(*ends)) == 0)
			return it;
		if (it->used < oldest->used)
			oldest = it;
		if (memcmp(it->ends.client, ends->client,
			sizeof(ends->client)) == 0 &&
		    (n++ == 0 || it->used < own->used))
			own = it;
	}
	return n >= STREAMS_EACH_MAX ? own : oldest;
}

static bool
grow(uint8_t **bytes, size_t had, size_t len)
{
	uint8_t *moved = realloc(*bytes, len);

	if (moved == NULL)
		return false;
	memset(moved + had, 0, len - had);
	*bytes = moved;
	return true;
}

/*
 * Stores a segment. Segments may be duplicated, overlap, or arrive out of
 * order.
 */
static bool
stream_add(struct stream *stream, uint32_t seq, const uint8_t *data, size_t len)
{
	const size_t end = (uint32_t)(seq + len - stream->seq);

	if (len == 0 || end == 0 || end > WINDOW)
		return false;
	if (len > end) {
		data += len - end;
		len = end;
	}
	if (end > stream->len) {
		if (!grow(&stream->data, stream->len, end) ||
		    !grow(&stream->arrived, stream->len, end))
			return false;
		stream->len = end;
	}
	memcpy(stream->data + end - len, data, len);
	memset(stream->arrived + end - len, 1, len);
	while (stream->whole < stream->len && stream->arrived[stream->whole])
		stream->whole++;
	return true;
}

static void
stream_read(struct stream *stream, struct reader *reader)
{
	size_t at = 0, len;

	for (; at + 2 <= stream->whole; at += 2 + len) {
		len = be16dec(stream->data + at);
		if (at + 2 + len > stream->whole)
			break;
		answer_read(stream->data + at + 2, len, reader);
	}
	stream->seq += (uint32_t)at;
	stream->whole -= at;
	stream->len -= at;
	memmove(stream->data, stream->data + at, stream->len);
	memmove(stream->arrived, stream->arrived + at, stream->len);
}

static void
read_segment(
    struct ends *ends, const uint8_t *tcp, size_t len, struct reader *reader)
{
	static uint64_t segments;
	const size_t header = (size_t)(tcp[12] >> 4) * 4;
	const uint8_t flags = tcp[13];
	uint32_t seq = be32dec(tcp + 4);
	struct stream *stream;

	if (header < sizeof(struct tcphdr) || header > len)
		return;
	len -= header;
	memcpy(ends->ports, tcp, sizeof(ends->ports));
	stream = stream_find(ends);
	if (flags & TH_SYN) {
		stream_clear(stream);
		*stream = (struct stream){*ends, .seq = ++seq};
	} else if (stream->used == 0 ||
	    memcmp(&stream->ends, ends, sizeof(*ends)) != 0)
		return;
	stream->used = ++segments;
	if (stream_add(stream, seq, tcp + header, len))
		stream_read(stream, reader);
	if ((flags & TH_RST) ||
	    ((flags & TH_FIN) && stream->seq == (uint32_t)(seq + len)))
		stream_clear(stream);
}

void
replies_read(const uint8_t *packet, size_t len, struct reader *reader)
{
	struct ends ends = {0};
	size_t at = 40, n;
	uint8_t protocol;

	if (len < at)
		return;
	if (packet[0] >> 4 == 6) {
		protocol = packet[6];
		memcpy(ends.server, packet + 8, 16);
		memcpy(ends.client, packet + 24, 16);
		memcpy(&reader->client, packet + 24, 16);
	} else {
		/* Skip fragments; conntrack has normally reassembled them. */
		protocol = (be16dec(packet + 6) & 0x3fff) == 0 ? packet[9] : 0;
		at = (size_t)(packet[0] & 0xf) * 4;
		memcpy(ends.server, packet + 12, 4);
		memcpy(ends.client, packet + 16, 4);
		reader->client = ipaddr_from_ipv4(be32dec(packet + 16));
	}
	if (protocol == IPPROTO_TCP && at + sizeof(struct tcphdr) <= len)
		read_segment(&ends, packet + at, len - at, reader);
	/*
	 * The engine coalesces datagrams, and the copy does not have their
	 * lengths, so parse one message after another.
	 */
	for (at += 8; protocol == IPPROTO_UDP && at < len; at += n)
		if ((n = answer_read(packet + at, len - at, reader)) == 0)
			break;
}
