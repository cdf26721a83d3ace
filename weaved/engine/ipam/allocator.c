/*
 * The core of IPAM (allocator.h): restores the saved state, elects the first
 * ring, and merges the state that peers gossip. allocator_internal.h lists the
 * other files.
 *
 * A host gets its ring in one of these ways:
 *
 *   from disk        load(). The ring may be outdated, so the host then waits
 *                    for a peer's ring; see ipam_wait_cause().
 *   from a peer      merge_state()
 *   from the seeds   with IPAM_INIT_SEED, ipam_new() divides the range among
 *                    the configured peers
 *   by election      with IPAM_INIT_CONSENSUS, ipam_establish() starts Paxos
 *                    once a ring is needed, and create_agreed_ring() divides
 *                    the range among the elected peers
 *   by host-ranges   ipam_assign(); that ring is not shared
 *
 * An observer (IPAM_INIT_OBSERVER) does not vote, and waits for a peer's ring.
 * A host that has lost its copy of a shared ring becomes an observer.
 *
 * ipam->universe is the whole range, and ipam->space is our part of it.
 * ipam->owners has the containers that use addresses on this host, whereas
 * ipam->owning lists the peers that own parts of the ring.
 */
#include <sys/param.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/docker.h"
#include "common/log.h"
#include "common/vis.h"
#include "weaved/engine/ipam/allocator_internal.h"
#include "common/array.h"
#include "weaved/engine/ipam/store.h"

static bool adopt_store(struct ipam *, struct store *);
static void load(struct ipam *, const uint8_t *, size_t, const char **);
static void propose(struct ipam *, uint64_t);
static void create_agreed_ring(struct ipam *, uint64_t);
static void create_ring(struct ipam *, const uint64_t *, size_t, uint64_t);
static void set_nickname(struct ipam *, uint64_t, const char *);
static bool merge_state(
    struct ipam *, uint64_t, const struct ipam_state *, uint64_t);
static void receive_paxos(struct ipam *, const struct paxos_table *, uint64_t);

bool
ipam_has_ring(const struct ipam *ipam)
{
	return ipam->ring.nentries > 0;
}

uint64_t
ipam_owner(const struct ipam *ipam, uint32_t addr)
{
	return ring_owner(&ipam->ring, addr);
}

/* Initialises the timers and the empty tables. */
static void
init_empty(struct ipam *ipam, const struct ipam_conf *conf, uint64_t now)
{
	ipam->universe.start = conf->range.addr;
	ipam->universe.end =
	    conf->range.addr + (UINT32_C(1) << (32 - conf->range.len));
	ipam->next_tick = now + IPAM_TICK_MS;
	ipam->retry_at = ipam->reclaim_at = UINT64_MAX;
	ipam->started = now;
	ring_init(&ipam->ring, ipam->universe, conf->name);
	space_init(&ipam->space);
	paxos_init(&ipam->paxos, conf->name, conf->uid);
	owners_init(&ipam->owners);
	TAILQ_INIT(&ipam->waiting);
	TAILQ_INIT(&ipam->decided);
	gob_encode_init(&ipam->published, MESSAGE_MAX);
	gob_encode_init(&ipam->unpublished, MESSAGE_MAX);
}

/* Returns true if a damaged file has cost us a ring that peers may share. */
static bool
has_lost_shared_ring(const struct ipam *ipam)
{
	return ipam->conf.damaged && !ipam_has_ring(ipam) &&
	    (ipam->conf.had_peers || ipam->conf.nseeds > 1);
}

struct ipam *
ipam_new(const struct ipam_conf *conf, const struct ipam_ops *ops, void *arg,
    const uint8_t *stored, size_t len, const char **damaged, uint64_t now)
{
	struct ipam *ipam = calloc(1, sizeof(*ipam));

	*damaged = NULL;
	if (ipam == NULL)
		return NULL;
	ipam->conf = *conf;
	ipam->ops = ops;
	ipam->arg = arg;
	init_empty(ipam, conf, now);
	if (len > 0)
		load(ipam, stored, len, damaged);
	if (*damaged != NULL)
		ipam->conf.damaged = true;
	if (!ipam_has_ring(ipam))
		ipam->conf.restored = false;
	if (has_lost_shared_ring(ipam))
		ipam->lost = true;
	/* We must get a lost ring from the peers, and not elect a new one. */
	if (ipam->lost)
		ipam->conf.init = IPAM_INIT_OBSERVER;
	ipam->owning = ring_owners(&ipam->ring, &ipam->nowning);
	ports_start(ipam, now);
	set_nickname(ipam, conf->name, conf->nickname);
	ipam->synced = conf->host_ranges;
	if (!ipam_publish_first(ipam) ||
	    (conf->host_ranges && !ipam_assign(ipam, NULL, 0, now))) {
		ipam_free(ipam);
		return NULL;
	}
	if (!ipam_has_ring(ipam) && ipam->conf.init == IPAM_INIT_SEED)
		create_ring(ipam, conf->seeds, conf->nseeds, now);
	return ipam;
}

void
ipam_free(struct ipam *ipam)
{
	if (ipam == NULL)
		return;
	requests_free(ipam);
	ring_free(&ipam->ring);
	space_free(&ipam->space);
	ring_free(&ipam->split_brain.ring);
	free(ipam->owning);
	paxos_free(&ipam->paxos);
	owners_free(&ipam->owners);
	gob_encode_free(&ipam->published);
	gob_encode_free(&ipam->unpublished);
	free(ipam->nicknames);
	free(ipam->announcements);
	free(ipam);
}

/* Returns true if a peer other than ring->peer owns a part of the ring. */
static bool
is_shared(const struct ring *ring)
{
	for (size_t i = 0; i < ring->nentries; i++)
		if (ring->entries[i].peer != ring->peer)
			return true;
	return false;
}

bool
ipam_knows_of_peers(const struct ipam *ipam)
{
	return ipam->conf.had_peers || ipam->nnicknames > 1 ||
	    is_shared(&ipam->ring) || ipam->ops->targets(ipam->arg) > 0;
}

/*
 * Returns true if peers may have a newer ring than ours. A host with a damaged
 * state file must assume so, because it may not know whether it had peers.
 */
static bool
may_share_ring(const struct ipam *ipam)
{
	if (ipam->conf.damaged)
		return true;
	return ipam_has_ring(ipam) ? ipam_knows_of_peers(ipam)
				   : ipam->conf.had_peers;
}

/*
 * Returns why we still wait for a peer's ring after the start, or CAUSE_NONE.
 * There is no wait once such a ring has come, or if no peer can have a newer
 * one. Otherwise the first of these applies:
 *
 *   CAUSE_IPAM_SHUT_OUT   a peer runs, but refuses our password
 *   CAUSE_IPAM_LISTENING  the time conf.listen has not passed yet
 *   CAUSE_IPAM_RESTORED   our ring is from a backup, and we know of other hosts
 */
enum cause
ipam_wait_cause(const struct ipam *ipam, uint64_t now)
{
	if (ipam->synced || !may_share_ring(ipam))
		return CAUSE_NONE;
	if (ipam->refused)
		return CAUSE_IPAM_SHUT_OUT;
	if (now < ipam->started + ipam->conf.listen)
		return CAUSE_IPAM_LISTENING;
	if (ipam->conf.restored && (is_shared(&ipam->ring) || ipam->remembers))
		return CAUSE_IPAM_RESTORED;
	return CAUSE_NONE;
}

bool
ipam_awaits_ring(const struct ipam *ipam, uint64_t now)
{
	return ipam_wait_cause(ipam, now) != CAUSE_NONE;
}

void
ipam_set_remembers(struct ipam *ipam, bool remembers)
{
	ipam->remembers = remembers;
}

bool
ipam_is_synced(const struct ipam *ipam)
{
	return ipam->synced;
}

void
ipam_set_refused(struct ipam *ipam, bool refused)
{
	ipam->refused = refused;
}

/* Ends the wait for a peer's ring that follows the start of the daemon. */
static void
end_ring_wait(struct ipam *ipam, uint64_t now)
{
	if (ipam_awaits_ring(ipam, now))
		ipam->next_tick = ipam->hold_until = now + ipam->conf.hold_time;
	/*
	 * Rewrite the file, so that the next start does not treat it as a
	 * backup.
	 */
	if (ipam->conf.restored && !ipam->synced)
		ipam_changed(ipam);
	ipam->synced = true;
}

/*
 * Decodes the saved state, and uses it if it is of this peer and this range.
 * Sets *damaged to the reason if the state is unusable, and not merely
 * obsolete. conf.damaged is about the file of an earlier run; it is cleared if
 * this file has our ring, or shows that the range has changed.
 */
static void
load(struct ipam *ipam, const uint8_t *data, size_t len, const char **damaged)
{
	struct store store;

	if ((*damaged = store_decode(&store, data, len)) != NULL)
		return;
	if (store.range.start != ipam->universe.start ||
	    store.range.end != ipam->universe.end) {
		log_warn(
		    "IPAM: ignoring the saved state, because it belongs to "
		    "another ipalloc-range");
		ipam->conf.damaged = false;
	} else if (store.name == ipam->conf.name) {
		if (!adopt_store(ipam, &store))
			*damaged =
			    "it belongs to another peer or range of addresses";
		else if (ipam_has_ring(ipam))
			ipam->conf.damaged = false;
	} else if (is_shared(&store.state.ring)) {
		/* We may have lost the file that stores our peer ID. */
		*damaged = "it belongs to another peer name";
		ipam->lost = true;
	} else
		log_warn(
		    "IPAM: ignoring the saved state, because it belongs to "
		    "another peer name");
	store_free(&store);
}

void
ipam_forget(struct ipam *ipam, struct owner *owner)
{
	char id[OWNER_ID_MAX];
	uint32_t addr = owner->addr;

	strlcpy(id, owner->id, sizeof(id));
	owners_remove(&ipam->owners, owner);
	if (owners_find_addr(&ipam->owners, addr) == NULL)
		space_release(&ipam->space, addr, id);
	ipam_changed(ipam);
}

void
ipam_set_holder(
    struct ipam *ipam, const struct ctl_holder *holder, uint64_t now)
{
	const struct owner *owner =
	    owners_find_addr(&ipam->owners, holder->addr);

	if (owner != NULL && docker_is_owner(owner->id) &&
	    released_set_holder(&ipam->space.released, holder))
		ipam_changed(ipam);
	ipam_commit(ipam, now);
}

void
ipam_set_alone(struct ipam *ipam, const struct ctl_alone *alone, uint64_t now)
{
	if (released_set_alone(&ipam->space.released, alone))
		ipam_changed(ipam);
	ipam_commit(ipam, now);
}

/*
 * "store" has what was read from disk. Moves its tables to "ipam". Returns
 * false if the ring in "store" does not cover exactly our range of addresses or
 * belongs to another peer, or if there is no memory.
 */
static bool
adopt_store(struct ipam *ipam, struct store *store)
{
	struct ipam_state *state = &store->state;
	const bool has_ring = state->has_ring && state->ring.nentries > 0;

	if (has_ring &&
	    (state->ring.start != ipam->universe.start ||
		state->ring.end != ipam->universe.end ||
		state->ring.peer != ipam->conf.name))
		return false;
	ipam->nicknames = state->nicknames;
	ipam->nnicknames = state->nnicknames;
	ipam->nicknames_size = state->nicknames_size;
	state->nicknames = NULL;
	owners_free(&ipam->owners);
	ipam->owners = store->owners;
	owners_init(&store->owners);
	ipam->space.fixed = store->space.fixed;
	ipam->space.released = store->space.released;
	space_init(&store->space);
	if (has_ring) {
		ring_free(&ipam->ring);
		ipam->ring = state->ring;
		memset(&state->ring, 0, sizeof(state->ring));
		return ipam_sync_space(ipam);
	}
	/*
	 * Keep the UID, because the promises that we made under it in the
	 * election still hold.
	 */
	ipam->paxos.self.uid = store->uid;
	ipam->paxos.known = state->paxos;
	memset(&state->paxos, 0, sizeof(state->paxos));
	return true;
}

const char *
ipam_nickname(const struct ipam *ipam, uint64_t peer)
{
	size_t i =
	    ARRAY_LOWER_BOUND_BY(ipam->nicknames, ipam->nnicknames, peer, peer);

	return i < ipam->nnicknames && ipam->nicknames[i].peer == peer
	    ? ipam->nicknames[i].text
	    : "";
}

const char *
ipam_peer_text(const struct ipam *ipam, uint64_t peer, char *buf, size_t size)
{
	char name[PEERNAME_STRLEN], nickname[NICKNAME_MAX];

	encode_text(nickname, sizeof(nickname), ipam_nickname(ipam, peer),
	    VIS_CSTYLE | VIS_NL | VIS_TAB);
	snprintf(buf, size, "%s(%s)", peername_format(peer, name), nickname);
	return buf;
}

/* Records a peer's nickname. If the table is full, new peers are ignored. */
static void
set_nickname(struct ipam *ipam, uint64_t peer, const char *text)
{
	size_t i =
	    ARRAY_LOWER_BOUND_BY(ipam->nicknames, ipam->nnicknames, peer, peer);
	struct ipam_nickname *nicknames;

	if (i == ipam->nnicknames || ipam->nicknames[i].peer != peer) {
		if (!ARRAY_RESERVE(ipam->nicknames, ipam->nicknames_size,
			ipam->nnicknames + 1, MESH_PEERS_MAX))
			return;
		nicknames = ipam->nicknames;
		memmove(nicknames + i + 1, nicknames + i,
		    (ipam->nnicknames++ - i) * sizeof(*nicknames));
		memset(&nicknames[i], 0, sizeof(nicknames[i]));
		nicknames[i].peer = peer;
	}
	strlcpy(ipam->nicknames[i].text, text, sizeof(ipam->nicknames[i].text));
}

void
ipam_set_members(struct ipam *ipam, uint32_t nodes, uint64_t now)
{
	const bool shrunk = nodes != 0 && nodes < ipam->conf.nodes;

	ipam->conf.await = false;
	if (ipam->conf.nodes == 0 || shrunk)
		ipam->conf.nodes = nodes;
	/*
	 * The only node of a cluster has no peer from which it could recover
	 * the ring.
	 */
	if (ipam->lost && nodes == 1 && ipam->conf.nseeds == 0) {
		ipam->lost = false;
		ipam->conf.init = IPAM_INIT_CONSENSUS;
	}
	if (shrunk && ipam->establishing && !ipam_has_ring(ipam)) {
		ipam->establishing = false;
		ipam_establish(ipam, now);
	}
	requests_try(ipam, now);
	ipam_commit(ipam, now);
}

void
ipam_set_nickname(struct ipam *ipam, const char *nickname, uint64_t now)
{
	if (strcmp(ipam->conf.nickname, nickname) == 0)
		return;
	strlcpy(ipam->conf.nickname, nickname, sizeof(ipam->conf.nickname));
	set_nickname(ipam, ipam->conf.name, nickname);
	ipam_changed(ipam);
	ipam_commit(ipam, now);
}

static int
name_compare(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/* Returns true if the peer is among the n sorted names. */
static bool
is_listed(const uint64_t *names, size_t n, uint64_t peer)
{
	return bsearch(&peer, names, n, sizeof(peer), name_compare) != NULL;
}

static bool
is_other_peer(const struct ipam *ipam, uint64_t peer)
{
	return peer != PEERNAME_UNKNOWN && peer != ipam->conf.name;
}

/*
 * Removes the nicknames of peers that own nothing and have left the topology.
 */
static void
prune_nicknames(struct ipam *ipam)
{
	size_t kept = 0, n;
	uint64_t *owning = ring_owners(&ipam->ring, &n);

	if (owning == NULL)
		return;
	for (size_t i = 0; i < ipam->nnicknames; i++) {
		uint64_t peer = ipam->nicknames[i].peer;

		if (peer == ipam->conf.name ||
		    ipam->ops->known(ipam->arg, peer) ||
		    is_listed(owning, n, peer))
			ipam->nicknames[kept++] = ipam->nicknames[i];
	}
	ipam->nnicknames = kept;
	free(owning);
}

void
ipam_peer_gone(struct ipam *ipam, uint64_t peer)
{
	size_t i =
	    ARRAY_LOWER_BOUND_BY(ipam->nicknames, ipam->nnicknames, peer, peer);

	if (ring_count_owned(&ipam->ring, peer) > 0) {
		/*
		 * Reset the baseline, so that the peer's return ends the
		 * warning about a failed allocation (requests_would_fail()).
		 */
		ipam->failed.reachable = 0;
		return;
	}
	if (i == ipam->nnicknames || ipam->nicknames[i].peer != peer ||
	    peer == ipam->conf.name)
		return;
	ipam->nnicknames--;
	memmove(ipam->nicknames + i, ipam->nicknames + i + 1,
	    (ipam->nnicknames - i) * sizeof(*ipam->nicknames));
}

/*
 * Calls ops->removed for absent peers that have lost all their ranges, which
 * only rmpeer and reset cause. Every host detects this from the ring, even one
 * that was offline at the time.
 */
void
ipam_report_removed(struct ipam *ipam)
{
	size_t n;
	uint64_t *owning = ring_owners(&ipam->ring, &n);

	if (owning == NULL)
		return;
	for (size_t i = 0; i < ipam->nowning; i++) {
		uint64_t peer = ipam->owning[i];

		if (is_other_peer(ipam, peer) && !is_listed(owning, n, peer) &&
		    !ipam->ops->known(ipam->arg, peer))
			ipam->ops->removed(ipam->arg, peer);
	}
	free(ipam->owning);
	ipam->owning = owning;
	ipam->nowning = n;
}

bool
ipam_sync_space(struct ipam *ipam)
{
	size_t max = ipam->ring.nentries + 1;
	struct ip_range *ranges = calloc(max, sizeof(*ranges));
	struct owner *owner;
	size_t n;
	bool ok;

	if (ranges == NULL)
		return false;
	n = ring_owned(&ipam->ring, ipam->conf.name, ranges, max);
	ok = space_set_owned(&ipam->space, ranges, n);
	free(ranges);
	for (owner = owners_first(&ipam->owners, NULL); ok && owner != NULL;
	    owner = owners_next(owner, NULL))
		space_claim(&ipam->space, owner->addr);
	return ok;
}

void
ipam_ring_changed(struct ipam *ipam, uint64_t now)
{
	/*
	 * If other hosts took part in the election, this is the first ring,
	 * because the votes are freed below. Tick immediately to claim what we
	 * use, and give the peers time to do the same.
	 */
	if (ipam->paxos.known.n > 1 && ipam->conf.hold_time > 0) {
		ipam->next_tick = now;
		ipam->hold_until = now + ipam->conf.hold_time;
	}
	ipam->establishing = ipam->lost = false;
	ipam->changed_at = now;
	paxos_free(&ipam->paxos);
	paxos_init(&ipam->paxos, ipam->conf.name, ipam->paxos.self.uid);
	if (!ipam_sync_space(ipam))
		log_error("IPAM: no memory for the addresses of this host");
	prune_nicknames(ipam);
	ipam_changed(ipam);
	conflict_reclaim_new(ipam, now);
	requests_try(ipam, now);
}

/*
 * Starts the election of the first ring, because a client or a peer needs a
 * ring (protocol-weave.md 10.4).
 */
void
ipam_establish(struct ipam *ipam, uint64_t now)
{
	uint32_t members = ipam->conf.count;

	if (ipam_has_ring(ipam) || ipam->establishing || ipam->left ||
	    ipam_awaits_ring(ipam, now))
		return;
	ipam->establishing = true;
	if (members == 0)
		members = ipam->conf.nodes;
	if (members == 0)
		members = ipam->ops->targets(ipam->arg) + 1;
	/* The mesh of a host that has lost its state has a ring already. */
	if (ipam->conf.lost && ipam->conf.count == 0)
		members = MAX(members, 2);
	ipam->paxos.quorum = paxos_quorum(members);
	if (ipam->conf.init == IPAM_INIT_CONSENSUS)
		log_info("IPAM: dividing the addresses among the peers; %zu "
			 "peers must agree",
		    ipam->paxos.quorum);
	propose(ipam, now);
}

/*
 * Starts a new round of the election, and broadcasts our state. An observer
 * only broadcasts, which makes the voting peers start the election.
 */
static void
propose(struct ipam *ipam, uint64_t now)
{
	if (ipam->conf.init != IPAM_INIT_OBSERVER) {
		if (paxos_propose(&ipam->paxos) == -1) {
			log_rarely(LOGLEVEL_ERROR,
			    "IPAM: cannot divide the addresses: too many peers "
			    "take part");
			return;
		}
		ipam_changed(ipam);
		create_agreed_ring(ipam, now);
	}
	ipam_announce(ipam, ipam->conf.name, true);
}

/* Creates the first ring if the election has reached consensus. */
static void
create_agreed_ring(struct ipam *ipam, uint64_t now)
{
	const struct paxos_claims *claims = paxos_consensus(&ipam->paxos);
	uint64_t *peers;

	if (claims == NULL || claims->nvalue == 0)
		return;
	if ((peers = calloc(claims->nvalue, sizeof(*peers))) == NULL)
		return;
	memcpy(peers, claims->value, claims->nvalue * sizeof(*peers));
	create_ring(ipam, peers, claims->nvalue, now);
	free(peers);
}

static void
create_ring(struct ipam *ipam, const uint64_t *peers, size_t n, uint64_t now)
{
	const char *error = ring_divide(&ipam->ring, peers, n);

	if (error != NULL) {
		log_error("IPAM: cannot divide the addresses among the peers: "
			  "%s",
		    error);
		return;
	}
	log_info("IPAM: divided the addresses among %zu peers", n);
	ipam_ring_changed(ipam, now);
	ipam_announce(ipam, ipam->conf.name, true);
}

static void
bad_message(struct ipam *ipam, uint64_t source, const char *why, uint64_t now)
{
	char name[PEERNAME_STRLEN];
	uint32_t suppressed;

	ipam->counters.bad_messages++;
	if (log_limit_pass(&ipam->log_bad, now, &suppressed))
		log_warn("IPAM: ignored an invalid message from %s: %s (%u "
			 "similar lines left out)",
		    source == PEERNAME_UNKNOWN ? "a connected peer"
					       : peername_format(source, name),
		    why, suppressed);
}

void
ipam_receive(struct ipam *ipam, uint64_t source, const uint8_t *data,
    size_t len, uint64_t now)
{
	struct ipam_state state;
	const char *error;

	if ((error = ipam_state_decode(&state, data, len)) != NULL) {
		bad_message(ipam, source, error, now);
		return;
	}
	merge_state(ipam, source, &state, now);
	ipam_state_free(&state);
	/*
	 * Relay our merged state, not the received message
	 * (protocol-weave.md 4.2).
	 */
	if (is_other_peer(ipam, source))
		ipam_announce(ipam, source, true);
	ipam_commit(ipam, now);
}

void
ipam_receive_unicast(struct ipam *ipam, uint64_t source, const uint8_t *data,
    size_t len, uint64_t now)
{
	struct ipam_unicast unicast;
	const char *error;

	if (source == ipam->conf.name)
		return;
	if ((error = ipam_unicast_decode(&unicast, data, len)) != NULL) {
		bad_message(ipam, source, error, now);
		return;
	}
	switch (unicast.kind) {
	case IPAM_SPACE_REQUEST:
		donor_receive(ipam, source, unicast.range, now);
		break;
	case IPAM_RING_UPDATE:
		if (merge_state(ipam, source, &unicast.state, now)) {
			transfer_received(ipam, source, &unicast.state.ring);
			conflict_evaluate(ipam, source, now);
		}
		break;
	case IPAM_SPACE_DENIED:
		ipam->counters.denials_received++;
		requests_denied(ipam, source, unicast.range, now);
		conflict_denied(ipam, source, unicast.range);
		break;
	}
	ipam_unicast_free(&unicast);
	ipam_commit(ipam, now);
}

/*
 * Merges a peer's state into ours (protocol-weave.md 10.3). Returns true
 * if the state has a ring that fits ours. "source" is PEERNAME_UNKNOWN for
 * gossip. The first of these cases applies:
 *
 *   the peer has a ring      merge it
 *   only we have a ring      send it to the peer, except after gossip
 *   the peer votes           merge its votes
 *   the peer is an observer  start the election for it, except after gossip
 */
static bool
merge_state(struct ipam *ipam, uint64_t source, const struct ipam_state *state,
    uint64_t now)
{
	for (size_t i = 0; i < state->nnicknames; i++)
		if (state->nicknames[i].peer != ipam->conf.name)
			set_nickname(ipam, state->nicknames[i].peer,
			    state->nicknames[i].text);
	if (state->has_ring) {
		if (state->ring.nentries == 0)
			return false;
		end_ring_wait(ipam, now);
		return conflict_merge(ipam, source, &state->ring, now);
	}
	if (ipam_has_ring(ipam)) {
		if (is_other_peer(ipam, source))
			ipam_announce(ipam, source, false);
	} else if (state->has_paxos) {
		/*
		 * Stop waiting for a peer's ring: peers that are still electing
		 * one have none.
		 */
		if (!ipam->conf.damaged)
			end_ring_wait(ipam, now);
		receive_paxos(ipam, &state->paxos, now);
	} else if (source != PEERNAME_UNKNOWN &&
	    ipam->conf.init == IPAM_INIT_CONSENSUS)
		ipam_establish(ipam, now);
	return false;
}

/* Merges what a peer knows of the election, and takes our next step in it. */
static void
receive_paxos(struct ipam *ipam, const struct paxos_table *theirs, uint64_t now)
{
	int learnt;

	if (ipam->conf.init != IPAM_INIT_CONSENSUS)
		return;
	if ((learnt = paxos_update(&ipam->paxos, theirs)) == -1) {
		bad_message(ipam, PEERNAME_UNKNOWN,
		    "too many peers want to share the addresses", now);
		return;
	}
	if (learnt == 0)
		return;
	ipam_changed(ipam);
	if (paxos_think(&ipam->paxos) == 1)
		ipam_announce(ipam, ipam->conf.name, true);
	create_agreed_ring(ipam, now);
}

uint64_t
ipam_tick(struct ipam *ipam, uint64_t now)
{
	uint64_t next, retry, scan;

	if (now >= ipam->next_tick) {
		ipam->next_tick = now < ipam->hold_until ? ipam->hold_until
							 : now + IPAM_TICK_MS;
		if (ipam->establishing && !ipam_has_ring(ipam))
			propose(ipam, now);
		split_brain_evaluate(ipam, now);
		ipam->ndenials = 0;
		requests_try(ipam, now);
		conflict_reclaim(ipam);
		duplicates_tick(ipam, now);
	}
	if (now >= ipam->reclaim_at) {
		ipam->reclaim_at = UINT64_MAX;
		conflict_reclaim_new(ipam, now);
	}
	retry = requests_retry(ipam, now);
	next = requests_tick(ipam, now);
	ipam_commit(ipam, now);
	next = MIN(MIN(next, retry), MIN(ipam->next_tick, ipam->reclaim_at));
	scan = ports_tick(ipam, now);
	return MIN(next, MIN(scan, transfer_due(ipam)));
}
