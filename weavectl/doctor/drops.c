/*
 * Reads the drop counters of a network namespace twice, before and after the
 * probes; see drops.h. Each take_*() function reads one source, and passes its
 * values to add_sample(). The first pass subtracts each value from the
 * counter's "rise" and the second pass adds it, which leaves the difference.
 */
#include <inttypes.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/net/netlink_message.h"
#include "weavectl/doctor/confine.h"
#include "weavectl/doctor/drops.h"

#define COUNTERS_MAX 16384
#define PROC_NET "/proc/thread-self/net/"

static struct drop_counter *
find_counter(const struct drops *drops, int index, const char *name)
{
	for (size_t i = 0; i < drops->n; i++)
		if (drops->list[i].index == index &&
		    strcmp(drops->list[i].name, name) == 0)
			return &drops->list[i];
	return NULL;
}

/*
 * Counters can share a name, such as those of a link's queues, and are then
 * summed. A counter that is new in the second pass has no known rise. The sum
 * is unsigned, because a pod can set its rules' counters to any value.
 */
static void
add_sample(struct drops *drops, int index, const char *name, uint64_t value)
{
	struct drop_counter *counter = find_counter(drops, index, name);

	if (counter == NULL) {
		if (drops->has_baseline ||
		    (counter = ARRAY_APPEND(
			 drops->list, drops->n, COUNTERS_MAX)) == NULL)
			return;
		*counter = (struct drop_counter){index};
		strlcpy(counter->name, name, sizeof(counter->name));
	}
	counter->rise = (int64_t)((uint64_t)counter->rise +
	    (drops->has_baseline ? value : -value));
}

static void
take_link(struct nlmsghdr *hdr, void *drops)
{
	const struct ifinfomsg *head = nlmsg_data(hdr);
	struct rtnl_link_stats64 stats = {0};

	nla_memcpy(&stats, nlmsg_find_attr(hdr, sizeof(*head), IFLA_STATS64),
	    sizeof(stats));
	add_sample(drops, head->ifi_index, "rx_dropped", stats.rx_dropped);
	add_sample(drops, head->ifi_index, "tx_dropped", stats.tx_dropped);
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
	add_sample(drops, head->tcm_ifindex, name, stats.drops);
}

/* Takes a line such as "Udp: InErrors NoPorts", and that of its values. */
static void
take_snmp_line(struct drops *drops, char *names, char *values)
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
		add_sample(drops, 0, text, strtoull(value, NULL, 10));
	}
}

static void
take_snmp(struct drops *drops, FILE *file)
{
	char names[8192], values[8192];

	while (file != NULL && fgets(names, sizeof(names), file) != NULL &&
	    fgets(values, sizeof(values), file) != NULL)
		take_snmp_line(drops, names, values);
	if (file != NULL)
		rewind(file);
}

static void
take_ipsec(struct drops *drops)
{
	FILE *file = drops->ipsec;
	char name[64];
	uint64_t value;

	while (file != NULL && fscanf(file, "%63s %" SCNu64, name, &value) == 2)
		add_sample(drops, 0, name, value);
	if (file != NULL)
		rewind(file);
}

/*
 * Reads the counters of DROP and REJECT rules, and of DROP policies, in one
 * table of iptables-legacy. Returns false if the program hangs.
 */
static bool
take_table(struct drops *drops, const char *program, const char *table)
{
	char line[1024], rule[sizeof(drops->most.name)], chain[32];
	FILE *list =
	    confine_run((const char *[]){program, "-c", "-t", table, NULL});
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
		add_sample(drops, 0, rule, value);
	}
	return confine_end(list);
}

/*
 * The trace does not see iptables-legacy, but its rules count their packets.
 * "family" is 0 for IPv4 and 1 for IPv6. If the program hangs, forgets all
 * tables, so that it is not run again.
 */
static void
take_legacy(struct drops *drops, size_t family, const char *program)
{
	char tables[sizeof(drops->legacy[0])], *rest = tables, *table;

	memcpy(tables, drops->legacy[family], sizeof(tables));
	while ((table = strsep(&rest, "\n")) != NULL && table[0] != '\0')
		if (!take_table(drops, program, table)) {
			memset(drops->legacy, 0, sizeof(drops->legacy));
			return;
		}
}

/* Only root may read the tables' names, so the programs get them from us. */
void
drops_open(struct drops *drops)
{
	static const char *const names[] = {
	    PROC_NET "ip_tables_names", PROC_NET "ip6_tables_names"};

	drops->snmp = fopen(PROC_NET "snmp", "re");
	drops->netstat = fopen(PROC_NET "netstat", "re");
	drops->ipsec = fopen(PROC_NET "xfrm_stat", "re");
	for (size_t i = 0; i < 2; i++) {
		FILE *file = fopen(names[i], "re");

		if (file == NULL)
			continue;
		(void)!fread(
		    drops->legacy[i], 1, sizeof(drops->legacy[i]) - 1, file);
		fclose(file);
	}
}

bool
drops_has_legacy(const struct drops *drops)
{
	return drops->legacy[0][0] != '\0' || drops->legacy[1][0] != '\0';
}

void
drops_sample(struct drops *drops, struct netlink *netlink)
{
	const struct ifinfomsg links = {0};
	const struct tcmsg qdiscs = {0};

	/* Of equal rises the first counts, so begin with the most specific. */
	take_legacy(drops, 0, "iptables-legacy-save");
	take_legacy(drops, 1, "ip6tables-legacy-save");
	take_ipsec(drops);
	netlink_dump(netlink, NETLINK_MESSAGE(RTM_GETQDISC, NLM_F_DUMP, qdiscs),
	    take_qdisc, drops);
	netlink_dump(netlink, NETLINK_MESSAGE(RTM_GETLINK, NLM_F_DUMP, links),
	    take_link, drops);
	take_snmp(drops, drops->snmp);
	take_snmp(drops, drops->netstat);
	for (size_t i = 0; drops->has_baseline && i < drops->n; i++)
		if (drops->list[i].rise > drops->most.rise)
			drops->most = drops->list[i];
	drops->has_baseline = true;
}
