/*
 * Passes each DNS message in a name server's packet to answer_read(). UDP needs
 * no state. For TCP, the server's side of each connection is reassembled:
 *
 *  1. A SYN opens a stream, and may evict the least recently used one.
 *  2. stream_add() stores each segment at its offset in the stream's buffer.
 *  3. stream_read() parses the complete messages at the start of the buffer,
 *     and removes them.
 *  4. A RST closes the stream. So does a FIN, if all before it has been parsed.
 */
#include <sys/endian.h>

#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/learner/replies.h"

#define LENGTH_LEN 2 /* the length field before each message in a stream */
#define STREAMS_MAX 128
#define STREAMS_EACH_MAX 32 /* streams of one client */
#define WINDOW (96 << 10) /* unread bytes of a stream; a message has 64 KiB */

struct ends {
	uint8_t server[16], client[16]; /* IPv4 uses the first four bytes */
	uint16_t server_port, client_port;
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
	size_t len;
	size_t contiguous; /* the bytes before this offset have all arrived */
} streams[STREAMS_MAX];

static void
stream_clear(struct stream *stream)
{
	free(stream->data);
	free(stream->arrived);
	*stream = (struct stream){0};
}

/* Returns the stream with these endpoints, or else the one to evict. */
static struct stream *
stream_slot_for(const struct ends *ends)
{
	struct stream *oldest = streams, *oldest_of_client = NULL;
	size_t of_client = 0;

	for (struct stream *it = streams; it < streams + STREAMS_MAX; it++) {
		if (memcmp(&it->ends, ends, sizeof(*ends)) == 0)
			return it;
		if (it->used < oldest->used)
			oldest = it;
		if (memcmp(it->ends.client, ends->client,
			sizeof(ends->client)) != 0)
			continue;
		of_client++;
		if (oldest_of_client == NULL ||
		    it->used < oldest_of_client->used)
			oldest_of_client = it;
	}
	return of_client >= STREAMS_EACH_MAX ? oldest_of_client : oldest;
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
 * order. Returns false if the segment is empty, was parsed already, or ends
 * beyond WINDOW, or if there is no memory.
 */
static bool
stream_add(struct stream *stream, uint32_t seq, const uint8_t *data, size_t len)
{
	/* where the segment ends in the buffer; an old one wraps around */
	const size_t end = (uint32_t)(seq + len - stream->seq);

	if (len == 0 || end == 0 || end > WINDOW)
		return false;
	/* Skip the bytes that were parsed already. */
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
	while (stream->contiguous < stream->len &&
	    stream->arrived[stream->contiguous])
		stream->contiguous++;
	return true;
}

static void
stream_read(struct stream *stream, struct reader *reader)
{
	size_t at = 0, len;

	for (; at + LENGTH_LEN <= stream->contiguous; at += LENGTH_LEN + len) {
		len = be16dec(stream->data + at);
		if (at + LENGTH_LEN + len > stream->contiguous)
			break;
		answer_read(stream->data + at + LENGTH_LEN, len, reader);
	}
	stream->seq += (uint32_t)at;
	stream->contiguous -= at;
	stream->len -= at;
	memmove(stream->data, stream->data + at, stream->len);
	memmove(stream->arrived, stream->arrived + at, stream->len);
}

static void
read_segment(struct ends *ends, const uint8_t *segment, size_t len,
    struct reader *reader)
{
	static uint64_t segments;
	struct stream *stream;
	struct tcphdr tcp;
	size_t header;
	uint32_t seq;

	if (len < sizeof(tcp))
		return;
	memcpy(&tcp, segment, sizeof(tcp));
	header = (size_t)tcp.th_off * 4;
	if (header < sizeof(tcp) || header > len)
		return;
	len -= header;
	seq = ntohl(tcp.th_seq);
	ends->server_port = tcp.th_sport;
	ends->client_port = tcp.th_dport;
	stream = stream_slot_for(ends);
	if (tcp.th_flags & TH_SYN) {
		stream_clear(stream);
		seq++; /* the SYN takes one sequence number */
		*stream = (struct stream){*ends, .seq = seq};
	} else if (stream->used == 0 ||
	    memcmp(&stream->ends, ends, sizeof(*ends)) != 0)
		return;
	stream->used = ++segments;
	if (stream_add(stream, seq, segment + header, len))
		stream_read(stream, reader);
	if ((tcp.th_flags & TH_RST) ||
	    ((tcp.th_flags & TH_FIN) && stream->seq == (uint32_t)(seq + len)))
		stream_clear(stream);
}

/*
 * The engine coalesces datagrams, and the copy does not have their lengths, so
 * parse one message after another.
 */
static void
read_datagrams(const uint8_t *udp, size_t len, struct reader *reader)
{
	for (size_t at = sizeof(struct udphdr), n; at < len; at += n)
		if ((n = answer_read(udp + at, len - at, reader)) == 0)
			break;
}

void
replies_read(const uint8_t *packet, size_t len, struct reader *reader)
{
	struct ends ends = {0};
	union {
		struct iphdr v4;
		struct ip6_hdr v6;
	} ip;
	uint8_t protocol;
	size_t header;

	/* With IPv4 too, a shorter packet is neither TCP nor a DNS message. */
	if (len < sizeof(ip))
		return;
	memcpy(&ip, packet, sizeof(ip));
	if (ip.v4.version == 6) {
		protocol = ip.v6.ip6_nxt;
		header = sizeof(ip.v6);
		memcpy(ends.server, &ip.v6.ip6_src, sizeof(ip.v6.ip6_src));
		memcpy(ends.client, &ip.v6.ip6_dst, sizeof(ip.v6.ip6_dst));
		memcpy(&reader->client, &ip.v6.ip6_dst, sizeof(ip.v6.ip6_dst));
	} else {
		/* Skip fragments; conntrack has normally reassembled them. */
		if ((ntohs(ip.v4.frag_off) & (IP_MF | IP_OFFMASK)) != 0)
			return;
		protocol = ip.v4.protocol;
		header = (size_t)ip.v4.ihl * 4;
		memcpy(ends.server, &ip.v4.saddr, sizeof(ip.v4.saddr));
		memcpy(ends.client, &ip.v4.daddr, sizeof(ip.v4.daddr));
		reader->client = ipaddr_from_ipv4(ntohl(ip.v4.daddr));
	}
	if (header > len)
		return;
	if (protocol == IPPROTO_TCP)
		read_segment(&ends, packet + header, len - header, reader);
	else if (protocol == IPPROTO_UDP)
		read_datagrams(packet + header, len - header, reader);
}
