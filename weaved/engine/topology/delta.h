/*
 * Topology deltas (protocol.md 10): how two weaved hosts exchange the
 * topology. Usually, a host sends only what has changed in a record. A host
 * that lacks the rest of the record asks for it. The records and the rules by
 * which they are merged are those of topology.h.
 */
#ifndef ENGINE_TOPOLOGY_DELTA_H
#define ENGINE_TOPOLOGY_DELTA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/engine/topology/topology.h"

#define DELTA_DIGEST_LEN 16

/* First byte of a WIRE_DELTA message. */
enum delta_kind {
	/* whole records, only changes, or only version numbers */
	DELTA_RECORDS,
	DELTA_DIGEST, /* hash of the sender's list of records */
	/*
	 * the sender's list of records; the receiver answers with what is newer
	 * in its own records
	 */
	DELTA_REQUEST,
	DELTA_REPLY,
	DELTA_STOP, /* the sender stops, and may be back in a moment */
	/* the sender has waited for the receiver's restart */
	DELTA_RESTART_ACK
};

/*
 * Describes a host's copy of the record of the peer "name". If two hosts have
 * equal entries, their copies are equal, too.
 */
struct delta_entry {
	uint64_t peer_id;
	uint64_t uid;
	uint64_t version;
	uint8_t check[TOPOLOGY_CHECK_LEN]; /* topology_hash() */
};

/* The topology records that a neighbour has and we lack. */
struct delta_wants {
	struct delta_entry *list;
	size_t count;
	size_t size;
	bool more; /* we lack more records than the list can hold */
};

/*
 * Like topology_encode(), but encodes only the recent changes of a record if
 * they are much shorter than the record. If the result would still be too long,
 * encodes only which version of the record we have. If "whole" is set, always
 * encodes whole records. The array "names" must be in ascending order.
 */
bool delta_encode(struct topology *topo, const uint64_t *peer_ids, size_t count,
    size_t *from, bool whole, struct gob_encoder *enc);
/*
 * Like topology_merge(), for records from delta_encode() or delta_answer(). If
 * we have to ask the neighbour for some of the records, adds these to "wants".
 */
bool delta_merge(struct topology *topo, uint64_t from, const uint8_t *data,
    size_t len, struct topology_update *update, struct delta_wants *wants,
    char *cause, size_t size);
/*
 * Forgets the records at the end of the list that have arrived. Returns true if
 * we still lack a record.
 */
bool delta_wants_prune(struct topology *topo, struct delta_wants *wants);
void delta_wants_free(struct delta_wants *wants);

/*
 * Appends the list of our records: which versions we have. Two topologies with
 * the same list are equal, except for addresses and nicknames.
 */
bool delta_list(struct topology *topo, struct gob_encoder *enc);
/*
 * Answers a list that a peer made with delta_list(): appends to "enc" what is
 * newer in our records than in the list. Handles only records of peers whose
 * names are above *after. If the answer is too long for one message, sets
 * *after to the last name that was handled, otherwise to 0. Returns false if
 * the list is malformed or there is no memory.
 */
bool delta_answer(struct topology *topo, const uint8_t *list, size_t len,
    uint64_t *after, struct gob_encoder *enc);

#endif
