/*
 * Lists the known hosts, and finds them by peer ID, address or nickname.
 *
 * The field "name" of a row is the peer ID. The request CTL_HOSTS has three
 * forms:
 *
 *   .from < CTL_HOSTS_MAX   lists one page of the daemon's table of hosts
 *   .from = CTL_HOSTS_MAX   lists the hosts that have left or were removed
 *   .forget = a peer ID     forgets the key of that host
 */
#include <stdlib.h>
#include <string.h>

#include "common/output/text.h"
#include "weavectl/client/suggest.h"
#include "weavectl/hosts.h"

static struct ctl_host *find_row(struct report *, uint64_t);

static int
compare_peer_ids(const void *a, const void *b)
{
	const struct ctl_host *x = a, *y = b;

	return (x->peer_id > y->peer_id) - (x->peer_id < y->peer_id);
}

/* Adds the peers that never completed a version 3 handshake with us. */
static bool
add_keyless_peers(struct report *report)
{
	const struct ctl_peer *peer;

	REPORT_FOREACH(peer, report, CTL_PEER) {
		struct ctl_host row = {
		    peer->peer_id, .state = CTL_HOST_KEYLESS};
		const char *error;

		if (peer->peer_id == 0 ||
		    find_row(report, peer->peer_id) != NULL)
			continue;
		strlcpy(row.nickname, peer->nickname, sizeof(row.nickname));
		error = report_add(report, CTL_HOST, &row, sizeof(row));
		if (error != NULL) {
			print_error("%s", error);
			return false;
		}
	}
	return true;
}

bool
hosts_query(struct call *call, struct report *report)
{
	const struct ctl_show show = {
	    CTL_SHOW_STATUS | CTL_SHOW_MESH | CTL_SHOW_CONNECTIONS};
	struct rows *rows = &report->rows[CTL_HOST];

	if (!call_query(call, CTL_SHOW, &show, sizeof(show), report))
		return false;
	for (struct ctl_hosts page = {0}; page.from < CTL_HOSTS_MAX;
	    page.from += CTL_HOSTS_PAGE)
		if (!call_query(call, CTL_HOSTS, &page, sizeof(page), report))
			return false;
	if (rows->count == 0) {
		print_error("weaved did not report its host key");
		return false;
	}
	if (!add_keyless_peers(report))
		return false;
	/* The first row is this host, and stays first. */
	qsort((struct ctl_host *)rows->data + 1, rows->count - 1, rows->size,
	    compare_peer_ids);
	return true;
}

const struct ctl_peer *
hosts_peer(const struct report *report, uint64_t peer_id)
{
	const struct ctl_peer *peer;

	REPORT_FOREACH(peer, report, CTL_PEER)
		if (peer->peer_id == peer_id)
			return peer;
	return NULL;
}

/* Returns true if this host has, or had, the peer's connection at "text". */
static bool
is_at(const struct report *report, uint64_t peer, const char *text)
{
	const struct ctl_remembered *remembered;
	const struct ctl_connection *row;
	struct endpoint wanted, at;

	if (!endpoint_parse(text, &wanted))
		return false;
	REPORT_FOREACH(remembered, report, CTL_REMEMBERED)
		if (remembered->peer == peer && wanted.port == 0 &&
		    memcmp(remembered->addr, &wanted.addr,
			sizeof(wanted.addr)) == 0)
			return true;
	REPORT_FOREACH(row, report, CTL_CONNECTION)
		if (row->peer == peer && endpoint_parse(row->address, &at) &&
		    ipaddr_equal(at.addr, wanted.addr) &&
		    (wanted.port == 0 || wanted.port == at.port))
			return true;
	return false;
}

/*
 * Returns true if "text" is the peer ID, the address, or the first or current
 * nickname of "host". Text that parses as a peer ID or an address is never
 * matched as a nickname, because a peer could choose another one's ID or
 * address as its nickname.
 */
static bool
host_matches(
    const struct report *report, const struct ctl_host *host, const char *text)
{
	struct endpoint at;
	uint64_t peer_id;

	if (peer_id_parse(text, &peer_id))
		return host->peer_id == peer_id;
	if (endpoint_parse(text, &at))
		return is_at(report, host->peer_id, text);
	return *text != '\0' &&
	    (strcmp(host->nickname, text) == 0 ||
		strcmp(report_nickname(report, host->peer_id), text) == 0);
}

/* Returns the row of the host with this peer ID, or NULL. */
static struct ctl_host *
find_row(struct report *report, uint64_t peer_id)
{
	struct ctl_host *rows = report->rows[CTL_HOST].data;

	for (size_t i = 0; i < report->rows[CTL_HOST].count; i++)
		if (rows[i].peer_id == peer_id)
			return &rows[i];
	return NULL;
}

/*
 * What is added depends on whether a host in the report matches "text" already:
 *
 *   has_match   each gone host that matches, so that hosts_find() sees all
 *   otherwise   "latest": the last gone host that matches or, with "any_id",
 *               a keyless row for the peer ID in "text"
 */
bool
hosts_add_gone(
    struct call *call, struct report *report, const char *text, bool any_id)
{
	const struct ctl_hosts page = {.from = CTL_HOSTS_MAX};
	struct ctl_host latest = {.state = CTL_HOST_KEYLESS}, *row;
	const struct ctl_host *host;
	struct report gone = {0};
	bool has_match = false, ok;

	REPORT_FOREACH(host, report, CTL_HOST)
		has_match |= host_matches(report, host, text);
	/* latest.name stays 0 if there is no host to add. */
	if (any_id)
		peer_id_parse(text, &latest.peer_id);
	ok = call_query(call, CTL_HOSTS, &page, sizeof(page), &gone);
	REPORT_FOREACH(host, &gone, CTL_HOST) {
		if (!host_matches(&gone, host, text))
			continue;
		latest = *host;
		if (has_match && find_row(report, host->peer_id) == NULL)
			report_add(report, CTL_HOST, host, sizeof(*host));
	}
	report_free(&gone);
	if (has_match || latest.peer_id == 0)
		return ok;
	/* An earlier eviction may have listed it without its nickname. */
	if ((row = find_row(report, latest.peer_id)) != NULL)
		strlcpy(row->nickname, text, CTL_HOST_NICKNAME_MAX);
	else
		report_add(report, CTL_HOST, &latest, sizeof(latest));
	return ok;
}

/* Lists the IDs, because "weavectl peer keys" lacks hosts that have gone. */
static void
print_namesakes(const struct report *report, const char *text, size_t n)
{
	char name[PEER_ID_STRLEN];
	const struct ctl_host *host;

	print_error("%zu hosts are called %.100s; give one of these peer IDs:",
	    n, text);
	REPORT_FOREACH(host, report, CTL_HOST)
		if (host_matches(report, host, text))
			fprintf(stderr, "  %s, which is %s the mesh now\n",
			    peer_id_format(host->peer_id, name),
			    hosts_peer(report, host->peer_id) != NULL
				? "in"
				: "not in");
}

const struct ctl_host *
hosts_find(const struct report *report, const char *text, bool prefer_gone)
{
	const struct ctl_host *host, *found = NULL, *gone = NULL;
	size_t n = 0, ngone = 0;
	char advice[TEXT_CLEAN_MAX];

	REPORT_FOREACH(host, report, CTL_HOST) {
		if (!host_matches(report, host, text))
			continue;
		found = host;
		n++;
		if (hosts_peer(report, host->peer_id) == NULL) {
			gone = host;
			ngone++;
		}
	}
	if (prefer_gone && ngone == 1)
		return gone;
	if (n == 0)
		print_error("no host is called %.100s; %s", text,
		    suggest_name(
			report, text, "see weavectl peer keys", advice));
	else if (n > 1)
		print_namesakes(report, text, n);
	else if (found->state == CTL_HOST_OWN)
		print_error("%.100s is this host", text);
	else
		return found;
	return NULL;
}

bool
hosts_parse_duration(const char *text, uint64_t *seconds)
{
	static const char units[] = "smhd";
	static const unsigned factors[] = {1, 60, 3600, 86400};
	size_t digits = strspn(text, "0123456789");
	const char *unit;

	if (digits == 0 || digits > 9 || strlen(text) != digits + 1 ||
	    (unit = strchr(units, text[digits])) == NULL)
		return false;
	*seconds = strtoull(text, NULL, 10) * factors[unit - units];
	return true;
}

bool
hosts_confirm(void)
{
	char answer[16];

	fputs("Go on? [y/N] ", stderr);
	if (fgets(answer, sizeof(answer), stdin) != NULL &&
	    (strcasecmp(answer, "y\n") == 0 ||
		strcasecmp(answer, "yes\n") == 0))
		return true;
	print_error("nothing was changed");
	return false;
}
