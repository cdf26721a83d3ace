/*
 * Prints the status page; page_print(), at the end, has its outline. The draw_
 * functions make the SVG picture, the list_ functions the tables, and the put_
 * functions single texts.
 *
 * The data is a struct map (common/output/map.h). A "gap" in it is a pair of
 * hosts without a direct connection. A "group" is the consecutive gaps of one
 * host that have the same relay.
 */
#include <jansson.h>
#include <math.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/output/keys.h"
#include "common/output/map.h"
#include "common/output/mesh.h"
#include "common/output/paths.h"
#include "common/output/policy.h"
#include "common/output/text.h"
#include "weaved/http/advice.h"
#include "weaved/http/page.h"
#include "weaved/http/views.h"

#define GROUPS_MAX 100 /* maximum rows in the table "Not connected directly" */
#define NAMES_MAX 12 /* maximum number of hosts listed in one table row */
#define FAILED_MAX 100 /* maximum rows in the table of failed connections */
#define REFUSALS_MAX 20 /* the same for the table of refusals */

/*
 * The picture has this host in the middle and the others on a circle. The
 * picture's coordinates go from -500 to 500. If at most FEW_HOSTS hosts are on
 * the circle, their labels are horizontal and have two lines. If there are more
 * hosts, each label has one line, which points away from the middle.
 */
#define FEW_HOSTS 8
#define RADIUS_FEW 250.0
#define RADIUS_MANY 300.0
#define EDGE 490.0 /* radius at which labels must end */
#define BEND 0.35 /* curvature of an arc, relative to its length */
#define FONT_MAX 26.0
#define FONT_WIDTH 0.62 /* width of a letter, relative to the font's height */
#define LABEL_GAP 20 /* distance from a host's mark to its label */
#define LABEL_FILL 0.9 /* part of the circle that labels may cover */
#define RIM 0.7 /* where the rim begins, relative to the radius */
#define CROWD 32 /* with more hosts, lines do not reach the centre */
#define CROWD_HOLE 0.3 /* the part of each line that is then left out */

/* a row below a host */
#define WHY_ROW "<tr class=\"why\"><td><td colspan=\"7\">"

struct point {
	double x;
	double y;
	double angle; /* degrees, clockwise from the right */
};

/* The size of a label, and its position relative to the host's mark. */
struct label_layout {
	double font, x, y;
	const char *anchor;
};

static void put_truncated(FILE *, const char *, size_t);
static findings_take put_finding;

/* The kinds of hosts, from the most healthy to the least. */
static const enum map_reach by_health[] = {
    MAP_SELF, MAP_DIRECT, MAP_RELAYED, MAP_GONE};
#define REACHES (sizeof(by_health) / sizeof(by_health[0]))

static const char style[] =
    ":root{color-scheme:light dark;--back:#fff;--text:#1c2430;--faint:#5b6675;"
    "--line:#c9d1dc;--direct:#1d6fd1;--relayed:#a65300;--gone:#c62828;"
    "--ok:#1b7a36;--mark:#fff3c4}"
    "@media(prefers-color-scheme:dark){:root{--back:#12161c;--text:#e4e9f0;"
    "--faint:#a0abba;--line:#3c4654;--direct:#6cb0ff;--relayed:#ffae57;"
    "--gone:#ff7b74;--ok:#6fd08c;--mark:#4a3f14}}"
    "body{margin:0 auto;padding:1rem;max-width:80rem;background:var(--back);"
    "color:var(--text);font:1rem/1.4 system-ui,sans-serif}"
    "h1{margin:0;font-size:1.4rem;overflow-wrap:anywhere}"
    "h2{margin:1.5rem 0 .3rem;font-size:1.1rem}"
    "p{margin:.2rem 0;overflow-wrap:anywhere}"
    ".ok,.warning{padding:.2rem .6rem;border-left:.3rem solid}"
    ".ok{color:var(--ok)}.warning{color:var(--gone)}"
    ".advice{color:var(--text)}"
    "code{padding:0 .2rem;border:1px solid var(--line);user-select:all}"
    "svg{display:block;width:100%;max-width:50rem;margin:0 auto}"
    "svg path{fill:none;stroke:var(--direct);stroke-width:3}"
    "svg.many>:first-child{stroke-width:1.5;opacity:.5}"
    "svg text{fill:var(--text);stroke:var(--back);stroke-width:6px;"
    "paint-order:stroke}"
    "svg .more{fill:var(--faint);font-size:80%}"
    "svg .theirs{stroke:var(--line);stroke-width:2}"
    "svg .by{stroke:var(--relayed);stroke-width:4;stroke-dasharray:12 8}"
    "svg .direct circle{fill:var(--direct)}"
    "svg .self circle{fill:var(--text)}"
    "svg .relayed path{fill:var(--relayed);stroke:none}"
    "svg .gone path{stroke:var(--gone);stroke-width:6}"
    "svg .relayed text,.relayed td:nth-child(2){fill:var(--relayed);"
    "color:var(--relayed)}"
    "svg .gone text,.gone td:nth-child(2){fill:var(--gone);color:var(--gone)}"
    "table{border-collapse:collapse;width:100%}"
    "th,td{padding:.3rem .8rem .3rem 0;border-bottom:1px solid var(--line);"
    "text-align:left;vertical-align:top}"
    "th{color:var(--faint);font-weight:normal;white-space:nowrap}"
    "td{min-width:4.5rem;overflow-wrap:anywhere}"
    "td.number{min-width:0;white-space:nowrap}"
    "tr:has(+.why) td{border:0}.why td{padding-top:0;color:var(--faint)}"
    "tr:target{background:var(--mark)}"
    "a{color:var(--direct)}"
    "nav{margin-top:1.5rem}"
    "nav a{display:inline-block;padding:.3rem .8rem .3rem 0}"
    ".faint{color:var(--faint)}"
    "@media(max-width:40rem){svg text{font-size:32px}"
    "svg.many text{display:none}table{font-size:.8rem}"
    "th,td{padding-right:.3rem}th{white-space:normal}"
    "#hosts tr>:nth-child(n+6){display:none}#hosts td.number{white-space:normal}}"
    "@media(min-width:64rem){main{display:grid;gap:0 2rem;"
    "grid-template-columns:minmax(0,1fr) auto}table{font-size:.85rem}"
    "main>div+div{width:38rem}h2:first-child{margin-top:0}}";

const char *
page_policy(void)
{
	static char policy[256];
	unsigned char hash[crypto_hash_sha256_BYTES];
	char text[sodium_base64_ENCODED_LEN(
	    sizeof(hash), sodium_base64_VARIANT_ORIGINAL)];

	if (policy[0] != '\0')
		return policy;
	crypto_hash_sha256(
	    hash, (const unsigned char *)style, sizeof(style) - 1);
	sodium_bin2base64(text, sizeof(text), hash, sizeof(hash),
	    sodium_base64_VARIANT_ORIGINAL);
	snprintf(policy, sizeof(policy),
	    "default-src 'none'; style-src 'sha256-%s'; base-uri 'none'; "
	    "form-action 'none'; frame-ancestors 'none'",
	    text);
	return policy;
}

/*
 * Prints text that others chose, such as a name. Escapes it, so that it cannot
 * act as markup.
 */
static void
put_escaped(FILE *out, const char *text)
{
	put_truncated(out, text, SIZE_MAX);
}

/*
 * Prints text like put_escaped(), but no more than "max" characters. If the
 * text is longer, its end is replaced by an ellipsis. text_clean() leaves only
 * ASCII, so each byte is a character.
 */
static void
put_truncated(FILE *out, const char *text, size_t max)
{
	char clean[TEXT_CLEAN_MAX];
	size_t len = strlen(text_clean(text, clean));

	for (size_t i = 0; i < len && i < max; i++) {
		if (len > max && i == max - 1) {
			fputs("&hellip;", out);
			return;
		}
		switch (clean[i]) {
		case '&':
		case '<':
		case '>':
		case '"':
		case '\'':
			fprintf(out, "&#%d;", clean[i]);
			break;
		default:
			fputc(clean[i], out);
		}
	}
}

/* Returns the CSS class for the way in which this host reaches "host". */
static const char *
reach_class(const struct map_host *host)
{
	static const char *const classes[] = {
	    [MAP_SELF] = "self",
	    [MAP_DIRECT] = "direct",
	    [MAP_RELAYED] = "relayed",
	    [MAP_GONE] = "gone",
	};

	return classes[host->reach];
}

static void
put_path(FILE *out, const struct map *map, const struct map_host *host)
{
	char path[OUTPUT_PATH_MAX];

	put_escaped(out, output_mesh_path(map, host, path));
}

static bool
has_few_hosts(const struct map *map)
{
	return map->count - 1 <= FEW_HOSTS;
}

static double
radius_of(const struct map *map)
{
	return has_few_hosts(map) ? RADIUS_FEW : RADIUS_MANY;
}

/*
 * Returns the angle of host n on the circle, counting clockwise from the top.
 * Exactly two hosts both go above this host, because the three would otherwise
 * be collinear.
 */
static double
angle_of(size_t n, size_t others)
{
	const double top = -90, pair_spread = 50;

	if (others == 2)
		return n == 0 ? top - pair_spread : top + pair_spread;
	return 360.0 * (double)n / (double)others + top;
}

/* Puts this host in the middle, and the others on the circle. */
static struct point *
layout_hosts(const struct map *map)
{
	struct point *points = calloc(map->count + 1, sizeof(*points));
	size_t others = map->self == MAP_NOBODY ? map->count : map->count - 1;
	size_t n = 0;

	if (points == NULL)
		return NULL;
	for (size_t i = 0; i < map->count; i++) {
		struct point *point = &points[map->order[i]];

		if (map->order[i] == map->self)
			continue;
		point->angle = angle_of(n++, others);
		point->x = radius_of(map) * cos(point->angle * M_PI / 180);
		point->y = radius_of(map) * sin(point->angle * M_PI / 180);
	}
	return points;
}

/*
 * Draws a relayed path as an arc, so that it covers neither this host nor one
 * of its straight connections. x and y are the middle of the chord, and dx and
 * dy are perpendicular to it. The arc bends away from the centre, but near the
 * rim it bends inwards, away from the labels.
 */
static void
draw_arc(FILE *out, const struct map *map, struct point from, struct point to)
{
	double x = (from.x + to.x) / 2, y = (from.y + to.y) / 2;
	double dx = (to.y - from.y) * BEND, dy = (from.x - to.x) * BEND;
	bool points_inwards = dx * x + dy * y < -1;
	bool near_rim = hypot(x, y) > RIM * radius_of(map);
	double side = points_inwards == near_rim ? 1 : -1;

	fprintf(out,
	    "<path class=\"by\" d=\"M%.0f %.0fQ%.0f %.0f %.0f %.0f\"/>\n",
	    from.x, from.y, x + side * dx, y + side * dy, to.x, to.y);
}

/*
 * Draws an arc from a host to its relay, for the gaps from "first" to "end".
 * Arcs continue to the destinations only if there is a single destination, or
 * for this host's own paths; more arcs would make all hosts look relayed.
 */
static void
draw_group(FILE *out, const struct map *map, const struct point *points,
    size_t first, size_t end)
{
	const struct map_gap *gap = &map->gaps[first];

	draw_arc(out, map, points[gap->host], points[gap->relay]);
	if (end - first != 1 && gap->host != map->self)
		return;
	for (size_t i = first; i < end; i++)
		draw_arc(
		    out, map, points[gap->relay], points[map->gaps[i].other]);
}

/*
 * Draws thin lines between the other hosts of a small mesh in which all are
 * connected, because the picture would otherwise suggest a star.
 */
static void
draw_full_mesh(FILE *out, const struct map *map, const struct point *points)
{
	if (!has_few_hosts(map) || map->missing > 0)
		return;
	fputs("<path class=\"theirs\" d=\"", out);
	for (size_t i = 0; i < map->count; i++)
		for (size_t j = 0; j < i; j++)
			if (map->hosts[i].reach == MAP_DIRECT &&
			    map->hosts[j].reach == MAP_DIRECT)
				fprintf(out, "M%.0f %.0fL%.0f %.0f",
				    points[i].x, points[i].y, points[j].x,
				    points[j].y);
	fputs("\"/>\n", out);
}

/* Draws a line to each directly connected host, and arcs for relayed paths. */
static void
draw_lines(FILE *out, const struct map *map, const struct point *points)
{
	/*
	 * With many hosts, leave out the inner part of each line, or the lines
	 * would form a blot at the centre.
	 */
	double inner = map->count > CROWD ? CROWD_HOLE : 0;
	size_t end, groups = 0;

	fputs("<path d=\"", out);
	for (size_t i = 0; i < map->count; i++)
		if (map->hosts[i].reach == MAP_DIRECT)
			fprintf(out, "M%.0f %.0fL%.0f %.0f",
			    points[i].x * inner, points[i].y * inner,
			    points[i].x, points[i].y);
	fputs("\"/>\n", out);
	for (size_t i = 0; i < map->ngaps && groups < GROUPS_MAX; i = end) {
		end = map_group_end(map, i);
		draw_group(out, map, points, i, end);
		groups++;
	}
}

/*
 * The marks differ in shape, too, for people who cannot tell the colours apart.
 */
static void
draw_mark(FILE *out, const struct map_host *host)
{
	switch (host->reach) {
	case MAP_SELF:
		fputs("<circle r=\"16\"/>", out);
		break;
	case MAP_DIRECT:
		fputs("<circle r=\"8\"/>", out);
		break;
	case MAP_RELAYED:
		fputs("<path d=\"M0-14L14 0 0 14-14 0z\"/>", out);
		break;
	case MAP_GONE:
		fputs("<path d=\"M-10-10L10 10M-10 10L10-10\"/>", out);
		break;
	}
}

/* With many hosts, the font shrinks so that all labels fit on the circle. */
static double
label_font(const struct map *map, const struct map_host *host)
{
	double circumference = 2 * M_PI * radius_of(map), font;

	if (has_few_hosts(map) || host->reach == MAP_SELF)
		return FONT_MAX;
	font = circumference / (double)(map->count - 1) * LABEL_FILL;
	return font > FONT_MAX ? FONT_MAX : font;
}

static bool
is_label_rotated(const struct map *map, const struct map_host *host)
{
	return !has_few_hosts(map) && host->reach != MAP_SELF;
}

static bool
is_left_of_centre(struct point at)
{
	return at.x < -1;
}

/* Puts the label on that side of the mark which faces away from the centre. */
static struct label_layout
layout_label(
    const struct map *map, const struct map_host *host, struct point at)
{
	/* y of the baseline, for a label beside, above or below its mark */
	const double beside = 8, above = -50, below = 46;
	const bool on_vertical_axis = fabs(at.x) < 1;
	struct label_layout layout = {.font = label_font(map, host),
	    .x = LABEL_GAP,
	    .y = beside,
	    .anchor = "start"};

	if (is_left_of_centre(at)) {
		layout.anchor = "end";
		layout.x = -LABEL_GAP;
	}
	if (is_label_rotated(map, host))
		layout.y = layout.font / 3; /* centres the letters */
	else if (on_vertical_axis) {
		layout.anchor = "middle";
		layout.x = 0;
		layout.y = at.y < 0 ? above : below;
	}
	return layout;
}

/* Draws a label's second line: the round-trip time, or the kind of path. */
static void
draw_second_line(FILE *out, const struct map_host *host, double x)
{
	char delay[TEXT_DELAY_MAX];

	fprintf(out, "<tspan class=\"more\" x=\"%.0f\" dy=\"1.2em\">", x);
	if (host->reach == MAP_DIRECT)
		fputs(text_delay(host->rtt, delay), out);
	else if (host->path != NULL && host->reach == MAP_RELAYED &&
	    host->path->kind != CTL_PATH_READABLE)
		fputs(output_path_word(host->path->kind), out);
	else
		fputs(reach_class(host), out);
	fputs("</tspan>", out);
}

/*
 * Draws a host's name beside its mark. With few hosts, the label has a second
 * line. With many, the label is rotated to point outwards.
 */
static void
draw_label(FILE *out, const struct map *map, const struct map_host *host,
    struct point at)
{
	const struct label_layout layout = layout_label(map, host, at);
	const double room = EDGE - radius_of(map) - LABEL_GAP;

	fprintf(out,
	    "<text font-size=\"%.0f\" text-anchor=\"%s\" x=\"%.0f\" "
	    "y=\"%.0f\"",
	    layout.font, layout.anchor, layout.x, layout.y);
	if (is_label_rotated(map, host))
		fprintf(out, " transform=\"rotate(%.1f)\"",
		    at.angle + (is_left_of_centre(at) ? 180 : 0));
	fputc('>', out);
	put_truncated(
	    out, host->label, (size_t)(room / (layout.font * FONT_WIDTH)));
	if (has_few_hosts(map) && host->reach != MAP_SELF)
		draw_second_line(out, host, layout.x);
	fputs("</text>", out);
}

/* A click or tap on a host leads to its line in the table. */
static void
draw_host(FILE *out, const struct map *map, const struct map_host *host,
    struct point at)
{
	fprintf(out,
	    "<a href=\"#h%zu\" class=\"%s\"><g transform=\"translate(%.1f "
	    "%.1f)\"><title>",
	    (size_t)(host - map->hosts), reach_class(host), at.x, at.y);
	put_escaped(out, host->label);
	fputs(": ", out);
	put_path(out, map, host);
	fputs("</title>", out);
	draw_mark(out, host);
	draw_label(out, map, host, at);
	fputs("</g></a>\n", out);
}

/* Draws hosts with a problem last, so that other hosts do not cover them. */
static void
draw_map(FILE *out, const struct map *map)
{
	struct point *points = layout_hosts(map);
	bool many = map->count > FEW_HOSTS + 1;
	int full_height = many ? 1000 : 680;
	int above_centre = full_height / 2;
	/* With three hosts or fewer, only our own label is below the centre. */
	int height = map->count <= 3 ? above_centre + 70 : full_height;

	if (points == NULL)
		return;
	fprintf(out,
	    "<svg viewBox=\"-500 -%d 1000 %d\"%s role=\"img\" "
	    "aria-label=\"The hosts and their connections, as in the "
	    "tables\">\n",
	    above_centre, height, many ? " class=\"many\"" : "");
	draw_full_mesh(out, map, points);
	draw_lines(out, map, points);
	for (size_t r = 0; r < REACHES; r++)
		for (size_t i = 0; i < map->count; i++)
			if (map->hosts[i].reach == by_health[r])
				draw_host(out, map, &map->hosts[i], points[i]);
	fputs("</svg>\n", out);
	free(points);
}

/* Lists the hosts that one host reaches through the same relay. */
static void
list_group(FILE *out, const struct map *map, size_t first, size_t end)
{
	size_t n = end - first;

	if (n > NAMES_MAX && map_group_is_all(map, first)) {
		fputs("all others", out);
		return;
	}
	for (size_t i = first; i < end && i < first + NAMES_MAX; i++) {
		if (i > first)
			fputs(", ", out);
		put_escaped(out, map->hosts[map->gaps[i].other].label);
	}
	if (n > NAMES_MAX)
		fprintf(out, " and %zu more", n - NAMES_MAX);
}

static void
list_relayed(FILE *out, const struct map *map)
{
	size_t groups = 0, end, i = 0;

	if (map->ngaps == 0)
		return;
	fputs("<h2>Not connected directly</h2>\n<table id=\"relayed\">"
	      "<tr><th>Host<th>Other hosts<th>Relayed by\n",
	    out);
	for (; i < map->ngaps && groups < GROUPS_MAX; i = end, groups++) {
		end = map_group_end(map, i);
		fputs("<tr><td>", out);
		put_escaped(out, map->hosts[map->gaps[i].host].label);
		fputs("<td>", out);
		list_group(out, map, i, end);
		fputs("<td>", out);
		put_escaped(out, map->hosts[map->gaps[i].relay].label);
		fputc('\n', out);
	}
	fputs("</table>\n", out);
	if (i < map->missing)
		fprintf(out, "<p>and %llu more pairs\n",
		    (unsigned long long)(map->missing - i));
}

/* Prints a host's table row, and below it any explanation of its state. */
static void
list_host(FILE *out, const struct map *map, const struct map_host *host)
{
	const struct ctl_connection *row = host->connection;
	struct mesh_figures figures = output_mesh_figures(host);
	char name[PEER_ID_STRLEN], used[16] = "-";
	const char *const cells[] = {figures.address, used, figures.rtt,
	    figures.loss, figures.sent, figures.received};
	const char *why = "";

	if (host->reach == MAP_RELAYED && row != NULL && row->cause[0] != '\0')
		why = row->cause;
	else if (host->path != NULL)
		why = host->path->why;
	fprintf(out, "<tr id=\"h%zu\" class=\"%s\" title=\"%s\"><td>",
	    (size_t)(host - map->hosts), reach_class(host),
	    peer_id_format(host->peer_id, name));
	put_escaped(out, host->label);
	fputs("<td>", out);
	put_path(out, map, host);
	if (host->counted)
		snprintf(used, sizeof(used), "%u", host->used);
	for (size_t i = 0; i < sizeof(cells) / sizeof(cells[0]); i++)
		fprintf(out, "<td class=\"number\">%s", cells[i]);
	if (host->reach == MAP_GONE && host->addresses > 0)
		fprintf(
		    out, WHY_ROW "still owns %u addresses", host->addresses);
	else if (host->reach != MAP_GONE && why[0] != '\0') {
		fputs(WHY_ROW, out);
		put_escaped(out, why);
	}
	fputc('\n', out);
}

/* Lists all hosts, those with a problem first. */
static void
list_hosts(FILE *out, const struct map *map)
{
	fputs(
	    "<h2>Hosts</h2>\n<table id=\"hosts\"><tr><th>Host<th>Connection"
	    "<th>Address<th title=\"addresses in use, with those of the host itself\">Used IPs<th>Round trip<th>Loss<th>Sent<th>Received\n",
	    out);
	for (size_t r = REACHES; r > 0; r--)
		for (size_t i = 0; i < map->count; i++)
			if (map->hosts[map->order[i]].reach == by_health[r - 1])
				list_host(out, map, &map->hosts[map->order[i]]);
	fputs("</table>\n", out);
}

static void
list_failed(FILE *out, const struct report *report)
{
	const struct ctl_connection *row;
	size_t n = 0;

	REPORT_FOREACH(row, report, CTL_CONNECTION) {
		if (!output_mesh_failed(report, row))
			continue;
		n++;
		if (n > FAILED_MAX)
			continue;
		if (n == 1)
			fputs("<h2>Failed connections</h2>\n"
			      "<table id=\"failed\"><tr><th>Address<th>Cause\n",
			    out);
		fputs("<tr><td>", out);
		put_escaped(out, row->address);
		fputs("<td>", out);
		put_escaped(out, row->cause);
		fputc('\n', out);
	}
	if (n > 0)
		fputs("</table>\n", out);
	if (n > FAILED_MAX)
		fprintf(out, "<p>and %zu more\n", n - FAILED_MAX);
}

static void
list_refusal(FILE *out, json_t *refusal)
{
	const char *client, *server, *protocol;
	int port, ago, egress, ingress;
	char age[TEXT_AGE_MAX];
	json_int_t packets;

	if (json_unpack(refusal, "{s:s, s:s, s:i, s:s, s:I, s:i, s:b, s:b}",
		"Client", &client, "Server", &server, "Port", &port, "Protocol",
		&protocol, "Packets", &packets, "SecondsAgo", &ago,
		"RefusedByEgress", &egress, "RefusedByIngress", &ingress) == -1)
		return;
	fputs("<tr><td>", out);
	put_escaped(out, client);
	fputs("<td>", out);
	put_escaped(out, server);
	fprintf(out,
	    "<td class=\"number\">%d/%s<td>%s<td class=\"number\">%lld"
	    "<td class=\"number\">%s ago\n",
	    port, protocol, egress ? (ingress ? "both" : "client") : "server",
	    packets, text_age((uint32_t)ago, age));
}

/* Names no policies, because the page has no authentication. */
static void
list_refusals(FILE *out, const struct report *report)
{
	const size_t n = report->rows[CTL_DENIAL].count;
	json_t *refusals;

	if (report->rows[CTL_NETPOL].count == 0)
		return;
	fputs("<h2>Recent refusals on this node</h2>\n", out);
	if (report->rows[CTL_DENIED_PERIOD].count == 0) {
		fputs("<p>Unknown at the moment.\n", out);
		return;
	}
	if (n == 0) {
		fputs("<p>None are recorded.\n", out);
		return;
	}
	fputs("<table id=\"refusals\"><tr><th>Client<th>Server<th>Port"
	      "<th>Refused at<th>Packets<th>Last\n",
	    out);
	refusals = output_denials_json(report);
	for (size_t i = 0; i < n && i < REFUSALS_MAX; i++)
		list_refusal(out, json_array_get(refusals, i));
	json_decref(refusals);
	fputs("</table>\n<p class=\"faint\">", out);
	if (n > REFUSALS_MAX)
		fprintf(out, "And %zu older ones. ", n - REFUSALS_MAX);
	fputs("<code>kubectl weave policy denied</code> has all nodes, and "
	      "names the policies.\n",
	    out);
}

/* Prints relative links to all pages except this one, "/". */
static void
list_pages(FILE *out)
{
	fputs("<nav><details><summary>As text or JSON</summary>\n", out);
	for (size_t i = 0; i < VIEWS; i++)
		if (views[i].path[1] != '\0')
			fprintf(out, "<a href=\"%s\">%s</a>\n",
			    views[i].path + 1, views[i].path);
	fputs("</details></nav>\n", out);
}

static void
put_advice(FILE *out, const char *advice)
{
	char part[TEXT_CLEAN_MAX];
	const char *command;
	size_t len;

	fputs("; <span class=\"advice\">", out);
	for (; (command = advice_find_command(advice, &len)) != NULL;
	    advice = command + len) {
		snprintf(part, sizeof(part), "%.*s", (int)(command - advice),
		    advice);
		put_escaped(out, part);
		fputs("<code>", out);
		snprintf(part, sizeof(part), "%.*s", (int)len, command);
		put_escaped(out, part);
		fputs("</code>", out);
	}
	put_escaped(out, advice);
	fputs("</span>", out);
}

static void
put_finding(void *out, const struct finding *finding)
{
	fputs(finding->warning
		? "<p class=\"warning\"><strong>Warning:</strong> "
		: "<p><strong>Note:</strong> ",
	    out);
	put_escaped(out, finding->text);
	if (finding->advice[0] != '\0')
		put_advice(out, finding->advice);
	fputc('\n', out);
}

/*
 * Prints how many of this host's connections are encrypted, and with which
 * ciphers. This host knows nothing about the ciphers of other hosts.
 */
static void
put_encryption(FILE *out, const struct report *report)
{
	size_t all = 0, encrypted = 0,
	       readable = output_path_count(report, CTL_PATH_READABLE);
	const struct ctl_connection *row;
	char ciphers[128] = "";

	if (!report->status.encryption) {
		fputs("<p><strong>Not encrypted:</strong> no password is set\n",
		    out);
		return;
	}
	REPORT_FOREACH(row, report, CTL_CONNECTION) {
		const char *cipher =
		    output_keys_use_esp(row) ? CTL_ESP_CIPHER : row->cipher;

		if (row->state != CTL_ESTABLISHED)
			continue;
		all++;
		if (!row->encrypted)
			continue;
		encrypted++;
		if (strstr(ciphers, cipher) != NULL)
			continue;
		strlcat(ciphers, ciphers[0] == '\0' ? ", with " : " or ",
		    sizeof(ciphers));
		strlcat(ciphers, cipher, sizeof(ciphers));
	}
	fprintf(out, "<p>Encrypted: %zu of this host's %zu connection%s",
	    encrypted, all, all == 1 ? "" : "s");
	put_escaped(out, ciphers);
	if (readable > 0)
		fprintf(out, "; relays can read the packets for %zu host%s",
		    readable, readable == 1 ? "" : "s");
	fputc('\n', out);
}

static void
put_scope(FILE *out, const struct report *report)
{
	static const char *const meanings[] = {
	    [SCOPE_POD_TO_POD] = "only traffic between pods is encrypted",
	    [SCOPE_POD_TO_NODE] =
		"pods' traffic to pods and to other nodes is encrypted",
	    [SCOPE_NODE_TO_NODE] =
		"the traffic of pods and of the nodes themselves is encrypted"};
	const struct ctl_scope *row = report->rows[CTL_SCOPE].data;

	if (row == NULL || !report->status.encryption ||
	    row->in_force > SCOPE_NODE_TO_NODE)
		return;
	fprintf(out, "<p id=\"scope\">Scope: %s; %s",
	    ctl_scope_name(row->in_force), meanings[row->in_force]);
	if (row->in_force != SCOPE_POD_TO_POD)
		fprintf(out,
		    ", with %u of %u other nodes, except at exempt ports",
		    row->covered, row->nodes);
	if (row->in_force != row->setting)
		fprintf(out, "; <strong>%s is not in force</strong>",
		    ctl_scope_name(row->setting));
	fputc('\n', out);
}

static void
put_policies(FILE *out, const struct report *report)
{
	const struct ctl_netpol *row = report->rows[CTL_NETPOL].data;
	const struct ctl_tiers *tiers = report->rows[CTL_TIERS].data;
	char sentence[OUTPUT_POLICIES_MAX];

	if (report->rows[CTL_SCOPE].count == 0)
		return;
	fputs("<p id=\"policies\">Network policies: ", out);
	put_escaped(out, output_policies_sentence(row, sentence));
	if (row != NULL && row->state != CTL_NETPOL_READING) {
		fprintf(out, "; %u in namespaces", row->policies);
		if (tiers != NULL)
			fprintf(out, " and %u for the cluster",
			    tiers->admin + tiers->baseline);
		fprintf(out, "; isolated pods on this node: %u", row->isolated);
	}
	fputc('\n', out);
}

/* In a cluster, the reader has kubectl, but no weavectl. */
static void
put_origin(FILE *out, const struct report *report)
{
	char when[TEXT_TIME_MAX];

	fputs("<p class=\"faint\">weaved ", out);
	put_escaped(out, report->status.version);
	fprintf(out, ", %s", text_time_utc(report->now, when));
	if (report->rows[CTL_SCOPE].count > 0) {
		fputs(
		    ". Run weavectl's commands as <code>kubectl weave --node ",
		    out);
		put_escaped(out, report->status.nickname);
		fputs("</code> COMMAND.", out);
	}
	fputc('\n', out);
}

int
page_print(const struct report *report, FILE *out)
{
	struct map *map = map_new(report);
	char ok[TEXT_TIME_MAX];

	if (map == NULL) {
		fputs("<!DOCTYPE html><title>weaved</title>"
		      "<p>The mesh is too large to show.\n",
		    out);
		list_pages(out);
		return 200;
	}
	fputs(
	    "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">"
	    "<meta name=\"viewport\" content=\"width=device-width\">\n"
	    "<title>",
	    out);
	put_escaped(out, report->status.nickname);
	fprintf(out, " - weaved</title>\n<style>%s</style></head>\n<body><h1>",
	    style);
	put_escaped(out, report->status.nickname);
	fputs("</h1>\n", out);
	put_origin(out, report);
	if (findings_summary(report, true, put_finding, out) == 0)
		fprintf(out, "<p class=\"ok\"><strong>ok:</strong> %s\n",
		    findings_ok_text(report, ok));
	findings_summary(report, false, put_finding, out);
	fputs("<p>", out);
	output_mesh_head(map, out);
	put_encryption(out, report);
	put_scope(out, report);
	put_policies(out, report);
	fputs("<main><div>\n", out);
	draw_map(out, map);
	fputs("</div><div>\n", out);
	list_relayed(out, map);
	list_hosts(out, map);
	list_failed(out, report);
	fputs("</div></main>\n", out);
	list_refusals(out, report);
	list_pages(out);
	fputs("</body></html>\n", out);
	map_free(map);
	return 200;
}
