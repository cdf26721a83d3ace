/*
 * The address book is kept on disk, so that a restarted host can rejoin even if
 * all its targets are gone. A host that is in the book but not in the topology
 * (an absent host) is dialled until it leaves, or is removed or evicted. There
 * are two kinds of entry:
 *
 *   learned  The address at which a neighbour was last connected. It may since
 *            have been given to a host of another mesh (an outsider), so a dial
 *            accepts only a peer that is in the book or in the topology.
 *   joined   An address that the operator gave to "weavectl join". No learned
 *            address replaces it. It belongs to whichever peer has last proved
 *            the password there, so that host may be reinstalled.
 *
 * Only established connections create entries. Gossip does not, because a
 * member could then make all others dial any address for ever.
 *
 * One timer dials the entries round-robin, so the rate of dials does not grow
 * with the number of dead hosts.
 *
 * The file is text: a line with the hash of the configured peers, a line
 * "PEER-ID ADDRESS:PORT" for each learned entry, the line CTL_JOINED_LINE,
 * and the joined entries in the same form. An empty book has only the hash.
 */
#ifndef ENGINE_MESH_DIALER_ADDRBOOK_H
#define ENGINE_MESH_DIALER_ADDRBOOK_H

#include <stdio.h>

#include "common/addr.h"
#include "common/cause.h"

#define ADDRBOOK_MAX 1024 /* beyond this many, the oldest entry is dropped */

/* Shortest times between two dials and between two rounds, ms. */
#define ADDRBOOK_STEP 1000
#define ADDRBOOK_ROUND 30000
/* The same for a host that is cut off; see mesh_is_cut_off(). */
#define ADDRBOOK_STEP_CUT_OFF 200
#define ADDRBOOK_ROUND_CUT_OFF 4000
/*
 * Pause after a refusal by either side, ms. It spares an outsider, and keeps a
 * member from locking us out for a wrong password.
 */
#define ADDRBOOK_REFUSED 120000

struct addrbook {
	struct addrbook_entry {
		uint64_t peer;
		struct endpoint at;
		bool joined;
		uint64_t paused_until;
		/* The last failure, and whether the peer had shown its ID. */
		enum cause cause;
		char detail[80];
		bool identified;
	} entries[ADDRBOOK_MAX]; /* the latest first */
	size_t count;
	uint64_t changes; /* grows whenever the file would change */
	size_t next; /* the entry at which the round continues */
	uint64_t round_at, dial_at; /* times of the last round and dial, or 0 */
};

/* Returns true if the peer is to be dialled, because it is unreachable. */
typedef bool addrbook_absent(const void *arg, uint64_t peer);

/*
 * Records where the peer is connected. Drops the learned entries of absent
 * hosts at the same address, because the peer has taken that address over.
 */
void addrbook_record(struct addrbook *book, uint64_t peer, struct endpoint at,
    addrbook_absent *absent, const void *arg);
/* Makes the entry at this address, if there is one, a joined entry. */
void addrbook_join(struct addrbook *book, struct endpoint at);
bool addrbook_has_joined(const struct addrbook *book, struct endpoint at);
/*
 * Records that the peer has proved the password in our dial of this address. A
 * joined entry there passes to that peer.
 */
void addrbook_answered(
    struct addrbook *book, uint64_t peer, struct endpoint at);
void addrbook_drop_peer(struct addrbook *book, uint64_t peer);
/* Drops the learned entries at this address, or with "all" any entry. */
void addrbook_drop_address(struct addrbook *book, struct endpoint at, bool all);
/* These two return the latest such entry, or NULL. */
const struct addrbook_entry *addrbook_find(
    const struct addrbook *book, uint64_t peer);
const struct addrbook_entry *addrbook_find_at(
    const struct addrbook *book, struct endpoint at);
/*
 * Records that a dial of this address has failed. "peer" is the ID that the
 * host there has shown, or PEER_ID_UNKNOWN.
 */
void addrbook_failed(struct addrbook *book, struct endpoint at, uint64_t peer,
    const struct reason *why, uint64_t now);
/* Ends all pauses. */
void addrbook_reset_backoff(struct addrbook *book);
/*
 * Returns the entry to dial now, or NULL. Sets *due to the time of the next
 * call. Without "discovery", returns only joined entries.
 */
const struct addrbook_entry *addrbook_next(struct addrbook *book, bool cut_off,
    bool discovery, addrbook_absent *absent, const void *arg, uint64_t now,
    uint64_t *due);

/*
 * "key" is imsg_conf.peers_hash. A host that starts with other configured peers
 * may have been moved to another mesh or network, so it ignores the file. Bad
 * lines are skipped.
 */
void addrbook_parse(
    struct addrbook *book, const char *key, const char *text, size_t len);
void addrbook_print(const struct addrbook *book, const char *key, FILE *out);

#endif
