/*
 * Merges the records that gossip brings into the topology, in two steps, so
 * that a failure changes no record. merge_prepare() adds a placeholder for each
 * new name, and may fail. merge_apply() then replaces our records by the newer
 * ones.
 *
 * Four tests judge a received record:
 *
 *   record_newer()    it sorts after our record of the same peer
 *   record_wanted()   it is newer, or that peer has "accept_next" set
 *   record_hostile()  its version must be invented
 *   record_usable()   it is not hostile, has a name, and is not about this host
 */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/engine/topology/topology_internal.h"

/*
 * A peer raises its version by one with each change, so a real version never
 * reaches VERSION_LIMIT, and never grows by VERSION_JUMP at once. We refuse a
 * record whose version breaks one of these rules. If we accepted such a record
 * about this host, we would have to raise our own version above it, which could
 * overflow. If we accepted one about another peer, we would then ignore that
 * peer's true records, because their versions are lower.
 */
#define VERSION_LIMIT (UINT64_C(1) << 63)
#define VERSION_JUMP (UINT64_C(1) << 32)

/* An update that is being merged. */
struct merge {
	struct topology *topo;
	struct topology_record *records;
	size_t count;
	/* names of peers that were not known before; NULL if there are none */
	uint64_t *created;
	size_t ncreated;
	size_t left_out;
	uint64_t from; /* the neighbour that sent the update */
	/* a peer that had a short id has another one now, or none */
	bool short_ids_changed;
	/*
	 * a record has a far lower version than the one that we have of the
	 * same peer; we accept such a record only from that peer itself
	 */
	bool contested;
};

static bool record_newer(
    const struct topology_peer *, const struct topology_record *);

/*
 * If gossip has a newer record of this host than our own, raises our version
 * above that record's, because otherwise no peer would accept ours any more.
 * Such a record is from before a restart, or another peer made it up. It cannot
 * be one that this process sent, because each change of ours raises the
 * version.
 */
static void
handle_own_record(struct topology *topo, const struct topology_record *record,
    struct topology_update *update)
{
	if (record->version < topo->self->version ||
	    (record->version == topo->self->version &&
		record->uid == topo->self->uid &&
		!record_newer(topo->self, record)))
		return;
	topo->self->version = record->version;
	topology_raise_version(topo);
	/*
	 * Other peers may now have the received record in place of ours. A list
	 * of changes would be right only for peers that still have ours, so
	 * send our whole record.
	 */
	topo->self->oldest = topo->self->version;
	update->self_raised = true;
}

/*
 * Defines which of two lists of connections is the greater one. If a peer sends
 * different lists with the same version to different peers, all of them choose
 * the greatest list, and so the same one. Otherwise their routes would differ,
 * and broadcasts could loop.
 */
static int
conns_compare(const struct topology_conn *a, size_t na,
    const struct topology_conn *b, size_t nb)
{
	if (na != nb)
		return na < nb ? -1 : 1;
	for (size_t i = 0; i < na; i++) {
		if (a[i].peer != b[i].peer)
			return a[i].peer < b[i].peer ? -1 : 1;
		if (a[i].established != b[i].established)
			return b[i].established ? -1 : 1;
	}
	return 0;
}

/*
 * Returns true if the record is newer than the one that we have. Equal versions
 * are ordered by their contents, so that all peers keep the same record.
 */
static bool
record_newer(
    const struct topology_peer *peer, const struct topology_record *record)
{
	if (record->version != peer->version)
		return record->version > peer->version;
	if (record->uid != peer->uid)
		return record->uid > peer->uid;
	if (record->has_short_id != peer->has_short_id)
		return record->has_short_id;
	return conns_compare(record->conns, record->nconns, peer->conns,
		   peer->nconns) > 0;
}

static bool
far_ahead(uint64_t version, uint64_t other)
{
	return version > other && version - other > VERSION_JUMP;
}

static bool
record_wanted(
    const struct topology_peer *peer, const struct topology_record *record)
{
	return peer->accept_next || record_newer(peer, record);
}

/*
 * Returns true if the record's version is so high that somebody must have
 * invented it. The parameter peer is our current entry for the described peer,
 * or NULL.
 */
static bool
record_hostile(const struct merge *merge, const struct topology_peer *peer,
    const struct topology_record *record)
{
	if (record->version >= VERSION_LIMIT)
		return true;
	/* Without an earlier record, there is no version to compare with. */
	if (peer == NULL || (peer->uid == 0 && peer->version == 0))
		return false;
	/* A neighbour is trusted about itself. */
	if (record->peer_id == merge->from)
		return false;
	return far_ahead(record->version, peer->version);
}

/* Returns true if the record is believable and does not describe this host. */
static bool
record_usable(const struct merge *merge, const struct topology_peer *peer,
    const struct topology_record *record)
{
	return record->peer_id != PEER_ID_UNKNOWN &&
	    peer != merge->topo->self && !record_hostile(merge, peer, record);
}

/*
 * Adds a placeholder for the peer with this name, unless the name is known.
 * Returns NULL, or an error if there is no memory. If the table is full, leaves
 * the peer out but returns no error. An error would end the connection to the
 * neighbour that sent the name, but perhaps a hostile peer invented the name,
 * and the neighbour only passed it on.
 */
static const char *
create_placeholder(struct merge *merge, uint64_t peer_id, bool accept_next)
{
	struct topology_peer *peer;

	if (topology_peer_find(merge->topo, peer_id) != NULL)
		return NULL;
	if (merge->topo->npeers == TOPOLOGY_PEERS_MAX) {
		merge->left_out++;
		return NULL;
	}
	if (merge->created == NULL)
		merge->created = calloc(TOPOLOGY_PEERS_MAX, sizeof(uint64_t));
	if (merge->created == NULL ||
	    (peer = topology_peer_new(merge->topo, peer_id)) == NULL)
		return "out of memory";
	peer->accept_next = accept_next;
	merge->created[merge->ncreated++] = peer_id;
	return NULL;
}

/*
 * Adds placeholders for the peers to which the record lists connections, if we
 * will accept the record. Of a record made from a delta, only the connections
 * that the delta brought can name new peers.
 */
static const char *
create_far_ends(struct merge *merge, const struct topology_record *record)
{
	const struct topology_peer *peer =
	    topology_peer_find(merge->topo, record->peer_id);
	const char *error = NULL;

	if (peer == NULL || !record_wanted(peer, record) ||
	    !record_usable(merge, peer, record))
		return NULL;
	for (size_t i = 0; i < record->nconns && error == NULL; i++)
		if (!record->from_delta ||
		    record->conns[i].version == record->version)
			error = create_placeholder(
			    merge, record->conns[i].peer, false);
	return error;
}

/*
 * Adds the peers that the merge needs: first those that a record describes,
 * then those to which a record lists a connection. Only this step of a merge
 * can fail.
 *
 * If our record of a neighbour has a far higher version than the neighbour's
 * own record of itself, another peer must have forged the one that we have. So
 * the neighbour's own record replaces it.
 */
static const char *
merge_prepare(struct merge *merge)
{
	const char *error = NULL;

	for (size_t i = 0; i < merge->count && error == NULL; i++) {
		const struct topology_record *record = &merge->records[i];
		struct topology_peer *peer =
		    topology_peer_find(merge->topo, record->peer_id);

		if (!record_usable(merge, peer, record))
			continue;
		if (peer == NULL)
			error =
			    create_placeholder(merge, record->peer_id, true);
		else if (record->peer_id == merge->from &&
		    far_ahead(peer->version, record->version))
			peer->accept_next = true;
	}
	for (size_t i = 0; i < merge->count && error == NULL; i++)
		error = create_far_ends(merge, &merge->records[i]);
	return error;
}

static bool
conn_unchanged(
    const struct topology_conn *conn, const struct topology_conn *old)
{
	return conn->established == old->established &&
	    conn->outbound == old->outbound &&
	    strcmp(conn->addr, old->addr) == 0;
}

/*
 * Sets, for each connection in the new record, the version in which it last
 * changed. Also remembers the connections that the new record no longer has.
 * Both lists are sorted by name, and are walked side by side. In a record from
 * a delta, the connections that both lists have keep the version that delta.c
 * gave them.
 */
static void
set_conn_versions(struct topology_peer *peer,
    const struct topology_record *record, uint64_t version)
{
	const struct topology_conn *old;
	struct topology_conn *conn;
	size_t at = 0;

	for (size_t i = 0; i < peer->nconns; i++) {
		old = &peer->conns[i];
		while (
		    at < record->nconns && record->conns[at].peer < old->peer)
			record->conns[at++].version = version;
		if (at == record->nconns ||
		    record->conns[at].peer != old->peer) {
			topology_gone_add(peer, old->peer, version);
			continue;
		}
		conn = &record->conns[at++];
		if (!record->from_delta)
			conn->version =
			    conn_unchanged(conn, old) ? old->version : version;
	}
	while (at < record->nconns)
		record->conns[at++].version = version;
}

/*
 * Prepares the peer for its new record: tracks what changes, so that we can
 * send neighbours only a delta. If the new record is not simply a later version
 * of the old one, neighbours need the whole new record. This is true even if
 * both records have the same version number, because their contents may differ.
 */
static void
track_changes(struct topology *topo, struct topology_peer *peer,
    struct topology_record *record)
{
	topology_begin_change(topo, peer);
	if (!peer->accept_next && record->uid == peer->uid &&
	    record->version > peer->version &&
	    strcmp(record->nickname, peer->nickname) == 0) {
		set_conn_versions(peer, record, record->version);
		return;
	}
	for (size_t i = 0; i < record->nconns; i++)
		record->conns[i].version = record->version;
	peer->ngone = 0;
	peer->oldest = record->version;
	/*
	 * Neighbours that have this version may have the contents that we
	 * replace, so no delta can start from it.
	 */
	if (record->version == peer->version && !peer->accept_next)
		peer->oldest++;
}

/*
 * Updates the peer from the record, and moves the record's connections to it.
 */
static void
merge_record(struct topology *topo, struct topology_peer *peer,
    struct topology_record *record)
{
	track_changes(topo, peer, record);
	topo->nedges += record->nconns - peer->nconns;
	free(peer->conns);
	peer->conns = record->conns;
	peer->nconns = record->nconns;
	record->conns = NULL;
	record->nconns = 0;
	peer->uid = record->uid;
	peer->version = record->version;
	peer->has_short_id = record->has_short_id;
	peer->short_id = record->short_id;
	strlcpy(peer->nickname, record->nickname, sizeof(peer->nickname));
	peer->accept_next = false;
	peer->checked = record->from_delta;
	memcpy(peer->check, record->check, sizeof(peer->check));
}

/* Returns true if we have room for all connections of the record. */
static bool
record_fits(const struct topology *topo, const struct topology_peer *peer,
    const struct topology_record *record)
{
	return !record->left_out &&
	    topo->nedges - peer->nconns + record->nconns <= TOPOLOGY_EDGES_MAX;
}

/* Replaces our record of the peer, and keeps track of its short id. */
static void
accept_record(struct merge *merge, struct topology_peer *peer,
    struct topology_record *record)
{
	const bool had_short_id = peer->has_short_id;

	if (had_short_id &&
	    (!record->has_short_id || peer->short_id != record->short_id))
		merge->short_ids_changed = true;
	merge_record(merge->topo, peer, record);
	if (!had_short_id)
		topology_short_id_claim(merge->topo, peer);
}

/*
 * Takes over the records that we want, and notes in "update" what became of
 * each record. The first rule that applies decides:
 *
 *   1. A hostile record is only counted.
 *   2. A record for which merge_prepare() has made no peer is skipped.
 *   3. A record of this host may raise our version.
 *   4. A record with more connections than we can keep is left out.
 *   5. A wanted record replaces ours, and is "fresh".
 *   6. A record with another UID is "outdone", unless its peer is held.
 */
static void
merge_apply(struct merge *merge, struct topology_update *update)
{
	for (size_t i = 0; i < merge->count; i++) {
		struct topology_record *record = &merge->records[i];
		struct topology_peer *peer =
		    topology_peer_find(merge->topo, record->peer_id);

		if (record_hostile(merge, peer, record)) {
			update->hostile++;
			continue;
		}
		if (peer == NULL) /* the name is 0, or the table is full */
			continue;
		update->named[update->nnamed++] = record->peer_id;
		if (peer->stale && !record->from_delta) {
			peer->stale = false;
			merge->topo->changes++;
		}
		if (far_ahead(peer->version, record->version))
			merge->contested = true;
		if (peer == merge->topo->self) {
			handle_own_record(merge->topo, record, update);
		} else if (!record_fits(merge->topo, peer, record)) {
			merge->left_out++;
		} else if (record_wanted(peer, record)) {
			accept_record(merge, peer, record);
			update->fresh[update->nfresh++] = record->peer_id;
		} else if (record->uid != 0 && record->uid != peer->uid &&
		    peer->held == 0) {
			update->outdone[update->noutdone++] = record->peer_id;
		}
	}
	update->left_out = merge->left_out;
	if (merge->short_ids_changed)
		topology_short_ids_update(merge->topo);
}

/*
 * Returns NULL, or an error. If the preparation fails, removes its placeholders
 * again.
 */
static const char *
prepare_and_apply(struct merge *merge, struct topology_update *update)
{
	const char *error = "out of memory";

	update->named = calloc(merge->count, sizeof(uint64_t));
	update->fresh = calloc(merge->count, sizeof(uint64_t));
	update->outdone = calloc(merge->count, sizeof(uint64_t));
	if (update->named != NULL && update->fresh != NULL &&
	    update->outdone != NULL)
		error = merge_prepare(merge);
	if (error == NULL)
		merge_apply(merge, update);
	while (error != NULL && merge->ncreated > 0)
		topology_peer_remove(merge->topo,
		    topology_peer_find(
			merge->topo, merge->created[--merge->ncreated]));
	free(merge->created);
	return error;
}

bool
topology_is_noop(const struct topology *topo, const uint8_t *data, size_t len)
{
	uint8_t hash[crypto_shorthash_BYTES];

	if (!topo->has_noop)
		return false;
	crypto_shorthash(hash, data, len, topo->noop_key);
	return memcmp(hash, topo->noop_hash, sizeof(hash)) == 0;
}

/*
 * Merges the decoded records. Sets has_noop if the merge had no effect, so that
 * the same payload need not be merged again.
 */
static bool
merge_all(struct merge *merge, struct topology_update *update, char *cause,
    size_t size)
{
	const char *error = NULL;

	memset(update, 0, sizeof(*update));
	if (merge->count > 0)
		error = prepare_and_apply(merge, update);
	merge->topo->has_noop = error == NULL && update->nfresh == 0 &&
	    update->noutdone == 0 && update->left_out == 0 &&
	    update->hostile == 0 && !update->self_raised && !merge->contested;
	if (error != NULL) {
		topology_update_free(update);
		snprintf(cause, size, "bad topology gossip: %s", error);
	}
	return error == NULL;
}

bool
topology_merge(struct topology *topo, uint64_t from, const uint8_t *data,
    size_t len, struct topology_update *update, char *cause, size_t size)
{
	struct merge merge = {.topo = topo, .from = from};
	bool ok;

	memset(update, 0, sizeof(*update));
	if (!topology_decode(
		data, len, &merge.records, &merge.count, cause, size))
		return false;
	ok = merge_all(&merge, update, cause, size);
	topology_records_free(merge.records, merge.count);
	if (topo->has_noop)
		crypto_shorthash(topo->noop_hash, data, len, topo->noop_key);
	return ok;
}

bool
topology_merge_records(struct topology *topo, uint64_t from,
    struct topology_record *records, size_t count,
    struct topology_update *update, char *cause, size_t size)
{
	struct merge merge = {
	    .topo = topo, .from = from, .records = records, .count = count};
	bool had_noop = topo->has_noop, ok;

	ok = merge_all(&merge, update, cause, size);
	/*
	 * There is no payload to hash here. The hash of the last one stays
	 * valid only if this merge had no effect either.
	 */
	topo->has_noop = had_noop && topo->has_noop;
	return ok;
}

void
topology_update_free(struct topology_update *update)
{
	free(update->named);
	free(update->fresh);
	free(update->outdone);
	memset(update, 0, sizeof(*update));
}
