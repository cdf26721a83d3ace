/* Prints "weavectl peer list" from the map (map.h), as text and as JSON. */
#include <jansson.h>
#include <string.h>

#include "common/output/mesh.h"
#include "common/output/paths.h"
#include "common/output/text.h"

#define LINES_MAX 20 /* maximum number of lines in a section */
#define NAMES_MAX 8 /* maximum number of hosts in a line */
#define COLUMN_MAX 40 /* longer texts do not widen a column */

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

		if (host->reach != MAP_GONE)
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

const char *
output_mesh_path(const struct map *map, const struct map_host *host,
    char buf[OUTPUT_PATH_MAX])
{
	if (host->path != NULL && host->path->kind != CTL_PATH_NONE)
		return output_path_summary(host->path, buf);
	if (host->reach == MAP_SELF)
		return "this host";
	if (host->reach == MAP_DIRECT)
		return "direct";
	if (host->reach != MAP_RELAYED)
		return "gone";
	snprintf(buf, OUTPUT_PATH_MAX, "relayed by %s",
	    map->hosts[host->relay].label);
	return buf;
}

/* Prefers the connection's counters, because they include the fast path. */
struct mesh_figures
output_mesh_figures(const struct map_host *host)
{
	const struct ctl_connection *row = host->connection;
	const struct ctl_path *path = host->path;
	struct endpoint at;
	struct mesh_figures figures = {"-", "-", "-", "-", "-"};

	if ((path != NULL && endpoint_parse(path->address, &at)) ||
	    (host->address != NULL && endpoint_parse(host->address, &at)))
		ipaddr_format(at.addr, figures.address);
	if (host->rtt != 0)
		text_delay(host->rtt, figures.rtt);
	if (host->rtt_stats != NULL)
		snprintf(figures.loss, sizeof(figures.loss), "%g%%",
		    host->rtt_stats->loss / 10.0);
	if (row != NULL) {
		text_bytes(row->bytes_sent, figures.sent);
		text_bytes(row->bytes_received, figures.received);
	} else if (path != NULL &&
	    (path->bytes_sent > 0 || path->bytes_received > 0)) {
		text_bytes(path->bytes_sent, figures.sent);
		text_bytes(path->bytes_received, figures.received);
	}
	return figures;
}

static int
widen(int width, const char *text)
{
	int len = (int)strlen(text);

	return len > width && len <= COLUMN_MAX ? len : width;
}

static bool
is_peer(const struct map_host *host)
{
	return host->reach == MAP_DIRECT || host->reach == MAP_RELAYED;
}

/* Sorts by name, so that no line moves while somebody watches. */
static void
text_peers(const struct map *map, bool omit_figures, FILE *out)
{
	int name_width = widen(0, "Peer"), path_width = widen(0, "Path");
	char buf[OUTPUT_PATH_MAX];

	if (map->reached < 2)
		return;
	for (size_t i = 0; i < map->count; i++) {
		if (!is_peer(&map->hosts[i]))
			continue;
		name_width = widen(name_width, map->hosts[i].label);
		path_width = widen(
		    path_width, output_mesh_path(map, &map->hosts[i], buf));
	}
	fprintf(out, "\n%-*s  %-*s%s\n", name_width, "Peer",
	    omit_figures ? 0 : path_width, "Path",
	    omit_figures ? "" : "  Round trip      Sent  Received");
	for (size_t i = 0; i < map->count; i++) {
		const struct map_host *host = &map->hosts[map->order[i]];
		struct mesh_figures figures = output_mesh_figures(host);

		if (!is_peer(host))
			continue;
		fprintf(out, "%-*s  %-*s", name_width, host->label,
		    omit_figures ? 0 : path_width,
		    output_mesh_path(map, host, buf));
		if (!omit_figures)
			fprintf(out, "  %10s  %8s  %8s", figures.rtt,
			    figures.sent, figures.received);
		fputc('\n', out);
	}
}

struct map *
output_mesh_summary(const struct report *report, FILE *out)
{
	struct map *map = map_new(report);

	if (map == NULL) {
		fprintf(out, "the mesh is too large to show\n");
		return NULL;
	}
	output_mesh_head(map, out);
	text_relayed(map, out);
	text_gone(map, out);
	text_failed(report, out);
	return map;
}

void
output_mesh_text(const struct report *report, FILE *out)
{
	struct map *map = output_mesh_summary(report, out);

	if (map != NULL)
		text_peers(map, report->omit_figures, out);
	map_free(map);
}

/* Returns the host's name, or a JSON null if "host" is MAP_NOBODY. */
static json_t *
json_name_of(const struct map *map, uint32_t host)
{
	char name[PEER_ID_STRLEN];

	return host == MAP_NOBODY
	    ? json_null()
	    : json_string(peer_id_format(map->hosts[host].peer_id, name));
}

static json_t *
json_host(const struct map *map, const struct map_host *host)
{
	static const char *const reach_names[] = {
	    [MAP_SELF] = "self",
	    [MAP_DIRECT] = "direct",
	    [MAP_RELAYED] = "relayed",
	    [MAP_GONE] = "gone",
	};
	char nickname[TEXT_CLEAN_MAX];

	/* clang-format off */
	return json_pack("{s:o, s:s, s:s, s:o, s:o, s:o, s:I, s:I, s:o*}",
	    "Name", json_name_of(map, (uint32_t)(host - map->hosts)),
	    "NickName", text_clean(host->nickname, nickname),
	    "Way", reach_names[host->reach],
	    "Relay", json_name_of(map, host->relay),
	    "RoundTripMicroseconds",
		host->rtt == 0 ? json_null() : json_integer(host->rtt),
	    "LossPerThousand",
		host->rtt_stats == NULL ? json_null()
					: json_integer(host->rtt_stats->loss),
	    "UnconnectedTo", (json_int_t)host->gaps,
	    "IPs", (json_int_t)host->addresses,
	    "Path", output_path_json(host->path));
	/* clang-format on */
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
	/* clang-format off */
	root = json_pack("{s:o, s:o, s:I, s:I, s:o, s:o}",
	    "Name", json_name_of(map, map->self),
	    "Hosts", hosts,
	    "Pairs", (json_int_t)map->pairs,
	    "UnconnectedPairs", (json_int_t)map->missing,
	    "Relayed", json_relayed(map),
	    "FailedConnections", json_failed(report));
	/* clang-format on */
	map_free(map);
	return root;
}
