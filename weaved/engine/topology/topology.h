/*
 * The peers and connections of the mesh, as learnt from gossip: the database,
 * its merge rules, short ids and garbage collection (protocol-weave.md
 * 2.2, 2.3, 4.5). routes.h computes routes from it.
 *
 * A peer's "record" is what it announces about itself: UID, version, nickname,
 * short id and connections. A "placeholder" is a peer of which we know only the
 * name. A "short id" is a 12-bit number that stands for a peer in the VXLAN
 * header of the fast path.
 */
#ifndef ENGINE_TOPOLOGY_TOPOLOGY_H
#define ENGINE_TOPOLOGY_TOPOLOGY_H

#include <sys/tree.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/addr.h"
#include "weaved/engine/gob/gob.h"

/* maximum number of peers, the same as MESH_PEERS_MAX */
#define TOPOLOGY_PEERS_MAX 4096
#define TOPOLOGY_CONNS_MAX 512 /* maximum number of connections of one peer */
/* maximum number of connections of all peers together */
#define TOPOLOGY_EDGES_MAX 1048576
/*
 * Maximum number of records read from one message. Further records are ignored,
 * not refused, because Weave Net sends any number.
 */
#define TOPOLOGY_RECORDS_MAX ((size_t)4 * TOPOLOGY_PEERS_MAX)
/* longest topology message that we send, bytes */
#define TOPOLOGY_UPDATE_MAX 1048576
/*
 * Longest payload that we accept, bytes. Weave Net sends all that it knows at
 * once: 2.5 MB for 200 peers.
 */
#define TOPOLOGY_RECEIVE_MAX 10485760
/* bytes, including the NUL, for an IPv6 address with zone and port */
#define TOPOLOGY_ADDR_MAX 62
#define SHORT_IDS 4096

struct topology_conn {
	uint64_t peer;
	char addr[TOPOLOGY_ADDR_MAX]; /* "ip:port", not checked */
	bool outbound;
	bool established;
	/* version of the peer's record in which this connection last changed */
	uint64_t version;
};

/* A connection that is no longer in a peer's record. */
struct topology_gone {
	uint64_t peer;
	/* version of the peer's first record without this connection */
	uint64_t version;
};

/*
 * How many removed connections we remember for each peer. If more are removed
 * at once, neighbours get the whole record instead of its changes.
 */
#define TOPOLOGY_GONE_MAX 64
#define TOPOLOGY_CHECK_LEN 16

struct topology_peer {
	RB_ENTRY(topology_peer) entry;
	uint64_t peer_id;
	/* random id of the peer's process; 0 if we know only the peer's ID */
	uint64_t uid;
	uint64_t version;
	uint16_t short_id;
	bool has_short_id;
	/*
	 * for topology_reach.c: number of the last search that has reached the
	 * peer
	 */
	uint64_t search;
	/* for topology_merge.c: accept the next record, whatever its version */
	bool accept_next;
	unsigned held; /* number of our live connections to this peer */
	/* hops from this host to the peer; see topology_measure() */
	unsigned hops;
	char nickname[NICKNAME_MAX]; /* as received; may contain any bytes */
	/* connections, sorted by the name of the peer at the other end */
	struct topology_conn *conns;
	size_t nconns;
	/* value of topology_changes() when the record last changed */
	uint64_t edited;

	/*
	 * The fields below serve to send a neighbour only the changes of this
	 * record (delta.h). We know all changes since the version "oldest".
	 */
	uint64_t oldest;
	/* removed connections, in order of removal */
	struct topology_gone *gone;
	size_t ngone;
	/*
	 * Versions that this record had some seconds ago. Nearly all peers have
	 * received the version "stable" or a later one. After the time
	 * "stable_at", the same is true of the version "next_stable".
	 */
	uint64_t stable;
	uint64_t next_stable;
	uint64_t stable_at;
	/*
	 * hash of the record, perhaps outdated; topology_peer_hash() updates it
	 */
	uint8_t check[TOPOLOGY_CHECK_LEN];
	bool checked; /* the field "check" is up to date */
	/*
	 * a neighbour sent changes that did not fit our record of this peer, so
	 * we must get the whole record
	 */
	bool stale;
};

struct topology;

/* Returns a uniformly random number from 0 to bound - 1, where bound > 0. */
typedef uint32_t (*topology_random)(void *arg, uint32_t bound);

/*
 * The new topology contains only this host, at version 0, with a random short
 * id. Returns NULL if there is no memory.
 */
struct topology *topology_new(uint64_t peer_id, const char *nickname,
    uint64_t uid, topology_random random, void *arg);
void topology_free(struct topology *topo);

/*
 * A pointer to a peer stays valid until topology_evict() or
 * topology_collect() removes that peer.
 */
const struct topology_peer *topology_self(const struct topology *topo);
const struct topology_peer *topology_find(
    const struct topology *topo, uint64_t peer_id);
/* Peers come in ascending order of names, with NULL at the end. */
const struct topology_peer *topology_first(const struct topology *topo);
const struct topology_peer *topology_next(const struct topology_peer *peer);
size_t topology_count(const struct topology *topo);
size_t topology_count_edges(const struct topology *topo);
/*
 * Returns a number that grows with each change of what we would gossip. It is
 * never 0.
 */
uint64_t topology_changes(const struct topology *topo);
const struct topology_conn *topology_conn_find(
    const struct topology_peer *peer, uint64_t peer_id);

/*
 * These functions change our own record. Each change raises its version by one.
 * They return false if there is no memory, if there are already
 * TOPOLOGY_CONNS_MAX connections, or if the connection to peer exists already
 * (topology_connect()) or does not exist (the other two).
 */
bool topology_connect(
    struct topology *topo, uint64_t peer, const char *addr, bool outbound);
bool topology_set_established(
    struct topology *topo, uint64_t peer, bool established);
bool topology_disconnect(struct topology *topo, uint64_t peer);
void topology_set_nickname(struct topology *topo, const char *nickname);

/*
 * Makes a peer's record from its features map (protocol-weave.md 1.5),
 * with version 0. If we already know more of this peer than its name, keeps the
 * record that we have. Returns NULL if the peer does not fit.
 */
const struct topology_peer *topology_add(struct topology *topo,
    uint64_t peer_id, const char *nickname, uint64_t uid, bool has_short_id,
    uint16_t short_id);
/* A held peer is not garbage-collected. Each hold needs a release. */
bool topology_hold(struct topology *topo, uint64_t peer_id);
void topology_release(struct topology *topo, uint64_t peer_id);

/* The result of a merge. Free it with topology_update_free(). */
struct topology_update {
	/* names of the peers in the message, in the message's order */
	uint64_t *named;
	size_t nnamed;
	uint64_t *fresh; /* names of the peers that were learnt or updated */
	size_t nfresh;
	/*
	 * Names of peers that have restarted, but whose new record was not
	 * accepted, because the record from before the restart has a higher
	 * version.
	 */
	uint64_t *outdone;
	size_t noutdone;
	/*
	 * how many peers were left out because the table was full, plus how
	 * many peers' lists of connections were left out for the same reason
	 */
	size_t left_out;
	/* number of records with versions that no peer can have */
	size_t hostile;
	/*
	 * the message had a newer record of this host than our own, so we have
	 * raised the version of our own record and must announce it
	 */
	bool self_raised;
};

/*
 * Decodes and merges a payload. "from" is the neighbour that sent the payload,
 * or PEER_ID_UNKNOWN. Records that do not fit in the table are left out and
 * counted. If the payload is bad, for example too long, changes nothing, writes
 * the reason to "cause" and returns false. The connection must then end.
 */
bool topology_merge(struct topology *topo, uint64_t from, const uint8_t *data,
    size_t len, struct topology_update *update, char *cause, size_t size);
void topology_update_free(struct topology_update *update);
/*
 * Returns true if this payload has the same bytes as the last one that was
 * merged, and that one changed nothing. Merging it again would change nothing
 * either. In a quiet mesh, most payloads are like this.
 */
bool topology_is_noop(
    const struct topology *topo, const uint8_t *data, size_t len);

/*
 * Sets the current time, ms. It shows which changes are so old that neighbours
 * should know them already (delta.h).
 */
void topology_tick(struct topology *topo, uint64_t now);
/*
 * Hashes what peers compare to decide whether two records of the same version
 * are equal: UID, whether there is a short id, and the connections with their
 * state. There are at most TOPOLOGY_CONNS_MAX connections.
 */
void topology_hash(uint64_t uid, bool has_short_id,
    const struct topology_conn *conns, size_t nconns,
    uint8_t check[TOPOLOGY_CHECK_LEN]);
/* Returns the hash of a known peer's record. */
const uint8_t *topology_peer_hash(struct topology *topo, uint64_t peer_id);
/*
 * Marks our record of this peer as possibly wrong. We then leave it out of the
 * list of records that we send to neighbours, so that they send us the whole
 * record.
 */
void topology_mark_stale(struct topology *topo, uint64_t peer_id);

/*
 * Returns an array of all names in ascending order, or NULL if there is no
 * memory. The caller must free the array.
 */
uint64_t *topology_peer_ids(const struct topology *topo, size_t *count);
/*
 * Encodes the records of the peers in the array "names", beginning with
 * names[*from]. The caller must have initialised enc. Stops at
 * TOPOLOGY_UPDATE_MAX bytes and sets *from to the index of the next name. Call
 * this again until *from equals "count". Unknown names are skipped. Returns
 * false if there is no memory.
 */
bool topology_encode(const struct topology *topo, const uint64_t *peer_ids,
    size_t count, size_t *from, struct gob_encoder *enc);

/* Returns true if frames can reach this peer now. */
bool topology_reaches(struct topology *topo, uint64_t peer_id);
/*
 * Sets the field "hops" of all peers: the number of connections on the shortest
 * path to the peer, or UINT_MAX if there is none.
 */
void topology_measure(struct topology *topo);
/*
 * Returns true if frames could reach this neighbour through others, without our
 * own connection to it.
 */
bool topology_is_redundant(struct topology *topo, uint64_t peer_id);
/*
 * If the table is full, evicts a peer that is not held (see topology_hold()) in
 * favour of a new neighbour, and sets *name to the name of the removed peer.
 * Returns false if none was removed.
 */
bool topology_evict(struct topology *topo, uint64_t *peer_id);
/*
 * Removes peers that are neither reachable nor held (see topology_hold()), and
 * returns their number. Sets *removed to an array of their names, which the
 * caller must free, or to NULL if no peer was removed.
 */
size_t topology_collect(struct topology *topo, uint64_t **removed);

/* Returns the owner of a short id, or PEER_ID_UNKNOWN. */
uint64_t topology_short_id_owner(
    const struct topology *topo, uint16_t short_id);
/*
 * Picks a new short id if a peer with a lower name took ours, or if we had
 * none. Returns true if our id has changed; the caller must then announce us.
 * Call this after topology_merge(), topology_add() or topology_collect().
 */
bool topology_resolve_short_id(struct topology *topo);

/* One decoded peer. Public for tests and fuzzing. */
struct topology_record {
	uint64_t peer_id;
	uint64_t uid;
	uint64_t version;
	uint16_t short_id;
	bool has_short_id;
	char nickname[NICKNAME_MAX];
	struct topology_conn *conns;
	size_t nconns;
	bool left_out; /* there were too many connections, so none was kept */
	/*
	 * A neighbour sent only changes, and we made this record from them and
	 * from our older record of the same peer. Each connection that the
	 * neighbour sent has the version of this record in its field "version".
	 * All other connections are copied from the older record.
	 */
	bool from_delta;
	/* with "from_delta": the record's hash, made by topology_hash() */
	uint8_t check[TOPOLOGY_CHECK_LEN];
};

/*
 * Like topology_merge(), for records that are decoded already. Takes over the
 * memory of the connections that it keeps. The caller must free the rest with
 * topology_records_free().
 */
bool topology_merge_records(struct topology *topo, uint64_t from,
    struct topology_record *records, size_t count,
    struct topology_update *update, char *cause, size_t size);

bool topology_decode(const uint8_t *data, size_t len,
    struct topology_record **records, size_t *count, char *cause, size_t size);
void topology_records_free(struct topology_record *records, size_t count);

#endif
