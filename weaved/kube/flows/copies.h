/*
 * Replicates the record of flows, so that it outlives its node. Each node sends
 * its saved record to two replica nodes. When the node is deleted, or begins a
 * new record, the replica nodes merge the flows into their own records, and so
 * pass them on to their own replica nodes.
 *
 * docs/protocol.md 17 has the messages. This code does no I/O.
 */
#ifndef KUBE_FLOWS_COPIES_H
#define KUBE_FLOWS_COPIES_H

#include "weaved/kube/flows/flows.h"
#include "weaved/kube/nodes.h"

#define COPIES_MAX 256 /* nodes whose replica we store */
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
/* Merges the replicas of deleted nodes into our record. */
void copies_adopt(struct copies *copies, int64_t now);
/* Brings our replica nodes up to date. Call this every few seconds. */
void copies_tick(struct copies *copies, int64_t now);
void copies_hear(struct copies *copies, const char *node, const uint8_t *data,
    size_t len, int64_t now);
/* Returns a number that grows with each change of what copies_save() writes. */
uint64_t copies_changes(const struct copies *copies);
/*
 * The replicas follow the record in its file. Loading stops at the first
 * damaged replica.
 */
void copies_save(const struct copies *copies, FILE *file);
void copies_load(struct copies *copies, const char *file, size_t len);

#endif
