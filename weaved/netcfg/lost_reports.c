/* Notices lost IGMP and MLD reports; see lost_reports.h. */
#include <net/if.h>
#include <netinet/in.h>

#include <limits.h>
#include <linux/netfilter_bridge.h>
#include <stdio.h>

#include "common/log.h"
#include "weaved/netcfg/guard/table.h"
#include "weaved/netcfg/links/links.h"
#include "weaved/netcfg/lost_reports.h"
#include "weaved/netcfg/nft/port_hooks.h"
#include "weaved/netcfg/nft/tables.h"
#include "weaved/netcfg/policy/denied.h"
#include "weaved/privsep/child.h"

/* after the rules of policy/ports.c, and before br_netfilter */
#define PRIORITY (-100)

/* Parts of rules. */
#define COUNT_IN_SET "update @%s { meta protocol counter }"
#define IGMP_WITH_SOURCE "ip protocol igmp ip saddr != 0.0.0.0"
#define MLD_QUERY "icmpv6 type 130"

static struct {
	const struct imsg_conf *conf;
	/* the counters at the last poll */
	uint32_t tap_dropped;
	uint64_t guard_dropped;
	int64_t bridge_dropped, host_dropped; /* by a firewall */
	size_t exposed; /* the host's addresses at the last poll */
	struct log_problem firewall;
} lost;

void
lost_reports_probe(void)
{
	if (lost.conf->set.multicast_snooping)
		child_send(IMSG_MULTICAST_PROBE, 0, NULL, 0);
}

void
lost_reports_add_hook(struct nft_batch *batch, const char *chain, uint32_t hook)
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
	const struct imsg_conf *conf = lost.conf;
	char mac[PEER_ID_STRLEN];

	peer_id_format(ctl_daemon_mac(conf->peer_id), mac);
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
	const struct imsg_conf *conf = lost.conf;
	char mac[PEER_ID_STRLEN], match[64];

	snprintf(match, sizeof(match), "oifname \"%s\" ether saddr != %s",
	    conf->tap, peer_id_format(conf->peer_id, mac));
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
void
lost_reports_write(struct nft_batch *batch)
{
	if (!lost.conf->set.multicast_snooping)
		return;
	nft_add_set(batch, "sent", "ether_type", NFT_SET_EVAL, 2);
	nft_add_set(batch, "passed", "ether_type", NFT_SET_EVAL, 2);
	lost_reports_add_hook(batch, "prerouting", NF_BR_PRE_ROUTING);
	lost_reports_add_hook(batch, "input", NF_BR_LOCAL_IN);
	lost_reports_add_hook(batch, "postrouting", NF_BR_POST_ROUTING);
	count_queries(batch, "prerouting", "sent");
	count_queries(batch, "input", "passed");
	count_queries(batch, "forward", "sent");
	count_reports(batch, "forward", "sent");
	count_queries(batch, "postrouting", "passed");
	count_reports(batch, "postrouting", "passed");
}

/*
 * Counts in the set "name" the queries that this host gets, and the reports
 * that it sends.
 */
static void
write_host_hooks(struct nft_batch *batch, const char *name, int priority)
{
	const struct settings *set = &lost.conf->set;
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
static void
write_host_table(void)
{
	struct nft_batch batch;

	table_begin_new(&batch, TABLE_HOST_REPORTS);
	write_host_hooks(&batch, "sent", INT_MIN + 1);
	write_host_hooks(&batch, "passed", INT_MAX - 1);
	if (table_commit(&batch, TABLE_HOST_REPORTS)) {
		lost.host_dropped = 0;
		lost_reports_probe();
	}
}

void
lost_reports_configure(const struct imsg_conf *conf)
{
	lost.conf = conf;
	if (!conf->set.multicast_snooping) {
		table_remove(TABLE_HOST_REPORTS);
		return;
	}
	table_keep(TABLE_HOST_REPORTS, write_host_table);
	write_host_table();
}

/* Until now, nothing was counted. */
void
lost_reports_begin_counting(void)
{
	lost.bridge_dropped = 0;
	lost_reports_probe();
}

/*
 * Returns true, and updates *known, if a firewall has dropped more than *known
 * frames. Reads "sent" first, so that frames that pass meanwhile make the
 * difference too small, and never too large.
 */
static bool
record_new_drops(enum table_id id, int64_t *known)
{
	const uint8_t family = table_list[id].family;
	const uint64_t sent =
	    denied_sum_counters(family, table_name(id), "sent");
	const int64_t dropped = (int64_t)(sent -
	    denied_sum_counters(family, table_name(id), "passed"));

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
	    record_new_drops(TABLE_MULTICAST, &lost.bridge_dropped);
	const bool at_host =
	    record_new_drops(TABLE_HOST_REPORTS, &lost.host_dropped);
	const bool was_exposed = lost.exposed > 0;

	links_exposed(&lost.exposed);
	if (!on_bridge && !(at_host && lost.exposed > 0))
		return false;
	/* Until the host got its address, entry.c has dropped the queries. */
	if (on_bridge || was_exposed)
		log_problem(&lost.firewall,
		    "a firewall has dropped IGMP or MLD on the bridge; while it does, this host gets all multicast");
	return true;
}

void
lost_reports_poll(void)
{
	const enum table_id guard = port_hooks_guard_table();
	const uint64_t guard_dropped = denied_sum_counters(
	    table_list[guard].family, table_name(guard), GUARD_LOST);
	struct netlink_link tap = {0};

	netlink_get_link(links_netlink(), lost.conf->tap, &tap);
	if (poll_firewall_drops() || tap.tx_dropped != lost.tap_dropped ||
	    guard_dropped != lost.guard_dropped)
		lost_reports_probe();
	lost.tap_dropped = tap.tx_dropped;
	lost.guard_dropped = guard_dropped;
}
