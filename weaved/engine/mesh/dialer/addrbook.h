/*
 * The address book stores the address at which each neighbour was last
 * connected. It is kept on disk, so that a restarted host can rejoin even if
 * all its targets are gone. A host that is in the book but not in the topology
 * (an absent host) is dialled until the operator removes or evicts it.
 *
 * The address may since have been given to a host of another mesh (an
 * outsider). So such a dial accepts only a peer that is in the book or in the
 * topology.
 *
 * Only established connections create entries. Gossip does not, because a
 * member could then make all others dial any address for ever.
 *
 * One timer dials the entries round-robin, so the rate of dials does not grow
 * with the number of dead hosts. The file is text: a line with the hash of the
 * configured peers, then a line "PEER-ID ADDRESS:PORT" for each host.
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
/* The same for a host without neighbours. */
#define ADDRBOOK_STEP_ALONE 200
#define ADDRBOOK_ROUND_ALONE 4000
/* Pause after a wrong password, so that the peer does not lock us out, ms. */
#define ADDRBOOK_REFUSED 120000
/* A host that refuses us this often without showing its ID is an outsider. */
#define ADDRBOOK_REFUSALS_MAX 3

struct addrbook {
	struct addrbook_entry {
		uint64_t peer;
		struct endpoint at;
		uint64_t paused_until; /* UINT64_MAX if an outsider is there */
		/* refusals by a host that did not send its ID */
		unsigned refusals;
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
 * Adds or updates the peer's entry. Drops the entries of absent hosts at the
 * same address, because the peer has taken that address over.
 */
void addrbook_record(struct addrbook *book, uint64_t peer, struct endpoint at,
    addrbook_absent *absent, const void *arg);
/* Drops the entry of this peer, and all entries at this address. */
void addrbook_drop(struct addrbook *book, uint64_t peer, struct endpoint at);
/* These two return NULL if there is no such entry. */
const struct addrbook_entry *addrbook_find(
    const struct addrbook *book, uint64_t peer);
const struct addrbook_entry *addrbook_find_at(
    const struct addrbook *book, struct endpoint at);
/*
 * Records that a dial of this address has failed. "peer" is the ID that the
 * host there has shown, or PEERNAME_UNKNOWN.
 */
void addrbook_failed(struct addrbook *book, struct endpoint at, uint64_t peer,
    const struct reason *why, uint64_t now);
/* Ends all pauses. */
void addrbook_reset_backoff(struct addrbook *book);
/*
 * Returns the entry to dial now, or NULL. Sets *due to the time of the next
 * call.
 */
const struct addrbook_entry *addrbook_next(struct addrbook *book, bool alone,
    addrbook_absent *absent, const void *arg, uint64_t now, uint64_t *due);

/*
 * "key" is imsg_conf.peers_hash. A host that starts with other configured peers
 * may have been moved to another mesh, so it ignores the file. Bad lines are
 * skipped.
 */
void addrbook_parse(
    struct addrbook *book, const char *key, const char *text, size_t len);
void addrbook_print(const struct addrbook *book, const char *key, FILE *out);

#endif
