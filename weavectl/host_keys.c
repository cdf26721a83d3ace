/*
 * "weavectl peer keys", "peer trust" and "ip range", which work with the host
 * keys that this host has pinned.
 */
#include <jansson.h>
#include <sodium.h>
#include <string.h>

#include "common/output/table.h"
#include "common/output/text.h"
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
	const char *current = report_nickname(report, host->peer_id);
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

	fprintf(out, "%-30s", text_peer(host->peer_id, host->nickname, peer));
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
	char name[TEXT_PEER_MAX], id[PEER_ID_STRLEN], key[CTL_HOST_KEY_STRLEN];
	char age[TEXT_AGE_MAX];
	const struct ctl_host *host;
	struct table table;
	FILE *out =
	    table_begin(&table, "HOST\tID\tSTATE\tKNOWN FOR\tKEY", stdout);

	REPORT_FOREACH(host, report, CTL_HOST) {
		fprintf(out, "%s\t%s\t%s\t%s\t%s",
		    text_clean(host->nickname, name),
		    peer_id_format(host->peer_id, id), state_name(host),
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
	char name[PEER_ID_STRLEN], key[CTL_HOST_KEY_STRLEN];
	char nickname[TEXT_CLEAN_MAX], since[TEXT_TIME_MAX];

	/* clang-format off */
	return json_pack("{s:s, s:s, s:s?, s:s?, s:s, s:b}",
	    "Name", peer_id_format(host->peer_id, name),
	    "NickName", text_clean(host->nickname, nickname),
	    "Key", key_text(host, key),
	    "Pinned",
	    hosts_has_pinned_key(host) ? text_time_utc(host->since, since)
				       : NULL,
	    "State", state_name(host),
	    "InMesh", hosts_peer(report, host->peer_id) != NULL);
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
	char name[PEER_ID_STRLEN], key[CTL_HOST_KEY_STRLEN];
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
		    peer_id_format(own->peer_id, name), key,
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
	request.forget = host->peer_id;
	if (!call_query(call, CTL_HOSTS, &request, sizeof(request), NULL))
		return false;
	if (host->state == CTL_HOST_SAME &&
	    hosts_peer(report, host->peer_id) != NULL)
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
