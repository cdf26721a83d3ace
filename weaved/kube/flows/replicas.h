/*
 * Replicates the record of flows, so that it outlives its node. Each node sends
 * its saved record to two replica nodes. When the node is deleted, or begins a
 * new record, the replica nodes merge the flows into their own records, and so
 * pass them on to their own replica nodes.
 *
 * A node's "text" is an append-only log: a snapshot of its record, followed by
 * increments. So only changes cross the mesh and go to the disks. When the text
 * has doubled, it is compacted into a new snapshot.
 *
 * protocol.md 17 has the messages. This code does no I/O.
 */
#ifndef KUBE_FLOWS_REPLICAS_H
#define KUBE_FLOWS_REPLICAS_H

#include "weaved/kube/flows/flows.h"
#include "weaved/kube/nodes/nodes.h"

#define REPLICAS_MAX 256 /* nodes whose replica we store */
#define REPLICAS_BYTES_MAX (12u << 20)
#define REPLICAS_MESSAGE_MAX 8192

struct replicas;

/* Sends a message to the kube process of that node. It may get lost. */
typedef void replicas_send(
    void *arg, const char *node, const uint8_t *data, size_t len);

/* "flows" must have an id. Returns NULL if there is no memory. */
struct replicas *replicas_new(struct flows *flows, const struct nodes *nodes,
    replicas_send *send, void *arg);
void replicas_free(struct replicas *replicas);
/* Merges the replicas of deleted nodes into our record. */
void replicas_adopt(struct replicas *replicas, int64_t now);
/* Brings our replica nodes up to date. Call this every few seconds. */
void replicas_tick(struct replicas *replicas, int64_t now);
/* Keeps the ages of the record and the replicas over a step of the clock. */
void replicas_shift(struct replicas *replicas, struct clock_step step);
void replicas_recv(struct replicas *replicas, const char *node,
    const uint8_t *data, size_t len, int64_t now);
/*
 * Writes our text and the replicas of other nodes to an empty stream, in the
 * format of flows_file.c. Returns true if the output replaces the file;
 * "rewrite" forces that. Otherwise the output must be appended, and may be
 * empty.
 */
bool replicas_save(
    struct replicas *replicas, bool rewrite, int64_t now, FILE *file);
/* Loading stops at the first damaged piece. */
void replicas_load(struct replicas *replicas, const char *file, size_t len);

#endif
