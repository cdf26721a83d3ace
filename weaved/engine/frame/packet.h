/*
 * A pool of packet buffers. Its size is fixed, so that no memory is allocated
 * per packet. Each buffer has headroom, because headers are added last.
 */
#ifndef ENGINE_FRAME_PACKET_H
#define ENGINE_FRAME_PACKET_H

#include <sys/queue.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/addr.h"

#define PACKET_HEADROOM 64
/* Room for the largest datagram or super-frame, bytes. */
#define PACKET_DATA_MAX 65600
/*
 * Maximum number of datagrams in one struct packet, because UDP_SEGMENT sends
 * no more at once.
 */
#define PACKET_DATAGRAMS 64

struct packet {
	TAILQ_ENTRY(packet) entry;
	uint8_t *data; /* start of the data within buf */
	size_t len;
	/* In a packet to send: length of each datagram. */
	uint16_t lens[PACKET_DATAGRAMS];
	unsigned count;
	/* Index of the first datagram not yet sent; "data" points to it. */
	unsigned next;
	/* bytes of complete datagrams that are not yet sent */
	size_t ended_len;
	/*
	 * In a packet to encrypt: where the rest of each datagram's text lies,
	 * after "head" bytes, or NULL if the datagram has the whole text.
	 */
	const uint8_t *rest[PACKET_DATAGRAMS];
	uint16_t head[PACKET_DATAGRAMS];
	struct endpoint to;
	struct ipaddr local;
	/*
	 * Id of the connection that sends the packet. Used only while the
	 * packet waits for a socket.
	 */
	uint32_t owner;
	uint8_t ecn; /* ECN field of all datagrams (ecn.h) */
	uint8_t ttl; /* TTL or hop limit, or 0 for the default */
	uint8_t lane; /* the lane whose port this packet tests, or 0 */
	bool urgent; /* sent before other waiting packets */
	/*
	 * In a received packet: length of each datagram except the last, or 0
	 * if there is only one.
	 */
	size_t segment;
	/* Number of references; at 0, the packet returns to the pool. */
	unsigned holders;
	uint8_t buf[PACKET_HEADROOM + PACKET_DATA_MAX];
};

TAILQ_HEAD(packet_queue, packet);

struct packet_pool;

/* Returns NULL if out of memory. */
struct packet_pool *packet_pool_new(size_t count);
/* Frees the pool and all its packets, even those in use. pool may be NULL. */
void packet_pool_free(struct packet_pool *pool);
/* Returns how many packets are free. */
size_t packet_pool_left(const struct packet_pool *pool);
/* Returns an empty packet with full headroom, or NULL if all are in use. */
struct packet *packet_get(struct packet_pool *pool);
/* Drops one reference. packet may be NULL. */
void packet_put(struct packet_pool *pool, struct packet *packet);
/* Returns the packet into whose buffer "data" points, or NULL. */
struct packet *packet_find(struct packet_pool *pool, const uint8_t *data);

void packet_reset(struct packet *packet);

/*
 * Ends a datagram, which consists of all bytes after the previous datagram.
 * Returns false if there are no such bytes, or if the packet already has
 * PACKET_DATAGRAMS datagrams.
 */
bool packet_end_datagram(struct packet *packet);
/*
 * Returns how many of the next datagrams, at most max, fit into one UDP_SEGMENT
 * send: all must have the same length, only the last may be shorter. *len is
 * the sum of their lengths.
 */
unsigned packet_run(const struct packet *packet, unsigned max, size_t *len);
/* Removes the next "count" datagrams, which have been sent. */
void packet_sent(struct packet *packet, unsigned count);

/* Returns how many bytes can still be appended. */
static inline size_t
packet_tailroom(const struct packet *packet)
{
	return (size_t)(packet->buf + sizeof(packet->buf) - packet->data) -
	    packet->len;
}

/*
 * Add len bytes at the end, or remove them from the front. Each function
 * returns the address of these bytes. If the packet lacks the room or the
 * bytes, it returns NULL and changes nothing.
 */
static inline uint8_t *
packet_append(struct packet *packet, size_t len)
{
	uint8_t *end = packet->data + packet->len;

	if (packet_tailroom(packet) < len)
		return NULL;
	packet->len += len;
	return end;
}

static inline uint8_t *
packet_pull(struct packet *packet, size_t len)
{
	uint8_t *start = packet->data;

	if (packet->len < len)
		return NULL;
	packet->data += len;
	packet->len -= len;
	return start;
}

#endif
