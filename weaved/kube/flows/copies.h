/*
 * Lets the record of flows outlive its node. Each node gives a copy of its
 * saved record to two keepers. When the node is deleted, or begins another
 * record, the keepers adopt the copy's flows, and so pass them on to their own
 * keepers.
 *
 * docs/protocol.md 17 has the messages. This code does no I/O.
 */
#ifndef KUBE_FLOWS_COPIES_H
#define KUBE_FLOWS_COPIES_H

#include "weaved/kube/flows/flows.h"
#include "weaved/kube/nodes.h"

#define COPIES_MAX 256 /* nodes for which we keep a copy */
#define COPIES_BYTES_MAX (12u << 20)
#define COPIES_MESSAGE_MAX 8192

struct copies;

/* Sends a message to the kube process of that node. It may get lost. */
typedef void copies_send(
    void *arg, const char *node, const uint8_t *data, size_t len);

/* "flows" must have an id. Returns NULL if there is no memory. */
struct copies *copies_new(struct flows *flows, const struct nodes *nodes,
    copies_send *send, void *arg);
void copies_free(struct copies *copies);
/* Adopts the copies of deleted nodes. */
void copies_adopt(struct copies *copies, int64_t now);
/* Brings our keepers up to date. Call this every few seconds. */
void copies_tick(struct copies *copies, int64_t now);
void copies_hear(struct copies *copies, const char *node, const uint8_t *data,
    size_t len, int64_t now);
/* Returns a number that grows with each change of what copies_save() writes. */
uint64_t copies_changes(const struct copies *copies);
/*
 * The copies follow the record in its file. Loading stops at the first damaged
 * copy.
 */
void copies_save(const struct copies *copies, FILE *file);
void copies_load(struct copies *copies, const char *file, size_t len);

#endif
