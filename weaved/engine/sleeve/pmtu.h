/*
 * Path MTU discovery for one sleeve connection (protocol-weave.md 7.5), as
 * a pure state machine. The caller sends the tests that pmtu_tick() asks for,
 * and reports when the peer acknowledges a test, when the kernel refuses a
 * packet, and when an ICMP error arrives. If the peer answers pings, pmtu_try()
 * takes the place of pmtu_tick() and pmtu_hole().
 *
 * An overlay MTU limits the IP packets inside the overlay. A path MTU limits
 * the larger packets between the hosts, in which those IP packets travel.
 */
#ifndef ENGINE_SLEEVE_PMTU_H
#define ENGINE_SLEEVE_PMTU_H

#include <stdbool.h>
#include <stdint.h>

#define PMTU_UNLIMITED 65535 /* MTU in use before the first discovery */
/* size of an IP packet that every host accepts, bytes (RFC 791, 3.1) */
#define PATH_SURE 576
#define PMTU_CONTROL_PROBES 3 /* see pmtu_try() */

enum pmtu_state {
	PMTU_IDLE,
	PMTU_SEARCH, /* tests sizes between the fields "good" and "bad" */
	PMTU_CHECK, /* tests whether packets of the verified size still pass */
	PMTU_GROW /* tests one byte more; if that passes, a search follows */
};

struct pmtu {
	enum pmtu_state state;
	uint32_t outer;
	uint32_t overhead; /* path MTU minus overlay MTU, bytes */
	uint32_t mtu; /* overlay MTU in use */
	uint32_t path; /* last path MTU from the kernel, 0 if none yet */
	uint32_t good;
	uint32_t bad;
	uint32_t candidate;
	/* the peer has received a test packet of size "good" in this search */
	bool verified;
	unsigned tries;
	uint64_t due; /* time of the next test, ms */
	/* The rest is for pmtu_try(). */
	uint16_t number; /* of the last try */
	unsigned
	    control_probes; /* how many of its control probes have arrived */
	unsigned strikes; /* tries of which only the control probes arrived */
	unsigned undecided; /* tries since the last strike */
};

/* What pmtu_try() asks its caller to send. */
struct pmtu_try {
	uint32_t mtu; /* a test of this MTU, unless it is 0 */
	/* then PMTU_CONTROL_PROBES of this size, unless it is 0 */
	uint32_t control_probe;
	uint16_t number;
	bool ended; /* a search has ended because its last test failed */
};

/*
 * "outer" is the length of the IP and UDP headers between the hosts, "inner"
 * that of all other headers before a pod's IP packet, bytes.
 */
void pmtu_init(struct pmtu *pmtu, uint32_t outer, uint32_t inner);
/* Returns the largest UDP payload for packets with DF. */
uint32_t pmtu_payload(const struct pmtu *pmtu);
/*
 * Returns the UDP payload up to which frames may share a packet. It is smaller
 * during a search, so that frames that fit the path are not lost together.
 */
uint32_t pmtu_sure_payload(const struct pmtu *pmtu);
/*
 * Handles a report of the kernel that a packet was too big. "path" is the path
 * MTU in the report, or 0 if it contains none. Returns true if the report has
 * started a search for a smaller MTU. If the path MTU has risen, a larger
 * packet is tested.
 */
bool pmtu_path(struct pmtu *pmtu, uint32_t path, uint64_t now);
/*
 * Call this when the peer has received a test of this MTU. Returns true if that
 * ended a search.
 */
bool pmtu_acknowledged(struct pmtu *pmtu, uint32_t mtu, uint64_t now);
/* Returns true if an MTU has been found and no test is running. */
bool pmtu_is_done(const struct pmtu *pmtu);
/* Starts a test of the MTU in use, and then of a larger one. */
void pmtu_start_check(struct pmtu *pmtu, uint64_t now);
/*
 * Call this when packets as large as the current MTU get lost, but smaller ones
 * arrive. Returns true if the search for a smaller MTU has begun.
 */
bool pmtu_hole(struct pmtu *pmtu, uint64_t now);
/*
 * Returns the MTU to test now, or 0. Sets *ended to true if a search has ended
 * because its last test was not answered.
 */
uint32_t pmtu_tick(struct pmtu *pmtu, uint64_t now, bool *ended);
/*
 * Returns what to send now. An answer is overdue after "timeout" ms. As in RFC
 * 8899, a lost test alone proves nothing: a try fails only if the small control
 * probes right behind the test all arrive. Together they are as large as the
 * test, so a full queue drops one of them, too.
 */
struct pmtu_try pmtu_try(struct pmtu *pmtu, uint32_t timeout, uint64_t now);
/* Call this when the peer has received a control probe of the try "number". */
void pmtu_control_probe_arrived(
    struct pmtu *pmtu, uint16_t number, uint64_t now);

#endif
