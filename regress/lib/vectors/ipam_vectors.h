/*
 * Helpers for the IPAM test vectors. Each ends the program if the JSON is
 * malformed.
 */
#ifndef LIB_VECTORS_IPAM_VECTORS_H
#define LIB_VECTORS_IPAM_VECTORS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "weaved/engine/ipam/paxos.h"
#include "weaved/engine/ipam/ring.h"

uint32_t ipam_vectors_addr(const char *text);
uint64_t ipam_vectors_name(const char *text);
/*
 * Reads a range from a JSON object. "start" and "end" are the names of the
 * members that hold the range's two addresses.
 */
struct ip_range ipam_vectors_range(
    const json_t *object, const char *start, const char *end);
/* Reads a ring from object. The caller frees the ring. */
void ipam_vectors_ring(const json_t *object, struct ring *ring);
bool ipam_vectors_ring_equal(const struct ring *a, const struct ring *b);
/*
 * Returns true if the table holds exactly the claims in the list, ignoring the
 * order of claims and values.
 */
bool ipam_vectors_paxos_equal(
    const json_t *list, const struct paxos_table *table);
/* Returns true if names are exactly those in the list, in any order. */
bool ipam_vectors_names_equal(
    const json_t *list, const uint64_t *peer_ids, size_t n);

#endif
