/*
 * Follows the bridge's ports for multicast; see multicast.h.
 *
 * The set "hairpin" has the pods' ports in that mode, and a rule drops
 * multicast that would leave by the port on which it came in.
 *
 * A report may be lost if a port has begun to forward, or if its carrier was
 * down; but a "fresh" pod cannot have sent anything before.
 */
#include <net/if.h>
#include <netinet/in.h>

#include <linux/netfilter_bridge.h>
#include <stdlib.h>

#include "common/array.h"
#include "common/net/pod.h"
#include "weaved/netcfg/links/link_cache.h"
#include "weaved/netcfg/links/links.h"
#include "weaved/netcfg/lost_reports.h"
#include "weaved/netcfg/multicast.h"
#include "weaved/netcfg/nft/tables.h"
#include "weaved/privsep/child.h"

#define POLL_MS 1000 /* interval for reading the kernel's counters */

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
	bool configured;
	struct links links;
	struct event *timer;
} multicast;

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

static void
write_table(void)
{
	struct nft_batch batch;

	table_begin_new(&batch, TABLE_MULTICAST);
	nft_add_set(&batch, "hairpin", "iface_index . iface_index", 0, 0);
	lost_reports_add_hook(&batch, "forward", NF_BR_FORWARD);
	nft_add_rule(&batch, "forward", "iif . oif @hairpin drop");
	lost_reports_write(&batch);
	write_hairpin_changes(
	    &batch, &multicast.links, &(struct links){0}, true);
	if (table_commit(&batch, TABLE_MULTICAST))
		lost_reports_begin_counting();
}

/* Replaces multicast.links, and updates the set "hairpin". */
static void
replace_links(struct links links)
{
	struct nft_batch batch;

	table_begin_change(&batch, TABLE_MULTICAST);
	write_hairpin_changes(&batch, &multicast.links, &links, false);
	write_hairpin_changes(&batch, &links, &multicast.links, true);
	free(multicast.links.list);
	multicast.links = links;
	table_patch(&batch, TABLE_MULTICAST);
}

void
multicast_update(void)
{
	struct netlink_link bridge = {.index = -1};
	struct links links = {0};
	bool missed = false;

	if (!multicast.configured)
		return;
	netlink_get_link(links_netlink(), multicast.conf.set.bridge, &bridge);
	links.bridge = bridge.index > 0 ? bridge.index : -1;
	if (link_cache_list(collect_link, &links) == -1 || links.incomplete) {
		free(links.list);
		lost_reports_probe();
		return;
	}
	for (size_t i = 0; i < links.n; i++)
		missed |= may_have_missed_reports(&links.list[i]);
	if (missed)
		lost_reports_probe();
	replace_links(links);
}

static void
poll_counters(evutil_socket_t fd, short what, void *arg)
{
	lost_reports_poll();
	event_after(multicast.timer, POLL_MS);
}

void
multicast_configure(const struct imsg_conf *conf)
{
	const bool same = multicast.configured &&
	    conf->set.multicast_snooping ==
		multicast.conf.set.multicast_snooping;

	multicast.conf = *conf;
	multicast.configured = true;
	if (multicast.timer == NULL)
		multicast.timer = timer_new(child_base(), poll_counters, NULL);
	event_del(multicast.timer);
	if (conf->set.multicast_snooping)
		event_after(multicast.timer, POLL_MS);
	if (!same) {
		lost_reports_configure(&multicast.conf);
		table_keep(TABLE_MULTICAST, write_table);
		write_table();
	}
	multicast_update();
}

void
multicast_stop(void)
{
	event_del(multicast.timer);
	multicast.configured = false;
}
