/*
 * Receives the datagrams of one connection, sends its heartbeats, and keeps its
 * state; see sleeve.h. The state is four flags:
 *
 *   confirmed    sleeve_confirm() has started the connection. Before that,
 *                frames, datagrams and control messages are dropped.
 *   has_rx       The peer's heartbeat has arrived, so UDP works towards us.
 *                We report that to the peer by SLEEVE_ESTABLISHED.
 *   established  The peer has reported the same, so UDP works towards it.
 *   failed       The peer was silent for SILENCE_MAX ms.
 *
 * sleeve_use_path() sets has_rx and established without waiting for heartbeats.
 * Once established, the path is watched by sleeve_ping.c if conf.pings is set,
 * otherwise by liveness.c.
 *
 * A received datagram passes sleeve_receive(), which drops forgeries and
 * replays, and sleeve_receive_frames(), which splits it into frames. Special
 * frames (heartbeats, pings and tests) end in sleeve_special(). Pods' frames go
 * to ops->frame().
 */
#include <sys/endian.h>

#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "weaved/engine/frame/ecn.h"
#include "weaved/engine/frame/inet.h"
#include "weaved/engine/sleeve/sleeve_internal.h"

/*
 * Times are in ms. We send a heartbeat at least every HEARTBEAT_FAST ms until
 * the connection is established, and every SLEEVE_HEARTBEAT ms afterwards.
 */
#define HEARTBEAT_FAST 500
/* the connection fails after this long without a sign of life */
#define SILENCE_MAX 60000
/* time between two calls of sleeve_probe() */
#define PROBE_INTERVAL 300000
#define HEARTBEAT_LEN (FRAME_ETHERNET + 8)
#define FRAGMENT_TEST_LEN 60001
/*
 * We answer at most this many tests of the peer per second. This is enough,
 * because the peer's MTU search sends only a few at once.
 */
#define ANSWERS_MAX 64

/*
 * Consecutive frames of a batch mostly have the same headers, because they were
 * cut from one super-frame. We call them a train. If the first frame of a train
 * went only to the bridge, the others go there without a routing decision.
 */
struct train {
	struct frame first; /* its data is NULL if there is no train */
	struct inet inet;
};

static void sleeve_test_answered(struct sleeve *, uint32_t, uint64_t);

/*
 * Forgets the MTU. "addr" selects the address family, and so the header
 * overhead.
 */
void
sleeve_reset_mtu(struct sleeve *sleeve, struct ipaddr addr)
{
	pmtu_init(&sleeve->pmtu,
	    ipaddr_is_ipv6(addr) ? SLEEVE_UDP_IP6_HEADER : SLEEVE_UDP_IP_HEADER,
	    (uint32_t)(sleeve_header_len(sleeve) + SLEEVE_FRAME_HEADER +
		FRAME_ETHERNET));
}

struct sleeve *
sleeve_new(const struct sleeve_conf *conf, const struct sleeve_ops *ops,
    void *arg, struct packet_pool *const *pool,
    struct overlay_counters *counters)
{
	struct sleeve *sleeve = calloc(1, sizeof(*sleeve));

	if (sleeve == NULL)
		return NULL;
	sleeve->conf = *conf;
	sodium_memzero(sleeve->conf.key, sizeof(sleeve->conf.key));
	sodium_memzero(sleeve->conf.keys, sizeof(sleeve->conf.keys));
	if (conf->version == 3)
		sleeve_cipher_init3(
		    &sleeve->cipher, conf->outbound, conf->aegis, conf->keys);
	else
		sleeve_cipher_init2(&sleeve->cipher, conf->outbound, conf->key);
	sleeve->ops = ops;
	sleeve->arg = arg;
	sleeve->pool = pool;
	sleeve->counters = counters;
	sleeve_reset_mtu(sleeve, conf->local);
	return sleeve;
}

void
sleeve_free(struct sleeve *sleeve)
{
	if (sleeve == NULL)
		return;
	for (int i = 0; i < PATHS; i++) {
		packet_put(*sleeve->pool, sleeve->path[i].packet);
	}
	sleeve_cipher_wipe(&sleeve->cipher);
	sodium_memzero(sleeve, sizeof(*sleeve));
	free(sleeve);
}

void
sleeve_drop(struct sleeve *sleeve, enum overlay_drop drop)
{
	sleeve->counters->drop[drop]++;
	sleeve->stats.drops++;
	sleeve->stats.drop[drop]++;
}

static bool
sleeve_is_running(const struct sleeve *sleeve)
{
	return sleeve->confirmed && !sleeve->failed;
}

static void
sleeve_bad_packet(struct sleeve *sleeve)
{
	sleeve->stats.bad_packets++;
	sleeve_drop(sleeve, DROP_BAD_PACKET);
}

void
sleeve_send_heartbeat(struct sleeve *sleeve, uint64_t now)
{
	uint8_t frame[HEARTBEAT_LEN] = {0};

	be64enc(frame + FRAME_ETHERNET, sleeve->conf.uid);
	sleeve_send_special_to(
	    sleeve, PATH_DF, sleeve->conf.remote, 0, frame, sizeof(frame), now);
}

/*
 * Sends a heartbeat. The first ones follow each other quickly, because the peer
 * may not know this connection yet when the first one arrives.
 */
void
sleeve_heartbeat(struct sleeve *sleeve, uint64_t now)
{
	static const uint64_t first[] = {50, 100, 150, 200};

	sleeve_send_heartbeat(sleeve, now);
	if (sleeve->established) {
		sleeve->heartbeat_due = now + SLEEVE_HEARTBEAT;
		if (sleeve->conf.pings)
			sleeve_ping_on_heartbeat(sleeve, now);
		else
			liveness_heartbeat(
			    &sleeve->liveness, sleeve_received(sleeve), now);
	} else if (sleeve->heartbeats < sizeof(first) / sizeof(first[0]))
		sleeve->heartbeat_due = now + first[sleeve->heartbeats];
	else
		sleeve->heartbeat_due = now + HEARTBEAT_FAST;
	sleeve->heartbeats++;
}

static void
sleeve_fragment_test(struct sleeve *sleeve, uint64_t now)
{
	sleeve->stack_fragments = false;
	if (sleeve->conf.pings)
		sleeve_ping_fragments(sleeve, now);
	else
		sleeve_send_special(
		    sleeve, PATH_NODF, NULL, FRAGMENT_TEST_LEN, now);
}

/*
 * Tests whether the peer receives a large packet that our kernel sends in
 * fragments. Also sends a packet with DF that is too big, so that the kernel
 * reports the path MTU.
 */
void
sleeve_probe(struct sleeve *sleeve, uint64_t now)
{
	sleeve->probe_due = now + PROBE_INTERVAL;
	if (sleeve->conf.pings || sleeve->busy || now >= sleeve->ports_due)
		sleeve_test_ports(sleeve, now);
	pmtu_start_check(&sleeve->pmtu, now);
	sleeve_send_special(sleeve, PATH_DF, NULL, SLEEVE_TEST_MAX, now);
	sleeve_fragment_test(sleeve, now);
}

/*
 * Receiving.
 */

/*
 * Answers a test packet from the peer. The rate is limited, because each test
 * makes us send a control message.
 */
static void
sleeve_answer(struct sleeve *sleeve, uint8_t tag, const uint8_t *body,
    size_t len, uint64_t now)
{
	if (now - sleeve->answers_from >= 1000) {
		sleeve->answers_from = now;
		sleeve->answers = 0;
	}
	if (sleeve->answers >= ANSWERS_MAX) {
		sleeve_drop(sleeve, DROP_CONTROL_RATE);
		return;
	}
	sleeve->answers++;
	sleeve->ops->control(sleeve->arg, tag, body, len, now);
}

static void
sleeve_heartbeat_received(struct sleeve *sleeve,
    const struct sleeve_frame *frame, const struct sleeve_datagram *datagram,
    uint64_t now)
{
	if (be64dec(frame->data + FRAME_ETHERNET) != sleeve->conf.uid ||
	    !sleeve_follow(sleeve, datagram->to, datagram->from, now)) {
		sleeve_drop(sleeve, DROP_BAD_SPECIAL);
		return;
	}
	sleeve->silence_due = now + SILENCE_MAX;
	if (sleeve->has_rx)
		return;
	sleeve->has_rx = true;
	sleeve->ops->control(sleeve->arg, SLEEVE_ESTABLISHED, NULL, 0, now);
}

/* Returns true if the frame is a check, which is alone in its datagram. */
static bool
sleeve_is_check(const struct sleeve *sleeve, const struct sleeve_frame *frame,
    const struct sleeve_datagram *datagram)
{
	size_t headers = sleeve_header_len(sleeve) + SLEEVE_FRAME_HEADER;

	return frame->len == SLEEVE_CHECK_LEN &&
	    datagram->size == headers + frame->len;
}

/* Handles the peer's check of a pair of addresses; see sleeve_punch(). */
static void
sleeve_check_received(struct sleeve *sleeve, const struct sleeve_frame *frame,
    const struct sleeve_datagram *datagram, uint64_t now)
{
	bool on_used_path =
	    endpoint_equal(datagram->from, sleeve->conf.remote) &&
	    ipaddr_equal(datagram->to, sleeve->conf.local);

	/*
	 * A check may come on any pair of addresses. Count it like a fallback
	 * packet, so that sleeve_received() leaves it out.
	 */
	sleeve->stats.fallback++;
	/*
	 * Ignore checks on a path that passes only tiny packets. Checks are
	 * tiny too, and would make the path look usable.
	 */
	if (on_used_path && sleeve->pings.tiny >= SLEEVE_TINY)
		return;
	sleeve->ops->checked(sleeve->arg, datagram->to, datagram->from,
	    frame->data[FRAME_ETHERNET], now);
}

static void
sleeve_mtu_test_received(struct sleeve *sleeve, size_t len, uint64_t now)
{
	uint8_t mtu[2];

	be16enc(mtu, (uint32_t)(len - FRAME_ETHERNET));
	/*
	 * A peer sends a test of this small size when it suspects that the path
	 * is broken. So test the path from this end soon, too.
	 */
	if (len == LIVENESS_SMALL + FRAME_ETHERNET)
		sleeve->busy = true;
	sleeve_answer(sleeve, SLEEVE_MTU_VERIFIED, mtu, sizeof(mtu), now);
}

/*
 * Handles a frame that is meant for the sleeve itself. Apart from pings, its
 * length tells what it is: a heartbeat, a check of a pair of addresses, a
 * fragmentation test, or otherwise an MTU test.
 */
static void
sleeve_special(struct sleeve *sleeve, const struct sleeve_frame *frame,
    const struct sleeve_datagram *datagram, uint64_t now)
{
	bool ours = frame->first == sleeve->conf.peer &&
	    frame->last == sleeve->conf.ours;
	/*
	 * A datagram that came by a fallback has no source address, and must
	 * not count as proof that UDP works.
	 */
	bool fallback = datagram->from.port == 0;

	if (ours && sleeve_ping_receive(sleeve, frame, fallback, now))
		return;
	if (!ours || fallback) {
		sleeve_drop(sleeve, DROP_BAD_SPECIAL);
	} else if (frame->len == HEARTBEAT_LEN) {
		sleeve_heartbeat_received(sleeve, frame, datagram, now);
	} else if (sleeve_is_check(sleeve, frame, datagram)) {
		sleeve_check_received(sleeve, frame, datagram, now);
	} else if (frame->len == FRAGMENT_TEST_LEN) {
		if (sodium_is_zero(frame->data, frame->len))
			sleeve_answer(sleeve, SLEEVE_FRAGMENTED, NULL, 0, now);
		else
			sleeve_drop(sleeve, DROP_BAD_SPECIAL);
	} else {
		sleeve_mtu_test_received(sleeve, frame->len, now);
	}
}

/* Returns true if the datagram was decrypted and is not a replay. */
static bool
sleeve_accept(struct sleeve *sleeve, enum sleeve_opened opened)
{
	switch (opened) {
	case SLEEVE_OPENED:
		return true;
	case SLEEVE_REPLAYED:
		sleeve->stats.replays++;
		sleeve_drop(sleeve, DROP_REPLAY);
		return false;
	default:
		sleeve_bad_packet(sleeve);
		return false;
	}
}

/*
 * Passes a frame on, and notes whether it begins a train. Only TCP and UDP form
 * trains, because the forwarding rules look further into other protocols.
 */
static void
sleeve_pass_frame(struct sleeve *sleeve, struct frame *frame,
    struct train *train, uint64_t now)
{
	struct frame *first = &train->first;
	struct inet *inet = &train->inet;
	bool follows = first->data != NULL && frame->len == first->len &&
	    frame->first == first->first && frame->last == first->last &&
	    inet_same_headers(first->data, frame->data, inet->ipv6);

	sleeve->frame_received = true;
	frame->for_bridge = follows;
	sleeve->ops->frame(sleeve->arg, frame, now);
	if (follows)
		return;
	if (frame->for_bridge &&
	    inet_find_whole(frame->data, frame->len, inet) &&
	    (inet->protocol == INET_TCP || inet->protocol == INET_UDP))
		*first = *frame;
	else
		first->data = NULL;
}

/* Handles the frames of a datagram that has been accepted. */
static void
sleeve_receive_frames(struct sleeve *sleeve, struct sleeve_datagram *datagram,
    struct train *train, uint64_t now)
{
	struct sleeve_frame in;
	int more;

	while ((more = sleeve_datagram_next(datagram, &in)) == 1) {
		struct frame frame = {.data = in.data,
		    .len = in.len,
		    .first = in.first,
		    .last = in.last,
		    .partial = sleeve->conf.partial};
		uint8_t *writable = datagram->data - in.len; /* as in.data */

		frame_decode(&frame);
		if (frame.class == FRAME_SPECIAL)
			sleeve_special(sleeve, &in, datagram, now);
		else if (!ecn_decapsulate(writable, in.len, datagram->ecn))
			sleeve_drop(sleeve, DROP_CONGESTED);
		else if (frame.class != FRAME_BAD)
			sleeve_pass_frame(sleeve, &frame, train, now);
		else if (frame.len != 0) /* empty frames are only padding */
			sleeve_drop(sleeve, DROP_SHORT_FRAME);
	}
	if (more == -1)
		sleeve_bad_packet(sleeve);
}

void
sleeve_choose_keys(struct sleeve *sleeve,
    const struct sleeve_datagram *datagrams, size_t count,
    struct sleeve_opening *opening)
{
	sleeve_cipher_choose(&sleeve->cipher, datagrams, count, opening);
}

/* Marks the datagrams from untrusted addresses as SLEEVE_BAD. */
static void
sleeve_reject_untrusted(struct sleeve *sleeve,
    const struct sleeve_datagram *datagrams, size_t count,
    enum sleeve_opened *opened)
{
	for (size_t i = 0; i < count; i++)
		if (!sleeve->ops->trusts(sleeve->arg, datagrams[i].from.addr))
			opened[i] = SLEEVE_BAD;
}

void
sleeve_receive(struct sleeve *sleeve, struct sleeve_datagram *datagrams,
    size_t count, struct sleeve_opening *opening, uint64_t now)
{
	enum sleeve_opened *opened = opening->opened;
	struct train train = {0};

	if (!sleeve_is_running(sleeve))
		return;
	for (size_t i = 0; i < count; i++) {
		sleeve->stats.bytes_received += datagrams[i].size;
		if (!sleeve->conf.has_key)
			opened[i] = SLEEVE_OPENED;
	}
	sleeve->stats.packets_received += count;
	if (sleeve->conf.has_key)
		sleeve_cipher_accept(
		    &sleeve->cipher, datagrams, count, opening, now);
	if (sleeve->conf.trusted)
		sleeve_reject_untrusted(sleeve, datagrams, count, opened);
	for (size_t i = 0; i < count; i++) {
		if (!sleeve_accept(sleeve, opened[i]))
			continue;
		/*
		 * If packets come too fast for us, heartbeats get lost, too.
		 * Any other encrypted packet also shows that the peer is alive.
		 */
		if (sleeve->conf.has_key && sleeve->has_rx)
			sleeve->silence_due = now + SILENCE_MAX;
		sleeve_receive_frames(sleeve, &datagrams[i], &train, now);
	}
}

void
sleeve_receive_fallback(
    struct sleeve *sleeve, struct sleeve_datagram *datagram, uint64_t now)
{
	uint64_t by_udp = sleeve_received(sleeve);
	struct sleeve_opening opening = {.opened = {SLEEVE_OPENED}};

	if (!sleeve_is_running(sleeve))
		return;
	sleeve->stats.bytes_received += datagram->size;
	sleeve->stats.packets_received++;
	if (sleeve->conf.has_key) {
		sleeve_cipher_choose(&sleeve->cipher, datagram, 1, &opening);
		sleeve_cipher_open(&opening, datagram, 1);
		sleeve_cipher_accept(
		    &sleeve->cipher, datagram, 1, &opening, now);
	}
	if (!sleeve_accept(sleeve, opening.opened[0]))
		return;
	datagram->from = (struct endpoint){0};
	sleeve_receive_frames(sleeve, datagram, &(struct train){0}, now);
	/*
	 * sleeve_received() must count only UDP, so move its increase to the
	 * fallback counter. A malformed datagram causes no increase.
	 */
	sleeve->stats.fallback += sleeve_received(sleeve) - by_udp;
	liveness_fallback(&sleeve->liveness, by_udp, now);
}

/*
 * State of the connection.
 */

void
sleeve_confirm(struct sleeve *sleeve, uint64_t now)
{
	if (sleeve->confirmed)
		return;
	sleeve->confirmed = true;
	sleeve->heartbeat_due = now;
	sleeve->silence_due = now + SILENCE_MAX;
	sleeve->probe_due = UINT64_MAX;
}

void
sleeve_keep(struct sleeve *sleeve, uint64_t now)
{
	sleeve->silence_due = now + SILENCE_MAX;
}

void
sleeve_start_tests(struct sleeve *sleeve, uint64_t now)
{
	sleeve->suspicion = CAUSE_NONE;
	liveness_start(&sleeve->liveness, now);
	sleeve_ping_start(sleeve, now);
}

void
sleeve_suspect(struct sleeve *sleeve, enum cause cause, uint64_t now)
{
	if (cause == sleeve->suspicion)
		return;
	sleeve->suspicion = cause;
	sleeve->ops->suspect(sleeve->arg, cause, now);
}

/*
 * Handles SLEEVE_ESTABLISHED. We react only to the first of these messages,
 * because the reaction sends large test packets.
 */
void
sleeve_set_established(struct sleeve *sleeve, uint64_t now)
{
	if (sleeve->established)
		return;
	sleeve->established = true;
	sleeve->heartbeat_due = now + SLEEVE_HEARTBEAT;
	sleeve_start_tests(sleeve, now);
	sleeve->ops->established(sleeve->arg, now);
	/* Without an address, sleeve_tick() probes as soon as there is one. */
	if (!ipaddr_is_set(sleeve->conf.remote.addr))
		sleeve->probe_due = now;
	else
		sleeve_probe(sleeve, now);
}

void
sleeve_control(struct sleeve *sleeve, uint8_t tag, const uint8_t *body,
    size_t len, uint64_t now)
{
	if (!sleeve_is_running(sleeve)) {
		sleeve_drop(sleeve, DROP_BAD_CONTROL);
	} else if (tag == SLEEVE_ESTABLISHED) {
		sleeve_set_established(sleeve, now);
	} else if (tag == SLEEVE_FRAGMENTED) {
		sleeve->stack_fragments = true;
	} else if (tag == SLEEVE_POD_MTU && len >= 2) {
		sleeve->peer_mtu = be16dec(body);
	} else if (tag == SLEEVE_MTU_VERIFIED && len >= 2) {
		sleeve_test_answered(sleeve, be16dec(body), now);
	} else {
		sleeve_drop(sleeve, DROP_BAD_CONTROL);
	}
}

void
sleeve_mtu_search_ended(struct sleeve *sleeve, uint64_t now)
{
	char peer[PEER_ID_STRLEN];
	uint32_t suppressed;

	/*
	 * If the last fragmentation test had no answer, repeat it, because the
	 * test may have got lost while the path had a smaller MTU.
	 */
	if (!sleeve->stack_fragments)
		sleeve_fragment_test(sleeve, now);
	/*
	 * Limit the log rate, because forged ICMP errors can lower the MTU in
	 * many small steps.
	 */
	if (log_limit_pass(&sleeve->mtu_limit, now, &suppressed))
		log_info("sleeve: effective MTU towards %s verified at %u",
		    peer_id_format(sleeve->conf.peer, peer), sleeve->pmtu.mtu);
}

/* Handles SLEEVE_MTU_VERIFIED, which answers a port test or an MTU test. */
static void
sleeve_test_answered(struct sleeve *sleeve, uint32_t mtu, uint64_t now)
{
	if (sleeve_port_recv_answer(sleeve, mtu) || sleeve->conf.pings)
		return;
	liveness_answered(&sleeve->liveness, mtu >= sleeve->pmtu.mtu, now);
	if (pmtu_acknowledged(&sleeve->pmtu, mtu, now))
		sleeve_mtu_search_ended(sleeve, now);
}

void
sleeve_path_mtu(struct sleeve *sleeve, uint32_t path_mtu, uint64_t now)
{
	if (pmtu_path(&sleeve->pmtu, path_mtu, now))
		sleeve->counters->mtu_searches++;
}

static void
sleeve_tick_pmtu(struct sleeve *sleeve, uint64_t now)
{
	bool ended;
	uint32_t mtu = pmtu_tick(&sleeve->pmtu, now, &ended);

	if (ended)
		sleeve_mtu_search_ended(sleeve, now);
	if (mtu != 0)
		sleeve_send_special(
		    sleeve, PATH_DF, NULL, mtu + FRAME_ETHERNET, now);
}

uint64_t
sleeve_received(const struct sleeve *sleeve)
{
	return sleeve->stats.packets_received - sleeve->stats.fallback -
	    sleeve->stats.bad_packets - sleeve->stats.replays;
}

/* Tests whether packets still arrive at both ends, and reports a change. */
static void
sleeve_tick_liveness(struct sleeve *sleeve, uint64_t now)
{
	struct liveness_work work =
	    liveness_tick(&sleeve->liveness, sleeve->busy,
		pmtu_is_done(&sleeve->pmtu), sleeve_received(sleeve), now);
	uint64_t reached = 0;
	bool tcp_silent;

	if (work.hole && pmtu_hole(&sleeve->pmtu, now)) {
		sleeve->counters->mtu_searches++;
		sleeve_fragment_test(sleeve, now);
	}
	if (work.large)
		sleeve_send_special(sleeve, PATH_DF, NULL,
		    sleeve->pmtu.mtu + FRAME_ETHERNET, now);
	if (work.small) {
		sleeve_send_special(sleeve, PATH_DF, NULL,
		    LIVENESS_SMALL + FRAME_ETHERNET, now);
		tcp_silent = sleeve->ops->silent(sleeve->arg, &reached, now);
		liveness_small_sent(&sleeve->liveness, tcp_silent, reached);
	}
	if (work.large || work.small) {
		/*
		 * An idle connection skips most rounds of port tests, because
		 * they are large.
		 */
		if (sleeve->busy || sleeve->liveness.asked ||
		    now >= sleeve->ports_due)
			sleeve_test_ports(sleeve, now);
		sleeve->busy = false;
	}
	sleeve_suspect(sleeve, sleeve->liveness.cause, now);
}

static void
sleeve_advertise_mtu(struct sleeve *sleeve, uint64_t now)
{
	uint8_t body[2];

	if (!sleeve->conf.extended ||
	    sleeve->advertised_mtu == *sleeve->conf.pod_mtu)
		return;
	sleeve->advertised_mtu = *sleeve->conf.pod_mtu;
	be16enc(body, sleeve->advertised_mtu);
	sleeve->ops->control(
	    sleeve->arg, SLEEVE_POD_MTU, body, sizeof(body), now);
}

static uint64_t
min_time(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

void
sleeve_rekey(
    struct sleeve *sleeve, const uint8_t keys[2][CIPHER_KEY_LEN], uint64_t now)
{
	if (sleeve->conf.has_key)
		sleeve_cipher_expect(&sleeve->cipher, keys, now);
}

/*
 * Encrypts with the new keys from now on. Sends a heartbeat at once, to show
 * the peer that we have the new keys.
 */
void
sleeve_switch(struct sleeve *sleeve, uint64_t now)
{
	if (!sleeve->conf.has_key)
		return;
	sleeve_flush(sleeve, now);
	sleeve_cipher_switch(&sleeve->cipher);
	sleeve->heartbeat_due = now;
}

void
sleeve_hold(struct sleeve *sleeve)
{
	sleeve->cipher.held = true;
}

bool
sleeve_rekey_settled(const struct sleeve *sleeve)
{
	return !sleeve->conf.has_key || !sleeve->has_rx ||
	    sleeve_cipher_confirmed(&sleeve->cipher);
}

/*
 * Checks for silence and expired keys first. Heartbeats and tests follow only
 * if the peer's address is known.
 */
uint64_t
sleeve_tick(struct sleeve *sleeve, uint64_t now)
{
	uint64_t due, slack;

	if (!sleeve_is_running(sleeve))
		return UINT64_MAX;
	if (now >= sleeve->silence_due) {
		sleeve->failed = true;
		sleeve->ops->failed(sleeve->arg, CAUSE_OVERLAY, now);
		return now; /* the owner must end the connection now */
	}
	due = min_time(
	    sleeve->silence_due, sleeve_cipher_tick(&sleeve->cipher, now));
	/* Frames may already flow by a fallback while UDP does not work. */
	if (sleeve->established || sleeve->stats.fallback > 0)
		sleeve_advertise_mtu(sleeve, now);
	if (!ipaddr_is_set(sleeve->conf.remote.addr))
		return due;
	slack = sleeve->established ? SLEEVE_SLACK : 0;
	if (sleeve->heartbeat_due <= now + slack)
		sleeve_heartbeat(sleeve, now);
	due = min_time(due, sleeve->heartbeat_due);
	/* With pings, only large frames cause a probe of a known path. */
	if (sleeve->probe_due <= now + SLEEVE_SLACK &&
	    (!sleeve->conf.pings || sleeve->pmtu.path == 0))
		sleeve_probe(sleeve, now);
	if (sleeve->conf.pings)
		return min_time(due, sleeve_ping_tick(sleeve, now));
	sleeve_tick_pmtu(sleeve, now);
	if (sleeve->established) {
		sleeve_tick_liveness(sleeve, now);
		due = min_time(due, sleeve->liveness.due);
	}
	due = min_time(due, sleeve->probe_due);
	return min_time(due, sleeve->pmtu.due);
}

bool
sleeve_established(const struct sleeve *sleeve)
{
	return sleeve->established;
}

bool
sleeve_works(const struct sleeve *sleeve)
{
	return sleeve->established && sleeve->has_rx &&
	    sleeve->suspicion == CAUSE_NONE;
}

enum cause
sleeve_suspicion(const struct sleeve *sleeve)
{
	return sleeve->suspicion;
}

void
sleeve_test(struct sleeve *sleeve, uint64_t now)
{
	sleeve->pings.full_test_wanted = true;
	sleeve_quick_test(sleeve, now);
}

void
sleeve_quick_test(struct sleeve *sleeve, uint64_t now)
{
	sleeve->pings.asked = true;
	if (sleeve->established)
		liveness_probe_now(
		    &sleeve->liveness, sleeve_received(sleeve), now);
}

bool
sleeve_tested(const struct sleeve *sleeve)
{
	if (!sleeve->established)
		return true;
	if (sleeve->conf.pings)
		return sleeve_ping_tested(sleeve);
	return pmtu_is_done(&sleeve->pmtu) &&
	    liveness_has_result(&sleeve->liveness, sleeve_received(sleeve));
}

struct endpoint
sleeve_remote(const struct sleeve *sleeve)
{
	return sleeve->conf.remote;
}

const char *
sleeve_cipher_name(const struct sleeve *sleeve)
{
	return sleeve->conf.aegis ? "aegis-256" : "xsalsa20-poly1305";
}

uint32_t
sleeve_mtu(const struct sleeve *sleeve)
{
	return sleeve->fallback_mtu != 0 ? sleeve->fallback_mtu
					 : sleeve->pmtu.mtu;
}

uint32_t
sleeve_peer_mtu(const struct sleeve *sleeve)
{
	return sleeve->peer_mtu;
}

const struct sleeve_stats *
sleeve_stats(const struct sleeve *sleeve)
{
	return &sleeve->stats;
}

uint64_t
sleeve_sealed(const struct sleeve *sleeve)
{
	return sleeve_cipher_sealed(&sleeve->cipher);
}
