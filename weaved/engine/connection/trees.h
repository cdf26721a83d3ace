/* Connections, sorted by their id, by their time "due", or by their peer. */
#ifndef ENGINE_CONNECTION_TREES_H
#define ENGINE_CONNECTION_TREES_H

#include "weaved/engine/connection/connection.h"

RB_HEAD(connection_tree, connection);
TAILQ_HEAD(connection_list, connection);
int connection_compare(const struct connection *a, const struct connection *b);
RB_PROTOTYPE(connection_tree, connection, entry, connection_compare)
RB_HEAD(due_tree, connection);
int due_compare(const struct connection *a, const struct connection *b);
RB_PROTOTYPE(due_tree, connection, by_due, due_compare)
RB_HEAD(neighbour_tree, connection);
int neighbour_compare(const struct connection *a, const struct connection *b);
RB_PROTOTYPE(neighbour_tree, connection, by_peer, neighbour_compare)

/* Both return NULL if the tree has no such connection. */
struct connection *connection_find(
    const struct connection_tree *tree, uint32_t id);
struct connection *connection_to(
    const struct neighbour_tree *tree, uint64_t peer);

#endif
