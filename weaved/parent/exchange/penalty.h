/*
 * Limits how often key exchanges may begin and fail (protocol.md 4 and 8).
 *
 * An address that has failed three times has to wait, first 5 s, then twice as
 * long after each further failure, up to 10 min. All addresses together may
 * have 20 failures a second.
 *
 * An exchange is counted as failed until it succeeds, so that nobody can test a
 * guess of the password and leave before it counts. Success also clears the
 * earlier failures of the address, because a bad link may have caused them. But
 * while two passwords are accepted, an address that dials us keeps its earlier
 * failures, because it may know one password and be guessing the other. If we
 * dialled the address, success clears its earlier failures even then, because
 * it gets only one guess each time that we dial it.
 *
 * A source is known if it is a target or has authenticated recently. An unknown
 * source that dials us by IPv6 is counted by its /64, see ipaddr_limit_key().
 * Its success is recorded under its whole address, and refunds only its own
 * failure. So one host with a wrong password cannot lock out the known hosts of
 * its network, and they do not earn it new guesses.
 *
 * Each protocol version has its own struct penalty. Otherwise, a host that has
 * guessed version 2's password offline could succeed with it, and so clear the
 * failures of its guesses at version 3's password. Times are milliseconds of
 * CLOCK_MONOTONIC.
 */
#ifndef PARENT_EXCHANGE_PENALTY_H
#define PARENT_EXCHANGE_PENALTY_H

#include <stdbool.h>
#include <stdint.h>

#include "common/addr.h"

#define PENALTY_FREE 3 /* number of failures before an address has to wait */
#define PENALTY_FIRST 5000 /* first wait after too many failures, ms */
#define PENALTY_MOST 600000 /* longest time that an address has to wait, ms */
/*
 * longest time to wait, ms, for an address that has completed a key exchange in
 * the last PENALTY_KNOWN_SRC_MS ms
 */
#define PENALTY_KNOWN_SRC_MOST 60000
/* an address's failures are forgotten this many ms after the last failure */
#define PENALTY_FORGET 3600000
/*
 * how long an address counts as a known source after a successful key exchange,
 * ms
 */
#define PENALTY_KNOWN_SRC_MS 86400000
/*
 * how many key exchanges may begin in a second; at most half of them may be
 * with unknown sources
 */
#define PENALTY_STARTS 200
/*
 * how many key exchanges may fail in a second, counted over all addresses; an
 * unfinished one counts as failed
 */
#define PENALTY_RATE 20
#define PENALTY_SETS 128
#define PENALTY_WAYS 8

struct penalty {
	/*
	 * Key of the hash that chooses the set in "sources" for an address. It
	 * is secret, so that nobody can find addresses that fill one set.
	 */
	uint64_t seed;
	/*
	 * Limits the failures of all addresses together: each failure moves
	 * this time, in ms, forward. While it is too far in the future, nobody
	 * may begin a key exchange.
	 */
	uint64_t busy_until;
	/*
	 * "starts" is the number of key exchanges that have begun since the
	 * time "window_start". "unknown_src_starts" is how many of them were
	 * with unknown sources. Both are reset after a second.
	 */
	uint64_t window_start;
	uint32_t starts;
	uint32_t unknown_src_starts;
	/*
	 * how many key exchanges were refused because all addresses together
	 * had begun too many, or had failed too often
	 */
	uint64_t throttled;
	bool two_passwords; /* two passwords are accepted */
	struct penalty_source {
		struct ipaddr addr;
		bool outbound;
		uint32_t failures;
		uint64_t failed_at; /* time of the last failure */
		uint64_t previous_failed_at; /* restored by a refund */
		uint64_t succeeded_at; /* time of the last success, or 0 */
	} sources[PENALTY_SETS][PENALTY_WAYS];
};

enum penalty_verdict {
	PENALTY_NONE,
	PENALTY_SOURCE, /* this address has to wait */
	PENALTY_ALL /* all addresses have to wait */
};

void penalty_init(struct penalty *penalty, uint64_t seed);
/*
 * Returns true if addr is an unknown source: not one of our targets ("known" is
 * false), and without a successful key exchange in the last
 * PENALTY_KNOWN_SRC_MS ms. If "outbound" is true, only key exchanges for which
 * we dialled addr count, otherwise only those for which addr dialled us.
 */
bool penalty_is_unknown_src(struct penalty *penalty, struct ipaddr addr,
    bool outbound, bool known, uint64_t now);
/*
 * Returns true if one more key exchange may begin, and counts it. Returns false
 * if too many have begun in this second.
 */
bool penalty_take_start(
    struct penalty *penalty, bool unknown_src, uint64_t now);
/*
 * If the address need not wait, returns PENALTY_NONE. From then on, the key
 * exchange with this address counts as failed until it succeeds. An unknown
 * source has to wait as soon as the failures of all addresses together use up
 * half of PENALTY_RATE, or a quarter of it if that source has failed before.
 */
enum penalty_verdict penalty_charge(struct penalty *penalty, struct ipaddr addr,
    bool outbound, bool unknown_src, uint64_t now);
/*
 * Call this when a key exchange with addr has succeeded. Refunds the failure
 * that penalty_charge() counted for "charged" when the exchange began, and
 * cancels the wait that this failure started.
 */
void penalty_refund(struct penalty *penalty, struct ipaddr charged,
    struct ipaddr addr, bool outbound, uint64_t now);
/*
 * Forgets all failures, after a reload or a change of the passwords.
 * "two_passwords" says whether two passwords are accepted now.
 */
void penalty_reset(struct penalty *penalty, bool two_passwords);

#endif
