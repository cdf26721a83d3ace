/*
 * host_ranges_update() starts the timer, which runs save_if_changed(). That
 * does not wait for the previous save, because the table takes effect as soon
 * as the parent has it. The parent repeats a failed write itself.
 */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/ipc/policy.h"
#include "weaved/kube/encryption_scope.h"
#include "weaved/kube/host_ranges.h"
#include "weaved/privsep/child_files.h"

static struct {
	const struct nodes *nodes; /* NULL without the setting */
	void (*reconcile)(void);
	struct event *timer;
	/* "PEER-ID HOST-KEY", for our annotation */
	char identity[NODE_HOST_SIZE];
	uint64_t peer_id; /* our peer ID */
	char *text; /* table last sent to the parent, or NULL */
} table;

static void save_if_changed(evutil_socket_t, short, void *);

/* Ignores the saved table; only the engine needs it. */
static void
on_file_loaded(struct evbuffer *file)
{
}

void
host_ranges_start(const struct imsg_conf *conf, const struct nodes *nodes,
    void (*reconcile)(void))
{
	char name[PEER_ID_STRLEN], key[CTL_HOST_KEY_STRLEN];

	table.nodes = nodes;
	table.reconcile = reconcile;
	table.timer = timer_new(child_base(), save_if_changed, NULL);
	table.peer_id = conf->peer_id;
	snprintf(table.identity, sizeof(table.identity), "%s %s",
	    peer_id_format(conf->peer_id, name),
	    sodium_bin2base64(key, sizeof(key), conf->host_key,
		CTL_HOST_KEY_LEN, sodium_base64_VARIANT_ORIGINAL_NO_PADDING));
	child_on_file(STATE_FILE_RANGES, on_file_loaded, NULL);
}

const char *
host_ranges_identity(void)
{
	return table.identity;
}

/* Returns the second word of the node's annotation "PEER-ID HOST-KEY". */
static const char *
host_key_text(const struct node_info *node)
{
	return node->host + PEER_ID_STRLEN;
}

/* Returns true if the node's annotation has a valid peer ID and host key. */
static bool
parse_identity(const struct node_info *node, uint64_t *peer)
{
	const char *key = host_key_text(node);
	uint8_t bytes[CTL_HOST_KEY_LEN] = {0};
	char name[PEER_ID_STRLEN];
	size_t len;

	strlcpy(name, node->host, sizeof(name));
	if (!peer_id_parse(name, peer) || *peer == PEER_ID_UNKNOWN)
		return false;
	if (sodium_base642bin(bytes, sizeof(bytes), key, strlen(key), NULL,
		&len, NULL, sodium_base64_VARIANT_ORIGINAL_NO_PADDING) != 0)
		return false;
	return len == sizeof(bytes) && !sodium_is_zero(bytes, len);
}

/*
 * Writes a node's line of the table. Another node's annotation is ignored if it
 * has our peer ID: that node could otherwise lend us its range, and withdraw it
 * once our pods have addresses in it. An invalid annotation is ignored too,
 * because all nodes would warn about a malformed line.
 */
static void
write_node(const struct node_info *node, const char *detail, void *out)
{
	const struct subnet all = child_settings()->ipalloc_range;
	const struct ipnet *cidr = &node->cidrs[0];
	char net[IPNET_STRLEN], name[PEER_ID_STRLEN];
	char owner[NODE_HOST_SIZE + 1] = "";
	uint64_t peer;

	if (cidr->family == 0 || cidr->len < all.len ||
	    !subnet_contains(all, ipnet_ipv4(cidr)))
		return;
	if (node == nodes_own(table.nodes))
		snprintf(owner, sizeof(owner), " %s", table.identity);
	else if (parse_identity(node, &peer) && peer != table.peer_id)
		snprintf(owner, sizeof(owner), " %s %s",
		    peer_id_format(peer, name), host_key_text(node));
	fprintf(out, "%s%s # %s\n", ipnet_format(cidr, net), owner, node->name);
	/* With an encryption-scope, frames have the node's addresses, too. */
	for (size_t i = 0; i < POLICY_OWN_MAX + POLICY_FURTHER_MAX; i++) {
		const struct ipaddr addr = i < POLICY_OWN_MAX
		    ? encryption_scope_address(node, i)
		    : encryption_scope_further(node, i - POLICY_OWN_MAX);

		if (ipaddr_is_set(addr))
			fprintf(out, "%s/32%s # %s\n", ipaddr_format(addr, net),
			    owner, node->name);
	}
}

static void
save_if_changed(evutil_socket_t fd, short what, void *arg)
{
	const bool is_first = table.text == NULL;
	char *text = NULL;
	size_t len;
	FILE *out;

	if (!nodes_listed(table.nodes))
		return;
	if ((out = open_memstream(&text, &len)) != NULL)
		nodes_each(table.nodes, write_node, out);
	if (out == NULL || fclose(out) == EOF)
		fatalx("no memory for host-ranges");
	if (is_first || strcmp(table.text, text) != 0)
		child_save(STATE_FILE_RANGES, (const uint8_t *)text, len);
	free(table.text);
	table.text = text;
	if (is_first)
		table.reconcile();
}

/* The timer coalesces the changes of one iteration of the event loop. */
void
host_ranges_update(void)
{
	if (table.nodes != NULL)
		event_after(table.timer, 0);
}

bool
host_ranges_pending(void)
{
	return table.nodes != NULL && table.text == NULL;
}
