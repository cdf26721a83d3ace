/*
 * The table of peers, our own record, and short ids. topology_internal.h lists
 * the other files.
 *
 * For deltas (delta.h), each record has a short history. A connection has the
 * version in which it last changed, and peer->gone lists the removed ones. This
 * history is complete since the version peer->oldest. topology_begin_change()
 * runs with each change, and advances peer->stable, where deltas begin.
 */
#include <endian.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "weaved/engine/topology/topology_internal.h"

#define SHORT_ID_DRAWS 10 /* random tries before we list the free ids */
/* ms until a new record has reached nearly all peers */
#define STABLE_MS 2000

int
peer_compare(const struct topology_peer *a, const struct topology_peer *b)
{
	return a->peer_id < b->peer_id ? -1 : a->peer_id > b->peer_id;
}

RB_GENERATE(peer_tree, topology_peer, entry, peer_compare);

struct topology_peer *
topology_peer_find(const struct topology *topo, uint64_t peer_id)
{
	struct topology_peer *peer = RB_ROOT(&topo->peers);

	while (peer != NULL && peer->peer_id != peer_id)
		peer = peer_id < peer->peer_id ? RB_LEFT(peer, entry)
					       : RB_RIGHT(peer, entry);
	return peer;
}

struct topology_peer *
topology_peer_new(struct topology *topo, uint64_t peer_id)
{
	struct topology_peer *peer;

	if (topo->npeers == TOPOLOGY_PEERS_MAX ||
	    (peer = calloc(1, sizeof(*peer))) == NULL)
		return NULL;
	peer->peer_id = peer_id;
	peer->edited = ++topo->changes;
	RB_INSERT(peer_tree, &topo->peers, peer);
	topo->npeers++;
	return peer;
}

void
topology_peer_remove(struct topology *topo, struct topology_peer *peer)
{
	topo->has_noop = false;
	topo->changes++;
	RB_REMOVE(peer_tree, &topo->peers, peer);
	topo->npeers--;
	topo->nedges -= peer->nconns;
	free(peer->conns);
	free(peer->gone);
	free(peer);
}

struct topology *
topology_new(uint64_t peer_id, const char *nickname, uint64_t uid,
    topology_random random, void *arg)
{
	struct topology *topo;

	if ((topo = calloc(1, sizeof(*topo))) == NULL)
		return NULL;
	RB_INIT(&topo->peers);
	topo->random = random;
	topo->arg = arg;
	crypto_shorthash_keygen(topo->noop_key);
	if ((topo->self = topology_peer_new(topo, peer_id)) == NULL) {
		free(topo);
		return NULL;
	}
	topo->self->uid = uid;
	topo->self->has_short_id = true;
	topo->self->short_id = (uint16_t)random(arg, SHORT_IDS);
	strlcpy(topo->self->nickname, nickname, sizeof(topo->self->nickname));
	topology_short_ids_update(topo);
	return topo;
}

void
topology_free(struct topology *topo)
{
	struct topology_peer *peer;

	if (topo == NULL)
		return;
	while ((peer = RB_ROOT(&topo->peers)) != NULL)
		topology_peer_remove(topo, peer);
	free(topo);
}

const struct topology_peer *
topology_self(const struct topology *topo)
{
	return topo->self;
}

const struct topology_peer *
topology_find(const struct topology *topo, uint64_t peer_id)
{
	return topology_peer_find(topo, peer_id);
}

const struct topology_peer *
topology_first(const struct topology *topo)
{
	struct topology_peer *peer = RB_ROOT(&topo->peers);

	while (RB_LEFT(peer, entry) != NULL)
		peer = RB_LEFT(peer, entry);
	return peer;
}

const struct topology_peer *
topology_next(const struct topology_peer *peer)
{
	const struct topology_peer *up;

	if (RB_RIGHT(peer, entry) != NULL) {
		peer = RB_RIGHT(peer, entry);
		while (RB_LEFT(peer, entry) != NULL)
			peer = RB_LEFT(peer, entry);
		return peer;
	}
	while ((up = RB_PARENT(peer, entry)) != NULL &&
	    RB_RIGHT(up, entry) == peer)
		peer = up;
	return up;
}

size_t
topology_count(const struct topology *topo)
{
	return topo->npeers;
}

size_t
topology_count_edges(const struct topology *topo)
{
	return topo->nedges;
}

uint64_t
topology_changes(const struct topology *topo)
{
	return topo->changes;
}

struct topology_conn *
topology_peer_conn(const struct topology_peer *peer, uint64_t peer_id)
{
	size_t i =
	    ARRAY_LOWER_BOUND_BY(peer->conns, peer->nconns, peer, peer_id);

	if (i == peer->nconns || peer->conns[i].peer != peer_id)
		return NULL;
	return &peer->conns[i];
}

const struct topology_conn *
topology_conn_find(const struct topology_peer *peer, uint64_t peer_id)
{
	return topology_peer_conn(peer, peer_id);
}

void
topology_tick(struct topology *topo, uint64_t now)
{
	topo->now = now;
}

void
topology_begin_change(struct topology *topo, struct topology_peer *peer)
{
	peer->edited = ++topo->changes;
	peer->checked = false;
	if (topo->now < peer->stable_at)
		return;
	/*
	 * "next_stable" has had time to spread. After a further STABLE_MS
	 * without a change, so has the present version.
	 */
	peer->stable = topo->now < peer->stable_at + STABLE_MS
	    ? peer->next_stable
	    : peer->version;
	peer->next_stable = peer->version;
	peer->stable_at = topo->now + STABLE_MS;
}

void
topology_raise_version(struct topology *topo)
{
	topology_begin_change(topo, topo->self);
	topo->self->version++;
}

/* Forgets the n oldest entries in the list of removed connections. */
static void
gone_forget(struct topology_peer *peer, size_t n)
{
	if (n == 0)
		return;
	if (peer->oldest < peer->gone[n - 1].version)
		peer->oldest = peer->gone[n - 1].version;
	peer->ngone -= n;
	memmove(peer->gone, peer->gone + n, peer->ngone * sizeof(*peer->gone));
}

void
topology_gone_add(
    struct topology_peer *peer, uint64_t peer_id, uint64_t version)
{
	size_t old = 0;

	if (peer->gone == NULL)
		peer->gone = calloc(TOPOLOGY_GONE_MAX, sizeof(*peer->gone));
	if (peer->gone == NULL) {
		peer->oldest = version;
		return;
	}
	/*
	 * Make room: forget what nearly all peers know, or else the older half.
	 */
	if (peer->ngone == TOPOLOGY_GONE_MAX) {
		while (old < peer->ngone &&
		    peer->gone[old].version <= peer->stable)
			old++;
		gone_forget(peer, old > 0 ? old : TOPOLOGY_GONE_MAX / 2);
	}
	peer->gone[peer->ngone].peer = peer_id;
	peer->gone[peer->ngone++].version = version;
}

bool
topology_connect(
    struct topology *topo, uint64_t peer, const char *addr, bool outbound)
{
	struct topology_peer *self = topo->self;
	struct topology_conn *conns;
	size_t i;

	if (self->nconns == TOPOLOGY_CONNS_MAX || peer == PEER_ID_UNKNOWN ||
	    topology_peer_conn(self, peer) != NULL)
		return false;
	if (topology_peer_find(topo, peer) == NULL &&
	    topology_peer_new(topo, peer) == NULL)
		return false;
	conns = reallocarray(self->conns, self->nconns + 1, sizeof(*conns));
	if (conns == NULL)
		return false;
	self->conns = conns;
	i = ARRAY_LOWER_BOUND_BY(self->conns, self->nconns, peer, peer);
	memmove(conns + i + 1, conns + i, (self->nconns - i) * sizeof(*conns));
	memset(&conns[i], 0, sizeof(conns[i]));
	conns[i].peer = peer;
	conns[i].outbound = outbound;
	strlcpy(conns[i].addr, addr, sizeof(conns[i].addr));
	self->nconns++;
	topo->nedges++;
	topology_raise_version(topo);
	conns[i].version = self->version;
	return true;
}

bool
topology_set_established(struct topology *topo, uint64_t peer, bool established)
{
	struct topology_conn *conn = topology_peer_conn(topo->self, peer);

	if (conn == NULL)
		return false;
	conn->established = established;
	topology_raise_version(topo);
	conn->version = topo->self->version;
	return true;
}

bool
topology_disconnect(struct topology *topo, uint64_t peer)
{
	struct topology_peer *self = topo->self;
	struct topology_conn *conn = topology_peer_conn(self, peer);
	size_t i;

	if (conn == NULL)
		return false;
	i = (size_t)(conn - self->conns);
	self->nconns--;
	memmove(conn, conn + 1, (self->nconns - i) * sizeof(*conn));
	topo->nedges--;
	topology_raise_version(topo);
	topology_gone_add(self, peer, self->version);
	return true;
}

void
topology_set_nickname(struct topology *topo, const char *nickname)
{
	strlcpy(topo->self->nickname, nickname, sizeof(topo->self->nickname));
	topology_raise_version(topo);
	topo->self->oldest = topo->self->version;
}

const struct topology_peer *
topology_add(struct topology *topo, uint64_t peer_id, const char *nickname,
    uint64_t uid, bool has_short_id, uint16_t short_id)
{
	struct topology_peer *peer = topology_peer_find(topo, peer_id);
	bool had_short_id;

	if (peer == NULL)
		peer = topology_peer_new(topo, peer_id);
	if (peer == NULL || peer == topo->self || peer->uid != 0)
		return peer;
	topology_begin_change(topo, peer);
	had_short_id = peer->has_short_id;
	peer->uid = uid;
	peer->has_short_id = has_short_id;
	peer->short_id = short_id;
	strlcpy(peer->nickname, nickname, sizeof(peer->nickname));
	if (had_short_id)
		topology_short_ids_update(topo);
	else
		topology_short_id_claim(topo, peer);
	return peer;
}

bool
topology_hold(struct topology *topo, uint64_t peer_id)
{
	struct topology_peer *peer = topology_peer_find(topo, peer_id);

	if (peer == NULL)
		return false;
	peer->held++;
	return true;
}

void
topology_release(struct topology *topo, uint64_t peer_id)
{
	struct topology_peer *peer = topology_peer_find(topo, peer_id);

	if (peer != NULL && peer->held > 0)
		peer->held--;
}

void
topology_short_id_claim(struct topology *topo, const struct topology_peer *peer)
{
	uint64_t owner;

	if (!peer->has_short_id || peer->short_id >= SHORT_IDS)
		return;
	owner = topo->owners[peer->short_id];
	if (owner == PEER_ID_UNKNOWN || peer->peer_id < owner)
		topo->owners[peer->short_id] = peer->peer_id;
}

/* Of the peers that claim a short id, the lowest peer ID owns it. */
void
topology_short_ids_update(struct topology *topo)
{
	struct topology_peer *peer;

	memset(topo->owners, 0, sizeof(topo->owners));
	RB_FOREACH(peer, peer_tree, &topo->peers)
		topology_short_id_claim(topo, peer);
}

uint64_t
topology_short_id_owner(const struct topology *topo, uint16_t short_id)
{
	return short_id < SHORT_IDS ? topo->owners[short_id] : PEER_ID_UNKNOWN;
}

/*
 * Tries a few random ids, then chooses among all free ones. Returns false if no
 * id is free.
 */
static bool
short_id_draw(struct topology *topo, uint16_t *id)
{
	uint16_t free_ids[SHORT_IDS];
	uint32_t nfree = 0;

	for (int i = 0; i < SHORT_ID_DRAWS; i++) {
		*id = (uint16_t)topo->random(topo->arg, SHORT_IDS);
		if (topo->owners[*id] == PEER_ID_UNKNOWN)
			return true;
	}
	for (uint16_t i = 0; i < SHORT_IDS; i++)
		if (topo->owners[i] == PEER_ID_UNKNOWN)
			free_ids[nfree++] = i;
	if (nfree == 0)
		return false;
	*id = free_ids[topo->random(topo->arg, nfree)];
	return true;
}

bool
topology_resolve_short_id(struct topology *topo)
{
	struct topology_peer *self = topo->self;
	uint16_t id = 0;
	bool found;

	if (self->has_short_id && topo->owners[self->short_id] == self->peer_id)
		return false;
	found = short_id_draw(topo, &id);
	if (!found && !self->has_short_id)
		return false;
	self->has_short_id = found;
	self->short_id = found ? id : 0;
	topology_raise_version(topo);
	topology_short_ids_update(topo);
	return true;
}

void
topology_hash(uint64_t uid, bool has_short_id,
    const struct topology_conn *conns, size_t nconns,
    uint8_t check[TOPOLOGY_CHECK_LEN])
{
	uint64_t words[2 + TOPOLOGY_CONNS_MAX] = {
	    htobe64(uid), htobe64(has_short_id)};

	for (size_t i = 0; i < nconns; i++)
		words[2 + i] =
		    htobe64(conns[i].peer << 1 | conns[i].established);
	crypto_generichash(check, TOPOLOGY_CHECK_LEN, (const uint8_t *)words,
	    (2 + nconns) * sizeof(*words), NULL, 0);
}

const uint8_t *
topology_peer_hash(struct topology *topo, uint64_t peer_id)
{
	struct topology_peer *peer = topology_peer_find(topo, peer_id);

	if (!peer->checked)
		topology_hash(peer->uid, peer->has_short_id, peer->conns,
		    peer->nconns, peer->check);
	peer->checked = true;
	return peer->check;
}

void
topology_mark_stale(struct topology *topo, uint64_t peer_id)
{
	struct topology_peer *peer = topology_peer_find(topo, peer_id);

	if (peer == NULL || peer->stale)
		return;
	peer->stale = true;
	topo->changes++;
}

uint64_t *
topology_peer_ids(const struct topology *topo, size_t *count)
{
	const struct topology_peer *peer;
	uint64_t *peer_ids;

	*count = 0;
	if ((peer_ids = calloc(topo->npeers, sizeof(*peer_ids))) == NULL)
		return NULL;
	for (peer = topology_first(topo); peer != NULL;
	    peer = topology_next(peer))
		peer_ids[(*count)++] = peer->peer_id;
	return peer_ids;
}

/*
 * If the table is full, removes a random peer (reservoir sampling). So nobody
 * can keep a real peer from joining by filling the table with invented ones.
 */
bool
topology_evict(struct topology *topo, uint64_t *peer_id)
{
	struct topology_peer *peer, *victim = NULL;
	uint32_t seen = 0;

	if (topo->npeers < TOPOLOGY_PEERS_MAX)
		return false;
	RB_FOREACH(peer, peer_tree, &topo->peers)
		if (peer != topo->self && peer->held == 0 &&
		    topo->random(topo->arg, ++seen) == 0)
			victim = peer;
	if (victim == NULL)
		return false;
	*peer_id = victim->peer_id;
	topology_peer_remove(topo, victim);
	topology_short_ids_update(topo);
	return true;
}
