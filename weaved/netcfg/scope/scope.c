/*
 * The setting encryption-scope: sends packets for other nodes' own addresses
 * through the overlay. kube lists the addresses (kube/encryption_scope.c).
 *
 *  1. nftables marks the packets that the scope covers (table.c). A packet that
 *     comes from the overlay labels its connection, so replies go the same way.
 *  2. A routing rule looks marked packets up in a table that has a route for
 *     each address, by way of that node's bridge (routes.c).
 *  3. SNAT gives them this node's address, as masquerading does outside the
 *     overlay. So servers and network policies see the same source either way.
 *  4. At the other node, a filter of the TAP passes them to the host without
 *     crossing the bridge (ingress.c).
 *
 * Only marked packets use the routes. So the mesh's own packets, ARP and exempt
 * ports are routed as without the setting, also by a strict rp_filter.
 *
 * It fails closed. All of this stays in the kernel when the daemon ends, and a
 * new netcfg leaves it alone until kube has sent a whole list. The table drops
 * a covered packet that does not leave by the bridge, as after a flush of rules
 * or routes, and drops.c warns if that goes on. Since Linux 6.9, no other
 * program can change the table while this process lives.
 */
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "common/net/route_lookup.h"
#include "weaved/netcfg/links.h"
#include "weaved/netcfg/scope/scope_internal.h"
#include "weaved/privsep/child.h"

#define CHECK_MS 1000 /* interval for checking the rules and some routes */
#define CHECK_ROUTES 50 /* routes in one check */
#define REFRESH_MS 120000 /* a bridge forgets a MAC address after 300 s */

static struct {
	void (*changed)(void);
	void (*report_ready)(bool);
	struct event *timer;
	struct imsg_conf conf;
	char table[NFT_TABLE_MAXNAMELEN];
	bool configured; /* the bridge is up, and "conf" is valid */
	bool on; /* configured, and is_wanted() */
	bool owned; /* other programs cannot change the table */
	bool has_list; /* kube has sent a whole list */
	bool written; /* the kernel's table has that list */
	struct scope_list list, incoming;
	size_t next_route; /* index of the route to check next */
	size_t traced; /* index of the node whose packets are traced next */
	int bridge; /* interface index, or 0 */
	int tap; /* index of the TAP that has our filter, or 0 */
	uint64_t refresh_at; /* ms */
	bool ready; /* as last reported */
	/* for IPv4 and IPv6: this host has that address of list.own */
	bool is_local[2];
	/* what has failed; a route that fails harms only its own node */
	struct reason links_error, table_error, rules_error, route_error, shown;
	struct reason trace_error, drops_error; /* what other programs cause */
	struct ipaddr unrouted; /* the address that "route_error" is about */
} scope;

static void set_failure(struct reason *, const char *, const char *);
static void update_status(bool);
static void mark_if_local(void *, const struct ipnet *);
static void set_up_links(void);
static void set_up_rules(void);
static bool add_route(const struct policy_node *, bool);
static void add_routes(void);
static void commit(struct nft_batch *);
static void write_all(void);
static void write_changes(const struct scope_list *);
static void trace_route(void);
static void repair_tick(evutil_socket_t, short, void *);
static bool is_wanted(void);
static void remove_all(void);
static void apply(void);

static void
set_failure(struct reason *why, const char *what, const char *error)
{
	reason_set_detail(why, CAUSE_SCOPE_FAILED, "%s\t%.200s", what, error);
}

/*
 * Updates the finding, which shows the most serious error, and tells kube
 * whether we are ready: after a change, or if "always" is true. Errors of
 * single routes and those that other programs cause do not affect readiness.
 */
static void
update_status(bool always)
{
	static struct finding_slot slot;
	struct reason why = scope.table_error;
	char text[IPADDR_STRLEN];
	bool ready;

	if (why.cause == CAUSE_NONE)
		why = scope.links_error;
	if (why.cause == CAUSE_NONE)
		why = scope.rules_error;
	for (int i = 0; i < 2 && why.cause == CAUSE_NONE; i++)
		if (ipaddr_is_set(scope.list.own[i]) && !scope.is_local[i])
			set_failure(&why,
			    "find the node's address on this host",
			    ipaddr_format(scope.list.own[i], text));
	ready = scope.written && why.cause == CAUSE_NONE;
	if (scope.has_list && (always || ready != scope.ready))
		scope.report_ready(ready);
	scope.ready = ready;
	if (why.cause == CAUSE_NONE)
		why = scope.route_error;
	if (why.cause == CAUSE_NONE)
		why = scope.trace_error;
	if (why.cause == CAUSE_NONE)
		why = scope.drops_error;
	finding_set(&slot, &why);
	if (memcmp(&why, &scope.shown, sizeof(why)) != 0)
		scope.changed();
	scope.shown = why;
}

/* Sets scope.is_local if this address of the host is the listed one. */
static void
mark_if_local(void *arg, const struct ipnet *net)
{
	const bool ipv6 = net->family == AF_INET6;
	const size_t len = ipnet_size(net);
	const struct ipaddr *own = &scope.list.own[ipv6];

	scope.is_local[ipv6] |=
	    memcmp(own->bytes + sizeof(own->bytes) - len, net->bytes, len) == 0;
}

/*
 * Checks that the host has its listed addresses, and adds the filter of the TAP
 * unless it is in place.
 */
static void
set_up_links(void)
{
	struct netlink *netlink = links_netlink();
	struct netlink_link bridge, tap;

	scope.is_local[0] = scope.is_local[1] = false;
	netlink_list_addresses(
	    netlink, NETLINK_NSID_NONE, 0, mark_if_local, NULL);
	reason_set(&scope.links_error, CAUSE_NONE);
	if (netlink_get_link(netlink, scope.conf.set.bridge, &bridge) == -1 ||
	    netlink_get_link(netlink, scope.conf.tap, &tap) == -1) {
		set_failure(
		    &scope.links_error, "find bridge and TAP", strerror(errno));
		return;
	}
	if (bridge.index == scope.bridge && tap.index == scope.tap &&
	    memcmp(tap.mac, bridge.mac, sizeof(tap.mac)) == 0)
		return;
	scope.bridge = bridge.index;
	scope.tap = 0;
	if (scope_ingress_setup(netlink, &bridge, &tap) == 0)
		scope.tap = tap.index;
	else
		set_failure(&scope.links_error,
		    "add a tc filter (u32 and mirred)", strerror(errno));
}

static void
set_up_rules(void)
{
	reason_set(&scope.rules_error, CAUSE_NONE);
	for (int i = 0; i < 2; i++)
		if (ipaddr_is_set(scope.list.own[i]) &&
		    scope_rules_place(
			links_netlink(), i == 1, scope.conf.set.bridge) == -1)
			set_failure(&scope.rules_error, "add a routing rule",
			    strerror(errno));
}

/* Returns true if the route was missing, or has been replaced. */
static bool
add_route(const struct policy_node *node, bool replace)
{
	char what[64 + IPADDR_STRLEN], text[IPADDR_STRLEN];
	const int error = scope_route_add(links_netlink(), scope.bridge,
			      &scope.conf.set.ip6map, node, replace) == 0
	    ? 0
	    : errno;

	if (error != 0 && error != EEXIST) {
		snprintf(what, sizeof(what), "add a route to %s",
		    ipaddr_format(node->addr, text));
		set_failure(&scope.route_error, what, strerror(error));
		scope.unrouted = node->addr;
	} else if (ipaddr_equal(scope.unrouted, node->addr))
		reason_set(&scope.route_error, CAUSE_NONE);
	return error == 0;
}

static void
add_routes(void)
{
	for (size_t i = 0; i < scope.list.n; i++)
		add_route(&scope.list.nodes[i], true);
}

static void
commit(struct nft_batch *batch)
{
	char text[CAUSE_TEXT_MAX];
	struct reason why;

	reason_set(&scope.table_error, CAUSE_NONE);
	if (!(scope.written = nft_commit(batch, &why)))
		set_failure(&scope.table_error, "load its firewall rules",
		    reason_text(&why, text));
}

/* Adds routes before the table needs them, and deletes them afterwards. */
static void
write_all(void)
{
	struct nft_batch batch;

	set_up_links();
	set_up_rules();
	add_routes();
	nft_begin(&batch, NFPROTO_INET, scope.table);
	if (scope.owned)
		nft_replace_owned_table(&batch);
	else
		nft_replace_table(&batch);
	scope_table_write(&batch, &scope.conf.set, &scope.list);
	commit(&batch);
	if (scope.written)
		scope_routes_sweep(links_netlink(), &scope.list);
}

/* Asks the kernel only about the addresses that differ from the old list. */
static void
write_changes(const struct scope_list *old)
{
	const struct scope_list *new = &scope.list;
	struct nft_batch batch;
	size_t changes = 0;

	nft_begin(&batch, NFPROTO_INET, scope.table);
	for (size_t i = 0, j = 0; i < old->n || j < new->n;) {
		const struct policy_node *removed = NULL, *added = NULL;
		int order;

		if (i == old->n)
			order = 1;
		else if (j == new->n)
			order = -1;
		else
			order = ipaddr_compare(
			    old->nodes[i].addr, new->nodes[j].addr);
		/*
		 * Equal addresses are both removed and added, if they differ.
		 */
		if (order <= 0)
			removed = &old->nodes[i++];
		if (order >= 0)
			added = &new->nodes[j++];
		if (order == 0 && memcmp(removed, added, sizeof(*added)) == 0)
			continue;
		changes++;
		if (order <= 0)
			scope_table_delete(&batch, &scope.conf.set, removed);
		if (order < 0)
			scope_route_delete(links_netlink(), removed->addr);
		else {
			add_route(added, true);
			scope_table_add(&batch, &scope.conf.set, added);
		}
	}
	if (changes > 0)
		commit(&batch);
	else
		nft_cancel(&batch);
}

/*
 * Asks the kernel where a marked packet to one of the nodes goes, and stays
 * with that node until the answer is the bridge.
 */
static void
trace_route(void)
{
	char route[ROUTE_TEXT_MAX], text[IPADDR_STRLEN];
	const struct policy_node *node;

	reason_set(&scope.trace_error, CAUSE_NONE);
	if (scope.list.n == 0)
		return;
	node = &scope.list.nodes[scope.traced % scope.list.n];
	if (add_route(node, false))
		add_routes();
	if (route_lookup_marked(links_netlink(), scope.list.own[node->own],
		node->addr, SCOPE_MARK, route) == scope.bridge)
		scope.traced++;
	else
		reason_set_detail(&scope.trace_error, CAUSE_SCOPE_DIVERTED,
		    "%s\t%s", ipaddr_format(node->addr, text),
		    route[0] != '\0' ? route : "no route");
}

/*
 * Polls, because the kernel deletes the routes of a link that goes down without
 * a notification, and a host that speaks BGP would send very many.
 */
static void
repair_tick(evutil_socket_t fd, short what, void *arg)
{
	bool missing = false;

	event_after(scope.timer, CHECK_MS);
	if (scope.tap == 0 || scope.links_error.cause != CAUSE_NONE)
		set_up_links();
	if (scope.has_list && !scope.written)
		write_all();
	set_up_rules();
	for (size_t i = 0; i < CHECK_ROUTES && i < scope.list.n; i++)
		missing |= add_route(
		    &scope.list.nodes[scope.next_route++ % scope.list.n],
		    false);
	if (missing) {
		log_info("routes to other nodes were missing; restored them");
		add_routes();
	}
	trace_route();
	scope_drops_check(scope.table, &scope.drops_error);
	if (proc_now() >= scope.refresh_at) {
		scope.refresh_at = proc_now() + REFRESH_MS;
		scope_ingress_refresh(links_netlink(), scope.bridge);
	}
	update_status(false);
}

/* A list without an address of this node means that nothing is covered. */
static bool
is_wanted(void)
{
	return scope.conf.set.scope != SCOPE_POD_TO_POD &&
	    (!scope.has_list || ipaddr_is_set(scope.list.own[0]) ||
		ipaddr_is_set(scope.list.own[1]));
}

/*
 * Removes table, rules, routes and filters. Outside Kubernetes it leaves the
 * kernel alone, because they may belong to another daemon on this host.
 */
static void
remove_all(void)
{
	struct netlink *netlink = links_netlink();
	bool found;
	struct netlink_link tap;
	struct nft_batch batch;
	struct reason why;

	scope.on = scope.written = false;
	scope.tap = 0;
	scope.links_error = scope.table_error = scope.rules_error =
	    scope.trace_error = scope.drops_error = (struct reason){0};
	event_del(scope.timer);
	if (!scope.conf.set.kubernetes)
		return;
	if ((found = nft_has_set(NFPROTO_INET, scope.table, "exempt"))) {
		nft_begin(&batch, NFPROTO_INET, scope.table);
		nft_remove_table(&batch);
		/* Without its routes, a table that stays would drop packets. */
		if (!nft_commit(&batch, &why)) {
			log_warn("cannot remove table %s", scope.table);
			return;
		}
	}
	for (int i = 0; i < 2; i++)
		found |= scope_rules_delete(netlink, i == 1);
	if (!found)
		return;
	scope_routes_sweep(netlink, &(struct scope_list){0});
	if (netlink_get_link(netlink, scope.conf.tap, &tap) == 0)
		scope_ingress_remove(netlink, tap.index);
}

/* Makes the kernel match the settings and the list. */
static void
apply(void)
{
	if (is_wanted()) {
		scope.on = true;
		scope.owned = nft_can_own();
		event_after(scope.timer, CHECK_MS);
		if (scope.has_list)
			write_all();
		else
			set_up_links();
	} else
		remove_all();
	update_status(true);
}

void
scope_init(void (*changed)(void), void (*report_ready)(bool))
{
	scope.changed = changed;
	scope.report_ready = report_ready;
	scope.timer = timer_new(child_base(), repair_tick, NULL);
}

void
scope_configure(const struct imsg_conf *conf)
{
	scope.conf = *conf;
	snprintf(scope.table, sizeof(scope.table), "weaved-%s-encryption-scope",
	    conf->set.bridge);
	scope.configured = true;
	apply();
}

bool
scope_take_nodes(const struct policy_nodes *part)
{
	struct scope_list *incoming = &scope.incoming, old = scope.list;
	struct policy_node *node;

	if (part->first) {
		free(incoming->nodes);
		*incoming = (struct scope_list){0};
		memcpy(incoming->own, part->own, sizeof(part->own));
	}
	if (memcmp(incoming->own, part->own, sizeof(part->own)) != 0)
		return false;
	for (size_t i = 0; i < part->n; i++) {
		if ((incoming->n > 0 &&
			ipaddr_compare(incoming->nodes[incoming->n - 1].addr,
			    part->nodes[i].addr) >= 0) ||
		    (node = ARRAY_APPEND(incoming->nodes, incoming->n,
			 POLICY_TOTAL_NODES_MAX)) == NULL)
			return false;
		*node = part->nodes[i];
	}
	if (!part->last)
		return true;
	scope.list = *incoming;
	*incoming = (struct scope_list){0};
	scope.has_list = true;
	reason_set(&scope.route_error, CAUSE_NONE);
	if (scope.written && memcmp(old.own, part->own, sizeof(old.own)) == 0)
		write_changes(&old);
	else
		scope.written = false;
	/* The first node makes the host's firewall matter; see scope_describe(). */
	if ((old.n == 0) != (scope.list.n == 0))
		scope.changed();
	free(old.nodes);
	if (scope.written)
		update_status(true);
	else if (scope.configured)
		apply();
	return true;
}

void
scope_links_changed(void)
{
	if (!scope.on)
		return;
	set_up_links();
	update_status(false);
}

/* One node of each family stands for all. */
void
scope_describe(struct foreign_needs *needs)
{
	needs->exempt_ports = &scope.conf.set.exempt_ports;
	needs->mesh_port = scope.conf.set.port;
	for (size_t i = 0; scope.on && i < scope.list.n; i++) {
		const struct policy_node *node = &scope.list.nodes[i];

		needs->nodes[POLICY_OWN_IS_IPV6(node->own)] = node->addr;
	}
}

const char *
scope_table(void)
{
	return scope.table;
}

void
scope_restore(void)
{
	if (!scope.on || !scope.has_list || (scope.owned && scope.written))
		return;
	write_all();
	update_status(false);
}

void
scope_erase(void)
{
	scope.configured = false;
	remove_all();
}
