/*
 * Shared by the files of the allocator:
 *
 *   allocator.c       gossip, election and disk
 *   request.c         requests from clients of this host
 *   reclaim.c         addresses of containers that are gone
 *   conflict.c        rings that contradict ours
 *   allocator_show.c  rows for the control protocol
 */
#ifndef ENGINE_IPAM_ALLOCATOR_INTERNAL_H
#define ENGINE_IPAM_ALLOCATOR_INTERNAL_H

#include <sys/queue.h>

#include "common/log.h"
#include "weaved/engine/ipam/allocator.h"
#include "weaved/engine/ipam/paxos.h"
#include "weaved/engine/ipam/ring.h"
#include "weaved/engine/ipam/messages.h"
#include "weaved/engine/mesh/mesh.h"

/* longest message that the mesh accepts, bytes */
#define MESSAGE_MAX (10u << 20)
#define CONFLICTS_MAX 16 /* maximum number of conflicts that the status lists */
#define CONFLICT_AGE_MS 600000
/*
 * A claim fails if there is no route to the owner of the address for this long
 * (docs/protocol-weave.md 10.6).
 */
#define CLAIM_ROUTE_MS (5 * IPAM_TICK_MS)
/* time between two attempts to ask a peer to which there is no route */
#define RETRY_MS 250
/*
 * If addresses are in use on this host but belong to other peers, we ask these
 * peers for them: for at most this many addresses in one tick.
 */
#define RECLAIMS_AT_ONCE 16
#define DENIALS_MAX 64 /* maximum number of denials that are remembered */

enum request_kind {
	REQUEST_ALLOCATE,
	REQUEST_CLAIM,
	/*
	 * any other request: done at once, answered when the result is on disk
	 */
	REQUEST_OTHER
};

struct request {
	TAILQ_ENTRY(request) entry;
	enum request_kind kind;
	uint32_t id;
	char owner[OWNER_ID_MAX];
	struct subnet subnet; /* subnet to allocate from */
	uint32_t addr; /* claimed or allocated address */
	uint8_t len;
	enum ipam_asker asker;
	/*
	 * for a claim: since when there is no route to the owner of the
	 * address, or 0
	 */
	uint64_t lost;
	uint64_t deadline;
	struct reason reason; /* why the request waits */

	/* The fields below are set when the request is decided. */
	bool fresh; /* the address was free before this request got it */
	/* the answer waits until the state of this generation is on disk */
	uint64_t generation;
	uint64_t peer;
	uint32_t count;
};
TAILQ_HEAD(requests, request);

/* A message that is sent once the state that it announces is on disk. */
struct announcement {
	/*
	 * If "broadcast" is false, only this peer gets the message. If it is
	 * true, all peers get the message, and this is the peer that the
	 * message names as its sender.
	 */
	uint64_t peer;
	uint64_t generation;
	bool broadcast;
};

struct conflict {
	/* the peer that caused the conflict, or PEERNAME_UNKNOWN */
	uint64_t peer;
	/*
	 * times of the first and last occurrence, ms; last is 0 if the entry is
	 * free
	 */
	uint64_t since, last;
	uint32_t count;
	char text[CTL_CAUSE_MAX];
};

struct ipam {
	struct ipam_conf conf;
	struct ip_range universe;
	const struct ipam_ops *ops;
	void *arg;

	/* has no entries until the peers have agreed on a ring */
	struct ring ring;
	struct space space;
	/* election of the first ring, used while there is no ring */
	struct paxos paxos;
	struct owners owners;
	/* nicknames of all known peers, sorted by the field "peer" */
	struct ipam_nickname *nicknames;
	size_t nnicknames, nicknames_size;

	bool establishing; /* a ring is needed, and the election runs */
	bool left; /* ipam_reset() has given our ranges away */
	struct requests waiting;
	struct requests decided;
	size_t nrequests;
	/*
	 * Peers that had no free address in a range, since the last tick or new
	 * request. Waiting requests ask other peers.
	 */
	struct denial {
		uint64_t peer;
		struct ip_range range;
	} denials[DENIALS_MAX];
	size_t ndenials;
	uint64_t next_tick;
	uint64_t settled_at; /* when conf.settle has passed */
	/* when requests_retry() is due; UINT64_MAX if it has nothing to do */
	uint64_t retry_at;
	uint32_t reclaim; /* index of the next address for conflict_reclaim() */
	/* waiting for the list of containers that are still attached */
	bool looking;
	/* addresses are scarce, so the search is not only for disputed ones */
	bool look_all;
	/*
	 * when the next search for removed containers may start, ms; if the
	 * previous search has no result by then, we stop waiting for it
	 */
	uint64_t look_next;

	uint64_t generation; /* number of changes of IPAM's state so far */
	/*
	 * Generation of the state that is being saved (0 if none), and of the
	 * state on disk.
	 */
	uint64_t saving;
	uint64_t saved;
	/* after a failed save: time of the next attempt, ms */
	uint64_t save_next;
	char save_error[CTL_CAUSE_MAX]; /* error of the last save, or empty */
	/* the state that is on disk, encoded as gossip for other peers */
	struct gob_encoder published;
	/*
	 * the state that is being saved, encoded as gossip; other peers get it
	 * only when it is on disk
	 */
	struct gob_encoder unpublished;
	struct announcement *announcements;
	size_t nannouncements;

	struct conflict conflicts[CONFLICTS_MAX];
	struct log_limit log_bad;
	struct log_limit log_conflict;
	struct log_problem log_save;

	struct {
		uint64_t bad_messages;
		uint64_t conflicts;
		uint64_t repairs;
		uint64_t space_requests_sent;
		uint64_t space_requests_received;
		uint64_t donations;
		uint64_t denials_sent;
		uint64_t denials_received;
		uint64_t allocations;
		uint64_t claims;
		uint64_t releases;
		/* addresses reclaimed from containers that are gone */
		uint64_t reclaimed;
		uint64_t failures; /* failed requests */
		uint64_t saves;
		uint64_t save_failures;
	} counters;
};

/* allocator.c */
bool ipam_has_ring(const struct ipam *ipam);
void ipam_changed(struct ipam *ipam);
/*
 * Call this after every change. It starts to save the state. It also sends the
 * gossip and the answers that had to wait until an earlier change was on disk.
 */
void ipam_settle(struct ipam *ipam, uint64_t now);
/*
 * Copies our ranges from ipam->ring to ipam->space. Returns false if out of
 * memory.
 */
bool ipam_adopt(struct ipam *ipam);
/*
 * Call this after the ring has changed. It updates our ranges and tries waiting
 * requests again.
 */
void ipam_ring_changed(struct ipam *ipam, uint64_t now);
void ipam_establish(struct ipam *ipam, uint64_t now);
void ipam_announce(struct ipam *ipam, uint64_t peer, bool broadcast);
bool ipam_ask_space(struct ipam *ipam, uint64_t peer, struct ip_range range);
const char *ipam_nickname(const struct ipam *ipam, uint64_t peer);
/* Returns "NAME(NICKNAME)", safe to print. */
const char *ipam_peer_text(
    const struct ipam *ipam, uint64_t peer, char *buf, size_t size);
#define IPAM_PEER_TEXT 320

/* request.c */
/*
 * Returns the addresses of a subnet without the first and the last, which stand
 * for the subnet itself and for broadcasts.
 */
struct ip_range ipam_host_addresses(struct subnet subnet);
void requests_try(struct ipam *ipam, uint64_t now);
/*
 * Tries only those requests again for which there was no route to the owner of
 * the addresses, because routes often come a moment later, above all after the
 * start. Returns when to call this again.
 */
uint64_t requests_retry(struct ipam *ipam, uint64_t now);
void requests_denied(
    struct ipam *ipam, uint64_t from, struct ip_range range, uint64_t now);
void requests_saved(struct ipam *ipam);
/*
 * Fails all requests that wait for the disk, and frees the addresses that they
 * would have got.
 */
void requests_unsaved(struct ipam *ipam);
uint64_t requests_tick(struct ipam *ipam, uint64_t now);
void requests_free(struct ipam *ipam);

/* reclaim.c */
/*
 * Starts to look for addresses of containers that are gone, if there may be any
 * and the last search was some time ago. Returns true if requests should wait
 * for the result.
 */
bool reclaim_look(struct ipam *ipam, uint64_t now);
/*
 * Call this if another peer refuses us an address that is recorded here, or
 * asks for it. Starts to look whether the address is still in use, and releases
 * it if its container or port is gone.
 */
void reclaim_disputed(struct ipam *ipam, uint32_t addr, uint64_t now);

/* conflict.c */
void conflict_note(struct ipam *ipam, uint64_t peer, uint64_t now,
    const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/*
 * Records that another peer's ring, "theirs", contradicts our ring. The text
 * "why" describes the contradiction. Repairs our ring if that is safe. Returns
 * true if our ring has changed.
 */
bool conflict_repair(struct ipam *ipam, uint64_t source,
    const struct ring *theirs, const char *why, uint64_t now);
/*
 * Asks other peers for the addresses that are in use on this host but owned by
 * them, at most RECLAIMS_AT_ONCE in each call.
 */
void conflict_reclaim(struct ipam *ipam);
/*
 * Records a conflict if the owner of an address that is in use here refuses to
 * give it to us.
 */
void conflict_denied(
    struct ipam *ipam, uint64_t from, struct ip_range range, uint64_t now);

#endif
