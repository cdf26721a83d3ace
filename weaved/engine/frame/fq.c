/*
 * Fair queueing by deficit round-robin; see fq.h.
 *
 * A flow with a new frame becomes active in fq->fresh, with a credit
 * ("deficit") of QUANTUM. Each frame that it sends uses up credit. Without
 * credit, it gets another QUANTUM and goes to the end of fq->old, which is
 * served only while no flow is fresh. An empty flow becomes inactive when its
 * turn comes; a fresh one first takes a turn among the old flows, if there are
 * any.
 *
 * A struct waiting moves from a free list to its flow, then to fq->given in
 * fq_next(), and back to the free list in fq_done().
 */
#include "weaved/engine/frame/fq.h"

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
/*
 * After a frame that is longer than QUANTUM, a flow counts as bulk for this
 * many frames. That covers the end of a download, and the next one's header.
 */
#define BULK_FRAMES 4
#define ADDRESSES 12 /* bytes of both MAC addresses */

/* Where a waiting frame is stored. Each kind has its own limit. */
enum kind {
	KIND_COPY, /* in a buffer of the queue */
	KIND_PART, /* in the packet in which the frame came */
	KINDS
};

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
	size_t cost[KINDS]; /* of all waiting frames; see FRAME_COST */
	long deficit;
	bool active;
	uint8_t bulk; /* frames left of BULK_FRAMES */
};

TAILQ_HEAD(flow_queue, flow);

struct fq {
	struct packet_pool *pool;
	uint64_t seed;
	/*
	 * unused entries: for copied frames, and for frames that stay in their
	 * packet ("parts")
	 */
	struct waiting_queue free_copies, free_parts;
	/* Frames that fq_next() returned, kept until fq_done(). */
	struct waiting_queue given;
	size_t count;
	/* active flows; those that have just become active are served first */
	struct flow_queue fresh, old;
	struct flow *current; /* the flow whose frame fq_next() returned last */
	struct flow flows[FLOWS];
	uint8_t *bytes; /* buffers for copied frames */
	struct waiting frames[];
};

static void fq_release(struct fq *, struct waiting *);

struct fq *
fq_new(struct packet_pool *pool, size_t copies, size_t parts, uint64_t seed)
{
	struct fq *fq =
	    calloc(1, sizeof(*fq) + (copies + parts) * sizeof(fq->frames[0]));

	if (fq == NULL)
		return NULL;
	fq->pool = pool;
	fq->seed = seed;
	TAILQ_INIT(&fq->free_copies);
	TAILQ_INIT(&fq->free_parts);
	TAILQ_INIT(&fq->given);
	TAILQ_INIT(&fq->fresh);
	TAILQ_INIT(&fq->old);
	for (size_t i = 0; i < FLOWS; i++)
		TAILQ_INIT(&fq->flows[i].frames);
	if (copies > 0 && (fq->bytes = calloc(copies, FQ_COPY_MAX)) == NULL) {
		free(fq);
		return NULL;
	}
	for (size_t i = 0; i < copies + parts; i++) {
		if (i < copies)
			fq->frames[i].copy = fq->bytes + i * FQ_COPY_MAX;
		fq_release(fq, &fq->frames[i]);
	}
	return fq;
}

void
fq_free(struct fq *fq)
{
	struct fq_frame frame;

	if (fq == NULL)
		return;
	while (fq_next(fq, &frame))
		;
	fq_done(fq);
	free(fq->bytes);
	free(fq);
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
	bool use_ports;

	if (inet->ipv6) {
		use_ports = ip[INET_IPV6_NEXT] == INET_TCP;
		if (use_ports)
			key ^= INET_TCP;
		key = mix(key, ip + INET_IPV6_SOURCE, INET_IPV6_ADDRS);
	} else {
		bool fragment =
		    (be16dec(ip + INET_IPV4_FLAGS) & INET_FRAGMENT) != 0;

		use_ports = ip[INET_IPV4_PROTOCOL] == INET_TCP && !fragment;
		header = (size_t)(ip[0] & 0x0f) * 4;
		key ^= ip[INET_IPV4_PROTOCOL];
		key = mix(key, ip + INET_IPV4_SOURCE, INET_IPV4_ADDRS);
	}
	if (use_ports && inet->ip + header + INET_PORTS <= len)
		key = mix(key, ip + header, INET_PORTS);
	return key;
}

static struct flow *
flow_of(struct fq *fq, const uint8_t *data, size_t len)
{
	struct inet inet;
	uint64_t key = fq->seed;

	if (inet_find_ip(data, len, &inet))
		key = hash_ip(key, data, len, &inet);
	else if (len >= ADDRESSES)
		key = mix(key, data, ADDRESSES);
	return &fq->flows[key % FLOWS];
}

static enum kind
kind_of(const struct waiting *waiting)
{
	return waiting->copy != NULL ? KIND_COPY : KIND_PART;
}

static void
flow_add(struct fq *fq, struct waiting *waiting)
{
	struct flow *flow = flow_of(fq, waiting->data, waiting->len);

	TAILQ_INSERT_TAIL(&flow->frames, waiting, entry);
	flow->cost[kind_of(waiting)] += waiting->len + FRAME_COST;
	fq->count++;
	if (flow->active)
		return;
	flow->active = true;
	flow->deficit = QUANTUM;
	TAILQ_INSERT_TAIL(&fq->fresh, flow, entry);
}

/* Dequeues the flow's first frame. The flow must not be empty. */
static struct waiting *
flow_take(struct fq *fq, struct flow *flow)
{
	struct waiting *waiting = TAILQ_FIRST(&flow->frames);

	TAILQ_REMOVE(&flow->frames, waiting, entry);
	flow->cost[kind_of(waiting)] -= waiting->len + FRAME_COST;
	fq->count--;
	return waiting;
}

/* Dropping frames when the queues are full. */

static void
fq_release(struct fq *fq, struct waiting *waiting)
{
	packet_put(fq->pool, waiting->packet);
	waiting->packet = NULL;
	/*
	 * The entry used last is reused first, because it is still in
	 * the cache.
	 */
	TAILQ_INSERT_HEAD(
	    waiting->copy != NULL ? &fq->free_copies : &fq->free_parts, waiting,
	    entry);
}

/* Returns the active flow with the highest cost of this kind of frames. */
static struct flow *
fq_longest(struct fq *fq, enum kind kind)
{
	struct flow *flow, *longest = NULL;

	TAILQ_FOREACH(flow, &fq->fresh, entry)
		if (longest == NULL || flow->cost[kind] > longest->cost[kind])
			longest = flow;
	TAILQ_FOREACH(flow, &fq->old, entry)
		if (longest == NULL || flow->cost[kind] > longest->cost[kind])
			longest = flow;
	return longest;
}

/*
 * Frees entries of this kind, and returns the number of dropped frames. Finds
 * the flow with the longest queue of that kind and drops an eighth of it, so
 * that one search frees several entries. Drops from the head of the queue,
 * because TCP notices a loss there soonest. Frames of the other kind between
 * the dropped ones are dropped, too.
 */
static size_t
fq_drop_longest(struct fq *fq, enum kind kind)
{
	struct flow *flow = fq_longest(fq, kind);
	size_t most = flow->cost[kind] - flow->cost[kind] / 8 - 1;
	size_t dropped = 0;

	while (flow->cost[kind] > most) {
		fq_release(fq, flow_take(fq, flow));
		dropped++;
	}
	return dropped;
}

/*
 * Takes an unused entry of this kind. If there is none, drops frames, and adds
 * their number to *dropped.
 */
static struct waiting *
fq_get(struct fq *fq, enum kind kind, uint64_t *dropped)
{
	struct waiting_queue *queue =
	    kind == KIND_PART ? &fq->free_parts : &fq->free_copies;
	struct waiting *waiting;

	while ((waiting = TAILQ_FIRST(queue)) == NULL)
		*dropped += fq_drop_longest(fq, kind);
	TAILQ_REMOVE(queue, waiting, entry);
	return waiting;
}

struct packet *
fq_put(struct fq *fq, struct packet *packet,
    const struct virtio_net_hdr *header, uint64_t *dropped)
{
	bool copied = packet->len <= FQ_COPY_MAX;
	struct waiting *waiting =
	    fq_get(fq, copied ? KIND_COPY : KIND_PART, dropped);

	waiting->header = *header;
	waiting->partial = false;
	waiting->len = packet->len;
	waiting->data = packet->data;
	if (copied) {
		memcpy(waiting->copy, packet->data, packet->len);
		waiting->data = waiting->copy;
	} else {
		waiting->packet = packet;
		packet = packet_get(fq->pool);
	}
	flow_add(fq, waiting);
	return packet;
}

bool
fq_put_part(
    struct fq *fq, struct packet *packet, size_t at, size_t len, bool partial)
{
	struct waiting *waiting = TAILQ_FIRST(&fq->free_parts);

	if (waiting == NULL)
		return false;
	TAILQ_REMOVE(&fq->free_parts, waiting, entry);
	packet->holders++;
	waiting->header = (struct virtio_net_hdr){0};
	waiting->packet = packet;
	waiting->data = packet->buf + at;
	waiting->len = len;
	waiting->partial = partial;
	flow_add(fq, waiting);
	return true;
}

bool
fq_empty(const struct fq *fq)
{
	return fq->count == 0;
}

/* Scheduling: deficit round-robin. */

static void
fq_move(struct flow *flow, struct flow_queue *from, struct flow_queue *to)
{
	TAILQ_REMOVE(from, flow, entry);
	TAILQ_INSERT_TAIL(to, flow, entry);
}

bool
fq_next(struct fq *fq, struct fq_frame *frame)
{
	struct flow_queue *list;
	struct waiting *waiting;
	struct flow *flow;

	for (;;) {
		list = TAILQ_EMPTY(&fq->fresh) ? &fq->old : &fq->fresh;
		flow = TAILQ_FIRST(list);
		if (flow == NULL)
			return false;
		if (flow->deficit <= 0) {
			flow->deficit += QUANTUM;
			fq_move(flow, list, &fq->old);
		} else if (!TAILQ_EMPTY(&flow->frames)) {
			break;
		} else if (list == &fq->fresh && !TAILQ_EMPTY(&fq->old)) {
			/*
			 * Move the idle flow to the old flows. If the flow were
			 * removed now, its next frame would make it a fresh
			 * flow, which is served first.
			 */
			fq_move(flow, list, &fq->old);
		} else {
			TAILQ_REMOVE(list, flow, entry);
			flow->active = false;
		}
	}
	waiting = flow_take(fq, flow);
	TAILQ_INSERT_TAIL(&fq->given, waiting, entry);
	flow->deficit -= (long)(waiting->len + FRAME_COST);
	fq->current = flow;
	*frame = (struct fq_frame){.header = waiting->header,
	    .data = waiting->data,
	    .len = waiting->len,
	    .partial = waiting->partial,
	    .overtakes = waiting->len <= FQ_COPY_MAX && list == &fq->fresh &&
		!TAILQ_EMPTY(&fq->old) && flow->bulk == 0};
	if (waiting->len > QUANTUM)
		flow->bulk = BULK_FRAMES;
	else if (flow->bulk > 0)
		flow->bulk--;
	return true;
}

void
fq_charge(struct fq *fq, size_t bytes)
{
	fq->current->deficit -= (long)bytes;
}

void
fq_done(struct fq *fq)
{
	struct waiting *waiting;

	while ((waiting = TAILQ_FIRST(&fq->given)) != NULL) {
		TAILQ_REMOVE(&fq->given, waiting, entry);
		fq_release(fq, waiting);
	}
}
