/*
 * The dialer (protocol-weave.md 6) decides which addresses to
 * dial, and when.
 *
 * The mesh tells the dialer the targets (weaved/parent/resources/targets.h),
 * the existing connections and the addresses that the topology suggests. The
 * mesh dials when the dialer asks it to. All times are in ms of a monotonic
 * clock.
 */
#ifndef ENGINE_MESH_DIALER_DIALER_H
#define ENGINE_MESH_DIALER_DIALER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/addr.h"
#include "common/cause.h"
#include "common/ctl.h"

#define DIALER_BACKOFF_FIRST 2000 /* first retry interval, ms */
/*
 * First retry interval of a peer that was connected, ms. It is short, because
 * the peer may only be restarting. If the peer does not know our address, it
 * cannot dial us, so only we can restore the connection.
 */
#define DIALER_BACKOFF_RECONNECT 100
/* longest retry interval, ms */
#define DIALER_BACKOFF_MAX 360000
/* longest retry interval after dialer_recall(), ms */
#define DIALER_BACKOFF_RECALLED 30000
/*
 * Longest backoff of a host that is cut off, whose uplink may come up at any
 * time, ms: DIALER_CUT_OFF, or DIALER_CUT_OFF_EACH for each target if that is
 * more.
 */
#define DIALER_CUT_OFF 4000
#define DIALER_CUT_OFF_EACH 100
/* the ids of the dialer's own dials are lower than this */
#define DIALER_IDS 0x80000000u
/*
 * If a connection ends that lasted longer than this many ms, retries start with
 * the first interval again.
 */
#define DIALER_RESET_AFTER 60000
/*
 * If the peer that last answered at a target's address is now connected from
 * another address, we dial the target's address only now and then, to find out
 * which peer has it now. These are the first and the longest wait before such a
 * dial, ms.
 */
#define DIALER_IDENTIFY_FIRST 300000
#define DIALER_IDENTIFY_LARGEST 3600000
/*
 * If a host is connecting to us from an address that we want to dial, we put
 * off our dial by DIALER_YIELD ms, at most DIALER_YIELDS_MAX times.
 */
#define DIALER_YIELD 250
#define DIALER_YIELDS_MAX 4
/*
 * Newly discovered addresses are dialled in groups: every DIALER_GROUP ms, we
 * dial all those whose wait is over.
 */
#define DIALER_GROUP 50
/*
 * ms by which a peer's IPv6 addresses are dialled later than its IPv4 ones,
 * which have the larger MTU and the fast path
 */
#define DIALER_IPV6_WAIT 300
/*
 * If no UDP came on a connection, its address waits this many ms longer, so
 * that the other family gets a chance.
 */
#define DIALER_NO_UDP_WAIT 1000
/*
 * While another host has our name, we dial the peers that refused us in turn,
 * with one to two times this many ms between two dials.
 */
#define DIALER_NAME_WAIT 1000
#define DIALER_DIALS_MAX 64 /* maximum number of simultaneous dials */
/* maximum number of addresses that the dialer knows */
#define DIALER_ADDRS_MAX 4096
/*
 * once the dialer knows this many addresses, it adds a discovered address only
 * in place of another one
 */
#define DIALER_FOUND_MAX 2048
#define DIALER_NEVER UINT64_MAX

struct dialer;

struct dialer_ops {
	void (*dial)(
	    void *arg, uint32_t dial, struct endpoint to, bool targeted);
	void (*resolve)(void *arg, uint32_t id, const char *host);
	/*
	 * Called when a target cannot be dialled, because the connection
	 * limit is reached.
	 */
	void (*full)(void *arg, uint64_t now);
};

/* An existing connection, in any state. */
struct dialer_held {
	struct endpoint remote;
	bool outbound;
	/*
	 * name of the peer, or PEER_ID_UNKNOWN until its features have arrived
	 */
	uint64_t peer;
	struct ipaddr local; /* unset until the connection is established */
};

/* the value of "wait" for an address that is not to be dialled */
#define DIALER_IDLE UINT32_MAX

/* An address at which others reach a peer, so we may reach it there too. */
struct dialer_found {
	struct endpoint at;
	uint64_t peer; /* or PEER_ID_UNKNOWN */
	/*
	 * ms to wait before the first dial. DIALER_IDLE means that we have
	 * enough connections: the address is then not dialled, even if it
	 * belongs to a target.
	 */
	uint32_t wait;
};

/* The input of dialer_run(). The caller owns the arrays. */
struct dialer_view {
	const struct dialer_held *held;
	size_t nheld;
	const struct dialer_found *found;
	size_t nfound;
	/*
	 * how many of the addresses in "found" may be dialled at a time; an
	 * address counts even if it also belongs to a target
	 */
	size_t seek;
	uint32_t limit; /* maximum number of connections, or 0 for no limit */
	bool full; /* the number of connections has reached the limit */
	/*
	 * a target may be dialled although the limit is reached, because
	 * we can give up another connection for it
	 */
	bool may_shed;
	bool cut_off; /* see mesh_is_cut_off() */
};

/* An address that has no connection, as dialer_show() reports it. */
struct dialer_row {
	char address[CTL_TEXT_MAX];
	uint32_t state; /* enum ctl_connection_state */
	bool targeted;
	bool added; /* see dialer_target_mark_added() */
	uint32_t age; /* how long the address has been in this state, seconds */
	uint32_t retry_in; /* seconds until the next dial, or CTL_NEVER */
	/* the peer that last answered at this address, or PEER_ID_UNKNOWN */
	uint64_t peer;
	/* the peer that others reach at this address, or PEER_ID_UNKNOWN */
	uint64_t expected;
	const struct reason *reason;
};

typedef void (*dialer_emit)(void *arg, const struct dialer_row *row);

/*
 * "port" is the port on which this host listens. Peers for which no port is
 * given are assumed to listen on the same one. Returns NULL if there is no
 * memory.
 */
struct dialer *dialer_new(
    uint16_t port, const struct dialer_ops *ops, void *arg);
void dialer_free(struct dialer *dialer);

/*
 * Adds a target. "id" is its number, and "text" its
 * address: "a.b.c.d", "a.b.c.d:port", "host" or "host:port". A target that has
 * this id already is replaced, and dialled again without a pause. Returns -1 if
 * there are too many targets or "text" is malformed.
 */
int dialer_target_add(
    struct dialer *dialer, uint32_t id, const char *text, uint64_t now);
void dialer_target_remove(struct dialer *dialer, uint32_t id);
/*
 * Marks a target that only "weavectl peer add" has named, so that "peer forget"
 * can remove it permanently.
 */
void dialer_target_mark_added(struct dialer *dialer, uint32_t id);
bool dialer_target_is_added(const struct dialer *dialer, uint32_t id);
/*
 * Writes the ids of up to "max" targets at which this peer answered last. If no
 * peer has answered at a target, it counts if it has the address "at", or that
 * of dialer_remember(). A target that is connected at one of its addresses
 * never counts.
 */
void dialer_targets_of(const struct dialer *dialer, uint64_t peer,
    struct endpoint at, uint32_t *ids, size_t max);
/*
 * Records which peer had this address, for dialer_targets_of(). Call this when
 * the address book drops the peer.
 */
void dialer_remember(struct dialer *dialer, struct endpoint at, uint64_t peer);
/* Gets the i-th address of a target. Returns false after the last one. */
bool dialer_target_address(
    const struct dialer *dialer, uint32_t id, size_t i, struct endpoint *at);
size_t dialer_target_count(const struct dialer *dialer);
/*
 * Returns the number of targets that are no longer dialled, because all of
 * their addresses turned out to be this host's.
 */
size_t dialer_count_self_targets(const struct dialer *dialer);
/*
 * Returns the text of the target with this index, or NULL after the last one.
 */
const char *dialer_target_text(const struct dialer *dialer, size_t index);
/*
 * Delivers the addresses that the dialer requested with ops->resolve. If the
 * lookup failed, "error" says why; otherwise it is NULL.
 */
void dialer_resolved(struct dialer *dialer, uint32_t id,
    const struct ipaddr *addrs, size_t naddrs, const char *error, uint64_t now);
/*
 * Dials an address after "wait" ms, unless "peer" is given (not
 * PEER_ID_UNKNOWN) and is connected by then. If nobody answers, the dialer
 * forgets the address, or tries again soon if the address belongs to a target
 * or was discovered.
 */
void dialer_redial(struct dialer *dialer, struct endpoint at, uint64_t peer,
    uint32_t wait, uint64_t now);

/*
 * Like dialer_redial(), for an absent host of the address book. Such a host may
 * have been down for a long time, so dialer_show() omits the dial. If the
 * dialer already has the address, and nobody has answered there, this only
 * shortens its backoff.
 */
void dialer_recall(
    struct dialer *dialer, struct endpoint at, uint64_t peer, uint64_t now);
/* Returns true if only dialer_recall() wants this address. */
bool dialer_is_recalling(const struct dialer *dialer, struct endpoint at);
/*
 * Dials an address like a target, but only for CTL_INVITE_MS or until it is
 * connected. If "anybody" is true, any peer that answers is accepted.
 */
void dialer_invite(
    struct dialer *dialer, struct endpoint at, bool anybody, uint64_t now);
bool dialer_is_inviting(const struct dialer *dialer);
bool dialer_invites_anybody(const struct dialer *dialer, struct endpoint at);

/* Resets the backoff of all failed dials and look-ups. */
void dialer_retry_all(struct dialer *dialer, uint64_t now);
/* Resets the backoff of targets at whose address nobody has answered. */
void dialer_retry_unanswered(struct dialer *dialer, uint64_t now);

/*
 * Finds the address of a dial in progress. Returns false if there is no such
 * dial.
 */
bool dialer_address(
    const struct dialer *dialer, uint32_t dial, struct endpoint *at);
/*
 * Returns true if this peer, which has answered the dial, is to be accepted
 * even if we do not know it. At a target's address, any peer is accepted. A
 * redial that names a peer accepts only that peer.
 */
bool dialer_may_introduce(
    const struct dialer *dialer, uint32_t dial, uint64_t peer);
/*
 * Call this when the peer has answered at the dialled address. The address is
 * not dialled again while the peer is connected, with one exception: if the
 * peer is now connected at another address, we sometimes dial the address to
 * see which peer has it now.
 */
void dialer_peer_answered(struct dialer *dialer, uint32_t dial, uint64_t peer);
/*
 * Returns true if we are dialling this address only to see which peer has it
 * now, because the peer that last answered there is connected at another
 * address. The dial must not disturb that connection.
 */
bool dialer_is_identifying(const struct dialer *dialer, struct endpoint at);
/*
 * Call this when the connection made for this dial was added to our topology
 * record.
 */
void dialer_connected(struct dialer *dialer, uint32_t dial);
/*
 * Call this when the dial has failed or its connection has ended. If "never" is
 * true, the address is not tried again.
 */
void dialer_ended(struct dialer *dialer, uint32_t dial,
    const struct reason *reason, bool never, uint64_t now);

/*
 * If there is a second password, call this when the connection ended because
 * the password did not match. Dials again at once with the second password,
 * unless this dial used it already.
 */
void dialer_refused(struct dialer *dialer, uint32_t dial,
    const struct reason *reason, uint64_t now);
/*
 * Call this when the connection ended before this dial's password was checked.
 * The next dial uses that password again.
 */
void dialer_defer(struct dialer *dialer, uint32_t dial,
    const struct reason *reason, uint64_t now);
/* Returns true if this dial must use the second password. */
bool dialer_is_second(const struct dialer *dialer, uint32_t dial);
/* Returns true if we dial this address, or would if it were not connected. */
bool dialer_knows(const struct dialer *dialer, struct ipaddr addr);

/*
 * Dials what is due. Returns when to call again, or DIALER_NEVER if there is
 * nothing to do until something changes.
 */
uint64_t dialer_run(
    struct dialer *dialer, const struct dialer_view *view, uint64_t now);
/*
 * Returns true if this address belongs to a peer that was added with
 * dialer_target_add().
 */
bool dialer_is_target(const struct dialer *dialer, struct endpoint at);
/*
 * Returns the local address that we used towards a target at which this peer
 * answered, or an unset address.
 */
struct ipaddr dialer_local_address(struct dialer *dialer, uint64_t peer);
/* Returns true if a dial has failed since dialer_since(). */
bool dialer_is_retrying(const struct dialer *dialer, struct endpoint at);
/* Returns when the address was added or last connected, or 0 if unknown. */
uint64_t dialer_since(const struct dialer *dialer, struct endpoint at);
void dialer_show(
    const struct dialer *dialer, dialer_emit emit, void *arg, uint64_t now);

#endif
