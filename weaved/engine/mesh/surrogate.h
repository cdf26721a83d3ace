/*
 * Gossip on channels that this host does not know is passed on only once. To
 * recognise repetitions, hashes of recent gossip are kept
 * (protocol-weave.md 4.4).
 */
#ifndef ENGINE_MESH_SURROGATE_H
#define ENGINE_MESH_SURROGATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SURROGATE_LIFE 30000 /* how long the hash of gossip is kept, ms */
/* maximum number of hashes kept, which take about 2 MB */
#define SURROGATE_ENTRIES_MAX 32768

struct surrogate;

/* One object serves all channels. Returns NULL if there is no memory. */
struct surrogate *surrogate_new(void);
void surrogate_free(struct surrogate *sur);
/*
 * Returns true if this data was seen on this channel within SURROGATE_LIFE.
 * Otherwise remembers it, in place of the oldest entry if the table is full.
 * For a broadcast, "source" is the peer that first sent it; for other gossip,
 * it is PEER_ID_UNKNOWN. Also returns true if there is no memory, because data
 * that is not remembered would circulate forever.
 */
bool surrogate_test_and_add(struct surrogate *sur, const char *channel,
    uint64_t source, const uint8_t *data, size_t len, uint64_t now);

#endif
