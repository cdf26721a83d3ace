/*
 * Computes routes by breadth-first search; see routes.h. routes_compute() makes
 * a struct table, a snapshot of the topology with one struct graph for each
 * enum routes_graph. Three kinds of search run on a graph:
 *
 *   unicast_fill()    from this host, when the table is made: the next hop to
 *                     each peer
 *   broadcast_fill()  from a source, on first use: the neighbours to which we
 *                     pass its broadcasts
 *   chain_new()       from a source, on first use: the peers that get its
 *                     broadcasts through each of these neighbours
 *
 * The results last as long as the table. Each level of a search is visited in
 * the order of names, so all hosts with the same topology find the same
 * broadcast tree.
 *
 * Peers are numbered in ascending order of their names, so that peers sorted by
 * number are also sorted by name. A set of peers has a bit for each number. The
 * edges of a graph are stored as one set for each peer: the peers to which it
 * has an edge.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/engine/topology/routes.h"

/* The routes for the broadcasts of one source. */
struct hops {
	uint64_t *peer_ids; /* our next hops for the broadcasts of one source */
	size_t count;
	bool computed; /* "names" and "count" are valid */
	/*
	 * Linked lists, as an array of "next" indices: the list that begins at
	 * a next hop has all peers that get the broadcast through that hop.
	 * CHAIN_END ends a list. NULL until routes_any_behind() needs it.
	 */
	uint16_t *chain;
};

struct graph {
	uint64_t *edges; /* one set for each peer */
	uint64_t *reached; /* set of the peers that can be reached */
	uint32_t *next; /* next hop to each peer, or NOBODY */
	/* next hops of broadcasts, one entry for each source */
	struct hops *broadcasts;
};

struct table {
	uint64_t *peer_ids; /* name of the peer with each number */
	size_t npeers;
	size_t words; /* length of each set of peers, in 64-bit words */
	uint32_t self; /* number of this host */
	/*
	 * for each peer, the value that "edited" in struct topology_peer had
	 * when this table was made
	 */
	uint64_t *edited;
	/*
	 * for each peer, the set of peers to which it reports an established
	 * connection
	 */
	uint64_t *claims;
	struct graph graphs[ROUTES_GRAPHS];
};

struct routes {
	struct table *table; /* NULL until routes are computed */
	uint64_t now;
	/*
	 * Recent cost of searching routes for broadcasts. Each search adds the
	 * number of 64-bit words that it has read, and each ms that passes
	 * subtracts SEARCH_RATE. Above SEARCH_MAX, no new search begins.
	 */
	uint64_t searched;
};

#define NOBODY UINT32_MAX
#define CHAIN_END UINT16_MAX
#define WORD_BITS 64
/*
 * Any member can invent a large mesh, and then send broadcasts in the name of
 * each invented peer. So searching routes for broadcasts may take at most a
 * third of the CPU time, and at most 0.2 s at once. A search reads sets of
 * peers in words of 64 bits. The limits assume that the CPU can read 600000
 * such words per ms, which is three times SEARCH_RATE.
 */
#define SEARCH_RATE 200000 /* 64-bit words that searches may read per ms */
#define SEARCH_MAX (500 * SEARCH_RATE)

/* A breadth-first search in progress. */
struct search {
	const uint64_t *edges;
	size_t words;
	size_t scanned; /* cost so far: number of words looked at */
	/* sets of peers: */
	uint64_t *seen;
	uint64_t *level; /* peers at the distance that is being visited */
	uint64_t *next; /* peers one step beyond "level", found so far */
};

static struct table *table_new(const struct table *, const struct topology *);
static void table_free(struct table *);
static bool table_fill(
    struct table *, const struct table *, const struct topology *);
static uint32_t table_find(const struct table *, uint64_t);
static void fill_edges(struct table *, uint32_t, const struct topology_peer *);
static void fill_established(struct table *, uint32_t, uint32_t);
static void graph_free(struct graph *, size_t);
static bool set_has(const uint64_t *, uint32_t);
static void set_add(uint64_t *, uint32_t);
static void set_remove(uint64_t *, uint32_t);
static uint32_t set_next(const uint64_t *, size_t, uint32_t);
static bool unicast_fill(const struct table *, struct graph *);

struct routes *
routes_new(void)
{
	return calloc(1, sizeof(struct routes));
}

void
routes_free(struct routes *routes)
{
	if (routes == NULL)
		return;
	table_free(routes->table);
	free(routes);
}

bool
routes_compute(struct routes *routes, const struct topology *topo)
{
	struct table *table = table_new(routes->table, topo);

	if (table == NULL)
		return false;
	table_free(routes->table);
	routes->table = table;
	return true;
}

/* Copies what has not changed from the old table. "old" can be NULL. */
static struct table *
table_new(const struct table *old, const struct topology *topo)
{
	struct table *table = calloc(1, sizeof(*table));

	if (table == NULL)
		return NULL;
	if (!table_fill(table, old, topo)) {
		table_free(table);
		return NULL;
	}
	return table;
}

static void
table_free(struct table *table)
{
	if (table == NULL)
		return;
	for (int g = 0; g < ROUTES_GRAPHS; g++)
		graph_free(&table->graphs[g], table->npeers);
	free(table->peer_ids);
	free(table->edited);
	free(table->claims);
	free(table);
}

static void
graph_free(struct graph *graph, size_t npeers)
{
	if (graph->broadcasts != NULL)
		for (size_t i = 0; i < npeers; i++) {
			free(graph->broadcasts[i].peer_ids);
			free(graph->broadcasts[i].chain);
		}
	free(graph->broadcasts);
	free(graph->edges);
	free(graph->next);
	free(graph->reached);
}

static bool
table_alloc(struct table *table)
{
	size_t set = table->words * sizeof(uint64_t);
	struct graph *graph;

	table->edited = calloc(table->npeers, sizeof(uint64_t));
	table->claims = calloc(table->npeers, set);
	if (table->edited == NULL || table->claims == NULL)
		return false;
	for (int g = 0; g < ROUTES_GRAPHS; g++) {
		graph = &table->graphs[g];
		graph->edges = calloc(table->npeers, set);
		graph->reached = calloc(1, set);
		graph->next = calloc(table->npeers, sizeof(uint32_t));
		graph->broadcasts = calloc(table->npeers, sizeof(struct hops));
		if (graph->edges == NULL || graph->reached == NULL ||
		    graph->next == NULL || graph->broadcasts == NULL)
			return false;
	}
	return true;
}

/* Returns true if both tables have the same peers, and so the same numbers. */
static bool
same_peers(const struct table *a, const struct table *b)
{
	return a->npeers == b->npeers &&
	    memcmp(a->peer_ids, b->peer_ids, a->npeers * sizeof(uint64_t)) == 0;
}

/* Sets the edges of all peers. */
static void
graphs_build(struct table *table, const struct topology *topo)
{
	const struct topology_peer *peer = topology_first(topo);

	for (uint32_t i = 0; i < table->npeers; i++) {
		table->edited[i] = peer->edited;
		fill_edges(table, i, peer);
		peer = topology_next(peer);
	}
	for (uint32_t i = 0; i < table->npeers; i++)
		fill_established(table, i, i);
}

/* Copies the old edges, and redoes those of peers whose records changed. */
static void
graphs_update(
    struct table *table, const struct table *old, const struct topology *topo)
{
	const struct topology_peer *peer = topology_first(topo);
	const size_t size = table->npeers * table->words * sizeof(uint64_t);

	for (int g = 0; g < ROUTES_GRAPHS; g++)
		memcpy(table->graphs[g].edges, old->graphs[g].edges, size);
	memcpy(table->claims, old->claims, size);
	for (uint32_t i = 0; i < table->npeers; i++) {
		table->edited[i] = peer->edited;
		if (old->edited[i] != peer->edited)
			fill_edges(table, i, peer);
		peer = topology_next(peer);
	}
	for (uint32_t i = 0; i < table->npeers; i++)
		if (old->edited[i] != table->edited[i])
			fill_established(table, i, 0);
}

/* Builds the graphs and their unicast routes. */
static bool
table_fill(
    struct table *table, const struct table *old, const struct topology *topo)
{
	table->peer_ids = topology_peer_ids(topo, &table->npeers);
	table->words = (table->npeers + WORD_BITS - 1) / WORD_BITS;
	if (table->peer_ids == NULL || !table_alloc(table))
		return false;
	table->self = table_find(table, topology_self(topo)->peer_id);
	if (old != NULL && same_peers(old, table))
		graphs_update(table, old, topo);
	else
		graphs_build(table, topo);
	for (int g = 0; g < ROUTES_GRAPHS; g++)
		if (!unicast_fill(table, &table->graphs[g]))
			return false;
	return true;
}

/*
 * Returns the number of the peer with this name, or NOBODY if there is no such
 * peer among those with the numbers from "low" on.
 */
static uint32_t
find_from(const struct table *table, uint64_t peer_id, size_t low)
{
	size_t high = table->npeers, middle;

	while (low < high) {
		middle = low + (high - low) / 2;
		if (table->peer_ids[middle] == peer_id)
			return (uint32_t)middle;
		if (table->peer_ids[middle] < peer_id)
			low = middle + 1;
		else
			high = middle;
	}
	return NOBODY;
}

static uint32_t
table_find(const struct table *table, uint64_t peer_id)
{
	return find_from(table, peer_id, 0);
}

/*
 * Sets an edge for each connection that this peer reports. The connections and
 * the table are both sorted by the peers' IDs. So the search for the next
 * connection's peer begins right after the peer that was found last.
 */
static void
fill_edges(
    struct table *table, uint32_t number, const struct topology_peer *peer)
{
	size_t at = number * table->words;
	uint64_t *all = table->graphs[ROUTES_ALL].edges + at;
	uint64_t *claims = table->claims + at;
	const struct topology_conn *conn;
	uint32_t far, low = 0;

	memset(all, 0, table->words * sizeof(uint64_t));
	memset(claims, 0, table->words * sizeof(uint64_t));
	for (size_t i = 0; i < peer->nconns; i++) {
		conn = &peer->conns[i];
		far = low < table->npeers && table->peer_ids[low] == conn->peer
		    ? low
		    : find_from(table, conn->peer, low);
		if (far == NOBODY)
			continue;
		low = far + 1;
		set_add(all, far);
		if (conn->established)
			set_add(claims, far);
	}
}

/*
 * Sets this peer's edges in the graph ROUTES_ESTABLISHED: the connections that
 * both ends call established. Ignores peers with numbers below "first", whose
 * edges to this peer are up to date already.
 */
static void
fill_established(struct table *table, uint32_t number, uint32_t first)
{
	size_t words = table->words;
	const uint64_t *claims = table->claims + number * words;
	uint64_t *edges = table->graphs[ROUTES_ESTABLISHED].edges;
	uint64_t *own = edges + number * words;
	uint32_t far;

	for (far = set_next(own, words, first); far != NOBODY;
	    far = set_next(own, words, far + 1)) {
		set_remove(edges + far * words, number);
		set_remove(own, far);
	}
	for (far = set_next(claims, words, first); far != NOBODY;
	    far = set_next(claims, words, far + 1)) {
		if (!set_has(table->claims + far * words, number))
			continue;
		set_add(own, far);
		set_add(edges + far * words, number);
	}
}

static bool
set_has(const uint64_t *set, uint32_t peer)
{
	return (set[peer / WORD_BITS] >> peer % WORD_BITS & 1) != 0;
}

static void
set_add(uint64_t *set, uint32_t peer)
{
	set[peer / WORD_BITS] |= UINT64_C(1) << peer % WORD_BITS;
}

static void
set_remove(uint64_t *set, uint32_t peer)
{
	set[peer / WORD_BITS] &= ~(UINT64_C(1) << peer % WORD_BITS);
}

/* Returns the lowest peer in "bits", a nonzero part of word i of a set. */
static uint32_t
lowest_peer(size_t i, uint64_t bits)
{
	return (uint32_t)(i * WORD_BITS) + (uint32_t)__builtin_ctzll(bits);
}

/* Returns the lowest number >= "peer" that is in the set, or NOBODY. */
static uint32_t
set_next(const uint64_t *set, size_t words, uint32_t peer)
{
	size_t i = peer / WORD_BITS;
	uint64_t word;

	if (i >= words)
		return NOBODY;
	/* Ignore the bits of lower numbers. */
	word = set[i] & (UINT64_MAX << (peer % WORD_BITS));
	while (word == 0 && ++i < words)
		word = set[i];
	if (word == 0)
		return NOBODY;
	return lowest_peer(i, word);
}

/*
 * Starts a search whose first level is the peer "from". One allocation holds
 * its three sets. Returns false if there is no memory.
 */
static bool
search_begin(struct search *search, const struct table *table,
    const struct graph *graph, uint32_t from)
{
	search->edges = graph->edges;
	search->words = table->words;
	search->scanned = 3 * table->words;
	search->seen = calloc(3 * table->words, sizeof(uint64_t));
	if (search->seen == NULL)
		return false;
	search->level = search->seen + table->words;
	search->next = search->level + table->words;
	set_add(search->seen, from);
	set_add(search->level, from);
	return true;
}

static void
search_end(struct search *search)
{
	free(search->seen);
}

/*
 * Continues the breadth-first search with the next level. Returns false if no
 * peer is left.
 */
static bool
search_next_level(struct search *search)
{
	uint64_t *done = search->level;

	search->level = search->next;
	search->next = done;
	memset(done, 0, search->words * sizeof(uint64_t));
	search->scanned += search->words;
	return set_next(search->level, search->words, 0) != NOBODY;
}

/*
 * Like search_expand(), and also sets the next hop of each new peer: a
 * neighbour is its own next hop, and any other peer inherits that of "peer".
 */
static void
expand_unicast(const struct table *table, struct graph *graph,
    struct search *search, uint32_t peer)
{
	const uint64_t *edges = search->edges + peer * search->words;
	uint64_t unseen;
	uint32_t far;

	for (size_t i = 0; i < search->words; i++) {
		unseen = edges[i] & ~search->seen[i];
		search->seen[i] |= unseen;
		search->next[i] |= unseen;
		for (; unseen != 0; unseen &= unseen - 1) {
			far = lowest_peer(i, unseen);
			graph->next[far] =
			    peer == table->self ? far : graph->next[peer];
		}
	}
}

static bool
unicast_fill(const struct table *table, struct graph *graph)
{
	struct search search;
	uint32_t peer;

	if (!search_begin(&search, table, graph, table->self))
		return false;
	for (size_t i = 0; i < table->npeers; i++)
		graph->next[i] = NOBODY;
	do {
		for (peer = set_next(search.level, search.words, 0);
		    peer != NOBODY;
		    peer = set_next(search.level, search.words, peer + 1))
			expand_unicast(table, graph, &search, peer);
	} while (search_next_level(&search));
	memcpy(graph->reached, search.seen, table->words * sizeof(uint64_t));
	search_end(&search);
	return true;
}

/*
 * Returns the nearest of the neighbours that the peer shares with this host, or
 * the present relay "best" if none of them is nearer.
 */
static uint32_t
nearest_relay(const struct table *table, uint32_t peer, uint32_t best,
    const uint8_t *distances)
{
	const uint64_t *edges = table->graphs[ROUTES_ESTABLISHED].edges;
	const uint64_t *ours = edges + table->self * table->words;
	const uint64_t *theirs = edges + peer * table->words;

	for (size_t i = 0; i < table->words; i++) {
		uint64_t shared = ours[i] & theirs[i];

		for (; shared != 0; shared &= shared - 1) {
			uint32_t relay = lowest_peer(i, shared);

			if (distances[relay] < distances[best])
				best = relay;
		}
	}
	return best;
}

/*
 * Skips peers without a route, our neighbours, and routes whose relay has the
 * distance 0 already.
 */
void
routes_prefer_near(
    struct routes *routes, uint8_t (*distance)(void *, uint64_t), void *arg)
{
	struct table *table = routes->table;
	struct graph *graph = &table->graphs[ROUTES_ESTABLISHED];
	const uint64_t *own = graph->edges + table->self * table->words;
	uint8_t distances[TOPOLOGY_PEERS_MAX] = {0};
	uint32_t peer, *hop;

	for (peer = set_next(own, table->words, 0); peer != NOBODY;
	    peer = set_next(own, table->words, peer + 1))
		distances[peer] = distance(arg, table->peer_ids[peer]);
	for (peer = 0; peer < table->npeers; peer++) {
		hop = &graph->next[peer];
		if (*hop == NOBODY || *hop == peer || distances[*hop] == 0)
			continue;
		*hop = nearest_relay(table, peer, *hop, distances);
	}
}

/* Adds the unseen neighbours of this peer to the next level. */
static void
search_expand(struct search *search, uint32_t peer)
{
	const uint64_t *edges = search->edges + peer * search->words;
	uint64_t unseen;

	search->scanned += search->words;
	for (size_t i = 0; i < search->words; i++) {
		unseen = edges[i] & ~search->seen[i];
		search->seen[i] |= unseen;
		search->next[i] |= unseen;
	}
}

/*
 * Visits peers in breadth-first order, and marks the neighbours of each visited
 * peer as seen. Stops before it would visit the given peer, and returns true.
 * Returns false if the given peer cannot be reached.
 */
static bool
search_until(struct search *search, uint32_t last)
{
	uint32_t peer;

	do {
		for (peer = set_next(search->level, search->words, 0);
		    peer != NOBODY;
		    peer = set_next(search->level, search->words, peer + 1)) {
			if (peer == last)
				return true;
			search_expand(search, peer);
		}
	} while (search_next_level(search));
	return false;
}

/* Stores the names of the peers in the set. Returns false without memory. */
static bool
hops_store(struct hops *hops, const struct table *table, const uint64_t *set)
{
	size_t count = 0;

	for (size_t i = 0; i < table->words; i++)
		count += (size_t)__builtin_popcountll(set[i]);
	hops->peer_ids = calloc(count + 1, sizeof(uint64_t));
	hops->count = 0;
	if (hops->peer_ids == NULL)
		return false;
	for (uint32_t peer = set_next(set, table->words, 0); peer != NOBODY;
	    peer = set_next(set, table->words, peer + 1))
		hops->peer_ids[hops->count++] = table->peer_ids[peer];
	return true;
}

/*
 * Finds our next hops for a broadcast from "source": our neighbours that a
 * search from the source has not seen yet when it comes to this host. Returns
 * false if there is no memory.
 */
static bool
broadcast_fill(struct routes *routes, const struct graph *graph,
    uint32_t source, struct hops *hops)
{
	const struct table *table = routes->table;
	const uint64_t *edges = graph->edges + table->self * table->words;
	struct search search;

	if (!search_begin(&search, table, graph, source))
		return false;
	hops->computed = true;
	if (search_until(&search, table->self)) {
		/*
		 * The search is over, so reuse its set "next" for the result.
		 */
		for (size_t i = 0; i < table->words; i++)
			search.next[i] = edges[i] & ~search.seen[i];
		hops->computed = hops_store(hops, table, search.next);
	}
	routes->searched += search.scanned;
	search_end(&search);
	return hops->computed;
}

void
routes_tick(struct routes *routes, uint64_t now)
{
	uint64_t credit = (now - routes->now) * SEARCH_RATE;

	routes->now = now;
	routes->searched -=
	    credit < routes->searched ? credit : routes->searched;
}

size_t
routes_broadcast(struct routes *routes, enum routes_graph g, uint64_t source,
    const uint64_t **hops)
{
	struct table *table = routes->table;
	struct hops *cached;
	uint32_t peer;

	*hops = NULL;
	if (table == NULL || (peer = table_find(table, source)) == NOBODY)
		return 0;
	cached = &table->graphs[g].broadcasts[peer];
	if (!cached->computed) {
		if (routes->searched > SEARCH_MAX)
			return 0;
		if (!broadcast_fill(routes, &table->graphs[g], peer, cached))
			return 0;
	}
	*hops = cached->peer_ids;
	return cached->count;
}

/* Inserts the peer's unseen neighbours into its list, right after the peer. */
static void
chain_link(const struct search *search, uint32_t peer, uint16_t *chain)
{
	const uint64_t *edges = search->edges + peer * search->words;

	for (size_t i = 0; i < search->words; i++) {
		uint64_t unseen = edges[i] & ~search->seen[i];

		for (; unseen != 0; unseen &= unseen - 1) {
			uint32_t far = lowest_peer(i, unseen);

			chain[far] = chain[peer];
			chain[peer] = (uint16_t)far;
		}
	}
}

/* Runs the search to its end, and links the peers that it finds. */
static void
chain_fill(const struct table *table, struct search *search, uint16_t *chain)
{
	uint32_t peer;

	/* Set all entries to CHAIN_END. */
	memset(chain, 0xff, table->npeers * sizeof(*chain));
	do {
		for (peer = set_next(search->level, search->words, 0);
		    peer != NOBODY;
		    peer = set_next(search->level, search->words, peer + 1)) {
			if (peer != table->self)
				chain_link(search, peer, chain);
			search_expand(search, peer);
		}
	} while (search_next_level(search));
}

/*
 * Builds hops->chain, by the same search order that each peer uses to find its
 * next hops. Our own next hops are not linked to each other, so that each
 * begins a separate list. Returns NULL if memory is short, or if searches have
 * used half of their limit; the other half is left for routes_broadcast().
 */
static uint16_t *
chain_new(struct routes *routes, uint32_t source)
{
	const struct table *table = routes->table;
	struct search search;
	uint16_t *chain;

	if (routes->searched > SEARCH_MAX / 2 ||
	    !search_begin(
		&search, table, &table->graphs[ROUTES_ESTABLISHED], source))
		return NULL;
	if ((chain = calloc(table->npeers, sizeof(*chain))) != NULL)
		chain_fill(table, &search, chain);
	/* chain_fill() reads each set of edges twice. */
	routes->searched += 2 * search.scanned;
	search_end(&search);
	return chain;
}

bool
routes_any_behind(struct routes *routes, uint64_t source, uint64_t hop,
    bool (*test)(void *, uint64_t), void *arg)
{
	const struct table *table = routes->table;
	uint32_t root = table_find(table, source),
		 peer = table_find(table, hop);
	struct hops *hops;

	if (root == NOBODY || peer == NOBODY)
		return true;
	hops = &table->graphs[ROUTES_ESTABLISHED].broadcasts[root];
	if (hops->chain == NULL &&
	    (hops->chain = chain_new(routes, root)) == NULL)
		return true;
	for (; peer != CHAIN_END; peer = hops->chain[peer])
		if (test(arg, table->peer_ids[peer]))
			return true;
	return false;
}

bool
routes_detour(const struct routes *routes, uint64_t peer_id,
    bool (*usable)(void *, uint64_t), void *arg)
{
	const struct table *table = routes->table;
	struct search search;
	uint32_t peer;
	bool found;

	if (table == NULL || (peer = table_find(table, peer_id)) == NOBODY ||
	    !search_begin(&search, table, &table->graphs[ROUTES_ESTABLISHED],
		table->self))
		return false;
	/*
	 * Begin only with the usable neighbours, and without the direct
	 * connection to the peer.
	 */
	search_expand(&search, table->self);
	for (uint32_t i = set_next(search.next, table->words, 0); i != NOBODY;
	    i = set_next(search.next, table->words, i + 1)) {
		if (i != peer && usable(arg, table->peer_ids[i]))
			continue;
		set_remove(search.seen, i);
		set_remove(search.next, i);
	}
	found = search_next_level(&search) && search_until(&search, peer);
	search_end(&search);
	return found;
}

bool
routes_reaches(
    const struct routes *routes, enum routes_graph g, uint64_t peer_id)
{
	const struct table *table = routes->table;
	uint32_t peer;

	return table != NULL && (peer = table_find(table, peer_id)) != NOBODY &&
	    set_has(table->graphs[g].reached, peer);
}

uint64_t
routes_unicast(
    const struct routes *routes, enum routes_graph g, uint64_t peer_id)
{
	const struct table *table = routes->table;
	uint32_t peer, hop;

	if (table == NULL || (peer = table_find(table, peer_id)) == NOBODY)
		return PEER_ID_UNKNOWN;
	hop = table->graphs[g].next[peer];
	return hop == NOBODY ? PEER_ID_UNKNOWN : table->peer_ids[hop];
}

/*
 * Returns how many neighbours get gossip in a mesh of n peers: floor(2 log2 n),
 * which is floor(log2 n^2).
 */
static size_t
neighbours_wanted(size_t n)
{
	uint64_t square = (uint64_t)n * n;
	size_t log = 0;

	while (square >>= 1)
		log++;
	return log;
}

/*
 * Counts, for each next hop other than "except", how many destinations are
 * behind it. Stores this count in "weights", at the index that the next hop has
 * in table->names. Returns the sum of the counts. Sets *reached to the number
 * of all peers that can be reached, including this host and those behind
 * "except".
 */
static uint32_t
hop_weights(const struct table *table, uint64_t except, uint32_t *weights,
    size_t *reached)
{
	const struct graph *graph = &table->graphs[ROUTES_ALL];
	uint32_t total = 0;

	*reached = 0;
	for (uint32_t i = 0; i < table->npeers; i++) {
		if (set_has(graph->reached, i))
			(*reached)++;
		if (graph->next[i] == NOBODY ||
		    table->peer_ids[graph->next[i]] == except)
			continue;
		weights[graph->next[i]]++;
		total++;
	}
	return total;
}

/*
 * Uses the random number "ticket" to select a next hop. The probability of each
 * hop is in proportion to its weight. Sets the weight of the selected hop to 0.
 */
static uint64_t
hop_draw(const struct table *table, uint32_t *weights, uint32_t *total,
    uint32_t ticket)
{
	uint64_t peer_id = PEER_ID_UNKNOWN;

	for (size_t i = 0; i < table->npeers; i++) {
		if (ticket < weights[i]) {
			peer_id = table->peer_ids[i];
			*total -= weights[i];
			weights[i] = 0;
			break;
		}
		ticket -= weights[i];
	}
	return peer_id;
}

size_t
routes_random_neighbours(const struct routes *routes, uint64_t except,
    topology_random random, void *arg, uint64_t *hops, size_t max)
{
	const struct table *table = routes->table;
	uint32_t *weights, total;
	size_t reached, wanted, n = 0;

	if (table == NULL ||
	    (weights = calloc(table->npeers, sizeof(uint32_t))) == NULL)
		return 0;
	total = hop_weights(table, except, weights, &reached);
	wanted = neighbours_wanted(reached);
	while (n < wanted && n < max && total > 0)
		hops[n++] =
		    hop_draw(table, weights, &total, random(arg, total));
	free(weights);
	return n;
}
