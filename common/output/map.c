/*
 * Builds the map of the mesh (map.h). A "gap" is a pair of hosts without a
 * direct connection. map_new() takes these steps:
 *
 *   add_hosts()       the hosts of the topology, sorted by peer ID
 *   add_ipam_peers()  behind them, the hosts that only IPAM still knows
 *   add_labels()      a label for each host, and the order for display
 *   matrix_fill()     the connections, as an adjacency matrix of bits
 *   find_paths()      how this host reaches each other one
 *   add_gaps()        the gaps, each with its relay
 *   add_figures()     connections, RTTs and used addresses
 *
 * Hosts are referred to by their index in map->hosts. find_next_hops(), a
 * breadth-first search over the matrix, serves find_paths() and add_gaps();
 * their argument "relays" is only room for its result. The steps that return
 * bool return false if memory is short or the mesh is too large.
 */
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "common/output/map.h"
#include "common/output/paths.h"
#include "common/output/text.h"

#define WORD_BITS 64

/* For each host, a row of bits: the hosts to which it reports a connection. */
struct matrix {
	size_t hosts;
	size_t words; /* number of 64-bit words in each row */
	uint64_t *bits;
};

/*
 * For sorting hosts. "gaps" is the number of hosts to which this one has no
 * direct connection.
 */
struct ranked {
	uint32_t host;
	uint32_t gaps;
	bool self;
};

static void matrix_keep_mutual(struct matrix *);

static int
compare_hosts(const void *left, const void *right)
{
	const struct map_host *a = left, *b = right;

	return a->peer_id < b->peer_id ? -1 : a->peer_id > b->peer_id;
}

/* Returns the index of a host of the topology, or MAP_NOBODY. */
static uint32_t
find_host(const struct map *map, uint64_t peer_id)
{
	const struct map_host key = {.peer_id = peer_id}, *found;

	if (map->known == 0)
		return MAP_NOBODY;
	found =
	    bsearch(&key, map->hosts, map->known, sizeof(key), compare_hosts);
	return found == NULL ? MAP_NOBODY : (uint32_t)(found - map->hosts);
}

/*
 * Adds the hosts of the topology, sorted by peer ID for find_host(). Also
 * allocates room for those of add_ipam_peers().
 */
static bool
add_hosts(struct map *map, const struct report *report)
{
	size_t peers = report->rows[CTL_PEER].count;
	size_t most = peers + report->rows[CTL_IPAM_PEER].count;
	const struct ctl_peer *peer;

	if (most > MAP_HOSTS_MAX ||
	    (map->hosts = calloc(most + 1, sizeof(*map->hosts))) == NULL)
		return false;
	REPORT_FOREACH(peer, report, CTL_PEER) {
		struct map_host *host = &map->hosts[map->count++];

		host->peer_id = peer->peer_id;
		host->nickname = peer->nickname;
		host->relay = MAP_NOBODY;
		host->path = output_path_find(report, peer->peer_id);
	}
	qsort(map->hosts, map->count, sizeof(*map->hosts), compare_hosts);
	map->known = map->count;
	map->self = find_host(map, report->status.peer_id);
	return true;
}

/*
 * Adds to the map the hosts that left the mesh without giving their addresses
 * away. Only IPAM still knows them.
 */
static void
add_ipam_peers(struct map *map, const struct report *report)
{
	const struct ctl_ipam_peer *peer;

	REPORT_FOREACH(peer, report, CTL_IPAM_PEER) {
		uint32_t index = find_host(map, peer->peer);
		struct map_host *host;

		if (index != MAP_NOBODY) {
			map->hosts[index].addresses = peer->addresses;
			continue;
		}
		host = &map->hosts[map->count++];
		host->peer_id = peer->peer;
		host->nickname = peer->nickname;
		host->reach = MAP_GONE;
		host->relay = MAP_NOBODY;
		host->addresses = peer->addresses;
	}
}

static int
compare_nicknames(const void *left, const void *right, void *arg)
{
	const struct map_host *hosts = arg;

	return strcmp(hosts[*(const uint32_t *)left].nickname,
	    hosts[*(const uint32_t *)right].nickname);
}

/*
 * Returns true if no other host has the nickname of map->order[i]. The order
 * must be sorted by nickname.
 */
static bool
is_unique(const struct map *map, size_t i)
{
	const char *nickname = map->hosts[map->order[i]].nickname;
	const char *before =
	    i == 0 ? "" : map->hosts[map->order[i - 1]].nickname;
	const char *after =
	    i + 1 == map->count ? "" : map->hosts[map->order[i + 1]].nickname;

	return nickname[0] != '\0' && strcmp(before, nickname) != 0 &&
	    strcmp(after, nickname) != 0;
}

/* Sorts numbers in labels by value: host2 comes before host10. */
static int
compare_labels(const void *left, const void *right, void *arg)
{
	const struct map_host *hosts = arg;
	const struct map_host *a = &hosts[*(const uint32_t *)left];
	const struct map_host *b = &hosts[*(const uint32_t *)right];
	int order = strverscmp(a->label, b->label);

	return order != 0 ? order : compare_hosts(a, b);
}

/* Gives each host a label, and sorts the hosts by their labels. */
static bool
add_labels(struct map *map)
{
	char text[TEXT_PEER_MAX];

	map->order = calloc(map->count + 1, sizeof(*map->order));
	if (map->order == NULL)
		return false;
	for (uint32_t i = 0; i < map->count; i++)
		map->order[i] = i;
	qsort_r(map->order, map->count, sizeof(*map->order), compare_nicknames,
	    map->hosts);
	for (size_t i = 0; i < map->count; i++) {
		struct map_host *host = &map->hosts[map->order[i]];

		if (is_unique(map, i))
			text_clean(host->nickname, text);
		else
			text_peer(host->peer_id, host->nickname, text);
		if ((host->label = strdup(text)) == NULL)
			return false;
	}
	qsort_r(map->order, map->count, sizeof(*map->order), compare_labels,
	    map->hosts);
	for (uint32_t i = 0; i < map->count; i++)
		map->hosts[map->order[i]].position = i;
	return true;
}

static uint64_t *
matrix_row(const struct matrix *matrix, uint32_t host)
{
	return matrix->bits + host * matrix->words;
}

static bool
has_bit(const uint64_t *row, uint32_t i)
{
	return (row[i / WORD_BITS] >> i % WORD_BITS & 1) != 0;
}

static void
set_bit(uint64_t *row, uint32_t i)
{
	row[i / WORD_BITS] |= UINT64_C(1) << i % WORD_BITS;
}

static void
clear_bit(uint64_t *row, uint32_t i)
{
	row[i / WORD_BITS] &= ~(UINT64_C(1) << i % WORD_BITS);
}

static bool
matrix_fill(
    struct matrix *matrix, const struct map *map, const struct report *report)
{
	const struct ctl_neighbours *row;

	matrix->hosts = map->known;
	matrix->words = map->known / WORD_BITS + 1;
	matrix->bits =
	    calloc((map->known + 1) * matrix->words, sizeof(uint64_t));
	if (matrix->bits == NULL)
		return false;
	REPORT_FOREACH(row, report, CTL_NEIGHBOURS) {
		uint32_t host = find_host(map, row->peer);

		if (host == MAP_NOBODY)
			continue;
		for (uint32_t i = 0; i < row->count && i < CTL_NEIGHBOURS_MAX;
		    i++) {
			uint32_t other = find_host(map, row->peer_ids[i]);

			if (other != MAP_NOBODY && other != host)
				set_bit(matrix_row(matrix, host), other);
		}
	}
	matrix_keep_mutual(matrix);
	return true;
}

/*
 * Keeps only the connections that both hosts call established, because weaved
 * sends no packets over the others.
 */
static void
matrix_keep_mutual(struct matrix *matrix)
{
	for (uint32_t a = 0; a < matrix->hosts; a++)
		for (uint32_t b = 0; b < a; b++) {
			uint64_t *here = matrix_row(matrix, a);
			uint64_t *there = matrix_row(matrix, b);

			if (has_bit(here, b) == has_bit(there, a))
				continue;
			clear_bit(here, b);
			clear_bit(there, a);
		}
}

/*
 * A set of hosts is an array of words with one bit for each host. Returns the
 * lowest host number in "word", which is element w of that array.
 */
static uint32_t
first_bit(size_t w, uint64_t word)
{
	return (uint32_t)(w * WORD_BITS + (size_t)__builtin_ctzll(word));
}

/*
 * Finds the neighbours of "host" that are not in the set "seen" yet, adds them
 * to the sets "seen" and "level", and records their first hop from "from" in
 * "relays". Returns how many it found.
 */
static size_t
expand(const struct matrix *matrix, uint32_t from, uint32_t host,
    uint32_t *relays, uint64_t *seen, uint64_t *level)
{
	const uint64_t *row = matrix_row(matrix, host);
	size_t n = 0;

	for (size_t w = 0; w < matrix->words; w++) {
		uint64_t found = row[w] & ~seen[w];

		seen[w] |= found;
		level[w] |= found;
		for (; found != 0; found &= found - 1, n++) {
			uint32_t to = first_bit(w, found);

			relays[to] = host == from ? to : relays[host];
		}
	}
	return n;
}

/*
 * Sets relays[i] to the first hop on the path from host "from" to host i, or to
 * MAP_NOBODY if there is no path. Chooses the same path as weaved
 * (weaved/engine/topology/routes.c): the shortest, and if several are equally
 * short, the one over peers with lower names.
 */
static bool
find_next_hops(const struct matrix *matrix, uint32_t from, uint32_t *relays)
{
	uint32_t *queue = calloc(matrix->hosts, sizeof(*queue));
	uint64_t *level = calloc(2 * matrix->words, sizeof(*level));
	uint64_t *seen = level == NULL ? NULL : level + matrix->words;
	size_t next = 0, end = 1, left = matrix->hosts - 1;

	if (queue == NULL || level == NULL) {
		free(queue);
		free(level);
		return false;
	}
	for (size_t i = 0; i < matrix->hosts; i++)
		relays[i] = MAP_NOBODY;
	relays[from] = queue[0] = from;
	set_bit(seen, from);
	/*
	 * Each round expands the hosts at one distance, queue[next] up to
	 * queue[level_end]. "level" collects the hosts one hop further, and
	 * "left" counts the hosts that have not been seen.
	 */
	while (next < end && left > 0) {
		size_t level_end = end;

		for (; next < level_end && left > 0; next++)
			left -= expand(
			    matrix, from, queue[next], relays, seen, level);
		/*
		 * Queue the next level in the order of peer IDs, and empty it.
		 */
		for (size_t w = 0; w < matrix->words; w++)
			for (; level[w] != 0; level[w] &= level[w] - 1)
				queue[end++] = first_bit(w, level[w]);
	}
	free(queue);
	free(level);
	return true;
}

/* Counts the gaps of each reachable host, and those of the whole mesh. */
static void
count_gaps(struct map *map, const struct matrix *matrix)
{
	uint64_t gap_ends = 0; /* each gap has two ends */

	for (uint32_t i = 0; i < matrix->hosts; i++) {
		const uint64_t *row = matrix_row(matrix, i);
		uint32_t degree = 0;

		if (map->hosts[i].reach == MAP_GONE)
			continue;
		for (size_t w = 0; w < matrix->words; w++)
			degree += (uint32_t)__builtin_popcountll(row[w]);
		map->hosts[i].gaps = (uint32_t)map->reached - 1 - degree;
		gap_ends += map->hosts[i].gaps;
	}
	map->pairs = (uint64_t)map->reached * (map->reached - 1) / 2;
	map->missing = gap_ends / 2;
}

/*
 * Finds out how we reach each host. Also counts the hosts in the mesh, the
 * pairs of hosts, and the pairs without a direct connection.
 */
static bool
find_paths(struct map *map, const struct matrix *matrix, uint32_t *relays)
{
	if (map->self == MAP_NOBODY)
		return true;
	if (!find_next_hops(matrix, map->self, relays))
		return false;
	for (uint32_t i = 0; i < matrix->hosts; i++) {
		struct map_host *host = &map->hosts[i];

		if (i == map->self)
			host->reach = MAP_SELF;
		else if (relays[i] == MAP_NOBODY)
			host->reach = MAP_GONE;
		else if (relays[i] == i)
			host->reach = MAP_DIRECT;
		else {
			host->reach = MAP_RELAYED;
			host->relay = relays[i];
		}
		if (host->reach != MAP_GONE)
			map->reached++;
	}
	count_gaps(map, matrix);
	return true;
}

/* Like find_host(), but also finds the hosts that only IPAM knows. */
static struct map_host *
find_any(const struct map *map, uint64_t peer_id)
{
	uint32_t index = find_host(map, peer_id);

	if (index != MAP_NOBODY)
		return &map->hosts[index];
	for (size_t i = map->known; i < map->count; i++)
		if (map->hosts[i].peer_id == peer_id)
			return &map->hosts[i];
	return NULL;
}

/*
 * Adds connections, round-trip times and the use of addresses to the hosts. If
 * there are several connections to a peer, prefers the lowest state, so an
 * established one.
 */
static void
add_figures(struct map *map, const struct report *report)
{
	const struct ctl_ring_entry *entry;
	const struct ctl_connection *row;
	const struct ctl_rtt *rtt_stats;
	struct map_host *host;

	REPORT_FOREACH(row, report, CTL_CONNECTION) {
		if ((host = find_any(map, row->peer)) == NULL ||
		    (host->connection != NULL &&
			host->connection->state <= row->state))
			continue;
		host->address = row->address;
		if (row->has_peer)
			host->connection = row;
		host->rtt = host->reach == MAP_DIRECT ? row->rtt : 0;
	}
	REPORT_FOREACH(rtt_stats, report, CTL_RTT)
		if ((host = find_any(map, rtt_stats->peer)) != NULL) {
			host->rtt_stats = rtt_stats;
			host->rtt = rtt_stats->rtt;
		}
	/* With host-ranges, only this host's own count is known. */
	REPORT_FOREACH(entry, report, CTL_RING_ENTRY)
		if ((host = find_any(map, entry->peer)) != NULL &&
		    entry->free <= entry->size &&
		    (report->rows[CTL_RANGES].count == 0 ||
			entry->peer == report->status.peer_id)) {
			host->used += entry->size - entry->free;
			host->counted = true;
		}
}

/*
 * The host that lacks more direct connections comes first. If both hosts lack
 * equally many, our own host comes first.
 */
static int
compare_ranked(const void *left, const void *right)
{
	const struct ranked *a = left, *b = right;

	if (a->gaps != b->gaps)
		return a->gaps > b->gaps ? -1 : 1;
	if (a->self != b->self)
		return a->self ? -1 : 1;
	return a->host < b->host ? -1 : a->host > b->host;
}

static int
compare_gaps(const void *left, const void *right, void *arg)
{
	const struct map_gap *a = left, *b = right;
	const struct map *map = arg;

	if (a->relay != b->relay)
		return a->relay < b->relay ? -1 : 1;
	return map->hosts[a->other].position < map->hosts[b->other].position
	    ? -1
	    : 1;
}

/*
 * Adds a gap for each host to which "host" has no direct connection. Leaves out
 * the hosts in "listed", whose own gaps have been added before.
 */
static void
add_gaps_of(struct map *map, const struct matrix *matrix, uint32_t host,
    const uint32_t *relays, const uint64_t *listed)
{
	size_t first = map->ngaps;

	for (uint32_t i = 0; i < matrix->hosts && map->ngaps < MAP_GAPS_MAX;
	    i++)
		if (map->hosts[i].reach != MAP_GONE && !has_bit(listed, i) &&
		    relays[i] != i)
			map->gaps[map->ngaps++] =
			    (struct map_gap){host, i, relays[i]};
	if (map->ngaps > first)
		qsort_r(map->gaps + first, map->ngaps - first,
		    sizeof(*map->gaps), compare_gaps, map);
}

/*
 * Lists the gaps, each under the one of its two hosts that has more, so that a
 * badly connected host appears as the cause.
 */
static bool
add_gaps(struct map *map, const struct matrix *matrix, uint32_t *relays)
{
	struct ranked *ranked = calloc(matrix->hosts + 1, sizeof(*ranked));
	uint64_t *listed = calloc(matrix->words, sizeof(*listed));
	const size_t capacity = (size_t)MIN(map->missing, MAP_GAPS_MAX);
	size_t n = 0;
	bool ok;

	map->gaps = calloc(capacity + 1, sizeof(*map->gaps));
	ok = ranked != NULL && listed != NULL && map->gaps != NULL;
	for (uint32_t i = 0; ok && i < matrix->hosts; i++)
		if (map->hosts[i].gaps > 0)
			ranked[n++] = (struct ranked){
			    i, map->hosts[i].gaps, i == map->self};
	if (n > 0)
		qsort(ranked, n, sizeof(*ranked), compare_ranked);
	for (size_t i = 0; ok && i < n && map->ngaps < capacity; i++) {
		set_bit(listed, ranked[i].host);
		ok = find_next_hops(matrix, ranked[i].host, relays);
		if (ok)
			add_gaps_of(
			    map, matrix, ranked[i].host, relays, listed);
	}
	free(ranked);
	free(listed);
	return ok;
}

struct map *
map_new(const struct report *report)
{
	struct map *map = calloc(1, sizeof(*map));
	struct matrix matrix = {0};
	uint32_t *relays = NULL;
	bool ok = map != NULL && add_hosts(map, report);

	if (ok) {
		add_ipam_peers(map, report);
		relays = calloc(map->count + 1, sizeof(*relays));
		ok = relays != NULL && add_labels(map) &&
		    matrix_fill(&matrix, map, report) &&
		    find_paths(map, &matrix, relays) &&
		    add_gaps(map, &matrix, relays);
	}
	if (ok)
		add_figures(map, report);
	free(matrix.bits);
	free(relays);
	if (ok)
		return map;
	map_free(map);
	return NULL;
}

void
map_free(struct map *map)
{
	if (map == NULL)
		return;
	for (size_t i = 0; i < map->count; i++)
		free(map->hosts[i].label);
	free(map->hosts);
	free(map->order);
	free(map->gaps);
	free(map);
}

size_t
map_count(const struct map *map, enum map_reach reach)
{
	size_t n = 0;

	for (size_t i = 0; i < map->count; i++)
		if (map->hosts[i].reach == reach)
			n++;
	return n;
}

size_t
map_group_end(const struct map *map, size_t first)
{
	size_t end = first;

	while (end < map->ngaps &&
	    map->gaps[end].host == map->gaps[first].host &&
	    map->gaps[end].relay == map->gaps[first].relay)
		end++;
	return end;
}

bool
map_group_is_all(const struct map *map, size_t first)
{
	/* The host itself and its relay are the two that have no gap. */
	return map_group_end(map, first) - first + 2 == map->reached;
}
