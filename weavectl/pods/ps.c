/*
 * "weavectl pod list": the pods of this host, with their addresses. The rows
 * are merged from the bridge's own addresses, the bridge's ports and IPAM's
 * allocations; then the DNS names are added.
 */
#include <sys/stat.h>

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/array.h"
#include "common/client/ctlip.h"
#include "common/output/output.h"
#include "common/output/table.h"
#include "common/output/text.h"
#include "common/podid.h"
#include "weavectl/client/call.h"
#include "weavectl/pods/names.h"
#include "weavectl/pods/pods.h"

struct listing {
	struct pods_row *list;
	size_t n;
	bool no_memory;
	char *const *ids; /* the arguments POD; if empty, all pods are listed */
	const struct ip6map *ip6map;
};

static void print_table(const struct listing *, struct ctlclient *, FILE *);

int
pods_check_root(char error[CTLCLIENT_ERROR_MAX])
{
	if (geteuid() == 0)
		return 0;
	return ctlclient_fail_reason(
	    error, &(const struct reason){CAUSE_DENIED, "see and change pods"});
}

/*
 * Returns true if an argument begins the id or names the namespace, or if there
 * are no arguments.
 */
static bool
is_asked(char *const *ids, const char *id, const char *netns)
{
	if (*ids == NULL)
		return true;
	for (; *ids != NULL; ids++)
		if (strncmp(*ids, id, strlen(*ids)) == 0 ||
		    strcmp(*ids, netns) == 0)
			return true;
	return false;
}

/*
 * Adds a row for this id. Returns NULL if the user did not ask for this id, or
 * if there is no memory.
 */
static struct pods_row *
new_row(struct listing *rows, const char *id, const char *netns)
{
	struct pods_row *row;

	if (!is_asked(rows->ids, id, netns))
		return NULL;
	if ((row = ARRAY_APPEND(rows->list, rows->n, SIZE_MAX)) == NULL)
		rows->no_memory = true;
	else {
		strlcpy(row->id, id, sizeof(row->id));
		strlcpy(row->netns, netns, sizeof(row->netns));
	}
	return row;
}

/*
 * The port label holds the argument of "attach", which can also be a pid or a
 * path. It counts as a name only if ip(8) knows the pod's namespace by it.
 */
static void
read_netns_name(const struct pod_row *pod, char name[PORT_NAME_MAX])
{
	char path[sizeof(PODS_NETNS_DIR) + PORT_NAME_MAX];
	struct port_label label;
	struct netlink *netlink;
	struct stat st;

	name[0] = '\0';
	if (strncmp(pod->id, PODID_NETNS, strlen(PODID_NETNS)) != 0 ||
	    (netlink = netlink_open(-1)) == NULL)
		return;
	if (port_read(netlink, pod->port.index, &label) == 0) {
		snprintf(path, sizeof(path), PODS_NETNS_DIR "%s", label.name);
		if (stat(path, &st) == 0 &&
		    st.st_ino ==
			strtoull(pod->id + strlen(PODID_NETNS), NULL, 10))
			strlcpy(name, label.name, PORT_NAME_MAX);
	}
	netlink_close(netlink);
}

/* If "id" is the name of this pod's namespace, replaces it by the pod's id. */
static void
resolve_pod(void *id, const struct pod_row *pod)
{
	char netns[PORT_NAME_MAX];

	read_netns_name(pod, netns);
	if (netns[0] != '\0' && strcmp(netns, id) == 0)
		strlcpy(id, pod->id, CTL_IP_ID_MAX);
}

void
pods_resolve(char id[CTL_IP_ID_MAX])
{
	char ignored[POD_ERROR_MAX];

	pod_list(NULL, resolve_pod, id, ignored);
}

/*
 * Adds a row for a port of the bridge. "has_mac" shows that the interface
 * inside the pod was found.
 */
static void
keep_pod(void *arg, const struct pod_row *from)
{
	char netns[PORT_NAME_MAX];
	struct pods_row *row;

	read_netns_name(from, netns);
	if ((row = new_row(arg, from->id, netns)) == NULL)
		return;
	strlcpy(row->port, from->port.name, sizeof(row->port));
	row->has_mac = from->inside.index != 0;
	memcpy(row->mac, from->inside.mac, sizeof(row->mac));
	strlcpy(row->ifname, from->inside.name, sizeof(row->ifname));
	memcpy(row->addresses, from->addresses, sizeof(row->addresses));
	row->naddresses = from->naddresses;
}

/*
 * Adds to the list an address that IPAM has allocated. If the interface of its
 * pod was found, the list already has all addresses of that pod, so nothing is
 * added.
 */
static void
keep_allocated(void *arg, const struct ctl_address *from)
{
	struct listing *rows = arg;
	struct pods_row *row = NULL;

	for (size_t i = 0; i < rows->n; i++)
		if (strcmp(rows->list[i].id, from->id) == 0)
			row = &rows->list[i];
	if (row != NULL && row->has_mac)
		return;
	if (row == NULL && (row = new_row(rows, from->id, "")) == NULL)
		return;
	if (row->naddresses + 2 <= POD_ADDRESSES_MAX)
		row->naddresses += ip6map_expand(rows->ip6map, from->addr,
		    from->len, row->addresses + row->naddresses);
}

/*
 * Adds a row for the bridge's own addresses, if it has any. Returns -1 on
 * failure.
 */
static int
keep_bridge(struct listing *rows, const char *bridge, char *error)
{
	struct ipnet list[POD_ADDRESSES_MAX];
	struct netlink *netlink;
	struct netlink_link link;
	struct pods_row *row;
	int n = pod_bridge_addresses(bridge, list, error);

	if (n <= 0 || (row = new_row(rows, CTL_EXPOSE_ID, "")) == NULL)
		return n;
	memcpy(row->addresses, list, sizeof(row->addresses));
	row->naddresses = (size_t)n;
	strlcpy(row->ifname, bridge, sizeof(row->ifname));
	netlink = netlink_open(-1);
	if (netlink != NULL && netlink_get_link(netlink, bridge, &link) == 0) {
		row->has_mac = true;
		memcpy(row->mac, link.mac, sizeof(row->mac));
	}
	netlink_close(netlink);
	return n;
}

static bool
name_belongs_to(const struct pods_row *row, const struct ctl_name *name)
{
	for (size_t i = 0; i < row->naddresses; i++)
		if (row->addresses[i].family == AF_INET &&
		    ipnet_ipv4(&row->addresses[i]) == name->addr)
			return true;
	return strcmp(row->id, name->id) == 0;
}

/* Appends " NAME" to the row's names, unless it is the last one or too long. */
static void
append_name(struct pods_row *row, const char *word)
{
	const char *last = strrchr(row->names, ' ');

	if (last != NULL && strcmp(last, word) == 0)
		return;
	if (strlen(row->names) + strlen(word) < sizeof(row->names))
		strlcat(row->names, word, sizeof(row->names));
}

/* Adds each pod's DNS names to its row, as far as they fit. */
static void
keep_names(struct listing *rows, struct ctlclient *client)
{
	char ignored[CTLCLIENT_ERROR_MAX], word[NAMES_SIZE + 1];
	struct report report = {0};
	const struct ctl_name *name;

	names_query(client, CTL_NAME_LIST, &(struct ctl_name){.local = 1},
	    &report, ignored);
	REPORT_FOREACH(name, &report, CTL_NAME) {
		size_t len =
		    (size_t)snprintf(word, sizeof(word), " %s", name->name) - 1;

		word[len] = '\0'; /* strip the trailing dot */
		for (size_t i = 0; i < rows->n; i++)
			if (name_belongs_to(&rows->list[i], name))
				append_name(&rows->list[i], word);
	}
	report_free(&report);
}

static int
collect_rows(struct listing *rows, struct ctlclient *client, const char *bridge,
    char *error)
{
	if (keep_bridge(rows, bridge, error) == -1 ||
	    pod_list(bridge, keep_pod, rows, error) == -1 ||
	    ctlip_list(client, keep_allocated, rows, error) == -1)
		return -1;
	if (rows->no_memory)
		return ctlclient_fail(error, "no memory");
	keep_names(rows, client);
	return 0;
}

int
pods_list(const struct call *call, char error[CTLCLIENT_ERROR_MAX])
{
	struct ctlclient *client = call->link;
	char *const *ids = call->arguments;
	struct ctlip_status status;
	struct listing rows = {.ids = ids, .ip6map = &status.ip6map};

	if (pods_check_root(error) == -1 ||
	    ctlip_status(client, &status, error) == -1)
		return -1;
	if (collect_rows(&rows, client, status.status.bridge, error) == -1) {
		free(rows.list);
		return -1;
	}
	if (call->terminal)
		print_table(&rows, client, stdout);
	else
		pods_print(rows.list, rows.n, call->json, stdout);
	free(rows.list);
	if (rows.n == 0 && *ids != NULL) {
		ctlclient_fail(error, "this host has no pod %.100s", *ids);
		return 1;
	}
	return 0;
}

/* Sorts by id, with the bridge's row first. */
static int
compare_rows(const void *left, const void *right)
{
	const struct pods_row *a = left, *b = right;
	bool exposed_a = strcmp(a->id, CTL_EXPOSE_ID) == 0;
	bool exposed_b = strcmp(b->id, CTL_EXPOSE_ID) == 0;

	if (exposed_a != exposed_b)
		return exposed_a ? -1 : 1;
	return strcmp(a->id, b->id);
}

/* Adds the member "Names". In "names", a space precedes each name. */
static void
json_add_names(json_t *object, const char *names)
{
	json_t *list = json_array();

	while (*names == ' ') {
		const char *name = names + 1;
		const size_t len = strcspn(name, " ");

		json_array_append_new(list, json_stringn(name, len));
		names = name + len;
	}
	json_object_set_new(object, "Names", list);
}

static void
print_json(const struct pods_row *rows, size_t n, FILE *out)
{
	json_t *list = json_array(), *addresses;
	char text[IPNET_STRLEN], mac[PEER_ID_STRLEN];

	for (size_t i = 0; i < n; i++) {
		const struct pods_row *row = &rows[i];

		addresses = json_array();
		for (size_t j = 0; j < row->naddresses; j++)
			json_array_append_new(addresses,
			    json_string(
				ipnet_format(&row->addresses[j], text)));
		peer_id_format(peer_id_get(row->mac), mac);
		json_array_append_new(list,
		    json_pack("{s:s, s:s, s:s, s:s, s:o}", "ID", row->id, "MAC",
			row->has_mac ? mac : "", "Interface", row->ifname,
			"Port", row->port, "Addresses", addresses));
		if (row->netns[0] != '\0')
			json_object_set_new(json_array_get(list, i),
			    "Namespace", json_string(row->netns));
		if (row->names[0] != '\0')
			json_add_names(json_array_get(list, i), row->names);
	}
	output_json_print(list, out);
}

/* Prints a row in the format of Weave Net: ID MAC ADDRESS..., then names. */
static void
print_text(const struct pods_row *row, FILE *out)
{
	char clean[TEXT_CLEAN_MAX], text[IPNET_STRLEN], mac[PEER_ID_STRLEN];
	size_t len = strlen(row->id);
	bool container = len == TEXT_CONTAINER_LEN &&
	    strspn(row->id, "0123456789abcdef") == TEXT_CONTAINER_LEN;

	text_clean(row->netns[0] != '\0' ? row->netns : row->id, clean);
	fprintf(out, "%.*s %s",
	    container ? TEXT_CONTAINER_SHOWN : (int)sizeof(clean), clean,
	    row->has_mac ? peer_id_format(peer_id_get(row->mac), mac) : "-");
	for (size_t i = 0; i < row->naddresses; i++)
		fprintf(out, " %s", ipnet_format(&row->addresses[i], text));
	fprintf(out, "%s\n", text_clean(row->names, clean));
}

/*
 * Returns true if the row comes only from IPAM, and the row of an interface has
 * the same address.
 */
static bool
is_redundant(const struct listing *rows, const struct pods_row *row)
{
	if (row->has_mac)
		return false;
	for (size_t i = 0; i < rows->n; i++)
		if (rows->list[i].has_mac &&
		    ipnet_equal_address(
			row->addresses, rows->list[i].addresses))
			return true;
	return false;
}

/* Prints the table for a terminal. */
static void
print_table(const struct listing *rows, struct ctlclient *client, FILE *out)
{
	char clean[TEXT_CLEAN_MAX], text[IPNET_STRLEN];
	const struct pods_row *row, *end = rows->list + rows->n;
	struct report report = {0};
	struct table table;

	call_name_pods(
	    &(struct call){.terminal = true, .link = client}, &report);
	if (rows->n > 1)
		qsort(rows->list, rows->n, sizeof(*row), compare_rows);
	out = table_begin(&table, "POD\tMAC\tADDRESSES\tDNS NAMES", out);
	for (row = rows->list; row < end; row++) {
		if (is_redundant(rows, row))
			continue;
		fprintf(out, "%s\t%s\t", text_pod(&report, row->id, clean),
		    row->has_mac ? peer_id_format(peer_id_get(row->mac), text)
				 : "-");
		for (size_t i = 0; i < row->naddresses; i++)
			fprintf(out, "%s%s", i == 0 ? "" : " ",
			    ipnet_format(&row->addresses[i], text));
		fprintf(out, "\t%s\n",
		    row->names[0] == '\0' ? "-"
					  : text_clean(row->names + 1, clean));
	}
	table_end(&table);
	report_free(&report);
}

void
pods_print(struct pods_row *rows, size_t n, bool json, FILE *out)
{
	if (n > 1)
		qsort(rows, n, sizeof(*rows), compare_rows);
	if (json)
		print_json(rows, n, out);
	else
		for (size_t i = 0; i < n; i++)
			print_text(&rows[i], out);
}
