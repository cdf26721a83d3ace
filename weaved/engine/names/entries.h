/* The messages of the channel "nameserver" (protocol-weave.md 11). */
#ifndef ENGINE_NAMES_ENTRIES_H
#define ENGINE_NAMES_ENTRIES_H

#include "common/names.h"
#include "weaved/engine/gob/gob.h"

/* maximum number of entries in a message of ours, which then has 2 MB */
#define ENTRIES_PER_MESSAGE 4096

struct name_entry {
	char id[CTL_IP_ID_MAX];
	char name[NAMES_SIZE];
	uint64_t origin;
	uint32_t addr;
	int64_t version;
	int64_t tombstone; /* when it was deleted, seconds since 1970, or 0 */
};

typedef void entries_take(void *arg, const struct name_entry *entry);

/*
 * Calls take(), unless it is NULL, for each entry that we can store, and sets
 * *timestamp. Returns false if the message is malformed.
 */
bool entries_decode(const uint8_t *data, size_t len, int64_t *timestamp,
    entries_take *take, void *arg);
/* Initialises *enc, which the caller frees. Returns false without memory. */
bool entries_encode(struct gob_encoder *enc, int64_t timestamp,
    const struct name_entry *const *entries, size_t n);

#endif
