/*
 * Measures the UDP path to a peer, and detects when it fails (protocol.md
 * 16). Exactly one of two detectors runs on a connection: this one if the peer
 * answers pings (conf.pings), otherwise liveness.c, whose tests are answered
 * over TCP. Both set sleeve->suspicion. The states of a path:
 *
 *   new      We send heartbeats. Up follows when the peer reports one, or when
 *            the mesh chooses a pair of addresses that has passed checks.
 *   up       sleeve->established is set, and suspicion is CAUSE_NONE.
 *   suspect  The mesh routes around the path, and the tests continue.
 *   dead     For SILENCE_MAX ms, no heartbeat or other encrypted packet has
 *            come by UDP. The connection ends. sleeve_keep() postpones this
 *            while a fallback needs the connection.
 *
 * A ping is confirmed by any answer, or by a message in which the peer's count
 * of our packets has changed. The rules of this detector:
 *
 * 1. Ping every BUSY_PAUSE ms while frames flow, and after a lone frame that
 *    gets no reply. When idle, ping with the first heartbeat after IDLE_PAUSE
 *    ms, or when the peer's heartbeats stop.
 * 2. Repeat an unconfirmed ping after a timeout derived from the RTT. If the
 *    peer is silent or its count stands still, also probe it over TCP.
 * 3. The path is suspect after LOST unconfirmed pings, or more on a lossy path.
 *    While the peer's packets arrive but fewer than two of them report on
 *    ours, the limit is LOST_UNREPORTED.
 * 4. The cause is CAUSE_SILENT if TCP gets no answer either, CAUSE_UDP_RECEIVED
 *    if the peer reports there that our packets arrive, else CAUSE_UDP_SENT.
 * 5. The path is also suspect if SLEEVE_TINY small pings pass while all tests
 *    of the MTU fail. Then it stays suspect until such a test passes.
 * 6. A suspect path is pinged every LOST_PAUSE ms, or less often after a long
 *    idle outage. It is up again after RECOVER_PINGS confirmed pings.
 *
 * A path that loses only large packets stays up, and pmtu.c searches for a
 * smaller MTU. This detector drives that by pmtu_try(), and pauses it while the
 * path is suspect. For liveness.c, sleeve.c uses pmtu_tick() and pmtu_hole().
 */

#include <sys/endian.h>
#include <sys/param.h>

#include <string.h>

#include "weaved/engine/sleeve/sleeve_internal.h"

/* Offsets in the special frame; zeros may follow. */
enum {
	AT_KIND = FRAME_ETHERNET,
	AT_PURPOSE,
	AT_NUMBER,
	AT_TIME = AT_NUMBER + 2,
	AT_RECEIVED = AT_TIME + 4,
	AT_UID = AT_RECEIVED + 4,
	PING_LEN = AT_UID + 8
};

enum ping_kind {
	KIND_PING = 1,
	KIND_ANSWER
};

enum ping_purpose {
	FOR_ESTIMATE,
	FOR_PROBE, /* an answer is overdue, so the receiver should ping, too */
	FOR_MTU, /* the number is the MTU that the ping tests */
	FOR_CONTROL_PROBE, /* control probe, see pmtu_try() */
	FOR_FRAGMENTS
};

/* All times are in ms. */
#define BUSY_PAUSE 1000 /* between two pings while frames pass */
/* after this pause, a ping accompanies the next heartbeat */
#define IDLE_PAUSE 25000
/* Frames count as a flow after they have passed for this long. */
#define STREAMING_AFTER (BUSY_PAUSE * 3 / 4)
#define LOST_PAUSE 500 /* between two pings while the path is suspect */
#define ANSWER_WAIT 250 /* minimum wait for the first missing answer */
#define RETRY_PAUSE 150 /* minimum wait for each further one */
#define RTT_MAX 60000
/* Unconfirmed pings until a path without loss counts as suspect. */
#define LOST 12
#define LOSS_PER_PING 40 /* loss, per thousand, that adds one ping to LOST */
/* This many reports without a new count show that our packets get lost. */
#define STALE_REPORTS 2
/*
 * Replaces LOST while the peer's packets arrive, but none of them reports on
 * our packets. Either the link is overloaded, or such a report will come soon.
 */
#define LOST_UNREPORTED 100
/*
 * After this many unconfirmed pings, an idle path is pinged as rarely as
 * heartbeats are sent.
 */
#define LOST_LONG 120
/*
 * If MTU tests have been repeated more often than this, a test of the minimum
 * MTU precedes each ping.
 */
#define MTU_RETRIES_NORMAL 2
#define RECOVER_PINGS 3 /* confirmed pings until the path is up again */
/*
 * Large tests run only while large frames are sent: after LARGE_PAUSE, or with
 * the next ping after LARGE_BYTES. So they take little of a slow link's
 * bandwidth.
 */
#define LARGE_PAUSE 5000
#define LARGE_BYTES 262144
/* time without large frames after which we stop raising the MTU */
#define IDLE 300000
#define KERNEL_PAUSE 45000 /* between two questions for the path MTU */
#define LOAD_RATE 32 /* rate from which frames may fill a queue, bytes per ms */
#define LOAD_MEMORY 10000 /* how long the path then counts as loaded */

static uint32_t
microseconds(struct sleeve *sleeve, uint64_t now)
{
	return (uint32_t)sleeve->ops->clock(sleeve->arg, now);
}

/* Completes a ping or an answer, and sends it as a frame of len bytes. */
static void
send_message(struct sleeve *sleeve, enum sleeve_path path, bool fallback,
    uint8_t *head, size_t len, uint64_t now)
{
	be32enc(head + AT_RECEIVED, (uint32_t)sleeve_received(sleeve));
	be64enc(head + AT_UID, sleeve->conf.uid);
	sleeve_send_padded(sleeve, path, fallback, head, PING_LEN, len, now);
}

static void
send_ping(struct sleeve *sleeve, bool fallback, enum ping_purpose purpose,
    uint32_t number, size_t len, uint64_t now)
{
	uint8_t head[PING_LEN] = {
	    [AT_KIND] = KIND_PING, [AT_PURPOSE] = (uint8_t)purpose};

	be16enc(head + AT_NUMBER, (uint16_t)number);
	be32enc(head + AT_TIME, microseconds(sleeve, now));
	send_message(sleeve, purpose == FOR_FRAGMENTS ? PATH_NODF : PATH_DF,
	    fallback, head, MAX(len, PING_LEN), now);
}

/*
 * Resets the state for a new path. If the previous path passed only tiny
 * packets, one more such result makes the new path suspect.
 */
void
sleeve_ping_start(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;

	*pings = (struct pings){.fallback = pings->fallback,
	    .active = pings->active,
	    .retries = pings->retries,
	    .tiny = MIN(pings->tiny, SLEEVE_TINY - 1),
	    .began = now,
	    .last_rx = now,
	    .last_large_tx = now,
	    .large_tested = now,
	    .reported = pings->reported,
	    .asked = true};
}

void
sleeve_ping_fallback(struct sleeve *sleeve, uint64_t now)
{
	if (sleeve->conf.pings && sleeve->confirmed)
		send_ping(sleeve, true, FOR_ESTIMATE,
		    estimate_ping(&sleeve->pings.fallback, now), 0, now);
}

/* The pings keep their numbering, so that late answers are ignored. */
void
sleeve_forget_fallback(struct sleeve *sleeve)
{
	sleeve->pings.fallback =
	    (struct estimate){.pings = sleeve->pings.fallback.pings};
}

/* Two fragments are enough to see whether the path drops them. */
void
sleeve_ping_fragments(struct sleeve *sleeve, uint64_t now)
{
	if (sleeve->pmtu.path != 0)
		send_ping(sleeve, false, FOR_FRAGMENTS, 0,
		    MIN(sleeve->pmtu.path, SLEEVE_TEST_MAX), now);
}

/*
 * Receiving.
 */

/* Records that packets pass in both directions. */
static void
confirm(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;
	bool may_recover = sleeve->suspicion != CAUSE_NONE &&
	    pings->unanswered > 0 && pings->tiny < SLEEVE_TINY;

	if (may_recover) {
		pings->recovered++;
		if (pings->recovered == RECOVER_PINGS) {
			/* Do not count the outage as loss. */
			pings->direct.history_len = 0;
			sleeve_suspect(sleeve, CAUSE_NONE, now);
		}
	}
	pings->unanswered = pings->stale_reports = 0;
	pings->reached = 0;
	pings->reaching = pings->tcp_silent = false;
}

/*
 * Applies rule 5 after a small ping has passed. The ping counts if the tests of
 * the MTU keep failing, and congestion does not explain that.
 */
static void
detect_tiny_path(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;
	bool loaded = now < pings->loaded_until;

	if (pings->retries <= MTU_RETRIES_NORMAL ||
	    estimate_congested(&pings->direct, loaded))
		return;
	pings->tiny++;
	if (pings->tiny < SLEEVE_TINY) {
		pings->asked = true;
		return;
	}
	pings->recovered = 0;
	sleeve_suspect(sleeve, CAUSE_UDP_SENT, now);
}

/*
 * Takes the RTT from an answer, and the result of the test that its ping made.
 */
static void
recv_answer(
    struct sleeve *sleeve, const uint8_t *answer, bool fallback, uint64_t now)
{
	struct pings *pings = &sleeve->pings;
	uint32_t rtt = microseconds(sleeve, now) - be32dec(answer + AT_TIME);
	uint32_t rtt_ms = rtt / 1000;
	uint16_t number = be16dec(answer + AT_NUMBER);

	if (rtt_ms > RTT_MAX)
		return;
	if (fallback) {
		estimate_answer(&pings->fallback, number, rtt, now);
		return;
	}
	/* Ignore the answer to a ping that was sent on the previous path. */
	if (!sleeve->established || rtt_ms > now - pings->began + 1)
		return;
	confirm(sleeve, now);
	sleeve->mesh_port_silent = false;
	switch (answer[AT_PURPOSE]) {
	case FOR_ESTIMATE:
		estimate_answer(&pings->direct, number, rtt, now);
		detect_tiny_path(sleeve, now);
		break;
	case FOR_PROBE:
		estimate_sample(&pings->direct, rtt, now);
		break;
	case FOR_MTU:
		pings->retries = pings->tiny = 0;
		if (pmtu_acknowledged(&sleeve->pmtu, number, now))
			sleeve_mtu_search_ended(sleeve, now);
		break;
	case FOR_CONTROL_PROBE:
		pmtu_control_probe_arrived(&sleeve->pmtu, number, now);
		break;
	case FOR_FRAGMENTS:
		sleeve->stack_fragments = true;
		break;
	}
}

/* Handles the peer's count of our packets, which came by UDP. */
static void
recv_report(struct sleeve *sleeve, uint32_t count, uint64_t now)
{
	struct pings *pings = &sleeve->pings;

	if (count != pings->reported) {
		pings->reported = count;
		frame_loss_report(&pings->frames, count, now);
		confirm(sleeve, now);
	} else if (pings->unanswered > 0) {
		pings->stale_reports++;
	}
}

/*
 * Handles an answer, or answers a ping. Each message reports how many of our
 * packets have arrived. So frames prove that the path works, even if an
 * overloaded link drops most pings.
 */
bool
sleeve_ping_receive(struct sleeve *sleeve, const struct sleeve_frame *frame,
    bool fallback, uint64_t now)
{
	struct pings *pings = &sleeve->pings;
	const uint8_t *in = frame->data;
	uint8_t answer[PING_LEN] = {[AT_KIND] = KIND_ANSWER};

	if (!sleeve->conf.pings || frame->len < PING_LEN || in[AT_KIND] == 0)
		return false;
	if (in[AT_KIND] > KIND_ANSWER ||
	    be64dec(in + AT_UID) != sleeve->conf.uid) {
		sleeve_drop(sleeve, DROP_BAD_SPECIAL);
		return true;
	}
	if (!fallback)
		recv_report(sleeve, be32dec(in + AT_RECEIVED), now);
	if (in[AT_KIND] == KIND_ANSWER) {
		recv_answer(sleeve, in, fallback, now);
		return true;
	}
	/*
	 * The peer's pings go unanswered. Ping, too: without frames, we would
	 * notice late that only one direction fails.
	 */
	if (in[AT_PURPOSE] == FOR_PROBE && !fallback &&
	    sleeve->suspicion == CAUSE_NONE &&
	    now >= pings->pinged + BUSY_PAUSE)
		pings->asked = true;
	/* The answer repeats the purpose, number and time of the ping. */
	memcpy(answer + AT_PURPOSE, in + AT_PURPOSE, AT_RECEIVED - AT_PURPOSE);
	send_message(sleeve, PATH_DF, fallback, answer, PING_LEN, now);
	return true;
}

/* The following functions decide whether packets pass. */

/*
 * Returns true if no packet has come in the second half of the time since the
 * first unconfirmed ping.
 */
static bool
is_rx_silent(const struct pings *pings, uint64_t now)
{
	uint64_t halfway = (pings->unanswered_since + now) / 2;

	return pings->last_rx <= halfway;
}

/*
 * Probes the peer over TCP, to learn whether it is alive and which direction of
 * UDP fails.
 */
static void
probe_by_tcp(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;
	uint64_t reached = 0;
	bool tcp_silent = sleeve->ops->silent(sleeve->arg, &reached, now);

	/*
	 * After an outage of both TCP and UDP, allow UDP some more pings to
	 * recover.
	 */
	if (pings->tcp_silent && !tcp_silent)
		pings->unanswered =
		    MIN(pings->unanswered, LOST - RECOVER_PINGS);
	pings->tcp_silent = tcp_silent;
	/* The first count may date from before the unconfirmed pings. */
	if (reached != 0 && pings->tcp_probed > pings->unanswered_since) {
		pings->reaching =
		    pings->reached != 0 && reached != pings->reached;
		pings->reached = reached;
	}
	pings->tcp_probed = now;
}

/* Makes the path suspect by rules 3 and 4. */
static void
evaluate(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;
	bool report_may_come =
	    pings->stale_reports < STALE_REPORTS && !is_rx_silent(pings, now);

	/* So many can be lost by chance: one more for each 4 % of loss. */
	if (pings->unanswered <
	    LOST + estimate_loss(&pings->direct) / LOSS_PER_PING)
		return;
	if (report_may_come && pings->unanswered < LOST_UNREPORTED)
		return;
	pings->recovered = 0;
	if (pings->tcp_silent)
		sleeve_suspect(sleeve, CAUSE_SILENT, now);
	else if (pings->reaching)
		sleeve_suspect(sleeve, CAUSE_UDP_RECEIVED, now);
	else
		sleeve_suspect(sleeve, CAUSE_UDP_SENT, now);
}

/* Records whether our own traffic is enough to fill a queue on the path. */
static void
record_load(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;
	const struct sleeve_stats *stats = &sleeve->stats;
	uint64_t bytes = MAX(stats->bytes_sent - pings->bytes_sent,
	    stats->bytes_received - pings->bytes_received);

	if (pings->counted != 0 && now < pings->counted + BUSY_PAUSE)
		return;
	if (pings->counted != 0 && bytes > (now - pings->counted) * LOAD_RATE)
		pings->loaded_until = now + LOAD_MEMORY;
	pings->counted = now;
	pings->bytes_sent = stats->bytes_sent;
	pings->bytes_received = stats->bytes_received;
}

/*
 * The kernel tells the path MTU only by refusing a packet. While that MTU is
 * too small for pods, keep asking, so that the warning about it ends when the
 * operator raises it. The refused packet costs no traffic.
 */
static void
ask_kernel_for_mtu(struct sleeve *sleeve, uint64_t now)
{
	const struct pmtu *pmtu = &sleeve->pmtu;
	const uint32_t needed = *sleeve->conf.pod_mtu + pmtu->overhead;

	if (pmtu->path >= MIN(needed, SLEEVE_TEST_MAX) ||
	    now < sleeve->pings.kernel_asked + KERNEL_PAUSE)
		return;
	sleeve->pings.kernel_asked = now;
	sleeve_send_special(sleeve, PATH_DF, NULL, SLEEVE_TEST_MAX, now);
}

static bool
large_tests_due(const struct sleeve *sleeve, uint64_t now)
{
	const struct pings *pings = &sleeve->pings;
	uint64_t bytes = sleeve->stats.bytes_sent - pings->bytes_large_tested;

	if (pings->last_large_tx <= pings->large_tested)
		return false;
	return now >= pings->large_tested + LARGE_PAUSE || bytes >= LARGE_BYTES;
}

/*
 * Sends a ping while all earlier ones are confirmed, and the tests that are due
 * with it.
 */
static void
ping_regular(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;
	bool large = large_tests_due(sleeve, now);
	uint32_t least_mtu =
	    MIN(sleeve->pmtu.mtu, PATH_SURE - sleeve->pmtu.overhead);

	record_load(sleeve, now);
	if (now < pings->loaded_until)
		estimate_note_load(&pings->direct);
	pings->unanswered_since = now;
	if (pings->retries > MTU_RETRIES_NORMAL)
		send_ping(
		    sleeve, false, FOR_MTU, 0, FRAME_ETHERNET + least_mtu, now);
	send_ping(sleeve, false, FOR_ESTIMATE,
	    estimate_ping(&pings->direct, now), 0, now);
	if (large || pings->full_test_wanted) {
		pings->large_tested = now;
		pings->bytes_large_tested = sleeve->stats.bytes_sent;
		pmtu_start_check(&sleeve->pmtu, now);
	}
	if (pings->full_test_wanted)
		sleeve_test_ports(sleeve, now);
	else if (large && now >= sleeve->probe_due)
		sleeve_probe(sleeve, now);
	else
		sleeve_test_used_ports(sleeve, large, now);
	pings->full_test_wanted = false;
	ask_kernel_for_mtu(sleeve, now);
}

/* Repeats an unconfirmed ping (rule 2). */
static void
ping_retry(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;

	if (now >= pings->tcp_probed + LOST_PAUSE &&
	    (pings->stale_reports > 0 || is_rx_silent(pings, now)))
		probe_by_tcp(sleeve, now);
	evaluate(sleeve, now);
	/*
	 * Send a heartbeat, so that the peer learns our new port if a NAT has
	 * changed it.
	 */
	if (pings->unanswered == 2)
		sleeve_send_heartbeat(sleeve, now);
	send_ping(sleeve, false, FOR_PROBE, 0, 0, now);
}

/* Returns when the next ping is due by rules 1, 2 and 6, or UINT64_MAX. */
static uint64_t
ping_due(const struct sleeve *sleeve)
{
	const struct pings *pings = &sleeve->pings;
	uint64_t timeout = estimate_timeout(&pings->direct);
	bool long_outage = pings->unanswered + pings->tiny > LOST_LONG;
	bool idle =
	    !pings->asked && pings->pinged > pings->active + SLEEVE_HEARTBEAT;

	if (sleeve->suspicion != CAUSE_NONE)
		return pings->pinged +
		    (long_outage && idle ? SLEEVE_HEARTBEAT : LOST_PAUSE);
	if (pings->unanswered == 1)
		return pings->pinged + MAX(timeout, ANSWER_WAIT);
	if (pings->unanswered > 1)
		return pings->pinged + MAX(timeout / 4, RETRY_PAUSE);
	if (pings->asked || pings->full_test_wanted)
		return pings->pinged + LOST_PAUSE;
	if (pings->streaming > pings->pinged)
		return pings->pinged + BUSY_PAUSE;
	/* A single frame needs a ping only if no frame comes back. */
	if (pings->burst > pings->pinged && !pings->frame_received)
		return pings->burst + MAX(timeout, RETRY_PAUSE);
	return UINT64_MAX;
}

/* The peer sends heartbeats as often as we do, so ping if they stop. */
void
sleeve_ping_on_heartbeat(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;

	if (now >= pings->pinged + IDLE_PAUSE ||
	    now > pings->last_rx + SLEEVE_HEARTBEAT)
		pings->asked = true;
}

/* Sends the tests that pmtu.c wants. Returns when to call again. */
static uint64_t
tick_mtu(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;
	struct pmtu *pmtu = &sleeve->pmtu;
	bool checking = pmtu->state == PMTU_CHECK;
	struct pmtu_try try;

	if (now < pmtu->due)
		return pmtu->due;
	if (sleeve->suspicion != CAUSE_NONE ||
	    (pmtu->state == PMTU_IDLE && now >= pings->last_large_tx + IDLE))
		return UINT64_MAX;
	try = pmtu_try(pmtu, estimate_timeout(&pings->direct), now);
	if (checking && pmtu->state == PMTU_SEARCH) {
		sleeve->counters->mtu_searches++;
		sleeve->stack_fragments = false;
	}
	/* Only a repeated try has control probes. */
	if (try.control_probe != 0)
		pings->retries++;
	if (try.ended)
		sleeve_mtu_search_ended(sleeve, now);
	if (try.mtu != 0)
		send_ping(sleeve, false, FOR_MTU, try.mtu,
		    try.mtu + FRAME_ETHERNET, now);
	if (try.control_probe == 0)
		return pmtu->due;
	for (unsigned i = 0; i < PMTU_CONTROL_PROBES; i++)
		send_ping(sleeve, false, FOR_CONTROL_PROBE, try.number,
		    try.control_probe + FRAME_ETHERNET, now);
	return pmtu->due;
}

/* For rule 1, distinguishes a flow of frames from a lone frame. */
static void
record_frames(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;

	if (now >= pings->active + ESTIMATE_GAP) {
		pings->burst = now;
		pings->frame_received = false;
	} else if (now >= pings->burst + STREAMING_AFTER) {
		pings->streaming = now;
	}
	if (sleeve->frame_received)
		pings->frame_received = true;
	pings->active = now;
}

/* Records what has passed since the last tick, and clears those flags. */
static void
record_traffic(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;
	uint64_t received = sleeve_received(sleeve);

	if (received != pings->received)
		pings->last_rx = now;
	if (sleeve->busy || sleeve->frame_received)
		record_frames(sleeve, now);
	if (sleeve->sent_large)
		pings->last_large_tx = now;
	pings->received = received;
	sleeve->busy = sleeve->frame_received = sleeve->sent_large = false;
}

uint64_t
sleeve_ping_tick(struct sleeve *sleeve, uint64_t now)
{
	struct pings *pings = &sleeve->pings;
	uint64_t due, mtu_due;

	record_traffic(sleeve, now);
	if (!sleeve->established)
		return UINT64_MAX;
	due = ping_due(sleeve);
	if (now >= due) {
		if (pings->unanswered == 0)
			ping_regular(sleeve, now);
		else
			ping_retry(sleeve, now);
		pings->unanswered++;
		pings->pinged = now;
		pings->asked = false;
		due = ping_due(sleeve);
	}
	mtu_due = tick_mtu(sleeve, now);
	return MIN(due, mtu_due);
}

bool
sleeve_ping_tested(const struct sleeve *sleeve)
{
	return sleeve->suspicion != CAUSE_NONE ||
	    !ipaddr_is_set(sleeve->conf.remote.addr) ||
	    (!sleeve->pings.full_test_wanted && sleeve->pings.unanswered == 0 &&
		pmtu_is_done(&sleeve->pmtu));
}

/* Returns true if the path works, and no packet of the peer is overdue. */
static bool
is_lively(const struct sleeve *sleeve, uint64_t now)
{
	const struct pings *pings = &sleeve->pings;
	uint64_t wait = MAX(estimate_timeout(&pings->direct), ANSWER_WAIT);

	return sleeve_works(sleeve) && pings->stale_reports < STALE_REPORTS &&
	    now < pings->last_rx + BUSY_PAUSE + wait;
}

bool
sleeve_estimates(
    const struct sleeve *sleeve, struct estimates *estimates, uint64_t now)
{
	const struct pings *pings = &sleeve->pings;

	*estimates = (struct estimates){.direct = pings->direct,
	    .local = sleeve->conf.local,
	    .remote = sleeve->conf.remote,
	    .fallback = pings->fallback,
	    .active = pings->streaming,
	    .frame_loss = frame_loss_get(&pings->frames, now),
	    .loaded = now < pings->loaded_until,
	    .lively = is_lively(sleeve, now)};
	return sleeve->conf.pings;
}
