/*
 * Writes heads, and joins pieces; see pieces.h. A struct run belongs to one
 * frame of one sender, and is in one of these states:
 *
 *   open       has the head and pieces. It is delivered when its last piece has
 *              come, when its sender goes on with anything else, or at a flush.
 *   idle       has only the head, for the frame's further pieces.
 *   headless   has only pieces, because the head was lost or is late. It is
 *              delivered when a head comes.
 *
 * A run is forgotten only when a newer one needs its place.
 */
#include "weaved/engine/frame/pieces.h"

#include <sys/queue.h>

#include <stdlib.h>
#include <string.h>

#include "weaved/engine/frame/ecn.h"

/* Offsets in a head. */
#define AT_SIZE 0
#define AT_PAYLOAD 2
#define AT_HEADERS 4

#define HEADERS_MAX (FRAME_ETHERNET + INET_IPV6 + INET_TCP_MAX)
#define PAYLOAD_MAX UINT16_MAX

_Static_assert(HEADERS_MAX + PAYLOAD_MAX <= PACKET_HEADROOM + PACKET_DATA_MAX,
    "a run fits a packet");

struct run {
	TAILQ_ENTRY(run) entry;
	uint32_t sender;
	uint32_t frame;
	bool has_head;
	struct segments head; /* of its data, only "headers" exists */
	uint8_t headers[HEADERS_MAX];
	struct packet *packet; /* the joined pieces, or NULL */
	size_t offset; /* of the first one */
	uint8_t ecn; /* of all of them */
};

TAILQ_HEAD(run_queue, run);

struct reassembly {
	struct reassembly_conf conf;
	struct run_queue by_age; /* the runs in use, oldest first */
	size_t used;
	size_t open;
	struct run runs[PIECES_RUNS];
};

static size_t
payload_len(const struct segments *segments)
{
	return segments->len - segments->inet.payload;
}

/* Other flags belong to certain segments, which the receiver does not see. */
bool
pieces_possible(const struct segments *segments)
{
	struct inet inet;
	uint8_t flags;

	if (segments->inet.protocol != INET_TCP ||
	    !inet_find_whole(segments->data, segments->len, &inet) ||
	    inet.protocol != INET_TCP ||
	    inet.transport != segments->inet.transport)
		return false;
	flags = segments->data[inet.transport + INET_TCP_FLAGS];
	return (flags & ~(INET_PSH | INET_FIN)) == INET_ACK &&
	    payload_len(segments) > segments->size;
}

size_t
pieces_head_len(const struct segments *segments)
{
	return AT_HEADERS + (size_t)segments->inet.payload;
}

void
pieces_write_head(const struct segments *segments, uint8_t *out)
{
	be16enc(out + AT_SIZE, (uint16_t)segments->size);
	be16enc(out + AT_PAYLOAD, (uint16_t)payload_len(segments));
	memcpy(out + AT_HEADERS, segments->data, segments->inet.payload);
}

/* Returns false if the head is malformed. */
static bool
read_head(struct run *run, const struct piece *head)
{
	size_t len = head->len - AT_HEADERS;

	if (head->len < AT_HEADERS || len > sizeof(run->headers))
		return false;
	memcpy(run->headers, head->data + AT_HEADERS, len);
	return segment_init_tcp(&run->head, run->headers,
		   len + be16dec(head->data + AT_PAYLOAD),
		   be16dec(head->data + AT_SIZE)) &&
	    run->head.inet.payload == len && pieces_possible(&run->head);
}

struct reassembly *
reassembly_new(const struct reassembly_conf *conf)
{
	struct reassembly *reassembly = calloc(1, sizeof(*reassembly));

	if (reassembly == NULL)
		return NULL;
	reassembly->conf = *conf;
	TAILQ_INIT(&reassembly->by_age);
	return reassembly;
}

void
reassembly_free(struct reassembly *reassembly)
{
	if (reassembly == NULL)
		return;
	for (size_t i = 0; i < reassembly->used; i++)
		packet_put(reassembly->conf.pool, reassembly->runs[i].packet);
	free(reassembly);
}

static void
count_drop(struct reassembly *reassembly, enum overlay_drop drop)
{
	reassembly->conf.counters->drop[drop]++;
}

static bool
is_open(const struct run *run)
{
	return run->has_head && run->packet != NULL;
}

static size_t
end_of(const struct run *run)
{
	return run->offset + run->packet->len;
}

/* Puts headers before the run's pieces, and delivers that super-frame. */
static void
deliver(struct reassembly *reassembly, const struct run *run, uint64_t now)
{
	uint8_t *data = run->packet->data - run->head.inet.payload;
	struct segments segments;
	struct frame frame = {.data = data,
	    .len = run->head.inet.payload + run->packet->len,
	    .partial = true,
	    .segments = &segments};

	if (end_of(run) > payload_len(&run->head)) {
		count_drop(reassembly, DROP_BAD_PACKET);
		return;
	}
	segment_cut_headers(&run->head, run->offset, run->packet->len, data);
	if (!ecn_decapsulate(data, frame.len, run->ecn)) {
		count_drop(reassembly, DROP_CONGESTED);
		return;
	}
	segment_init_tcp(&segments, data, frame.len, run->head.size);
	frame_decode(&frame);
	reassembly->conf.deliver(
	    reassembly->conf.arg, run->sender, &frame, now);
}

/* Delivers an open run, which is idle afterwards. */
static void
close_run(struct reassembly *reassembly, struct run *run, uint64_t now)
{
	deliver(reassembly, run, now);
	packet_put(reassembly->conf.pool, run->packet);
	run->packet = NULL;
	reassembly->open--;
}

bool
reassembly_pending(const struct reassembly *reassembly)
{
	return reassembly->open != 0;
}

void
reassembly_flush_sender(
    struct reassembly *reassembly, uint32_t sender, uint64_t now)
{
	struct run *run;

	if (!reassembly_pending(reassembly))
		return;
	TAILQ_FOREACH(run, &reassembly->by_age, entry)
		if (run->sender == sender && is_open(run))
			close_run(reassembly, run, now);
}

void
reassembly_flush(struct reassembly *reassembly, uint64_t now)
{
	for (size_t i = 0; reassembly_pending(reassembly); i++)
		if (is_open(&reassembly->runs[i]))
			close_run(reassembly, &reassembly->runs[i], now);
}

/*
 * Returns the run that must make room for a new one of this sender, or NULL. A
 * sender with its full share replaces only its own runs.
 */
static struct run *
choose_victim(const struct reassembly *reassembly, uint32_t sender)
{
	struct run *run, *oldest_own = NULL;
	size_t own = 0;

	TAILQ_FOREACH(run, &reassembly->by_age, entry)
		if (run->sender == sender && own++ == 0)
			oldest_own = run;
	if (own == PIECES_RUNS_PER_SENDER)
		return oldest_own;
	if (reassembly->used == PIECES_RUNS)
		return TAILQ_FIRST(&reassembly->by_age);
	return NULL;
}

/* Returns a run without head and pieces. */
static struct run *
add_run(struct reassembly *reassembly, uint32_t sender, uint32_t frame,
    uint64_t now)
{
	struct run *run = choose_victim(reassembly, sender);

	if (run == NULL) {
		run = &reassembly->runs[reassembly->used++];
	} else {
		if (is_open(run))
			close_run(reassembly, run, now);
		packet_put(reassembly->conf.pool, run->packet);
		TAILQ_REMOVE(&reassembly->by_age, run, entry);
	}
	*run = (struct run){.sender = sender, .frame = frame};
	TAILQ_INSERT_TAIL(&reassembly->by_age, run, entry);
	return run;
}

/* Returns the newest run of this frame, or NULL. */
static struct run *
find_run(const struct reassembly *reassembly, uint32_t sender, uint32_t frame)
{
	struct run *run;

	TAILQ_FOREACH_REVERSE(run, &reassembly->by_age, run_queue, entry)
	if (run->sender == sender && run->frame == frame)
		break;
	return run;
}

static void
put_head(struct reassembly *reassembly, uint32_t sender,
    const struct piece *head, uint64_t now)
{
	struct run *run = find_run(reassembly, sender, head->frame);

	if (run == NULL)
		add_run(reassembly, sender, head->frame, now);
	else if (run->has_head)
		return;
	reassembly_flush_sender(reassembly, sender, now);
	TAILQ_FOREACH(run, &reassembly->by_age, entry) {
		if (run->sender != sender || run->frame != head->frame)
			continue;
		run->has_head = read_head(run, head);
		if (!run->has_head) {
			count_drop(reassembly, DROP_BAD_PACKET);
			return;
		}
		if (run->packet != NULL) {
			reassembly->open++;
			close_run(reassembly, run, now);
		}
	}
}

static bool
continues(const struct run *run, const struct piece *piece)
{
	return run != NULL && run->packet != NULL &&
	    end_of(run) == piece->offset && run->ecn == piece->ecn;
}

/* Returns an empty run for this piece, or NULL if no buffer is free. */
static struct run *
begin_run(struct reassembly *reassembly, uint32_t sender,
    const struct piece *piece, uint64_t now)
{
	struct run *run = find_run(reassembly, sender, piece->frame);

	reassembly_flush_sender(reassembly, sender, now);
	if (run == NULL || run->packet != NULL)
		run = add_run(reassembly, sender, piece->frame, now);
	run->packet = packet_get(reassembly->conf.pool);
	if (run->packet == NULL)
		return NULL;
	run->packet->data = run->packet->buf + HEADERS_MAX;
	run->offset = piece->offset;
	run->ecn = piece->ecn;
	if (run->has_head)
		reassembly->open++;
	return run;
}

static void
put_payload(struct reassembly *reassembly, uint32_t sender,
    const struct piece *piece, uint64_t now)
{
	struct run *run = find_run(reassembly, sender, piece->frame);

	if (!continues(run, piece))
		run = begin_run(reassembly, sender, piece, now);
	if (run == NULL) {
		count_drop(reassembly, DROP_NO_BUFFER);
		return;
	}
	memcpy(packet_append(run->packet, piece->len), piece->data, piece->len);
	if (run->has_head && end_of(run) >= payload_len(&run->head))
		close_run(reassembly, run, now);
}

void
reassembly_put(struct reassembly *reassembly, uint32_t sender,
    const struct piece *piece, uint64_t now)
{
	if (piece->offset == PIECE_HEAD)
		put_head(reassembly, sender, piece, now);
	else if (piece->len == 0 || piece->offset + piece->len > PAYLOAD_MAX)
		count_drop(reassembly, DROP_BAD_PACKET);
	else
		put_payload(reassembly, sender, piece, now);
}
