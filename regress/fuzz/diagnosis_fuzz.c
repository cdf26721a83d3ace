/*
 * What doctor and the checks of a host read (steps.h): events of the nftables
 * trace, the output of nft and iptables-legacy-save, files of /proc/net,
 * resolv.conf, and links, qdiscs, routes and ip rules. A pod with NET_ADMIN
 * chooses much of this. No program is run, and the kernel is not asked.
 */
#include <sys/socket.h>

#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <stdio.h>

#include "common/net/netcheck.h"
#include "common/net/netlink_message.h"
#include "common/net/route_lookup.h"
#include "regress/fuzz/steps.h"
#include "weavectl/doctor/drops.h"
#include "weavectl/doctor/nftrace.h"

#define RANGE ((struct subnet){0x0a200000, 12})
#define FROM ((struct ipaddr)IPADDR4(0x0a200001))
#define TO ((struct ipaddr)IPADDR4(0x0a200002))
#define FROM6 ((struct ipaddr){{0xfd, [15] = 1}})
#define TO6 ((struct ipaddr){{0xfd, [15] = 2}})

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);
FILE *__real_fopen(const char *, const char *);

enum kind {
	TRACE_EVENT,
	NFT_OUTPUT,
	COUNTERS, /* the data is each file, output and message */
	RESOLV_CONF,
	ROUTE,
	DROPPING_ROUTE, /* the lookup fails, and the data is a listed route */
	KINDS
};

static const struct step *current; /* NULL between steps */
static struct nftrace traces[2]; /* for IPv4 and IPv6 */
static struct drops drops;
static bool event_waits;

static FILE *
open_data(void)
{
	return fmemopen(current->data, current->len, "r");
}

/* Returns the data as a message, whose fixed header is never cut. */
static struct nlmsghdr *
make_message(size_t header)
{
	const size_t len = MAX(current->len, header);
	struct nlmsghdr *message = calloc(1, NLMSG_SPACE(len));

	require(message != NULL);
	message->nlmsg_len = NLMSG_LENGTH(len);
	step_fill(current, NLMSG_DATA(message), len);
	return message;
}

FILE *
__wrap_fopen(const char *path, const char *mode)
{
	return current != NULL ? open_data() : __real_fopen(path, mode);
}

FILE *
__wrap_confine_run(const char *const argv[])
{
	return open_data();
}

bool
__wrap_confine_end(FILE *output)
{
	if (output != NULL)
		fclose(output);
	return true;
}

ssize_t
__wrap_recv(int s, void *buf, size_t size, int flags)
{
	struct nlmsghdr *event;
	size_t len;

	if (!event_waits)
		return -1;
	event_waits = false;
	event = make_message(sizeof(struct nfgenmsg));
	len = MIN(size, event->nlmsg_len);
	memcpy(buf, event, len);
	free(event);
	return (ssize_t)len;
}

/* The header of a qdisc is longer than that of a link. */
int
__wrap_netlink_dump(
    struct netlink *netlink, struct nl_msg *msg, netlink_parse parse, void *arg)
{
	struct nlmsghdr *answer = make_message(sizeof(struct tcmsg));

	parse(answer, arg);
	free(answer);
	nlmsg_free(msg);
	return 0;
}

/* The kernel keeps to the family of the request, and to its prefix lengths. */
int
__wrap_netlink_dump_unbuffered(
    struct netlink *netlink, struct nl_msg *msg, netlink_parse parse, void *arg)
{
	const struct rtmsg *asked = nlmsg_data(nlmsg_hdr(msg));
	const uint8_t bits = asked->rtm_family == AF_INET ? 32 : 128;
	struct nlmsghdr *answer = make_message(sizeof(struct rtmsg));
	struct rtmsg *route = nlmsg_data(answer);

	route->rtm_family = asked->rtm_family;
	route->rtm_dst_len = MIN(route->rtm_dst_len, bits);
	route->rtm_src_len = MIN(route->rtm_src_len, bits);
	parse(answer, arg);
	free(answer);
	nlmsg_free(msg);
	return 0;
}

int
__wrap_netlink_query(
    struct netlink *netlink, struct nl_msg *msg, netlink_parse parse, void *arg)
{
	if (current->kind == ROUTE)
		return __wrap_netlink_dump_unbuffered(netlink, msg, parse, arg);
	nlmsg_free(msg);
	errno = EINVAL;
	return -1;
}

int
__wrap_netlink_get_link_by_index(
    struct netlink *netlink, int nsid, int index, struct netlink_link *link)
{
	return -1;
}

static void
count_drops(void)
{
	drops_open(&drops);
	drops_sample(&drops, NULL);
	fclose(drops.snmp);
	fclose(drops.netstat);
	fclose(drops.ipsec);
	require(drops.most.rise >= 0 &&
	    strnlen(drops.most.name, DROPS_NAME_MAX) < DROPS_NAME_MAX);
}

static void
take_for_family(struct nftrace *trace)
{
	char rule[NFTRACE_TEXT_MAX], route[ROUTE_TEXT_MAX];

	switch (current->kind) {
	case TRACE_EVENT:
		event_waits = true;
		nftrace_read(trace);
		break;
	case NFT_OUTPUT:
		if (trace->dropped.family != 0)
			nftrace_describe(&trace->dropped, rule);
		if (trace->translated.family != 0)
			nftrace_describe(&trace->translated, rule);
		break;
	case ROUTE:
		route_lookup(NULL, trace->from, trace->to, 1, route);
		break;
	default:
		require(route_lookup(NULL, trace->from, trace->to, 1, route) ==
		    ROUTE_NONE);
	}
}

static void
take(const struct step *step)
{
	uint32_t server;

	current = step;
	if (step->kind == COUNTERS)
		count_drops();
	else if (step->kind == RESOLV_CONF) {
		server = netcheck_find_name_server(RANGE);
		require(server == 0 || subnet_contains(RANGE, server));
	} else {
		take_for_family(&traces[0]);
		take_for_family(&traces[1]);
	}
	current = NULL;
}

static struct nftrace
make_trace(struct ipaddr from, struct ipaddr to)
{
	return (struct nftrace){from, to, .port = 40000, .to_port = 80,
	    .source = from, .destination = to, .destination_port = 80,
	    .table = "weaved-trace"};
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	traces[0] = make_trace(FROM, TO);
	traces[1] = make_trace(FROM6, TO6);
	steps_run(data, len, KINDS, take);
	free(drops.list);
	drops = (struct drops){0};
	return 0;
}
