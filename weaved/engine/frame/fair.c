#include "weaved/engine/frame/fair.h"

#include <sys/queue.h>

#include <stdlib.h>
#include <string.h>

#include "weaved/engine/frame/inet.h"

#define FLOWS 1024 /* number of queues, a power of two */
/*
 * QUANTUM is what a flow may send per round, in bytes. FRAME_COST is added to
 * the length of each frame, for the work that does not depend on the length.
 */
#define QUANTUM 16384
#define FRAME_COST 1024
#define ADDRESSES 12 /* bytes of both MAC addresses */

struct waiting {
	TAILQ_ENTRY(waiting) entry;
	struct virtio_net_hdr header;
	/* The packet that holds the frame, or NULL if the frame was copied. */
	struct packet *packet;
	uint8_t *data;
	size_t len;
	bool partial;
	/*
	 * Buffer into which the frame is copied. It is NULL if this entry is
	 * only for frames that are not copied, but stay in "packet".
	 */
	uint8_t *copy;
};

TAILQ_HEAD(waiting_queue, waiting);

struct flow {
	TAILQ_ENTRY(flow) entry; /* linked only while "active" is true */
	struct waiting_queue frames;
	/*
	 * Total cost of the waiting frames (see FRAME_COST): cost[0] for the
	 * frames that were copied, cost[1] for those that stay in the packet in
	 * which they came.
	 */
	size_t cost[2];
	long deficit;
	bool active;
};

TAILQ_HEAD(flow_queue, flow);

struct fair {
	struct packet_pool *pool;
	uint64_t seed;
	struct waiting_queue free_copies, free_parts;
	/* Frames that fair_next() returned, kept until fair_done(). */
	struct waiting_queue given;
	size_t count;
	struct flow_queue fresh, old;
	struct flow *turn; /* the flow whose frame fair_next() returned last */
	struct flow flows[FLOWS];
	uint8_t *bytes; /* buffers for copied frames */
	struct waiting frames[];
};

static uint64_t mix(uint64_t, const uint8_t *, size_t);
static uint64_t hash_ip(uint64_t, const uint8_t *, size_t, const struct inet *);
static struct flow *flow_of(struct fair *, const uint8_t *, size_t);
static struct waiting *flow_take(struct fair *, struct flow *);
static void flow_add(struct fair *, struct waiting *);
static void fair_release(struct fair *, struct waiting *);
static struct flow *fair_longest(struct fair *, bool);
static size_t fair_make_room(struct fair *, bool);
static struct waiting *fair_get(struct fair *, bool, uint64_t *);
static void fair_move(struct flow *, struct flow_queue *, struct flow_queue *);

struct fair *
fair_new(struct packet_pool *pool, size_t copies, size_t parts, uint64_t seed)
{
	struct fair *fair = calloc(
	    1, sizeof(*fair) + (copies + parts) * sizeof(fair->frames[0]));

	if (fair == NULL)
		return NULL;
	fair->pool = pool;
	fair->seed = seed;
	TAILQ_INIT(&fair->free_copies);
	TAILQ_INIT(&fair->free_parts);
	TAILQ_INIT(&fair->given);
	TAILQ_INIT(&fair->fresh);
	TAILQ_INIT(&fair->old);
	for (size_t i = 0; i < FLOWS; i++)
		TAILQ_INIT(&fair->flows[i].frames);
	if (copies > 0 &&
	    (fair->bytes = calloc(copies, FAIR_COPY_MAX)) == NULL) {
		free(fair);
		return NULL;
	}
	for (size_t i = 0; i < copies + parts; i++) {
		if (i < copies)
			fair->frames[i].copy = fair->bytes + i * FAIR_COPY_MAX;
		fair_release(fair, &fair->frames[i]);
	}
	return fair;
}

void
fair_free(struct fair *fair)
{
	struct fair_frame frame;

	if (fair == NULL)
		return;
	while (fair_next(fair, &frame))
		;
	fair_done(fair);
	free(fair->bytes);
	free(fair);
}

/*
 * Flows.
 */

static uint64_t
mix(uint64_t key, const uint8_t *data, size_t len)
{
	uint32_t word;

	for (size_t i = 0; i + sizeof(word) <= len; i += sizeof(word)) {
		memcpy(&word, data + i, sizeof(word));
		key = (key ^ word) * UINT64_C(0x9e3779b97f4a7c15);
		key ^= key >> 32;
	}
	return key;
}

/*
 * Includes the ports in the hash only for TCP. A UDP flow may mix whole
 * datagrams with fragments, which have no ports (and in IPv6 not even the
 * protocol). All of them must get the same hash.
 */
static uint64_t
hash_ip(uint64_t key, const uint8_t *data, size_t len, const struct inet *inet)
{
	const uint8_t *ip = data + inet->ip;
	size_t header = INET_IPV6;
	uint8_t protocol = inet->ipv6 ? ip[6] : ip[9];

	if (inet->ipv6 && protocol != INET_TCP)
		protocol = 0;
	key = inet->ipv6 ? mix(key ^ protocol, ip + 8, 32)
			 : mix(key ^ protocol, ip + 12, 8);
	if (protocol != INET_TCP)
		return key;
	if (!inet->ipv6) {
		header = (size_t)(ip[0] & 0x0f) * 4;
		if ((inet_get16(ip + 6) & INET_FRAGMENT) != 0)
			return key;
	}
	return inet->ip + header + 4 <= len ? mix(key, ip + header, 4) : key;
}

static struct flow *
flow_of(struct fair *fair, const uint8_t *data, size_t len)
{
	struct inet inet;
	uint64_t key = fair->seed;

	if (inet_find_ip(data, len, &inet))
		key = hash_ip(key, data, len, &inet);
	else if (len >= ADDRESSES)
		key = mix(key, data, ADDRESSES);
	return &fair->flows[key % FLOWS];
}

static void
flow_add(struct fair *fair, struct waiting *waiting)
{
	struct flow *flow = flow_of(fair, waiting->data, waiting->len);

	TAILQ_INSERT_TAIL(&flow->frames, waiting, entry);
	flow->cost[waiting->copy == NULL] += waiting->len + FRAME_COST;
	fair->count++;
	if (flow->active)
		return;
	flow->active = true;
	flow->deficit = QUANTUM;
	TAILQ_INSERT_TAIL(&fair->fresh, flow, entry);
}

/* Dequeues the flow's first frame. The flow must not be empty. */
static struct waiting *
flow_take(struct fair *fair, struct flow *flow)
{
	struct waiting *waiting = TAILQ_FIRST(&flow->frames);

	TAILQ_REMOVE(&flow->frames, waiting, entry);
	flow->cost[waiting->copy == NULL] -= waiting->len + FRAME_COST;
	fair->count--;
	return waiting;
}

/* Dropping frames when the queues are full. */

static void
fair_release(struct fair *fair, struct waiting *waiting)
{
	packet_put(fair->pool, waiting->packet);
	waiting->packet = NULL;
	/*
	 * The entry used last is reused first, because it is still in
	 * the cache.
	 */
	TAILQ_INSERT_HEAD(
	    waiting->copy != NULL ? &fair->free_copies : &fair->free_parts,
	    waiting, entry);
}

static struct flow *
fair_longest(struct fair *fair, bool parts)
{
	struct flow *flow, *longest = NULL;

	TAILQ_FOREACH(flow, &fair->fresh, entry)
		if (longest == NULL || flow->cost[parts] > longest->cost[parts])
			longest = flow;
	TAILQ_FOREACH(flow, &fair->old, entry)
		if (longest == NULL || flow->cost[parts] > longest->cost[parts])
			longest = flow;
	return longest;
}

/*
 * Drops queued frames to free entries for new ones. Copied frames and frames
 * that stay in their packet have separate limits; "parts" selects the second
 * kind. Finds the flow with the longest queue of that kind and drops an eighth
 * of it, so that one search frees several entries. Drops from the head of the
 * queue, because TCP notices a loss there soonest. Frames of the other kind
 * between the dropped ones are dropped, too.
 */
static size_t
fair_make_room(struct fair *fair, bool parts)
{
	struct flow *flow = fair_longest(fair, parts);
	size_t most = flow->cost[parts] - flow->cost[parts] / 8 - 1;
	size_t dropped = 0;

	while (flow->cost[parts] > most) {
		fair_release(fair, flow_take(fair, flow));
		dropped++;
	}
	return dropped;
}

static struct waiting *
fair_get(struct fair *fair, bool parts, uint64_t *dropped)
{
	struct waiting_queue *queue =
	    parts ? &fair->free_parts : &fair->free_copies;
	struct waiting *waiting;

	while ((waiting = TAILQ_FIRST(queue)) == NULL)
		*dropped += fair_make_room(fair, parts);
	TAILQ_REMOVE(queue, waiting, entry);
	return waiting;
}

struct packet *
fair_put(struct fair *fair, struct packet *packet,
    const struct virtio_net_hdr *header, uint64_t *dropped)
{
	bool copied = packet->len <= FAIR_COPY_MAX;
	struct waiting *waiting = fair_get(fair, !copied, dropped);

	waiting->header = *header;
	waiting->partial = false;
	waiting->len = packet->len;
	waiting->data = packet->data;
	if (copied) {
		memcpy(waiting->copy, packet->data, packet->len);
		waiting->data = waiting->copy;
	} else {
		waiting->packet = packet;
		packet = packet_get(fair->pool);
	}
	flow_add(fair, waiting);
	return packet;
}

bool
fair_put_part(struct fair *fair, struct packet *packet, size_t at, size_t len,
    bool partial)
{
	struct waiting *waiting = TAILQ_FIRST(&fair->free_parts);

	if (waiting == NULL)
		return false;
	TAILQ_REMOVE(&fair->free_parts, waiting, entry);
	packet->holders++;
	waiting->header = (struct virtio_net_hdr){0};
	waiting->packet = packet;
	waiting->data = packet->buf + at;
	waiting->len = len;
	waiting->partial = partial;
	flow_add(fair, waiting);
	return true;
}

bool
fair_empty(const struct fair *fair)
{
	return fair->count == 0;
}

/* Scheduling: deficit round-robin. */

static void
fair_move(struct flow *flow, struct flow_queue *from, struct flow_queue *to)
{
	TAILQ_REMOVE(from, flow, entry);
	TAILQ_INSERT_TAIL(to, flow, entry);
}

bool
fair_next(struct fair *fair, struct fair_frame *frame)
{
	struct flow_queue *list;
	struct waiting *waiting;
	struct flow *flow;

	for (;;) {
		list = TAILQ_EMPTY(&fair->fresh) ? &fair->old : &fair->fresh;
		flow = TAILQ_FIRST(list);
		if (flow == NULL)
			return false;
		if (flow->deficit <= 0) {
			flow->deficit += QUANTUM;
			fair_move(flow, list, &fair->old);
		} else if (!TAILQ_EMPTY(&flow->frames)) {
			break;
		} else if (list == &fair->fresh && !TAILQ_EMPTY(&fair->old)) {
			/*
			 * Move the idle flow to the old flows. If the flow were
			 * removed now, its next frame would make it a fresh
			 * flow, which is served first.
			 */
			fair_move(flow, list, &fair->old);
		} else {
			TAILQ_REMOVE(list, flow, entry);
			flow->active = false;
		}
	}
	waiting = flow_take(fair, flow);
	TAILQ_INSERT_TAIL(&fair->given, waiting, entry);
	flow->deficit -= (long)(waiting->len + FRAME_COST);
	fair->turn = flow;
	*frame = (struct fair_frame){.header = waiting->header,
	    .data = waiting->data,
	    .len = waiting->len,
	    .partial = waiting->partial,
	    .overtakes = waiting->len <= FAIR_COPY_MAX &&
		list == &fair->fresh && !TAILQ_EMPTY(&fair->old)};
	return true;
}

void
fair_charge(struct fair *fair, size_t bytes)
{
	fair->turn->deficit -= (long)bytes;
}

void
fair_done(struct fair *fair)
{
	struct waiting *waiting;

	while ((waiting = TAILQ_FIRST(&fair->given)) != NULL) {
		TAILQ_REMOVE(&fair->given, waiting, entry);
		fair_release(fair, waiting);
	}
}
