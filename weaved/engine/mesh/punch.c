/*
 * Looks for a direct path for a shortcut, through NATs and stateful firewalls
 * (docs/protocol.md 14).
 *
 * A packet that reaches the peer's NAT before the peer has sent one leaves an
 * entry there. The NAT then gives the peer another port, which our NAT does not
 * know. So both ends send rounds of heartbeats with a growing TTL, and each
 * sends a round only after the other has reported the round before. This opens
 * both NATs before anything arrives at them from outside.
 */
#include <string.h>

#include "weaved/engine/mesh/mesh_internal.h"

/* WIRE_PUNCH: round(1) count(1) count * (address(16) port(2)) */
#define MESSAGE_HEADER 2
#define ROUND_FAILED 255 /* the sender has given up the attempt or the path */

#define ROUNDS 5
#define REPEATS 2 /* how often the last round is sent again */
#define REPEAT_PAUSE 300 /* ms */
#define RESULT_WAIT 2000 /* ms from the last packet until we give up */
/*
 * After a failure both ends are silent for QUIET_FIRST ms, and twice as long
 * after each further one. Linux keeps a spoiled entry for 30 s.
 */
#define QUIET_FIRST 35000
#define QUIET_MOST 600000

static const uint8_t ttls[ROUNDS] = {2, 3, 4, 5, 64};

static bool is_allowed(const struct mesh *, struct endpoint);
static size_t add_candidate(
    const struct mesh *, struct endpoint *, size_t, struct endpoint);
static struct endpoint seen_by(const struct mesh *, struct connection *);
static size_t candidates(struct mesh *, struct endpoint[PUNCH_CANDIDATES]);
static void report(struct mesh *, struct shortcut *, unsigned);
static void send_round(struct mesh *, struct shortcut *, uint64_t);
static enum cause diagnose(struct mesh *, const struct punch *);
static void give_up(struct mesh *, struct shortcut *, enum cause, uint64_t);
static void succeed(struct mesh *, struct shortcut *, uint64_t);
static void begin(struct mesh *, struct shortcut *, uint64_t);

/*
 * A peer must not make us send where discovery would not dial. Packets to the
 * pods' range would go through the overlay itself.
 */
static bool
is_allowed(const struct mesh *mesh, struct endpoint at)
{
	return mesh->conf.discovery && at.port != 0 &&
	    ipaddr_is_dialable(at.addr) && !mesh_is_twin(mesh, at.addr) &&
	    !(mesh->range.len != 0 && ipaddr_is_ipv4(at.addr) &&
		subnet_contains(mesh->range, ipaddr_ipv4(at.addr)));
}

bool
mesh_overlay_may_answer(
    const struct mesh *mesh, uint64_t peer, struct endpoint from)
{
	const struct shortcut *shortcut = shortcut_find(mesh, peer);

	return shortcut != NULL && shortcut->punch.state != PUNCH_QUIET &&
	    is_allowed(mesh, from);
}

/* Returns the new number of candidates. */
static size_t
add_candidate(const struct mesh *mesh, struct endpoint *list, size_t count,
    struct endpoint at)
{
	if (count == PUNCH_CANDIDATES || !is_allowed(mesh, at))
		return count;
	for (size_t i = 0; i < count; i++)
		if (endpoint_equal(list[i], at))
			return count;
	list[count] = at;
	return count + 1;
}

/*
 * Returns from where this neighbour gets our packets. An old one does not say,
 * but its record has our address, and many NATs keep the port.
 */
static struct endpoint
seen_by(const struct mesh *mesh, struct connection *conn)
{
	const struct topology_conn *back;
	struct endpoint at = neighbour_of(conn)->seen;

	if (at.port != 0)
		return at;
	back = topology_conn_find(conn->record_of, mesh->conf.name);
	if (back != NULL && endpoint_parse(back->addr, &at))
		at.port = mesh->conf.port;
	return at;
}

/*
 * Lists where the peer may reach us: for each family, our own address and the
 * one that neighbours see. A neighbour in our LAN sees only our own address, so
 * we look for one that sees another.
 */
static size_t
candidates(struct mesh *mesh, struct endpoint list[PUNCH_CANDIDATES])
{
	struct endpoint own[2] = {0}, outer[2] = {0}, at;
	struct connection *conn;
	size_t count = 0, family;

	RB_FOREACH(conn, neighbour_tree, &mesh->neighbours) {
		at = (struct endpoint){conn->local.addr, mesh->conf.port};
		family = ipaddr_is_ipv4(at.addr);
		if (own[family].port == 0 && is_allowed(mesh, at))
			own[family] = at;
		if (endpoint_equal(seen_by(mesh, conn), at) ||
		    !is_allowed(mesh, seen_by(mesh, conn)))
			continue;
		if (outer[family].port == 0 ||
		    neighbour_of(conn)->seen.port != 0)
			outer[family] = seen_by(mesh, conn);
	}
	for (family = 0; family < 2; family++) {
		count = add_candidate(mesh, list, count, own[family]);
		count = add_candidate(mesh, list, count, outer[family]);
	}
	return count;
}

/* Only round 0 has candidates. Without any, it says that we do not punch. */
static void
report(struct mesh *mesh, struct shortcut *shortcut, unsigned round)
{
	uint8_t body[MESSAGE_HEADER + PUNCH_CANDIDATES * ENDPOINT_LEN];
	struct endpoint list[PUNCH_CANDIDATES];
	size_t count = round == 0 ? candidates(mesh, list) : 0;

	body[0] = (uint8_t)round;
	body[1] = (uint8_t)count;
	for (size_t i = 0; i < count; i++)
		endpoint_put(list[i], body + MESSAGE_HEADER + i * ENDPOINT_LEN);
	connection_send(shortcut->conn, WIRE_PUNCH, body,
	    MESSAGE_HEADER + count * ENDPOINT_LEN);
}

static void
send_round(struct mesh *mesh, struct shortcut *shortcut, uint64_t now)
{
	struct punch *punch = &shortcut->punch;
	uint8_t ttl = ttls[punch->round < ROUNDS ? punch->round : ROUNDS - 1];

	for (size_t i = 0; i < punch->count; i++)
		if (is_allowed(mesh, punch->at[i]))
			mesh->ops->overlay_punch(mesh->overlay,
			    shortcut->conn->id, punch->at[i], ttl, now);
	if (++punch->round < ROUNDS) {
		report(mesh, shortcut, punch->round);
		return;
	}
	punch->state = PUNCH_REPEATING;
	punch->due = now +
	    (punch->round < ROUNDS + REPEATS ? REPEAT_PAUSE : RESULT_WAIT);
}

/* Returns the likely reason why no packet has passed. */
static enum cause
diagnose(struct mesh *mesh, const struct punch *punch)
{
	struct endpoint ours[PUNCH_CANDIDATES];
	size_t count = candidates(mesh, ours);

	for (size_t i = 0; i < count; i++)
		if (ours[i].port != mesh->conf.port)
			return CAUSE_PATH_NAT_HERE;
	for (size_t i = 1; i < punch->count; i++)
		if (punch->at[i].port != punch->at[0].port)
			return CAUSE_PATH_NAT_THERE;
	return CAUSE_PATH_BLOCKED;
}

static void
give_up(
    struct mesh *mesh, struct shortcut *shortcut, enum cause why, uint64_t now)
{
	char buf[CONNECTION_STRLEN], text[CAUSE_TEXT_MAX];
	struct connection *conn = shortcut->conn;
	uint64_t pause = QUIET_FIRST;
	struct reason reason;
	uint32_t suppressed;

	reason_set(&reason, why);
	if (why != shortcut->missed &&
	    log_limit_pass(&mesh->log_punches, now, &suppressed))
		log_info("%s: no direct path: %s", connection_format(conn, buf),
		    reason_text(&reason, text));
	for (unsigned i = 0; i < shortcut->misses && pause < QUIET_MOST; i++)
		pause *= 2;
	shortcut->misses++;
	shortcut->missed = why;
	shortcut->quiet = now + (pause < QUIET_MOST ? pause : QUIET_MOST);
	shortcut->punch = (struct punch){0};
	conn->overlay_up = false;
	conn->suspicion = CAUSE_NONE;
	mesh->ops->overlay_forget_path(mesh->overlay, conn->id, now);
}

static void
succeed(struct mesh *mesh, struct shortcut *shortcut, uint64_t now)
{
	char buf[CONNECTION_STRLEN];
	uint32_t suppressed;

	shortcut->punch.state = PUNCH_DIRECT;
	shortcut->quiet = shortcut->misses = 0;
	shortcut->missed = CAUSE_NONE;
	if (log_limit_pass(&mesh->log_punches, now, &suppressed))
		log_info("%s: frames take a direct path",
		    connection_format(shortcut->conn, buf));
}

static void
begin(struct mesh *mesh, struct shortcut *shortcut, uint64_t now)
{
	struct endpoint list[PUNCH_CANDIDATES];

	report(mesh, shortcut, 0);
	shortcut->punch.state = PUNCH_CLIMBING;
	/* A peer must not get more attempts by ending the shortcut. */
	shortcut->quiet = now + QUIET_FIRST;
	if (candidates(mesh, list) == 0)
		give_up(mesh, shortcut, CAUSE_PATH_OFF_HERE, now);
}

void
punch_message(struct mesh *mesh, struct shortcut *shortcut, const uint8_t *body,
    size_t len, uint64_t now)
{
	struct punch *punch = &shortcut->punch;
	bool quiet = punch->state == PUNCH_QUIET;

	if (len < MESSAGE_HEADER || body[1] > PUNCH_CANDIDATES ||
	    len != MESSAGE_HEADER + (size_t)body[1] * ENDPOINT_LEN)
		return;
	if (body[0] == ROUND_FAILED && quiet) {
		punch->reports = 0;
	} else if (body[0] == ROUND_FAILED) {
		give_up(mesh, shortcut,
		    punch->state == PUNCH_DIRECT ? CAUSE_PATH_BROKEN
						 : diagnose(mesh, punch),
		    now);
	} else if (body[0] == 0 && body[1] == 0) {
		if (!quiet)
			give_up(mesh, shortcut, CAUSE_PATH_OFF_THERE, now);
		else if (mesh->conf.discovery)
			shortcut->missed = CAUSE_PATH_OFF_THERE;
	} else if (body[0] == punch->reports && body[0] < ROUNDS) {
		if (punch->reports++ > 0)
			return;
		punch->count = body[1];
		for (size_t i = 0; i < punch->count; i++)
			punch->at[i] = endpoint_get(
			    body + MESSAGE_HEADER + i * ENDPOINT_LEN);
	}
}

uint64_t
punch_tick(struct mesh *mesh, struct shortcut *shortcut, uint64_t now)
{
	struct connection *conn = shortcut->conn;
	struct punch *punch = &shortcut->punch;
	enum cause why = CAUSE_NONE;

	if (punch->state == PUNCH_QUIET && now >= shortcut->quiet &&
	    (shortcut->frames || punch->reports > 0))
		begin(mesh, shortcut, now);
	while (punch->state == PUNCH_CLIMBING && punch->reports > punch->round)
		send_round(mesh, shortcut, now);
	if (punch->state == PUNCH_REPEATING && conn->overlay_up)
		succeed(mesh, shortcut, now);
	if (punch->state == PUNCH_REPEATING && now >= punch->due) {
		if (punch->round < ROUNDS + REPEATS)
			send_round(mesh, shortcut, now);
		else
			why = diagnose(mesh, punch);
	}
	if (punch->state == PUNCH_DIRECT && conn->suspicion != CAUSE_NONE)
		why = CAUSE_PATH_BROKEN;
	if (punch->state != PUNCH_QUIET && !mesh->conf.discovery)
		why = CAUSE_PATH_OFF_HERE;
	if (why != CAUSE_NONE) {
		report(mesh, shortcut, ROUND_FAILED);
		give_up(mesh, shortcut, why, now);
	}
	if (punch->state == PUNCH_REPEATING)
		return punch->due;
	return punch->state == PUNCH_QUIET && now < shortcut->quiet
	    ? shortcut->quiet
	    : UINT64_MAX;
}
