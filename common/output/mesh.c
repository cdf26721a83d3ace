#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "common/output/mesh.h"
#include "common/output/paths.h"
#include "common/output/text.h"

#define LINES_MAX 20 /* maximum number of lines in a section */
#define NAMES_MAX 8 /* maximum number of hosts in a line */
#define COLUMN_MAX 40 /* maximum width of the first column */

static void text_group(const struct map *, size_t, size_t, FILE *);
static void text_relayed(const struct map *, FILE *);
static void text_gone(const struct map *, FILE *);
static void text_failed(const struct report *, FILE *);
static int compare_trips(const void *, const void *, void *);
static uint32_t trip_of(const struct map_host *);
static void text_trips(const struct map *, FILE *);
static json_t *json_host(const struct map *, const struct map_host *);
static json_t *json_relayed(const struct map *);
static json_t *json_failed(const struct report *);
static json_t *json_name_of(const struct map *, uint32_t);

void
output_mesh_head(const struct map *map, FILE *out)
{
	size_t gone = map_count(map, MAP_GONE);

	fprintf(out, "Mesh: %zu host%s", map->reached,
	    map->reached == 1 ? "" : "s");
	if (map->pairs > 0 && map->missing == 0)
		fprintf(out, ", all connected directly");
	else if (map->missing > 0)
		fprintf(out, ", %llu of %llu pairs connected directly",
		    (unsigned long long)(map->pairs - map->missing),
		    (unsigned long long)map->pairs);
	if (gone > 0)
		fprintf(
		    out, "; %zu more %s gone", gone, gone == 1 ? "is" : "are");
	fputc('\n', out);
}

static void
text_group(const struct map *map, size_t first, size_t end, FILE *out)
{
	size_t n = end - first;

	if (n > NAMES_MAX && map_group_is_all(map, first)) {
		fprintf(out, "all others");
		return;
	}
	for (size_t i = first; i < end && i < first + NAMES_MAX; i++)
		fprintf(out, "%s%s", i == first ? "" : ", ",
		    map->hosts[map->gaps[i].other].label);
	if (n > NAMES_MAX)
		fprintf(out, " and %zu more", n - NAMES_MAX);
}

/*
 * Prints a line for each relay of each host. "host1 - host2, host3: by host4"
 * means that host1 reaches host2 and host3 through host4.
 */
static void
text_relayed(const struct map *map, FILE *out)
{
	size_t lines = 0, end, i = 0;

	if (map->ngaps > 0)
		fprintf(out, "\nRelayed, because not connected directly:\n");
	for (; i < map->ngaps && lines < LINES_MAX; i = end, lines++) {
		const struct map_gap *gap = &map->gaps[i];

		end = map_group_end(map, i);
		fprintf(out, "  %s - ", map->hosts[gap->host].label);
		text_group(map, i, end, out);
		fprintf(out, ": by %s\n", map->hosts[gap->relay].label);
	}
	if (i < map->missing)
		fprintf(out, "  and %llu more pairs\n",
		    (unsigned long long)(map->missing - i));
}

static void
text_gone(const struct map *map, FILE *out)
{
	size_t lines = 0, gone = map_count(map, MAP_GONE);

	if (gone > 0)
		fprintf(out, "\nGone:\n");
	for (size_t i = 0; i < map->count && lines < LINES_MAX; i++) {
		const struct map_host *host = &map->hosts[map->order[i]];

		if (host->way != MAP_GONE)
			continue;
		fprintf(out, "  %s", host->label);
		if (host->addresses > 0)
			fprintf(
			    out, ", still owns %u addresses", host->addresses);
		fputc('\n', out);
		lines++;
	}
	if (gone > lines)
		fprintf(out, "  and %zu more\n", gone - lines);
}

bool
output_mesh_failed(
    const struct report *report, const struct ctl_connection *row)
{
	return !row->has_peer && row->cause[0] != '\0' &&
	    report_cause(report, row) != CAUSE_OURSELF;
}

static void
text_failed(const struct report *report, FILE *out)
{
	char address[TEXT_CLEAN_MAX], cause[TEXT_CLEAN_MAX];
	const struct ctl_connection *row;
	size_t n = 0;

	REPORT_FOREACH(row, report, CTL_CONNECTION) {
		if (!output_mesh_failed(report, row))
			continue;
		if (n++ == 0)
			fprintf(out, "\nFailed connections:\n");
		if (n <= LINES_MAX)
			fprintf(out, "  %s: %s\n",
			    text_clean(row->address, address),
			    text_clean(row->cause, cause));
	}
	if (n > LINES_MAX)
		fprintf(out, "  and %zu more\n", n - LINES_MAX);
}

static uint32_t
trip_of(const struct map_host *host)
{
	return host->connection == NULL ? 0 : host->connection->rtt;
}

/*
 * Sorts the longest delays first, because only the beginning of a long list is
 * shown. Delays that are shown as the same text count as equal, so that small
 * changes seldom change the order.
 */
static int
compare_trips(const void *left, const void *right, void *arg)
{
	const struct map_host *hosts = arg;
	const struct map_host *a = &hosts[*(const uint32_t *)left];
	const struct map_host *b = &hosts[*(const uint32_t *)right];

	uint64_t longest = text_delay_round(trip_of(a));
	uint64_t other = text_delay_round(trip_of(b));

	if (longest != other)
		return longest > other ? -1 : 1;
	return a->place < b->place ? -1 : a->place > b->place;
}

static void
text_trips(const struct map *map, FILE *out)
{
	uint32_t *direct = calloc(map->count + 1, sizeof(*direct));
	char first[TEXT_DELAY_MAX], last[TEXT_DELAY_MAX];
	size_t n = 0, shown;
	int width = 0, len;

	for (uint32_t i = 0; direct != NULL && i < map->count; i++)
		if (map->hosts[i].way == MAP_DIRECT)
			direct[n++] = i;
	shown = n > LINES_MAX ? LINES_MAX - 1 : n;
	if (n > 0) {
		qsort_r(direct, n, sizeof(*direct), compare_trips, map->hosts);
		fprintf(out, "\nRound trips from %s:\n",
		    map->hosts[map->self].label);
	}
	for (size_t i = 0; i < shown; i++) {
		len = (int)strlen(map->hosts[direct[i]].label);
		if (len > width && len <= COLUMN_MAX)
			width = len;
	}
	for (size_t i = 0; i < shown; i++)
		fprintf(out, "  %-*s  %s\n", width, map->hosts[direct[i]].label,
		    text_delay(trip_of(&map->hosts[direct[i]]), first));
	if (n > shown)
		fprintf(out, "  and %zu others, from %s to %s\n", n - shown,
		    text_delay(trip_of(&map->hosts[direct[n - 1]]), first),
		    text_delay(trip_of(&map->hosts[direct[shown]]), last));
	free(direct);
}

void
output_mesh_text(const struct report *report, FILE *out)
{
	struct map *map = map_new(report);

	if (map == NULL) {
		fprintf(out, "the mesh is too large to show\n");
		return;
	}
	output_mesh_head(map, out);
	text_relayed(map, out);
	output_paths_summary(report, out);
	text_gone(map, out);
	text_failed(report, out);
	text_trips(map, out);
	map_free(map);
}

/* Returns the host's name, or a JSON null if "host" is MAP_NOBODY. */
static json_t *
json_name_of(const struct map *map, uint32_t host)
{
	char name[PEERNAME_STRLEN];

	return host == MAP_NOBODY
	    ? json_null()
	    : json_string(peername_format(map->hosts[host].name, name));
}

static json_t *
json_host(const struct map *map, const struct map_host *host)
{
	static const char *const ways[] = {
	    [MAP_SELF] = "self",
	    [MAP_DIRECT] = "direct",
	    [MAP_RELAYED] = "relayed",
	    [MAP_GONE] = "gone",
	};
	char nickname[TEXT_CLEAN_MAX];
	uint32_t rtt = host->connection == NULL ? 0 : host->connection->rtt;

	return json_pack("{s:o, s:s, s:s, s:o, s:o, s:I, s:I, s:o*}", "Name",
	    json_name_of(map, (uint32_t)(host - map->hosts)), "NickName",
	    text_clean(host->nickname, nickname), "Way", ways[host->way],
	    "Relay", json_name_of(map, host->relay), "RoundTripMicroseconds",
	    rtt == 0 ? json_null() : json_integer(rtt), "UnconnectedTo",
	    (json_int_t)host->gaps, "IPs", (json_int_t)host->addresses, "Path",
	    output_path_json(host->path));
}

static json_t *
json_relayed(const struct map *map)
{
	json_t *list = json_array();

	for (size_t i = 0; i < map->ngaps; i++)
		json_array_append_new(list,
		    json_pack("{s:[o, o], s:o}", "Hosts",
			json_name_of(map, map->gaps[i].host),
			json_name_of(map, map->gaps[i].other), "Relay",
			json_name_of(map, map->gaps[i].relay)));
	return list;
}

static json_t *
json_failed(const struct report *report)
{
	char address[TEXT_CLEAN_MAX], cause[TEXT_CLEAN_MAX];
	const struct ctl_connection *row;
	json_t *list = json_array();

	REPORT_FOREACH(row, report, CTL_CONNECTION)
		if (output_mesh_failed(report, row))
			json_array_append_new(list,
			    json_pack("{s:s, s:s, s:i}", "Address",
				text_clean(row->address, address), "Cause",
				text_clean(row->cause, cause), "CauseNumber",
				(int)report_cause(report, row)));
	return list;
}

json_t *
output_mesh_json(const struct report *report)
{
	struct map *map = map_new(report);
	json_t *hosts = json_array(), *root;

	if (map == NULL) {
		json_decref(hosts);
		return json_null();
	}
	for (size_t i = 0; i < map->count; i++)
		json_array_append_new(
		    hosts, json_host(map, &map->hosts[map->order[i]]));
	root = json_pack("{s:o, s:o, s:I, s:I, s:o, s:o}", "Name",
	    json_name_of(map, map->self), "Hosts", hosts, "Pairs",
	    (json_int_t)map->pairs, "UnconnectedPairs",
	    (json_int_t)map->missing, "Relayed", json_relayed(map),
	    "FailedConnections", json_failed(report));
	map_free(map);
	return root;
}
