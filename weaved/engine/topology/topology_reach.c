/*
 * Finds the peers that we can reach, and removes the others. search_run() has
 * two uses:
 *
 *   topology_collect()  searches from this host, over all connections
 *   topology_reaches()  sets "frames", and searches from the peer for
 *                       a neighbour of this host
 *
 * Each search has a new number, which marks the reached peers in peer->search.
 * topology_measure() needs distances, so it has its own breadth-first search.
 */
#include <limits.h>
#include <stdlib.h>

#include "weaved/engine/topology/topology_internal.h"

/* A search for peers that can be reached. */
struct search {
	struct topology *topo;
	/*
	 * follow only connections that carry frames, and stop at the first peer
	 * to which this host has such a connection
	 */
	bool frames;
	bool found; /* the search has stopped at such a peer */
	/* reached peers whose connections are still to be examined */
	struct topology_peer **work;
	size_t n;
	size_t left; /* number of peers that were not reached yet */
	/*
	 * all peers that were not reached yet, and maybe some that were; NULL
	 * until search_expand() needs this list
	 */
	struct topology_peer **rest;
	size_t nrest;
};

static bool
established_by_both(const struct topology_peer *peer,
    const struct topology_conn *conn, const struct topology_peer *far)
{
	const struct topology_conn *back =
	    topology_conn_find(far, peer->peer_id);

	return conn->established && back != NULL && back->established;
}

/* Returns true if frames can pass between this host and the peer directly. */
static bool
is_near(const struct topology *topo, const struct topology_peer *peer)
{
	const struct topology_conn *own =
	    topology_conn_find(topo->self, peer->peer_id);

	return own != NULL && established_by_both(topo->self, own, peer);
}

static bool
is_reached(const struct search *search, const struct topology_peer *peer)
{
	return peer->search == search->topo->searches;
}

/*
 * Marks the peer "far", to which the connection "conn" leads, as reached,
 * unless the search must not follow this connection.
 */
static void
reach(struct search *search, const struct topology_peer *peer,
    const struct topology_conn *conn, struct topology_peer *far)
{
	if (is_reached(search, far) ||
	    (search->frames && !established_by_both(peer, conn, far)))
		return;
	far->search = search->topo->searches;
	search->work[search->n++] = far;
	search->left--;
	search->found = search->frames && is_near(search->topo, far);
}

/* Fills the list search->rest. Returns false if there is no memory. */
static bool
search_list_rest(struct search *search)
{
	struct topology_peer *peer;

	if (search->rest != NULL)
		return true;
	search->rest =
	    calloc(search->topo->npeers, sizeof(struct topology_peer *));
	if (search->rest == NULL)
		return false;
	RB_FOREACH(peer, peer_tree, &search->topo->peers)
		if (!is_reached(search, peer))
			search->rest[search->nrest++] = peer;
	return true;
}

/*
 * Marks the peers that can be reached over the connections that this peer
 * reports. Goes through these connections or, if that is less work, through the
 * peers that were not reached yet. In a full mesh, few such peers remain after
 * the first call. Returns false if there is no memory.
 */
static bool
search_expand(struct search *search, const struct topology_peer *peer)
{
	const struct topology_conn *conn;
	struct topology_peer *far;
	size_t n = 0;

	/* Follow the connections while they are fewer than the peers left. */
	for (size_t i = 0;
	    i < peer->nconns && !search->found && search->left > peer->nconns;
	    i++)
		if ((far = topology_peer_find(
			 search->topo, peer->conns[i].peer)) != NULL)
			reach(search, peer, &peer->conns[i], far);
	if (search->found || search->left > peer->nconns)
		return true;
	if (!search_list_rest(search))
		return false;
	/* Try each peer that is left, and keep only the unreached ones. */
	for (size_t i = 0; i < search->nrest && !search->found; i++) {
		far = search->rest[i];
		if (!is_reached(search, far) &&
		    (conn = topology_conn_find(peer, far->peer_id)) != NULL)
			reach(search, peer, conn, far);
		if (!is_reached(search, far))
			search->rest[n++] = far;
	}
	search->nrest = n;
	return true;
}

/*
 * Marks the peers that the peer "from" can reach. From each peer, follows the
 * connections that this peer reports. Returns false if there is no memory.
 */
static bool
search_run(struct search *search, struct topology_peer *from)
{
	bool ok = true;

	search->work =
	    calloc(search->topo->npeers, sizeof(struct topology_peer *));
	if (search->work == NULL)
		return false;
	search->left = search->topo->npeers - 1;
	from->search = ++search->topo->searches;
	search->work[search->n++] = from;
	while (ok && search->n > 0 && search->left > 0 && !search->found)
		ok = search_expand(search, search->work[--search->n]);
	free(search->work);
	free(search->rest);
	return ok;
}

/*
 * Searches from the peer until it finds a neighbour of this host. Even in a
 * large mesh, that soon succeeds. If the peer cannot be reached, it usually has
 * few connections, so the search ends soon, too.
 */
bool
topology_reaches(struct topology *topo, uint64_t peer_id)
{
	struct search search = {.topo = topo, .frames = true};
	struct topology_peer *peer = topology_peer_find(topo, peer_id);

	if (peer == NULL || peer == topo->self)
		return peer != NULL;
	return is_near(topo, peer) ||
	    (search_run(&search, peer) && search.found);
}

void
topology_measure(struct topology *topo)
{
	struct topology_peer **work, *peer, *far;
	size_t first = 0, n = 0;

	RB_FOREACH(peer, peer_tree, &topo->peers)
		peer->hops = UINT_MAX;
	topo->self->hops = 0;
	if ((work = calloc(topo->npeers, sizeof(struct topology_peer *))) ==
	    NULL)
		return;
	work[n++] = topo->self;
	while (first < n) {
		peer = work[first++];
		for (size_t i = 0; i < peer->nconns; i++) {
			far = topology_peer_find(topo, peer->conns[i].peer);
			if (far == NULL || far->hops != UINT_MAX ||
			    !established_by_both(peer, &peer->conns[i], far))
				continue;
			far->hops = peer->hops + 1;
			work[n++] = far;
		}
	}
	free(work);
}

bool
topology_is_redundant(struct topology *topo, uint64_t peer_id)
{
	struct topology_conn *conn = topology_peer_conn(topo->self, peer_id);
	bool reaches;

	if (conn == NULL || !conn->established)
		return false;
	/* Hide our own connection during the search. */
	conn->established = false;
	reaches = topology_reaches(topo, peer_id);
	conn->established = true;
	return reaches;
}

size_t
topology_collect(struct topology *topo, uint64_t **removed)
{
	struct search search = {.topo = topo};
	struct topology_peer *peer, *next;
	size_t n = 0;

	*removed = NULL;
	if (!search_run(&search, topo->self) ||
	    (*removed = calloc(topo->npeers, sizeof(uint64_t))) == NULL)
		return 0;
	RB_FOREACH_SAFE(peer, peer_tree, &topo->peers, next) {
		if (is_reached(&search, peer) || peer->held > 0)
			continue;
		(*removed)[n++] = peer->peer_id;
		topology_peer_remove(topo, peer);
	}
	if (n > 0) {
		topology_short_ids_update(topo);
		return n;
	}
	free(*removed);
	*removed = NULL;
	return 0;
}
