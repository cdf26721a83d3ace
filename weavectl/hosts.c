/*
 * "weavectl peer keys", "peer trust" and "ip range", which work with the host
 * keys that this host has pinned. Also finds hosts by ID, address or nickname
 * for "peer evict" and "peer remove".
 *
 * The field "name" of a row is the peer ID. The request CTL_HOSTS has three
 * forms:
 *
 *   .from < CTL_HOSTS_MAX   lists one page of the daemon's table of hosts
 *   .from = CTL_HOSTS_MAX   lists the hosts that have left or were removed
 *   .forget = a peer ID     forgets the key of that host
 */
#include <jansson.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/output/table.h"
#include "common/output/text.h"
#include "weavectl/client/suggest.h"
#include "weavectl/hosts.h"

static const char *const state_names[CTL_HOST_STATES] = {
    [CTL_HOST_OWN] = "this host",
    [CTL_HOST_KEYLESS] = "no key",
    [CTL_HOST_EVICTED] = "evicted",
    [CTL_HOST_UNSEEN] = "not seen",
    [CTL_HOST_SAME] = "same",
    [CTL_HOST_OTHER] = "other key",
    [CTL_HOST_NONE] = "no key",
};

static struct ctl_host *find_row(struct report *, uint64_t);

static int
compare_peer_ids(const void *a, const void *b)
{
	const struct ctl_host *x = a, *y = b;

	return (x->name > y->name) - (x->name < y->name);
}

/* Adds the peers that never completed a version 3 handshake with us. */
static bool
add_keyless_peers(struct report *report)
{
	const struct ctl_peer *peer;

	REPORT_FOREACH(peer, report, CTL_PEER) {
		struct ctl_host row = {peer->name, .state = CTL_HOST_KEYLESS};
		const char *error;

		if (peer->name == 0 || find_row(report, peer->name) != NULL)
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
hosts_peer(const struct report *report, uint64_t name)
{
	const struct ctl_peer *peer;

	REPORT_FOREACH(peer, report, CTL_PEER)
		if (peer->name == name)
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
	uint64_t name;

	if (peername_parse(text, &name))
		return host->name == name;
	if (endpoint_parse(text, &at))
		return is_at(report, host->name, text);
	return *text != '\0' &&
	    (strcmp(host->nickname, text) == 0 ||
		strcmp(report_nickname(report, host->name), text) == 0);
}

/* Returns the row of the host with this peer ID, or NULL. */
static struct ctl_host *
find_row(struct report *report, uint64_t name)
{
	struct ctl_host *rows = report->rows[CTL_HOST].data;

	for (size_t i = 0; i < report->rows[CTL_HOST].count; i++)
		if (rows[i].name == name)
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
		peername_parse(text, &latest.name);
	ok = call_query(call, CTL_HOSTS, &page, sizeof(page), &gone);
	REPORT_FOREACH(host, &gone, CTL_HOST) {
		if (!host_matches(&gone, host, text))
			continue;
		latest = *host;
		if (has_match && find_row(report, host->name) == NULL)
			report_add(report, CTL_HOST, host, sizeof(*host));
	}
	report_free(&gone);
	if (has_match || latest.name == 0)
		return ok;
	/* An earlier eviction may have listed it without its nickname. */
	if ((row = find_row(report, latest.name)) != NULL)
		strlcpy(row->nickname, text, CTL_HOST_NICKNAME_MAX);
	else
		report_add(report, CTL_HOST, &latest, sizeof(latest));
	return ok;
}

/* Lists the IDs, because "weavectl peer keys" lacks hosts that have gone. */
static void
print_namesakes(const struct report *report, const char *text, size_t n)
{
	char name[PEERNAME_STRLEN];
	const struct ctl_host *host;

	print_error("%zu hosts are called %.100s; give one of these peer IDs:",
	    n, text);
	REPORT_FOREACH(host, report, CTL_HOST)
		if (host_matches(report, host, text))
			fprintf(stderr, "  %s, which is %s the mesh now\n",
			    peername_format(host->name, name),
			    hosts_peer(report, host->name) != NULL ? "in"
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
		if (hosts_peer(report, host->name) == NULL) {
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
hosts_has_pinned_key(const struct ctl_host *host)
{
	/* The states with a pinned key are the last ones of the enum. */
	return host->state >= CTL_HOST_UNSEEN;
}

uint64_t
hosts_key_age(const struct ctl_host *host)
{
	time_t now = time(NULL);

	return now > host->since ? (uint64_t)(now - host->since) : 0;
}

/* Returns the host key in base64, or NULL if there is none. */
static const char *
key_text(const struct ctl_host *host, char text[CTL_HOST_KEY_STRLEN])
{
	return sodium_is_zero(host->key, sizeof(host->key))
	    ? NULL
	    : sodium_bin2base64(text, CTL_HOST_KEY_STRLEN, host->key,
		  sizeof(host->key), sodium_base64_VARIANT_ORIGINAL_NO_PADDING);
}

static const char *
state_name(const struct ctl_host *host)
{
	return host->state < CTL_HOST_STATES ? state_names[host->state]
					     : "unknown";
}

/* Prints the host's current nickname, if that is not its first one. */
static void
print_changed_nickname(
    const struct report *report, const struct ctl_host *host, FILE *out)
{
	const char *current = report_nickname(report, host->name);
	char clean[TEXT_PEER_MAX];

	if (*current != '\0' &&
	    strncmp(current, host->nickname, sizeof(host->nickname) - 1) != 0)
		fprintf(
		    out, " (now calls itself %s)", text_clean(current, clean));
}

void
hosts_print(const struct report *report, const struct ctl_host *host, FILE *out)
{
	char peer[TEXT_PEER_MAX], key[CTL_HOST_KEY_STRLEN], age[TEXT_AGE_MAX];

	fprintf(out, "%-30s", text_peer(host->name, host->nickname, peer));
	if (key_text(host, key) != NULL)
		fprintf(out, " %s", key);
	if (hosts_has_pinned_key(host))
		fprintf(
		    out, " known for %s", text_age(hosts_key_age(host), age));
	print_changed_nickname(report, host, out);
}

/* Shows the ID, too, because peers choose their nicknames. */
static void
print_table(const struct report *report)
{
	char name[TEXT_PEER_MAX], id[PEERNAME_STRLEN], key[CTL_HOST_KEY_STRLEN];
	char age[TEXT_AGE_MAX];
	const struct ctl_host *host;
	struct table table;
	FILE *out =
	    table_begin(&table, "HOST\tID\tSTATE\tKNOWN FOR\tKEY", stdout);

	REPORT_FOREACH(host, report, CTL_HOST) {
		fprintf(out, "%s\t%s\t%s\t%s\t%s",
		    text_clean(host->nickname, name),
		    peername_format(host->name, id), state_name(host),
		    hosts_has_pinned_key(host)
			? text_age(hosts_key_age(host), age)
			: "-",
		    key_text(host, key) != NULL ? key : "-");
		print_changed_nickname(report, host, out);
		fputc('\n', out);
	}
	table_end(&table);
}

static json_t *
host_json(const struct report *report, const struct ctl_host *host)
{
	char name[PEERNAME_STRLEN], key[CTL_HOST_KEY_STRLEN];
	char nickname[TEXT_CLEAN_MAX], since[TEXT_TIME_MAX];

	/* clang-format off */
	return json_pack("{s:s, s:s, s:s?, s:s?, s:s, s:b}",
	    "Name", peername_format(host->name, name),
	    "NickName", text_clean(host->nickname, nickname),
	    "Key", key_text(host, key),
	    "Pinned",
	    hosts_has_pinned_key(host) ? text_time_utc(host->since, since)
				       : NULL,
	    "State", state_name(host),
	    "InMesh", hosts_peer(report, host->name) != NULL);
	/* clang-format on */
}

static void
print_json(const struct report *report)
{
	json_t *list = json_array();
	const struct ctl_host *host;

	REPORT_FOREACH(host, report, CTL_HOST)
		json_array_append_new(list, host_json(report, host));
	if (list != NULL)
		output_json_print(list, stdout);
}

static void
print_lines(const struct report *report)
{
	const struct ctl_host *host;

	REPORT_FOREACH(host, report, CTL_HOST) {
		printf("%-10s", state_name(host));
		hosts_print(report, host, stdout);
		putchar('\n');
	}
}

/* "peer keys": prints JSON, a table on a terminal, or else plain lines. */
int
hosts_show(struct call *call)
{
	struct report report = {0};
	bool ok = hosts_query(call, &report);

	if (ok) {
		if (call->json)
			print_json(&report);
		else if (call->terminal)
			print_table(&report);
		else
			print_lines(&report);
	}
	report_free(&report);
	return ok ? EXIT_DONE : EXIT_FAILED;
}

/*
 * "ip range": prints a line of host-ranges for each subnet, with this host as
 * its owner. Changes nothing.
 */
int
hosts_range(struct call *call)
{
	char name[PEERNAME_STRLEN], key[CTL_HOST_KEY_STRLEN];
	char nickname[TEXT_CLEAN_MAX];
	struct report report = {0};
	const struct ctl_host *own;
	struct subnet subnet;
	bool ok;

	for (char *const *arg = call->arguments; *arg != NULL; arg++)
		if (!subnet_parse(*arg, &subnet)) {
			print_error("%.64s is not an IPv4 subnet (example: "
				    "10.32.1.0/24)",
			    *arg);
			return EXIT_USAGE;
		}
	ok = hosts_query(call, &report);
	own = report.rows[CTL_HOST].data;
	if (ok && key_text(own, key) == NULL) {
		print_error("this host has no key; it needs a password");
		ok = false;
	}
	for (char *const *arg = call->arguments; ok && *arg != NULL; arg++)
		printf("%s %s %s # %s\n", *arg,
		    peername_format(own->name, name), key,
		    text_clean(report.status.nickname, nickname));
	report_free(&report);
	return ok ? EXIT_DONE : EXIT_FAILED;
}

static bool
forget_key(struct call *call, const struct report *report, const char *text)
{
	const struct ctl_host *host = hosts_find(report, text, false);
	struct ctl_hosts request = {0};

	if (host == NULL)
		return false;
	request.forget = host->name;
	if (!call_query(call, CTL_HOSTS, &request, sizeof(request), NULL))
		return false;
	if (host->state == CTL_HOST_SAME &&
	    hosts_peer(report, host->name) != NULL)
		print_error(
		    "%s has the key that was pinned; to remove a host, see weavectl help peer remove",
		    text);
	else if (call->terminal)
		printf("%s is trusted with the key that it shows next\n", text);
	return true;
}

/*
 * "peer trust": forgets the pinned key of each named host, so that the daemon
 * pins the next key that it sees. Warns if the host is in the mesh with the
 * forgotten key, because that same key will be pinned again.
 */
int
hosts_forget_key(struct call *call)
{
	struct report report = {0};
	bool listed = hosts_query(call, &report), ok = listed;

	for (char *const *arg = call->arguments; listed && *arg != NULL; arg++)
		if (!forget_key(call, &report, *arg))
			ok = false;
	report_free(&report);
	return ok ? EXIT_DONE : EXIT_FAILED;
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
