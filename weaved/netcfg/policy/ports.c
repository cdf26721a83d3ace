#include <net/if.h>
#include <netinet/in.h>

#include <linux/netfilter_bridge.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/net/netlink.h"
#include "common/net/port.h"
#include "weaved/netcfg/policy/ports.h"

/* before br_netfilter passes the frame to the rules of script.c */
#define PRIORITY (-200)

/* A port that is one end of a veth. */
struct port {
	int index;
	int peer, nsid; /* the other end, see struct netlink_link */
	uint32_t addr; /* the first address of its pod, or 0 */
};

struct scan {
	const struct script_conf *conf;
	int bridge;
	struct port *ports;
	size_t n;
	bool full;
	struct port *port; /* whose addresses are being read */
};

static struct {
	struct port *ports; /* those in the kernel's table */
	size_t n;
	bool made;
	struct reason problem; /* why the kernel refused the last attempt */
} table;

static void keep_port(void *, const struct netlink_link *);
static void keep_address(void *, const struct ipnet *);
static void read_address(struct netlink *, struct scan *, struct port *);
static void write_rules(struct nft_batch *, const struct script_conf *);
static void write_port(
    struct nft_batch *, const struct script_conf *, const struct port *);
static void write_table(const struct scan *);

static void
keep_port(void *arg, const struct netlink_link *link)
{
	struct scan *scan = arg;
	struct port *port;

	if (link->master != scan->bridge || strcmp(link->kind, "veth") != 0)
		return;
	if ((port = ARRAY_APPEND(scan->ports, scan->n, SIZE_MAX)) != NULL)
		*port = (struct port){link->index, link->peer, link->nsid};
	else
		scan->full = true;
}

static void
keep_address(void *arg, const struct ipnet *address)
{
	struct scan *scan = arg;
	struct ipnet net = *address;

	twin_undo(&scan->conf->twins, &net);
	if (net.family == AF_INET && scan->port->addr == 0)
		scan->port->addr = ipnet_ipv4(&net);
}

/*
 * A pod with NET_ADMIN can choose the addresses of its end, so they count only
 * if the port's record has none.
 */
static void
read_address(struct netlink *netlink, struct scan *scan, struct port *port)
{
	struct port_record record;

	scan->port = port;
	if (port_read(netlink, port->index, &record) == -1 ||
	    record.naddresses == 0)
		netlink_list_addresses(
		    netlink, port->nsid, port->peer, keep_address, scan);
	for (size_t i = 0; i < record.naddresses; i++)
		keep_address(scan, &record.addresses[i]);
}

/*
 * br_netfilter does not pass on frames with a VLAN tag, but a pod takes a tag
 * with the id 0 for none. The rules must name our ports, because they see the
 * frames of all bridges.
 */
static void
write_rules(struct nft_batch *batch, const struct script_conf *conf)
{
	script_replace(batch, conf);
	nft_add_set(batch, "ports", "iface_index", 0, 0);
	nft_add_set(batch, "own", "iface_index . ipv4_addr", 0, 0);
	nft_add_set(batch, "own6", "iface_index . ipv6_addr", 0, 0);
	nft_add_set(batch, "receiver", "iface_index : classid", 0, 0);

	nft_add_chain(batch, "tagged");
	nft_add_rule(batch, "tagged", "iif @ports drop");
	nft_add_rule(batch, "tagged", "oif @ports drop");

	nft_add_hook(batch, "frames", "filter", NF_BR_FORWARD, PRIORITY);
	nft_add_rule(
	    batch, "frames", "ether type ip oif . ip daddr @own accept");
	nft_add_rule(
	    batch, "frames", "ether type ip6 oif . ip6 daddr @own6 accept");
	nft_add_rule(batch, "frames",
	    "ether type vlan @ll,112,16 & 0xfff == 0 jump tagged");
	nft_add_rule(batch, "frames",
	    "ether type 0x88a8 @ll,112,16 & 0xfff == 0 jump tagged");
	nft_add_rule(batch, "frames", "meta priority set oif map @receiver");
}

static void
write_port(struct nft_batch *batch, const struct script_conf *conf,
    const struct port *port)
{
	const struct ipnet twin = twin_of(&conf->twins, port->addr, 32);
	const uint32_t addr = htonl(port->addr);
	struct nft_element element = {0}, own, own6;

	nft_key_add(&element.key, &port->index, sizeof(port->index));
	nft_add_element(batch, "ports", &element);
	if (port->addr == 0)
		return;
	own = own6 = element;
	nft_key_add(&own.key, &addr, sizeof(addr));
	nft_add_element(batch, "own", &own);
	nft_key_add(&own6.key, twin.bytes, sizeof(twin.bytes));
	if (twin.family != 0)
		nft_add_element(batch, "own6", &own6);
	element.value = &port->addr;
	nft_add_element(batch, "receiver", &element);
}

static void
write_table(const struct scan *scan)
{
	char name[SCRIPT_TABLE_MAX], text[CAUSE_TEXT_MAX];
	struct nft_batch batch;
	struct reason why;

	nft_begin(&batch, NFPROTO_BRIDGE,
	    script_table_name(scan->conf->bridge, SCRIPT_PORTS, name));
	write_rules(&batch, scan->conf);
	for (size_t i = 0; i < scan->n; i++)
		write_port(&batch, scan->conf, &scan->ports[i]);
	table.made = nft_commit(&batch, &why);
	reason_set(&table.problem, CAUSE_NONE);
	if (!table.made)
		reason_set_detail(&table.problem, CAUSE_POLICIES_PARTLY,
		    "%.250s", reason_text(&why, text));
}

void
ports_update(
    struct netlink *netlink, const struct script_conf *conf, bool always)
{
	struct scan scan = {conf};
	struct netlink_link bridge;

	if (always)
		table.made = false;
	if (netlink_get_link(netlink, conf->bridge, &bridge) == -1)
		return;
	scan.bridge = bridge.index;
	if (netlink_list_links(netlink, keep_port, &scan) == -1 || scan.full) {
		free(scan.ports);
		return;
	}
	for (size_t i = 0; i < scan.n; i++)
		read_address(netlink, &scan, &scan.ports[i]);
	if (!table.made || scan.n != table.n ||
	    (scan.n > 0 &&
		memcmp(scan.ports, table.ports, scan.n * sizeof(*scan.ports)) !=
		    0))
		write_table(&scan);
	free(table.ports);
	table.ports = scan.ports;
	table.n = scan.n;
}

const struct reason *
ports_problem(void)
{
	return &table.problem;
}

void
ports_remove(const char *bridge)
{
	char name[SCRIPT_TABLE_MAX];
	struct nft_batch batch;
	struct reason why;

	table.made = false;
	reason_set(&table.problem, CAUSE_NONE);
	script_table_name(bridge, SCRIPT_PORTS, name);
	if (!nft_has_chain(NFPROTO_BRIDGE, name, "frames"))
		return;
	nft_begin(&batch, NFPROTO_BRIDGE, name);
	nft_remove_table(&batch);
	nft_commit(&batch, &why);
}
