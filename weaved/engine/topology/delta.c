/*
 * Encodes and merges topology deltas (delta.h). Records go from host A to B:
 *
 *   delta_encode()  A announces changed records, each in one enum form.
 *   delta_merge()   B applies them, and notes in "wants" those that it cannot.
 *   delta_list()    B asks for these by listing all records that it has.
 *   delta_answer()  A sends what is newer than in that list, and B merges it.
 *
 * The put_*() functions encode, the take_*() functions parse, and the merge_*()
 * functions rebuild whole records for topology_merge_records().
 */
#include <endian.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/sort.h"
#include "weaved/engine/gob/bytes.h"
#include "weaved/engine/topology/delta.h"

/*
 * A record begins with its entry, the four fields "name", "UID", "version" and
 * "check". A host's list of its records consists of such entries. Numbers are
 * big endian, and names are in ascending order.
 *
 * 	 0      6     14        22      38       42
 * 	+------+-----+---------+-------+--------+----------+
 * 	| name | UID | version | check | length | contents |
 * 	+------+-----+---------+-------+--------+----------+
 *
 * If the length is 0, the contents are left out, and a receiver that lacks them
 * asks for them. The upper row below shows the contents of a whole record. The
 * lower row shows the contents if only the changes since the version "since"
 * are sent: the connections that were removed, then those that are new or
 * changed.
 *
 * 	+-------+----------+----------+-------------+
 * 	| flags | short id | nickname | connections |
 * 	+-------+----------+-------+--+------+------+---------+
 * 	| flags | short id | since | removed | new or changed |
 * 	+-------+----------+-------+---------+----------------+
 */
#define LENGTH_LEN 4
#define FLAG_SHORT_ID 0x01u
#define FLAG_CHANGES 0x02u
/* state of a connection: two flags, and the length of its address */
#define STATE_OUTBOUND 0x80u
#define STATE_ESTABLISHED 0x40u
#define STATE_LENGTH 0x3fu
/*
 * If more than this many connections in a peer's record have changed, we
 * announce only that there is a new version of the record. Each neighbour then
 * asks for what it is missing, and so gets it once and not from all its
 * neighbours.
 */
#define CHANGES_MAX 8
/* Maximum number of missing records that we remember per neighbour. */
#define WANTS_MAX 512

_Static_assert(TOPOLOGY_ADDR_MAX - 1 <= STATE_LENGTH, "length of an address");
_Static_assert(TOPOLOGY_GONE_MAX <= UINT8_MAX, "removed connections");

/*
 * What to send of a record: only that it has a new version, only its changes,
 * or the whole record.
 */
enum form {
	FORM_NOTICE,
	FORM_CHANGES,
	FORM_WHOLE
};

/* Records that are being merged. */
struct merging {
	struct reading in; /* the whole message; an error here ends the merge */
	struct topology *topo;
	uint64_t from; /* the neighbour that sent the message */
	struct topology_record *records;
	size_t count;
	size_t nconns; /* number of connections in all records */
	struct delta_wants *wants;
};

/* Progress through our old record while changes are applied to it. */
struct patching {
	const struct topology_peer *old;
	size_t old_index; /* next index in old->conns */
	struct reading gone; /* sorted names of the removed connections */
	uint64_t last_gone; /* last name read from "gone", or 0 */
};

static bool has_valid_record(const struct topology_peer *);

static void
put_name(struct gob_encoder *enc, uint64_t peer_id)
{
	bytes_put_uint(enc, peer_id, PEER_ID_LEN);
}

static const uint8_t *
hash_of(struct topology *topo, const struct topology_peer *peer)
{
	return peer->checked ? peer->check
			     : topology_peer_hash(topo, peer->peer_id);
}

static void
put_entry(struct topology *topo, const struct topology_peer *peer,
    struct gob_encoder *enc)
{
	put_name(enc, peer->peer_id);
	bytes_put_uint(enc, peer->uid, 8);
	bytes_put_uint(enc, peer->version, 8);
	gob_encode_raw(enc, hash_of(topo, peer), TOPOLOGY_CHECK_LEN);
}

static void
put_conn(struct gob_encoder *enc, const struct topology_conn *conn)
{
	uint8_t bytes[PEER_ID_LEN + 1 + TOPOLOGY_ADDR_MAX];
	size_t len = strlen(conn->addr);

	peer_id_put(conn->peer, bytes);
	bytes[PEER_ID_LEN] =
	    (uint8_t)(len | (conn->outbound ? STATE_OUTBOUND : 0) |
		(conn->established ? STATE_ESTABLISHED : 0));
	memcpy(bytes + PEER_ID_LEN + 1, conn->addr, len);
	gob_encode_raw(enc, bytes, PEER_ID_LEN + 1 + len);
}

static size_t
count_changed(const struct topology_peer *peer, uint64_t since)
{
	size_t n = 0;

	for (size_t i = 0; i < peer->nconns; i++)
		if (peer->conns[i].version > since)
			n++;
	return n;
}

static size_t
count_gone(const struct topology_peer *peer, uint64_t since)
{
	size_t n = 0;

	for (size_t i = 0; i < peer->ngone; i++)
		if (peer->gone[i].version > since)
			n++;
	return n;
}

static int
name_compare(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return x < y ? -1 : x > y;
}

/* Appends the names of the connections removed after the version "since". */
static void
put_gone(
    struct gob_encoder *enc, const struct topology_peer *peer, uint64_t since)
{
	size_t n = count_gone(peer, since), nunique = 0;
	uint64_t peer_ids[TOPOLOGY_GONE_MAX];

	for (size_t i = 0; i < n; i++)
		peer_ids[i] = peer->gone[peer->ngone - n + i].peer;
	sort_array(peer_ids, n, sizeof(*peer_ids), name_compare);
	for (size_t i = 0; i < n; i++)
		if (nunique == 0 || peer_ids[nunique - 1] != peer_ids[i])
			peer_ids[nunique++] = peer_ids[i];
	bytes_put_uint(enc, nunique, 1);
	for (size_t i = 0; i < nunique; i++)
		put_name(enc, peer_ids[i]);
}

static void
put_changes(
    const struct topology_peer *peer, uint64_t since, struct gob_encoder *enc)
{
	bytes_put_uint(enc, since, 8);
	put_gone(enc, peer, since);
	bytes_put_uint(enc, count_changed(peer, since), 2);
	for (size_t i = 0; i < peer->nconns; i++)
		if (peer->conns[i].version > since)
			put_conn(enc, &peer->conns[i]);
}

static void
put_whole(const struct topology_peer *peer, struct gob_encoder *enc)
{
	size_t len = strlen(peer->nickname);

	bytes_put_uint(enc, len, 1);
	gob_encode_raw(enc, peer->nickname, len);
	bytes_put_uint(enc, peer->nconns, 2);
	for (size_t i = 0; i < peer->nconns; i++)
		put_conn(enc, &peer->conns[i]);
}

/* "since" is the version that the receiver has, if the form is FORM_CHANGES. */
static void
put_record(struct topology *topo, const struct topology_peer *peer,
    uint64_t since, enum form form, struct gob_encoder *enc)
{
	size_t start;
	uint32_t len;

	put_entry(topo, peer, enc);
	bytes_put_uint(enc, 0, LENGTH_LEN);
	start = enc->len;
	if (form == FORM_NOTICE)
		return;
	bytes_put_uint(enc,
	    (peer->has_short_id ? FLAG_SHORT_ID : 0) |
		(form == FORM_CHANGES ? FLAG_CHANGES : 0),
	    1);
	bytes_put_uint(enc, peer->short_id, 2);
	if (form == FORM_CHANGES)
		put_changes(peer, since, enc);
	else
		put_whole(peer, enc);
	if (enc->failed)
		return;
	/* Fill in the length, which was written as 0 above. */
	len = htobe32((uint32_t)(enc->len - start));
	memcpy(enc->data + start - LENGTH_LEN, &len, LENGTH_LEN);
}

/*
 * Returns in which form to send the record to a host that has the version
 * "since" of it. We send only the changes if we know them all, and if they
 * concern at most half as many connections as the record has, plus one. So a
 * single change qualifies even in the smallest record.
 */
static enum form
form_of(const struct topology_peer *peer, uint64_t since)
{
	size_t nchanges;

	if (since < peer->oldest || since >= peer->version)
		return FORM_WHOLE;
	nchanges = count_changed(peer, since) + count_gone(peer, since);
	return nchanges <= peer->nconns / 2 + 1 ? FORM_CHANGES : FORM_WHOLE;
}

/*
 * Like form_of(), but chooses a notice if that form would carry more than
 * CHANGES_MAX connections.
 */
static enum form
announced_form(const struct topology_peer *peer, uint64_t since)
{
	const enum form form = form_of(peer, since);
	const size_t nconns =
	    form == FORM_WHOLE ? peer->nconns : count_changed(peer, since);

	return nconns > CHANGES_MAX ? FORM_NOTICE : form;
}

bool
delta_encode(struct topology *topo, const uint64_t *peer_ids, size_t count,
    size_t *from, bool whole, struct gob_encoder *enc)
{
	const struct topology_peer *peer;
	size_t start = enc->len, before;
	enum form form;
	uint64_t since;

	for (; *from < count; (*from)++) {
		peer = topology_find(topo, peer_ids[*from]);
		if (peer == NULL || !has_valid_record(peer))
			continue;
		before = enc->len;
		/*
		 * Start from the version that nearly all peers have, or else
		 * from the oldest one since which we know all changes.
		 */
		since =
		    peer->stable > peer->oldest ? peer->stable : peer->oldest;
		form = whole ? FORM_WHOLE : announced_form(peer, since);
		put_record(topo, peer, since, form, enc);
		if (enc->failed)
			return false;
		if (enc->len - start > TOPOLOGY_UPDATE_MAX) {
			enc->len = before;
			break;
		}
	}
	return true;
}

/* Reads a name, which must be greater than "last", the name before it. */
static uint64_t
take_next_name(struct reading *reading, uint64_t last)
{
	uint64_t peer_id = bytes_take_uint(reading, PEER_ID_LEN);

	if (reading->error == NULL && peer_id <= last)
		reading->error = "names out of order";
	return peer_id;
}

/*
 * Reads the next entry of a list or record. *entry must hold the previous
 * entry, or zeros, so that the order of names can be checked. Returns false at
 * the end, and after an error.
 */
static bool
take_entry(struct reading *reading, struct delta_entry *entry)
{
	const uint8_t *check;

	if (reading->error != NULL || reading->p == reading->end)
		return false;
	entry->peer_id = take_next_name(reading, entry->peer_id);
	entry->uid = bytes_take_uint(reading, 8);
	entry->version = bytes_take_uint(reading, 8);
	check = bytes_take(reading, TOPOLOGY_CHECK_LEN);
	if (check != NULL)
		memcpy(entry->check, check, TOPOLOGY_CHECK_LEN);
	return reading->error == NULL;
}

/*
 * Reads a connection. The name of its peer must be greater than "last", the
 * name in the connection before it.
 */
static void
take_conn(struct reading *reading, uint64_t last, struct topology_conn *conn)
{
	const uint8_t *addr;
	uint8_t state;
	size_t len;

	memset(conn, 0, sizeof(*conn));
	conn->peer = take_next_name(reading, last);
	state = (uint8_t)bytes_take_uint(reading, 1);
	len = state & STATE_LENGTH;
	addr = bytes_take(reading, len);
	if (addr == NULL)
		return;
	if (len >= sizeof(conn->addr) || memchr(addr, '\0', len) != NULL) {
		reading->error = "bad address";
		return;
	}
	memcpy(conn->addr, addr, len);
	conn->outbound = (state & STATE_OUTBOUND) != 0;
	conn->established = (state & STATE_ESTABLISHED) != 0;
}

/*
 * Returns false if we must ask a neighbour for the peer's whole record, because
 * we have only the peer's ID, or because our copy of the record may be wrong.
 */
static bool
has_valid_record(const struct topology_peer *peer)
{
	return !peer->accept_next && !peer->stale &&
	    (peer->uid != 0 || peer->version != 0 || peer->nconns != 0);
}

/* Returns true if "entry" describes the very record that we have. */
static bool
is_same(struct topology *topo, const struct topology_peer *peer,
    const struct delta_entry *entry)
{
	return peer->version == entry->version && peer->uid == entry->uid &&
	    memcmp(hash_of(topo, peer), entry->check, TOPOLOGY_CHECK_LEN) == 0;
}

/*
 * Returns true if a neighbour's record could be newer than ours. "entry"
 * describes this record. "peer" is our own record of the same peer, or NULL.
 */
static bool
may_be_newer(struct topology *topo, const struct topology_peer *peer,
    const struct delta_entry *entry)
{
	if (peer == NULL || !has_valid_record(peer))
		return true;
	if (entry->version != peer->version)
		return entry->version > peer->version;
	return entry->uid >= peer->uid && !is_same(topo, peer, entry);
}

/* Remembers that the neighbour has a record that we are missing. */
static void
want(struct merging *merging, const struct delta_entry *entry)
{
	struct delta_wants *wants = merging->wants;

	if (ARRAY_RESERVE(
		wants->list, wants->size, wants->count + 1, WANTS_MAX))
		wants->list[wants->count++] = *entry;
	else
		wants->more = true;
}

bool
delta_wants_prune(struct topology *topo, struct delta_wants *wants)
{
	const struct delta_entry *entry;

	for (; wants->count > 0; wants->count--) {
		entry = &wants->list[wants->count - 1];
		if (may_be_newer(
			topo, topology_find(topo, entry->peer_id), entry))
			return true;
	}
	return wants->more;
}

void
delta_wants_free(struct delta_wants *wants)
{
	free(wants->list);
	memset(wants, 0, sizeof(*wants));
}

/*
 * Adds the record to those that are being merged, and takes over the memory of
 * its connections. Returns false, and does neither, if there is no memory.
 */
static bool
add_record(struct merging *merging, struct topology_record *record)
{
	if (ARRAY_APPEND(merging->records, merging->count, SIZE_MAX) == NULL) {
		merging->in.error = "out of memory";
		return false;
	}
	merging->records[merging->count - 1] = *record;
	record->conns = NULL;
	return true;
}

/*
 * Allocates the record's connections. "received" is their number in the
 * neighbour's message, "old" their number in our own copy of the record.
 * Returns false if there are none, if there is no memory, or if there are more
 * than we can keep. In the last case sets record->left_out, as
 * topology_decode() does.
 */
static bool
conns_new(struct merging *merging, struct topology_record *record,
    size_t received, size_t old)
{
	size_t count = received + old;

	record->left_out = received > TOPOLOGY_CONNS_MAX ||
	    merging->nconns + count > TOPOLOGY_EDGES_MAX;
	if (record->left_out || count == 0)
		return false;
	merging->nconns += count;
	record->conns = calloc(count, sizeof(*record->conns));
	if (record->conns == NULL)
		merging->in.error = "out of memory";
	return record->conns != NULL;
}

static void
merge_whole(struct merging *merging, struct reading *contents,
    struct topology_record *record)
{
	size_t nickname_len = bytes_take_uint(contents, 1), count;
	const uint8_t *nickname = bytes_take(contents, nickname_len);
	uint64_t last = 0;

	if (nickname != NULL)
		memcpy(record->nickname, nickname, nickname_len);
	count = bytes_take_uint(contents, 2);
	if (contents->error != NULL)
		return;
	if (conns_new(merging, record, count, 0)) {
		while (record->nconns < count && contents->error == NULL) {
			struct topology_conn *conn =
			    &record->conns[record->nconns++];

			take_conn(contents, last, conn);
			last = conn->peer;
		}
	}
	if (contents->error == NULL)
		add_record(merging, record);
}

/*
 * Appends to "record" the unchanged connections of our old record, up to the
 * peer named "limit". Skips the connection to "limit" itself, which the caller
 * replaces, and the removed connections. Each call continues where the last
 * one stopped.
 */
static void
copy_conns(
    struct topology_record *record, struct patching *patch, uint64_t limit)
{
	struct reading *gone = &patch->gone;

	for (; patch->old_index < patch->old->nconns; patch->old_index++) {
		const struct topology_conn *conn =
		    &patch->old->conns[patch->old_index];

		if (conn->peer > limit)
			break;
		while (patch->last_gone < conn->peer && gone->p < gone->end &&
		    gone->error == NULL)
			patch->last_gone =
			    take_next_name(gone, patch->last_gone);
		if (conn->peer != limit && conn->peer != patch->last_gone)
			record->conns[record->nconns++] = *conn;
	}
}

/* Fills the record with the old and the changed connections, sorted by name. */
static void
interleave_conns(struct topology_record *record, struct patching *patch,
    struct reading *contents, size_t nchanged)
{
	struct topology_conn conn = {0};

	for (; nchanged > 0 && contents->error == NULL; nchanged--) {
		take_conn(contents, conn.peer, &conn);
		copy_conns(record, patch, conn.peer);
		conn.version = record->version;
		record->conns[record->nconns++] = conn;
	}
	copy_conns(record, patch, UINT64_MAX);
	if (contents->error == NULL)
		contents->error = patch->gone.error;
}

/* Returns true if the changes since "since" can turn "old" into "record". */
static bool
changes_apply_to(const struct topology_peer *old, uint64_t since,
    const struct topology_record *record)
{
	return old != NULL && has_valid_record(old) &&
	    old->uid == record->uid && old->version >= since &&
	    old->version < record->version;
}

/*
 * Completes a record that was made from changes, and adds it if it has the hash
 * that "entry" announces. Otherwise asks for the whole record.
 */
static void
add_patched(struct merging *merging, const struct delta_entry *entry,
    const struct topology_peer *old, struct topology_record *record)
{
	if (record->nconns > TOPOLOGY_CONNS_MAX) {
		record->left_out = true;
		record->nconns = 0;
	}
	memcpy(record->nickname, old->nickname, sizeof(record->nickname));
	record->from_delta = true;
	topology_hash(record->uid, record->has_short_id, record->conns,
	    record->nconns, record->check);
	/* Without its connections, a record cannot match the hash. */
	if (record->left_out ||
	    memcmp(record->check, entry->check, TOPOLOGY_CHECK_LEN) == 0) {
		add_record(merging, record);
		return;
	}
	topology_mark_stale(merging->topo, record->peer_id);
	want(merging, entry);
}

/*
 * Makes the whole record from the one that we have and the changes that the
 * neighbour sent. If they do not apply to our record, asks for the whole one.
 */
static void
merge_changes(struct merging *merging, struct reading *contents,
    const struct delta_entry *entry, struct topology_record *record)
{
	const struct topology_peer *old =
	    topology_find(merging->topo, record->peer_id);
	struct patching patch = {.old = old};
	size_t gone_len, nchanged;
	uint64_t since;

	since = bytes_take_uint(contents, 8);
	gone_len = bytes_take_uint(contents, 1) * PEER_ID_LEN;
	patch.gone.p = bytes_take(contents, gone_len);
	nchanged = bytes_take_uint(contents, 2);
	if (contents->error != NULL)
		return;
	if (!changes_apply_to(old, since, record)) {
		want(merging, entry);
		return;
	}
	patch.gone.end = patch.gone.p + gone_len;
	if (conns_new(merging, record, nchanged, old->nconns))
		interleave_conns(record, &patch, contents, nchanged);
	if (contents->error == NULL && merging->in.error == NULL)
		add_patched(merging, entry, old, record);
}

/* Parses the contents of a record, which are whole or only changes. */
static void
merge_contents(struct merging *merging, struct reading *contents,
    const struct delta_entry *entry)
{
	struct topology_record record = {.peer_id = entry->peer_id,
	    .uid = entry->uid,
	    .version = entry->version};
	uint64_t flags = bytes_take_uint(contents, 1);

	record.has_short_id = (flags & FLAG_SHORT_ID) != 0;
	record.short_id = (uint16_t)bytes_take_uint(contents, 2);
	if (flags & FLAG_CHANGES)
		merge_changes(merging, contents, entry, &record);
	else
		merge_whole(merging, contents, &record);
	free(record.conns);
	if (merging->in.error == NULL)
		merging->in.error = contents->error;
}

/*
 * Handles a record that a neighbour sent; "entry" describes it. The first rule
 * that applies decides:
 *
 *   1. It is about this host, with another version or UID: merge its header.
 *   2. It may be newer than our copy: merge its contents, or else want them.
 *   3. It is the neighbour's own whole record: merge its contents.
 *   4. It has another UID than our copy: merge its header.
 *   5. Skip it. This is usual, because several neighbours send the same record.
 *
 * A header is a record with only the name, UID and version.
 */
static void
merge_record(struct merging *merging, const struct delta_entry *entry)
{
	struct topology_record header = {.peer_id = entry->peer_id,
	    .uid = entry->uid,
	    .version = entry->version};
	const struct topology_peer *peer =
	    topology_find(merging->topo, entry->peer_id);
	size_t len = bytes_take_uint(&merging->in, LENGTH_LEN);
	struct reading contents = {.p = bytes_take(&merging->in, len)};

	if (merging->in.error != NULL)
		return;
	contents.end = contents.p + len;
	/*
	 * A record of this host that is not ours may make us raise our version.
	 * Its header is enough for that.
	 */
	if (peer == topology_self(merging->topo) &&
	    (entry->version != peer->version || entry->uid != peer->uid)) {
		add_record(merging, &header);
	} else if (may_be_newer(merging->topo, peer, entry)) {
		if (len > 0)
			merge_contents(merging, &contents, entry);
		else
			want(merging, entry);
	} else if (entry->peer_id == merging->from && len > 0 &&
	    (*contents.p & FLAG_CHANGES) == 0) {
		/*
		 * The neighbour sent its own record. If our copy of that record
		 * has a far higher version, somebody has forged our copy, and
		 * the merge replaces it.
		 */
		merge_contents(merging, &contents, entry);
	} else if (entry->uid != peer->uid) {
		/*
		 * The peer may have restarted, and its new record may have a
		 * lower version than our copy of its old one. In that case,
		 * topology_merge_records() adds the peer to update->outdone.
		 */
		add_record(merging, &header);
	}
}

bool
delta_merge(struct topology *topo, uint64_t from, const uint8_t *data,
    size_t len, struct topology_update *update, struct delta_wants *wants,
    char *cause, size_t size)
{
	struct merging merging = {.in = {.p = data, .end = data + len},
	    .topo = topo,
	    .from = from,
	    .wants = wants};
	struct delta_entry entry = {0};
	bool ok;

	memset(update, 0, sizeof(*update));
	while (merging.count < TOPOLOGY_RECORDS_MAX &&
	    take_entry(&merging.in, &entry))
		merge_record(&merging, &entry);
	if (merging.in.error != NULL)
		snprintf(
		    cause, size, "bad topology delta: %s", merging.in.error);
	ok = merging.in.error == NULL &&
	    topology_merge_records(topo, from, merging.records, merging.count,
		update, cause, size);
	topology_records_free(merging.records, merging.count);
	return ok;
}

bool
delta_list(struct topology *topo, struct gob_encoder *enc)
{
	const struct topology_peer *peer;

	for (peer = topology_first(topo); peer != NULL;
	    peer = topology_next(peer))
		if (has_valid_record(peer))
			put_entry(topo, peer, enc);
	return !enc->failed;
}

/* Returns true if "entry" sorts after our record, by version and then UID. */
static bool
is_ahead(const struct delta_entry *entry, const struct topology_peer *peer)
{
	if (entry->version != peer->version)
		return entry->version > peer->version;
	return entry->uid > peer->uid;
}

/*
 * Appends the parts of our record of "peer" that the asking neighbour lacks.
 * "entry" describes the neighbour's record of "peer", or is NULL if the
 * neighbour has none. If "peer" is this host, we send our record even if the
 * neighbour's record looks newer, because somebody may have invented that one.
 * Returns false if there is no memory.
 */
static bool
answer_peer(struct topology *topo, const struct topology_peer *peer,
    const struct delta_entry *entry, struct gob_encoder *enc)
{
	enum form form = FORM_WHOLE;

	if (!has_valid_record(peer))
		return true;
	if (entry != NULL) {
		if (is_same(topo, peer, entry))
			return true;
		if (peer != topology_self(topo) && is_ahead(entry, peer))
			return true;
		if (entry->uid == peer->uid)
			form = form_of(peer, entry->version);
	}
	put_record(topo, peer, entry != NULL ? entry->version : 0, form, enc);
	return !enc->failed;
}

bool
delta_answer(struct topology *topo, const uint8_t *list, size_t len,
    uint64_t *after, struct gob_encoder *enc)
{
	struct reading in = {.p = list, .end = list + len};
	const struct topology_peer *peer;
	struct delta_entry entry = {0};
	size_t start = enc->len, before;
	uint64_t last_done = *after;
	bool has_entry = take_entry(&in, &entry);

	*after = 0;
	for (peer = topology_first(topo); peer != NULL;
	    peer = topology_next(peer)) {
		while (has_entry && entry.peer_id < peer->peer_id)
			has_entry = take_entry(&in, &entry);
		if (peer->peer_id <= last_done)
			continue;
		before = enc->len;
		if (!answer_peer(topo, peer,
			has_entry && entry.peer_id == peer->peer_id ? &entry
								    : NULL,
			enc))
			return false;
		if (enc->len - start > TOPOLOGY_UPDATE_MAX) {
			enc->len = before;
			*after = last_done;
			break;
		}
		last_done = peer->peer_id;
	}
	return in.error == NULL;
}
