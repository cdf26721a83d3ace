/* Red-black trees of connections; see trees.h. */

#include "weaved/engine/connection/trees.h"

RB_GENERATE(connection_tree, connection, entry, connection_compare)
RB_GENERATE(due_tree, connection, by_due, due_compare)
RB_GENERATE(neighbour_tree, connection, by_peer, neighbour_compare)

int
connection_compare(const struct connection *a, const struct connection *b)
{
	return (a->id > b->id) - (a->id < b->id);
}

int
due_compare(const struct connection *a, const struct connection *b)
{
	if (a->due != b->due)
		return a->due < b->due ? -1 : 1;
	return connection_compare(a, b);
}

int
neighbour_compare(const struct connection *a, const struct connection *b)
{
	return (a->features.peer_id > b->features.peer_id) -
	    (a->features.peer_id < b->features.peer_id);
}

struct connection *
connection_find(const struct connection_tree *tree, uint32_t id)
{
	struct connection *conn = RB_ROOT(tree);

	while (conn != NULL && conn->id != id)
		conn = id < conn->id ? RB_LEFT(conn, entry)
				     : RB_RIGHT(conn, entry);
	return conn;
}

struct connection *
connection_to(const struct neighbour_tree *tree, uint64_t peer)
{
	struct connection *conn = RB_ROOT(tree);

	while (conn != NULL && conn->features.peer_id != peer)
		conn = peer < conn->features.peer_id ? RB_LEFT(conn, by_peer)
						     : RB_RIGHT(conn, by_peer);
	return conn;
}
