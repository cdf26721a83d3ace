/*
 * Declarations shared by the files of the dialer: dialer_targets.c (targets),
 * dialer_wanted.c (which addresses to dial), dialer.c (when to dial them) and
 * dialer_show.c.
 */
#ifndef ENGINE_MESH_DIALER_DIALER_INTERNAL_H
#define ENGINE_MESH_DIALER_DIALER_INTERNAL_H

#include <sys/queue.h>
#include <sys/tree.h>

#include "weaved/engine/mesh/dialer/dialer.h"
#include "weaved/engine/mesh/mesh.h"

/* ms until a look-up of a host name counts as failed */
#define DIALER_RESOLVE 15000

enum attempt_state {
	ATTEMPT_WAITING,
	ATTEMPT_DIALLING, /* dialling, or in the handshake */
	ATTEMPT_CONNECTED,
	ATTEMPT_SUSPENDED
};

/* A target (parent/resources/targets.h): an address or host name to dial. */
struct dialer_target {
	TAILQ_ENTRY(dialer_target) entry;
	uint32_t id;
	char text[CTL_TEXT_MAX];
	/* host name, or empty if "text" is an address */
	char host[CTL_TEXT_MAX];
	uint16_t port; /* port given in "text", or 0 if there is none */
	struct ipaddr addrs[MESH_TARGET_ADDRS_MAX];
	size_t naddrs;
	bool has_ipv4; /* the name has an IPv4 address, not a loopback one */
	uint64_t ipv6_at; /* its IPv6 addresses wait until this time */
	/* the operator added this target again, so dial without a pause */
	bool restart;
	bool added; /* see dialer_target_mark_added() */
	bool resolving;
	uint64_t asked_at; /* when the last look-up began */
	uint64_t usable_until; /* after this time, look up the name again */
	/*
	 * when to look up the host name next; not used once an address of the
	 * host is known
	 */
	uint64_t try_at;
	uint64_t interval;
	/*
	 * when the peer was added, or when its name could no longer be resolved
	 */
	uint64_t since;
	char error[128];
};

/* The dialling state of one address and port; see the top of dialer.c. */
struct attempt {
	RB_ENTRY(attempt) entry;
	struct endpoint at;
	enum attempt_state state;
	/*
	 * time of the next dial, see attempt_is_self(); while dialling or
	 * connected, when that dial began
	 */
	uint64_t try_at;
	uint64_t interval; /* current backoff interval, ms */
	uint32_t dial; /* id of the dial, valid while dialling or connected */
	uint64_t peer; /* the peer that last answered at this address */
	/*
	 * when to dial this address only to identify its peer, because the
	 * previous one is connected at another address; 0 for never
	 */
	uint64_t identify_at;
	uint64_t identify_wait;
	/*
	 * peer of the last established connection here, and its local address
	 */
	uint64_t established_peer;
	struct ipaddr local;
	/* accept the peer that answers, even if the topology lacks it */
	bool may_introduce;
	bool is_redial; /* dialer_redial() has caused the current dial */
	uint64_t invited_until; /* the address is wanted until this time */
	bool invites_anybody;
	/* the peer that the address book had here, or PEER_ID_UNKNOWN */
	uint64_t remembered;
	/*
	 * the dial in progress or, if there is none, the next one uses the
	 * second password
	 */
	bool second;
	uint64_t after_second_at; /* when to dial if both passwords fail */
	bool redial_pending; /* dial once, even if "wanted" is false */
	/* dialer_recall() or dialer_invite() has added it */
	bool recalled_or_invited;
	uint64_t redial_peer; /* the peer that this dial expects, if any */
	uint64_t redial_next; /* ignore dialer_redial() until this time */
	/* the peer that others reach at this address, or PEER_ID_UNKNOWN */
	uint64_t expected;
	/* how often we waited for an inbound connection from this address */
	unsigned yields;
	bool discovered; /* this address is in view->found */
	bool counts_as_seeking; /* the current dial counts towards view->seek */
	/* set by dialer_mark_wanted() if this address should be dialled */
	bool wanted;
	bool targeted; /* a target has this address */
	/*
	 * see dialer_target_mark_added(); not set by a host name, which may
	 * soon lead elsewhere
	 */
	bool added;
	bool invited; /* invited_until has not passed */
	bool not_from_dns; /* no look-up of a host name gave this address */
	/* the target whose host name resolved to this address */
	struct dialer_target *owner;
	/* when the address was added, or when its peer was last connected */
	uint64_t since;
	/* the last failure, or CAUSE_NONE if the peer was connected after it */
	struct reason reason;
	bool retrying; /* a dial has failed after "since" */
};

TAILQ_HEAD(target_list, dialer_target);
RB_HEAD(attempt_tree, attempt);

struct dialer {
	uint16_t port;
	const struct dialer_ops *ops;
	void *arg;
	struct target_list targets;
	size_t ntargets;
	struct attempt_tree attempts;
	size_t nattempts;
	size_t dialling;
	/* how many dials to discovered addresses are in progress */
	size_t seeking;
	uint32_t last_dial;
	size_t invitations; /* attempts that are "invited" */
	/* time of the last dial that attempt_await_name() has planned */
	uint64_t name_retry_at;
};

int attempt_compare(const struct attempt *a, const struct attempt *b);
RB_PROTOTYPE(attempt_tree, attempt, entry, attempt_compare)

/* Returns NULL if the dialer does not have this address. */
struct attempt *dialer_attempt_at(
    const struct dialer *dialer, struct endpoint at);
/*
 * Finds or creates the entry of this address. Returns NULL if there is no room.
 */
struct attempt *attempt_find_or_add(
    struct dialer *dialer, struct endpoint at, uint64_t now);
void attempt_drop(struct dialer *dialer, struct attempt *attempt);
/*
 * Returns true if a host with our own peer ID answered here, normally this host
 * itself. Then try_at is DIALER_NEVER.
 */
bool attempt_is_self(const struct attempt *attempt);
/* Makes the next dial due at "now", and resets the backoff. */
void attempt_restart(struct attempt *attempt, uint64_t now);
/*
 * Called when the peer of this address has lost its other connection to us.
 * Clears the time and cause of the last failure, which are stale by then.
 */
void attempt_clear_failure(struct attempt *attempt, uint64_t now);
/*
 * Returns a random time, half to one and a half intervals from now, and makes
 * the next interval longer.
 */
uint64_t dialer_back_off(uint64_t *interval, uint64_t now);

/* In dialer_wanted.c. Returns NULL if the peer is not connected. */
const struct dialer_held *dialer_connection_of_peer(
    const struct dialer_view *view, uint64_t peer);
/* Recomputes which addresses should be dialled. */
void dialer_mark_wanted(
    struct dialer *dialer, const struct dialer_view *view, uint64_t now);
/*
 * Forgets idle addresses that are not wanted. Only suspends those that a target
 * or gossip still names, because the next run would add them without a backoff.
 */
void dialer_drop_unwanted(struct dialer *dialer);

/* In dialer_targets.c. */
void dialer_targets_free(struct dialer *dialer);
/* Looks up the host name of a target, unless that is in progress. */
void dialer_lookup(
    struct dialer *dialer, struct dialer_target *target, uint64_t now);
/*
 * Looks up the names of the targets that have no address yet. Returns when
 * to call again.
 */
uint64_t dialer_lookup_unresolved(struct dialer *dialer, uint64_t now);

#endif
