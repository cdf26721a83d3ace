/* Finds the kernel's drop counter that has risen most during a probe. */
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>

#include "common/array.h"
#include "common/net/netlink_message.h"
#include "weavectl/doctor/doctor.h"

#define COUNTERS_MAX 16384

static void
take(struct doctor_drops *drops, int index, const char *name, uint64_t value)
{
	struct doctor_counter *counter;

	for (size_t i = 0; i < drops->n; i++) {
		counter = &drops->list[i];
		if (counter->index != index || strcmp(counter->name, name) != 0)
			continue;
		if (value > counter->value + drops->most.value) {
			drops->most = *counter;
			drops->most.value = value - counter->value;
		}
		return;
	}
	if ((counter = ARRAY_APPEND(drops->list, drops->n, COUNTERS_MAX)) !=
	    NULL) {
		*counter = (struct doctor_counter){index, value};
		strlcpy(counter->name, name, sizeof(counter->name));
	}
}

static void
take_link(struct nlmsghdr *hdr, void *drops)
{
	const struct ifinfomsg *head = nlmsg_data(hdr);
	struct rtnl_link_stats64 stats = {0};

	nla_memcpy(&stats, nlmsg_find_attr(hdr, sizeof(*head), IFLA_STATS64),
	    sizeof(stats));
	take(drops, head->ifi_index, "rx_dropped", stats.rx_dropped);
	take(drops, head->ifi_index, "tx_dropped", stats.tx_dropped);
}

/* What a tc filter drops counts for its qdisc. */
static void
take_qdisc(struct nlmsghdr *hdr, void *drops)
{
	const struct tcmsg *head = nlmsg_data(hdr);
	char name[48], kind[16] = "";
	struct tc_stats stats = {0};

	nla_memcpy(kind, nlmsg_find_attr(hdr, sizeof(*head), TCA_KIND),
	    sizeof(kind) - 1);
	nla_memcpy(&stats, nlmsg_find_attr(hdr, sizeof(*head), TCA_STATS),
	    sizeof(stats));
	snprintf(name, sizeof(name), "qdisc %s dropped", kind);
	take(drops, head->tcm_ifindex, name, stats.drops);
}

void
doctor_count_drops(struct netlink *netlink, struct doctor_drops *drops)
{
	const struct ifinfomsg links = {0};
	const struct tcmsg qdiscs = {0};

	netlink_dump(netlink, NETLINK_MESSAGE(RTM_GETQDISC, NLM_F_DUMP, qdiscs),
	    take_qdisc, drops);
	netlink_dump(netlink, NETLINK_MESSAGE(RTM_GETLINK, NLM_F_DUMP, links),
	    take_link, drops);
}
