/*
 * Detects whether packets still pass on an established connection, as a pure
 * state machine. To check our own packets, it uses the tests of the path MTU,
 * which every peer answers over TCP (protocol-weave.md 7.3). A test
 * normally has the size of the MTU in use, so that it also finds a path that
 * loses only large packets. The peer's packets count as lost if none has come
 * while we sent two heartbeats, because the peer sends heartbeats as often as
 * we do. A shorter silence proves nothing, because the peer may have nothing to
 * send. A peer that runs weaved notices sooner, by its own tests.
 *
 * A busy peer or a slow TCP connection delays the answers. So UDP counts as
 * broken only while the peer still answers other messages over TCP, and does
 * not tell us there that more of our packets have arrived.
 */
#ifndef ENGINE_SLEEVE_LIVENESS_H
#define ENGINE_SLEEVE_LIVENESS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/cause.h"

/*
 * length of a small test packet without its Ethernet header, bytes; such a
 * packet fits every path
 */
#define LIVENESS_SMALL 16

struct liveness {
	/*
	 * why packets do not pass: CAUSE_UDP_SENT, CAUSE_UDP_RECEIVED, or
	 * CAUSE_SILENT if the peer does not answer over TCP either; CAUSE_NONE
	 * if they pass
	 */
	enum cause cause;
	bool lost; /* our packets count as lost */
	bool mute; /* the peer is silent on TCP; cleared by any answer there */
	/*
	 * value of "reached" in the last call of liveness_small_sent(), or 0
	 * if it is too old
	 */
	uint64_t reached;
	/* small tests sent since the peer last answered a test of any size */
	unsigned small;
	/* consecutive tests of the MTU in use that were not answered */
	unsigned large;
	/*
	 * how many tests the peer answered since we last decided that our
	 * packets do not reach it
	 */
	unsigned answers;
	uint64_t tested; /* time of the last test, ms */
	uint64_t due; /* time of the next test, ms */
	/* heartbeats that we sent since the last packet arrived */
	unsigned silent_heartbeats;
	/* heartbeats sent while the peer was not silent, and no test planned */
	unsigned idle_heartbeats;
	/* number of packets received up to our last heartbeat */
	uint64_t received;
	/*
	 * since when frames have come only by a fallback, and the value of
	 * "received" at that time
	 */
	uint64_t fallback_since, before_fallback;
	uint64_t
	    rx_at_test; /* number of packets received up to the last test */
	/*
	 * true from liveness_probe_now() until the peer answers a test of the
	 * MTU in use
	 */
	bool asked;
	/* number of packets received before liveness_probe_now() was called */
	uint64_t rx_at_probe;
};

/* What liveness_tick() asks its caller to do. */
struct liveness_work {
	bool small; /* send a test of LIVENESS_SMALL bytes */
	bool large; /* send a test as large as the current MTU */
	/* only large packets get lost, so search for a smaller MTU */
	bool hole;
};

/* Call this when the connection is established. */
void liveness_start(struct liveness *liveness, uint64_t now);
/*
 * Call this with each heartbeat that we send. "received" is the number of
 * packets that have come so far.
 */
void liveness_heartbeat(
    struct liveness *liveness, uint64_t received, uint64_t now);
/* Call this for each datagram that has come by a relay or by TCP. */
void liveness_fallback(
    struct liveness *liveness, uint64_t received, uint64_t now);
/*
 * Call this when the peer has answered a test. "large" says that the test was
 * at least as large as the MTU in use.
 */
void liveness_answered(struct liveness *liveness, bool large, uint64_t now);
/*
 * Call this after each small test. "mute" must be true if the peer has not
 * answered anything over TCP for a while. "reached" is how many of our packets
 * had reached the peer if it has said so since the last call, else 0.
 */
void liveness_small_sent(
    struct liveness *liveness, bool mute, uint64_t reached);
/*
 * Plans a large and a small test now. If the peer runs weaved, the small test
 * makes it test the path in the other direction, too.
 */
void liveness_probe_now(
    struct liveness *liveness, uint64_t received, uint64_t now);
/* Returns true if the tests that liveness_probe_now() started have a result. */
bool liveness_has_result(const struct liveness *liveness, uint64_t received);
/*
 * Returns the tests to send now. "busy" must be true if we have sent frames
 * since the last test. "mtu_known" must be true if a test packet can be as
 * large as the MTU in use. Call this function again at liveness->due.
 */
struct liveness_work liveness_tick(struct liveness *liveness, bool busy,
    bool mtu_known, uint64_t received, uint64_t now);

#endif
