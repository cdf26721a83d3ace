/*
 * Two jobs share this file's tables; see multicast.h.
 *
 * Hairpin: the set "hairpin" has the pods' ports in that mode, and a rule drops
 * multicast that would leave by the port on which it came in.
 *
 * Lost reports: with snooping, request_probe() has the engine query all
 * listeners again if an IGMP or MLD report may have been lost:
 *
 *   multicast_update()  a port has begun to forward, or its carrier was down;
 *                       but a "fresh" pod cannot have sent anything before
 *   poll_counters()     the TAP, the guard or a firewall has dropped frames
 *   write_tables()      the tables were made again, so drops went uncounted
 *
 * To notice a firewall's drops, rules count queries and reports before the
 * firewall in the set "sent", and after it in the set "passed".
 */
#include <net/if.h>
#include <netinet/in.h>

#include <limits.h>
#include <linux/netfilter_bridge.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "common/net/pod.h"
#include "weaved/netcfg/guard/guard.h"
#include "weaved/netcfg/guard/table.h"
#include "weaved/netcfg/links/link_cache.h"
#include "weaved/netcfg/links/links.h"
#include "weaved/netcfg/multicast.h"
#include "weaved/netcfg/policy/denied.h"
#include "weaved/privsep/child.h"

#define POLL_MS 1000 /* interval for reading the kernel's counters */
/* after the rules of policy/ports.c, and before br_netfilter */
#define PRIORITY (-100)

/* Parts of rules. */
#define COUNT_IN_SET "update @%s { meta protocol counter }"
#define IGMP_WITH_SOURCE "ip protocol igmp ip saddr != 0.0.0.0"
#define MLD_QUERY "icmpv6 type 130"

/* A link of the host, which need not be a port. */
struct link {
	int index;
	uint32_t carrier_ups;
	bool forwards; /* as a port of our bridge */
	/*
	 * A pod's port that has come up once at most, and that did not forward
	 * at the last update.
	 */
	bool fresh;
	bool hairpin; /* a pod's port in that mode */
};

struct links {
	int bridge;
	struct link *list; /* by ascending index */
	size_t n;
	bool incomplete; /* memory ran out */
};

static struct {
	struct imsg_conf conf;
	char table[32]; /* empty unless configured */
	bool in_sync; /* the tables match "conf" and "links" */
	struct links links;
	struct event *timer;
	/* the counters at the last poll */
	uint32_t tap_dropped;
	uint64_t guard_dropped;
	int64_t bridge_dropped, host_dropped; /* by a firewall */
	size_t exposed; /* the host's addresses at the last poll */
	struct log_problem refused, firewall;
} multicast;

/* Asks the engine to query the listeners, because a report may be lost. */
static void
request_probe(void)
{
	if (multicast.conf.set.multicast_snooping)
		child_send(IMSG_MULTICAST_PROBE, 0, NULL, 0);
}

static const struct link *
find_link(const struct links *links, int index)
{
	size_t i =
	    ARRAY_LOWER_BOUND_BY(links->list, links->n, index, (uint32_t)index);

	return i < links->n && links->list[i].index == index ? &links->list[i]
							     : NULL;
}

static void
collect_link(void *arg, const struct netlink_link *found)
{
	const struct link *known = find_link(&multicast.links, found->index);
	struct links *links = arg;
	const bool ours = found->master == links->bridge;
	const bool never_forwarded =
	    known == NULL || (known->fresh && !known->forwards);
	struct link *link = ARRAY_APPEND(links->list, links->n, SIZE_MAX);

	if (link == NULL) {
		links->incomplete = true;
		return;
	}
	*link = (struct link){found->index, found->carrier_ups,
	    .forwards = ours && found->forwards,
	    .fresh = pod_is_port(found) && found->carrier_ups <= 1 &&
		never_forwarded,
	    .hairpin = ours && found->hairpin && pod_is_port(found)};
}

/* Returns true if the bridge may have missed reports from behind this link. */
static bool
may_have_missed_reports(const struct link *link)
{
	const struct link *known = find_link(&multicast.links, link->index);

	return link->forwards && !link->fresh &&
	    (known == NULL || !known->forwards ||
		known->carrier_ups != link->carrier_ups);
}

/* Adds a chain whose further rules see no unicast frames. */
static void
write_multicast_hook(struct nft_batch *batch, const char *chain, uint32_t hook)
{
	nft_add_hook(batch, chain, "filter", hook, PRIORITY);
	nft_add_rule(batch, chain, "@ll,0,8 & 0x01 == 0x00 accept");
}

/*
 * Counts the engine's queries in a set. A firewall may drop the query from
 * 0.0.0.0, because that is only a second copy. MLD counts only if pods have
 * IPv6 addresses, because many other hosts drop all IPv6.
 */
static void
count_queries(struct nft_batch *batch, const char *chain, const char *set)
{
	const struct imsg_conf *conf = &multicast.conf;
	char mac[PEERNAME_STRLEN];

	peername_format(ctl_daemon_mac(conf->name), mac);
	nft_add_rule(batch, chain,
	    "ether saddr %s " IGMP_WITH_SOURCE " " COUNT_IN_SET, mac, set);
	if (conf->set.ip6map.prefix.family != 0)
		nft_add_rule(batch, chain,
		    "ether saddr %s " MLD_QUERY " " COUNT_IN_SET, mac, set);
}

/* Counts the reports that are forwarded to the engine, in a set. */
static void
count_reports(struct nft_batch *batch, const char *chain, const char *set)
{
	const struct imsg_conf *conf = &multicast.conf;
	char mac[PEERNAME_STRLEN], match[64];

	snprintf(match, sizeof(match), "oifname \"%s\" ether saddr != %s",
	    conf->tap, peername_format(conf->name, mac));
	nft_add_rule(
	    batch, chain, "%s ip protocol igmp " COUNT_IN_SET, match, set);
	if (conf->set.ip6map.prefix.family != 0)
		nft_add_rule(batch, chain,
		    "%s " GUARD_MLD_REPORT " " COUNT_IN_SET, match, set);
}

/*
 * br_netfilter shows a frame to the host's firewall between the hooks
 * prerouting and input, and each copy between forward and postrouting. So
 * "sent" exceeds "passed" by what the firewall has dropped.
 */
static void
write_rules(struct nft_batch *batch)
{
	nft_replace_table(batch);
	nft_add_set(batch, "hairpin", "iface_index . iface_index", 0, 0);
	write_multicast_hook(batch, "forward", NF_BR_FORWARD);
	nft_add_rule(batch, "forward", "iif . oif @hairpin drop");
	if (!multicast.conf.set.multicast_snooping)
		return;
	nft_add_set(batch, "sent", "ether_type", NFT_SET_EVAL, 2);
	nft_add_set(batch, "passed", "ether_type", NFT_SET_EVAL, 2);
	write_multicast_hook(batch, "prerouting", NF_BR_PRE_ROUTING);
	write_multicast_hook(batch, "input", NF_BR_LOCAL_IN);
	write_multicast_hook(batch, "postrouting", NF_BR_POST_ROUTING);
	count_queries(batch, "prerouting", "sent");
	count_queries(batch, "input", "passed");
	count_queries(batch, "forward", "sent");
	count_reports(batch, "forward", "sent");
	count_queries(batch, "postrouting", "passed");
	count_reports(batch, "postrouting", "passed");
}

/*
 * Adds to the set "hairpin", or deletes from it, each port that has hairpin
 * mode in "links" but not in "others".
 */
static void
write_hairpin_changes(struct nft_batch *batch, const struct links *links,
    const struct links *others, bool add)
{
	for (const struct link *link = links->list;
	    link < links->list + links->n; link++) {
		const struct link *other = find_link(others, link->index);
		struct nft_element element = {0};

		if (!link->hairpin || (other != NULL && other->hairpin))
			continue;
		nft_key_add(&element.key, &link->index, sizeof(link->index));
		nft_key_add(&element.key, &link->index, sizeof(link->index));
		if (add)
			nft_add_element(batch, "hairpin", &element);
		else
			nft_delete_element(batch, "hairpin", &element.key);
	}
}

/*
 * Counts in the set "name" the queries that this host gets, and the reports
 * that it sends.
 */
static void
write_host_hooks(struct nft_batch *batch, const char *name, int priority)
{
	const struct settings *set = &multicast.conf.set;
	char output[32];

	snprintf(output, sizeof(output), "%s-reports", name);
	nft_add_set(batch, name, "ether_type", NFT_SET_EVAL, 2);
	nft_add_hook(batch, name, "filter", NF_INET_LOCAL_IN, priority);
	nft_add_hook(batch, output, "filter", NF_INET_LOCAL_OUT, priority);
	nft_add_rule(batch, name,
	    "iifname \"%s\" ip daddr 224.0.0.1 " IGMP_WITH_SOURCE
	    " " COUNT_IN_SET,
	    set->bridge, name);
	nft_add_rule(batch, output,
	    "oifname \"%s\" ip protocol igmp " COUNT_IN_SET, set->bridge, name);
	if (set->ip6map.prefix.family == 0)
		return;
	nft_add_rule(batch, name, "iifname \"%s\" " MLD_QUERY " " COUNT_IN_SET,
	    set->bridge, name);
	nft_add_rule(batch, output,
	    "oifname \"%s\" " GUARD_MLD_REPORT " " COUNT_IN_SET, set->bridge,
	    name);
}

/*
 * The queries and reports of the host's own programs pass the input and output
 * chains of its firewall, which the bridge's hooks do not see. So a table of
 * the family "inet" counts them before and after these chains.
 */
static bool
commit_host_table(struct reason *why)
{
	struct nft_batch batch;

	nft_begin(&batch, NFPROTO_INET, multicast.table);
	if (multicast.conf.set.multicast_snooping) {
		nft_replace_table(&batch);
		write_host_hooks(&batch, "sent", INT_MIN + 1);
		write_host_hooks(&batch, "passed", INT_MAX - 1);
	} else {
		nft_remove_table(&batch);
	}
	return nft_commit(&batch, why);
}

static bool
tables_exist(void)
{
	return nft_has_chain(NFPROTO_BRIDGE, multicast.table, "forward") &&
	    (!multicast.conf.set.multicast_snooping ||
		nft_has_chain(NFPROTO_INET, multicast.table, "passed"));
}

/*
 * Updates the set "hairpin" from multicast.links to "links". If that fails, or
 * the tables are missing or outdated, makes both tables again.
 */
static void
write_tables(const struct links *links)
{
	char text[CAUSE_TEXT_MAX];
	struct nft_batch batch;
	struct reason why;

	if (multicast.in_sync && tables_exist()) {
		nft_begin(&batch, NFPROTO_BRIDGE, multicast.table);
		write_hairpin_changes(&batch, &multicast.links, links, false);
		write_hairpin_changes(&batch, links, &multicast.links, true);
		if (nft_commit(&batch, &why))
			return;
	}
	nft_begin(&batch, NFPROTO_BRIDGE, multicast.table);
	write_rules(&batch);
	write_hairpin_changes(&batch, links, &(struct links){0}, true);
	multicast.in_sync = nft_commit(&batch, &why) && commit_host_table(&why);
	multicast.bridge_dropped = multicast.host_dropped = 0;
	if (!multicast.in_sync) {
		log_problem(&multicast.refused,
		    "pods may get their own multicast twice, and snooping does not notice firewalls: %s",
		    reason_text(&why, text));
		return;
	}
	log_solved(&multicast.refused);
	request_probe(); /* until now, nothing was counted */
}

void
multicast_update(void)
{
	struct netlink_link bridge = {.index = -1};
	struct links links = {0};
	bool missed = false;

	if (multicast.table[0] == '\0')
		return;
	netlink_get_link(links_netlink(), multicast.conf.set.bridge, &bridge);
	links.bridge = bridge.index > 0 ? bridge.index : -1;
	if (link_cache_list(collect_link, &links) == -1 || links.incomplete) {
		free(links.list);
		request_probe();
		return;
	}
	for (size_t i = 0; i < links.n; i++)
		missed |= may_have_missed_reports(&links.list[i]);
	if (missed)
		request_probe();
	write_tables(&links);
	free(multicast.links.list);
	multicast.links = links;
}

/*
 * Returns true, and updates *known, if a firewall has dropped more than *known
 * frames. Reads "sent" first, so that frames that pass meanwhile make the
 * difference too small, and never too large.
 */
static bool
record_new_drops(uint8_t family, int64_t *known)
{
	const uint64_t sent =
	    denied_sum_counters(family, multicast.table, "sent");
	const int64_t dropped = (int64_t)(sent -
	    denied_sum_counters(family, multicast.table, "passed"));

	if (dropped <= *known)
		return false;
	*known = dropped;
	return true;
}

/*
 * Returns true if a firewall has dropped queries or reports since the last
 * poll. Those of the host itself count only if it has an address in the mesh,
 * because otherwise it has no listeners of its own.
 */
static bool
poll_firewall_drops(void)
{
	const bool on_bridge =
	    record_new_drops(NFPROTO_BRIDGE, &multicast.bridge_dropped);
	const bool at_host =
	    record_new_drops(NFPROTO_INET, &multicast.host_dropped);
	const bool was_exposed = multicast.exposed > 0;

	links_exposed(&multicast.exposed);
	if (!on_bridge && !(at_host && multicast.exposed > 0))
		return false;
	/* Until the host got its address, entry.c has dropped the queries. */
	if (on_bridge || was_exposed)
		log_problem(&multicast.firewall,
		    "a firewall has dropped IGMP or MLD on the bridge; while it does, this host gets all multicast");
	return true;
}

/* Requests a probe if a firewall, the TAP or the guard has dropped frames. */
static void
poll_counters(evutil_socket_t fd, short what, void *arg)
{
	const uint64_t guard_dropped =
	    denied_sum_counters(NFPROTO_BRIDGE, guard_table(), GUARD_LOST);
	struct netlink_link tap = {0};

	if (multicast.in_sync && !tables_exist())
		multicast_update();
	netlink_get_link(links_netlink(), multicast.conf.tap, &tap);
	if (poll_firewall_drops() || tap.tx_dropped != multicast.tap_dropped ||
	    guard_dropped != multicast.guard_dropped)
		request_probe();
	multicast.tap_dropped = tap.tx_dropped;
	multicast.guard_dropped = guard_dropped;
	event_after(multicast.timer, POLL_MS);
}

void
multicast_configure(const struct imsg_conf *conf)
{
	if (conf->set.multicast_snooping !=
	    multicast.conf.set.multicast_snooping)
		multicast.in_sync = false;
	multicast.conf = *conf;
	snprintf(multicast.table, sizeof(multicast.table),
	    "weaved-%s-multicast", conf->set.bridge);
	if (multicast.timer == NULL)
		multicast.timer = timer_new(child_base(), poll_counters, NULL);
	event_del(multicast.timer);
	if (conf->set.multicast_snooping)
		event_after(multicast.timer, POLL_MS);
	multicast_update();
}

void
multicast_erase(void)
{
	struct nft_batch batch;
	struct reason ignored;

	event_del(multicast.timer);
	nft_begin(&batch, NFPROTO_BRIDGE, multicast.table);
	nft_remove_table(&batch);
	nft_commit(&batch, &ignored);
	nft_begin(&batch, NFPROTO_INET, multicast.table);
	nft_remove_table(&batch);
	nft_commit(&batch, &ignored);
	multicast.table[0] = '\0';
}
