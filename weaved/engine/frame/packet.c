/* The pool of packet buffers, and the datagrams in a packet; see packet.h. */
#include "weaved/engine/frame/packet.h"

#include <stdlib.h>

#define RUN_MAX 65507 /* maximum number of bytes in one send */

struct packet_pool {
	struct packet_queue free;
	size_t count;
	size_t left;
	struct packet packets[];
};

struct packet_pool *
packet_pool_new(size_t count)
{
	struct packet_pool *pool;

	pool = calloc(1, sizeof(*pool) + count * sizeof(pool->packets[0]));
	if (pool == NULL)
		return NULL;
	TAILQ_INIT(&pool->free);
	pool->count = count;
	for (size_t i = 0; i < count; i++) {
		pool->packets[i].holders = 1;
		packet_put(pool, &pool->packets[i]);
	}
	return pool;
}

void
packet_pool_free(struct packet_pool *pool)
{
	free(pool);
}

size_t
packet_pool_left(const struct packet_pool *pool)
{
	return pool->left;
}

struct packet *
packet_get(struct packet_pool *pool)
{
	struct packet *packet = TAILQ_FIRST(&pool->free);

	if (packet == NULL)
		return NULL;
	TAILQ_REMOVE(&pool->free, packet, entry);
	pool->left--;
	packet->holders = 1;
	packet_reset(packet);
	return packet;
}

/* The packet used last is reused first, because it is still in the cache. */
void
packet_put(struct packet_pool *pool, struct packet *packet)
{
	if (packet == NULL || --packet->holders != 0)
		return;
	TAILQ_INSERT_HEAD(&pool->free, packet, entry);
	pool->left++;
}

struct packet *
packet_find(struct packet_pool *pool, const uint8_t *data)
{
	uintptr_t offset = (uintptr_t)data - (uintptr_t)pool->packets;

	if (offset >= pool->count * sizeof(pool->packets[0]))
		return NULL;
	return &pool->packets[offset / sizeof(pool->packets[0])];
}

void
packet_reset(struct packet *packet)
{
	packet->data = packet->buf + PACKET_HEADROOM;
	packet->len = 0;
	packet->count = packet->next = 0;
	packet->ended_len = 0;
	packet->ecn = 0;
	packet->urgent = false;
	packet->ttl = packet->lane = 0;
	packet->segment = 0;
}

bool
packet_end_datagram(struct packet *packet)
{
	size_t len = packet->len - packet->ended_len;

	if (len == 0 || packet->count == PACKET_DATAGRAMS)
		return false;
	packet->lens[packet->count++] = (uint16_t)len;
	packet->ended_len += len;
	return true;
}

unsigned
packet_run(const struct packet *packet, unsigned max, size_t *len)
{
	const uint16_t *lens = packet->lens + packet->next;
	unsigned left = packet->count - packet->next, count = 1;

	*len = lens[0];
	while (count < left && count < max && lens[count - 1] == lens[0] &&
	    lens[count] <= lens[0] && *len + lens[count] <= RUN_MAX)
		*len += lens[count++];
	return count;
}

void
packet_sent(struct packet *packet, unsigned count)
{
	for (; count != 0 && packet->next < packet->count; count--) {
		packet->ended_len -= packet->lens[packet->next];
		packet_pull(packet, packet->lens[packet->next++]);
	}
}
