/* Finds the kernel's drop counter that has risen most during a probe. */
#include <inttypes.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>

#include "common/array.h"
#include "common/net/netlink_message.h"
#include "weavectl/doctor/doctor.h"

#define COUNTERS_MAX 16384
#define PROC_NET "/proc/thread-self/net/"

/*
 * Counters can share a name, such as those of a link's queues, and are then
 * summed. A counter that is new in the second pass has no known rise.
 */
static void
take(struct doctor_drops *drops, int index, const char *name, uint64_t value)
{
	struct doctor_counter *counter = drops->list;

	while (counter < drops->list + drops->n &&
	    (counter->index != index || strcmp(counter->name, name) != 0))
		counter++;
	if (counter == drops->list + drops->n) {
		if (drops->second ||
		    (counter = ARRAY_APPEND(
			 drops->list, drops->n, COUNTERS_MAX)) == NULL)
			return;
		*counter = (struct doctor_counter){index};
		strlcpy(counter->name, name, sizeof(counter->name));
	}
	counter->rise += drops->second ? (int64_t)value : -(int64_t)value;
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

/* Takes a line such as "Udp: InErrors NoPorts", and that of its values. */
static void
take_snmp_line(struct doctor_drops *drops, char *names, char *values)
{
	static const char wanted[] =
	    " InHdrErrors InAddrErrors InDiscards OutDiscards FragFails "
	    "ReasmFails InCsumErrors RcvbufErrors ListenDrops "
	    "IPReversePathFilter TCPMinTTLDrop ";
	const char *protocol = names, *name, *value;
	char text[64];

	while ((name = strsep(&names, " \n")) != NULL &&
	    (value = strsep(&values, " ")) != NULL) {
		snprintf(text, sizeof(text), " %s ", name);
		if (strstr(wanted, text) == NULL)
			continue;
		snprintf(text, sizeof(text), "%s %s", protocol, name);
		take(drops, 0, text, strtoull(value, NULL, 10));
	}
}

static void
take_snmp(struct doctor_drops *drops, const char *path)
{
	char names[8192], values[8192];
	FILE *file = fopen(path, "re");

	while (file != NULL && fgets(names, sizeof(names), file) != NULL &&
	    fgets(values, sizeof(values), file) != NULL)
		take_snmp_line(drops, names, values);
	if (file != NULL)
		fclose(file);
}

static void
take_ipsec(struct doctor_drops *drops)
{
	FILE *file = fopen(PROC_NET "xfrm_stat", "re");
	char name[64];
	uint64_t value;

	while (file != NULL && fscanf(file, "%63s %" SCNu64, name, &value) == 2)
		take(drops, 0, name, value);
	if (file != NULL)
		fclose(file);
}

/* The trace does not see iptables-legacy, but its rules count their packets. */
static void
take_legacy(struct doctor_drops *drops, const char *program)
{
	char line[1024], rule[sizeof(drops->most.name)], chain[32];
	FILE *list = doctor_spawn(-1, (const char *[]){program, "-c", NULL});
	uint64_t value;

	while (list != NULL && fgets(line, sizeof(line), list) != NULL) {
		line[strcspn(line, "\n")] = '\0';
		if (sscanf(line, ":%31s DROP [%" SCNu64, chain, &value) == 2)
			snprintf(rule, sizeof(rule), "%s: policy DROP of %s",
			    program, chain);
		else if (sscanf(line, "[%" SCNu64, &value) == 1 &&
		    (strstr(line, " -j DROP") != NULL ||
			strstr(line, " -j REJECT") != NULL))
			snprintf(rule, sizeof(rule), "%s:%.200s", program,
			    strchr(line, ' '));
		else
			continue;
		take(drops, 0, rule, value);
	}
	doctor_spawn_end(list);
}

void
doctor_count_drops(struct netlink *netlink, int ns, struct doctor_drops *drops)
{
	const struct ifinfomsg links = {0};
	const struct tcmsg qdiscs = {0};
	const int back = ns == -1 ? -1 : netlink_enter(ns);

	if (ns != -1 && back == -1)
		return;
	/* Of equal rises the first counts, so begin with the most specific. */
	take_legacy(drops, "iptables-legacy-save");
	take_legacy(drops, "ip6tables-legacy-save");
	take_ipsec(drops);
	netlink_dump(netlink, NETLINK_MESSAGE(RTM_GETQDISC, NLM_F_DUMP, qdiscs),
	    take_qdisc, drops);
	netlink_dump(netlink, NETLINK_MESSAGE(RTM_GETLINK, NLM_F_DUMP, links),
	    take_link, drops);
	take_snmp(drops, PROC_NET "snmp");
	take_snmp(drops, PROC_NET "netstat");
	if (back != -1)
		netlink_leave(back);
	for (size_t i = 0; i < drops->n; i++)
		if (drops->list[i].rise > drops->most.rise)
			drops->most = drops->list[i];
	drops->second = true;
}
