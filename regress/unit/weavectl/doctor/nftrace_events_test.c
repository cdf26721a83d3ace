/* What doctor reads from the kernel's trace events, with a played socket. */
#include <netinet/ip.h>
#include <netinet/ip6.h>

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <limits.h>
#include <string.h>

#include "common/net/netlink_message.h"
#include "regress/lib/test.h"
#include "weavectl/doctor/nftrace.h"

#define FROM "10.32.0.1:61000"
#define TO "192.0.2.1:80"
#define BRIDGE 3
#define NO_VERDICT UINT32_MAX

struct event {
	const char *table; /* NULL for that of the trace */
	uint32_t id, verdict;
	uint64_t handle;
	const char *from, *to; /* NULL if the event has no headers */
	uint32_t out;
	uint8_t protocol; /* 0 stands for TCP */
};

static struct nftrace trace;
static int tables = INT_MAX; /* how many the kernel accepts */
static struct nl_msg *pending; /* what recv(2) returns next, or NULL */

FAKE(int, netlink_netns_socket, int ns, int domain, int type, int protocol)
{
	return 100;
}

FAKE(int, netlink_list_links, struct netlink *netlink,
    void (*found)(void *, const struct netlink_link *), void *arg)
{
	for (int i = 0; i < 1000; i++)
		found(arg, &(struct netlink_link){.name = "some-link"});
	return 0;
}

FAKE(ssize_t, send, int fd, const void *data, size_t len, int flags)
{
	return tables-- > 0 ? (ssize_t)len : -1;
}

FAKE(ssize_t, recv, int fd, void *data, size_t size, int flags)
{
	size_t len;

	if (pending == NULL)
		return -1;
	len = nlmsg_hdr(pending)->nlmsg_len;
	memcpy(data, nlmsg_hdr(pending), len);
	nlmsg_free(pending);
	pending = NULL;
	return (ssize_t)len;
}

static void
begin(const char *from, const char *to)
{
	struct endpoint source, target;

	ATF_REQUIRE(
	    endpoint_parse(from, &source) && endpoint_parse(to, &target));
	trace = (struct nftrace){
	    source.addr, target.addr, source.port, target.port, BRIDGE};
	nftrace_begin(&trace, NULL);
}

static void
put_headers(const struct event *event)
{
	const uint8_t protocol =
	    event->protocol ? event->protocol : IPPROTO_TCP;
	struct ip6_hdr v6 = {.ip6_nxt = protocol};
	struct iphdr v4 = {.version = 4, .protocol = protocol};
	struct endpoint from, to;

	ATF_REQUIRE(endpoint_parse(event->from, &from));
	ATF_REQUIRE(endpoint_parse(event->to, &to));
	v4.saddr = htonl(ipaddr_ipv4(from.addr));
	v4.daddr = htonl(ipaddr_ipv4(to.addr));
	v6.ip6_vfc = 6 << 4;
	memcpy(&v6.ip6_src, &from.addr, sizeof(from.addr));
	memcpy(&v6.ip6_dst, &to.addr, sizeof(to.addr));
	if (ipaddr_is_ipv4(to.addr))
		netlink_put(
		    pending, NFTA_TRACE_NETWORK_HEADER, &v4, sizeof(v4));
	else
		netlink_put(
		    pending, NFTA_TRACE_NETWORK_HEADER, &v6, sizeof(v6));
	netlink_put(pending, NFTA_TRACE_TRANSPORT_HEADER,
	    (uint16_t[]){htons(from.port), htons(to.port)}, 4);
}

static void
deliver(struct event event)
{
	const struct nfgenmsg head = {NFPROTO_INET};

	pending = NETLINK_MESSAGE(NFT_MSG_TRACE, 0, head);
	netlink_put_string(pending, NFTA_TRACE_TABLE,
	    event.table != NULL ? event.table : trace.table);
	NETLINK_PUT(pending, NFTA_TRACE_ID, uint32_t, event.id);
	NETLINK_PUT(
	    pending, NFTA_TRACE_RULE_HANDLE, uint64_t, htobe64(event.handle));
	NETLINK_PUT(pending, NFTA_TRACE_OIF, uint32_t, htonl(event.out));
	NETLINK_PUT(pending, NFTA_TRACE_POLICY, uint32_t, htonl(event.verdict));
	if (event.from != NULL)
		put_headers(&event);
	nftrace_read(&trace);
}

/* The packet with the id 1 passes a chain of the trace. */
static void
pass(const char *from, const char *to, uint32_t out)
{
	deliver((struct event){NULL, 1, NO_VERDICT, 1, from, to, out});
}

static void
accept_in(const char *table, uint64_t handle)
{
	deliver((struct event){table, 1, NF_ACCEPT, handle});
}

TEST(only_the_first_table_is_required)
{
	for (int n = 0; n <= 2; n++) {
		tables = n;
		begin(FROM, TO);
		ATF_CHECK_EQ(n > 0, trace.fd != -1);
	}
	tables = 1;
	pending = nlmsg_alloc_simple(NLMSG_ERROR, 0);
	begin(FROM, TO);
	ATF_CHECK_EQ(-1, trace.fd);
}

TEST(request_and_answer_are_distinguished)
{
	static const char *const ends[][2] = {
	    {FROM, TO}, {"[fd00::1]:61000", "[fd00::2]:80"}};

	for (size_t i = 0; i < NROWS(ends); i++) {
		const char *from = ends[i][0], *to = ends[i][1];

		begin(from, to);
		deliver((struct event){NULL, 1, NO_VERDICT, 1});
		ATF_CHECK(!trace.seen);
		pass(from, to, 7);
		pass(from, to, 0);
		pass(from, to, BRIDGE);
		ATF_CHECK(trace.seen && !trace.answered && trace.out == 7);
		deliver((struct event){"filter", 1, NF_DROP, 5});
		ATF_CHECK(trace.dropped.handle == 5 && !trace.dropped_answer);

		pass(to, from, 8);
		ATF_CHECK(trace.answered && trace.out == 7);
		deliver((struct event){"filter", 1, NF_DROP, 6});
		ATF_CHECK(trace.dropped.handle == 6 && trace.dropped_answer);
		/* A reject rule has answered before it drops the request. */
		deliver((struct event){"filter", 2, NF_DROP, 7, from, to});
		ATF_CHECK(trace.dropped.handle == 7 && !trace.dropped_answer);
	}
}

TEST(packets_of_another_trace_are_ignored)
{
	begin(FROM, TO);
	pass(FROM, TO, 0);
	deliver((struct event){"filter", 2, NF_DROP, 5, "10.32.0.1:1", TO});
	deliver((struct event){NULL, 3, NF_ACCEPT, 0, "10.32.0.1:1", TO, 7});
	ATF_CHECK(trace.dropped.family == 0 && trace.out == 0);
	deliver((struct event){"filter", 4, NF_DROP, 5, TO, FROM});
	ATF_CHECK_EQ(5, trace.dropped.handle);
}

TEST(last_accepting_rule_before_the_first_change_has_done_the_nat)
{
	static const char *const changes[][2] = {{"192.0.2.9:61000", TO},
	    {FROM, "192.0.2.2:80"}, {FROM, "192.0.2.1:81"}};

	for (size_t i = 0; i < NROWS(changes); i++) {
		begin(FROM, TO);
		accept_in("early", 1);
		pass(FROM, TO, 0);
		accept_in("filter", 2);
		pass(FROM, TO, 0);
		accept_in("nat", 3);
		accept_in("policy", 0);
		deliver((struct event){"other", 1, NO_VERDICT, 4});
		pass(changes[i][0], changes[i][1], 0);
		pass(FROM, TO, 0);
		accept_in("second", 5);
		pass(changes[i][0], changes[i][1], 0);
		CHECK_TEXT("nat", trace.translated.table);
	}
	begin(FROM, TO);
	pass(FROM, TO, 0);
	accept_in("weaved-nat", 1);
	pass("192.0.2.9:61000", TO, 0);
	accept_in("filter", 2);
	pass("192.0.2.9:61000", TO, 0);
	ATF_CHECK_EQ(0, trace.translated.family);

	/* A ping has no port that could change. */
	deliver((struct event){
	    NULL, 1, NO_VERDICT, 1, FROM, "192.0.2.1:81", 0, IPPROTO_ICMP});
	ATF_CHECK_EQ(80, trace.destination_port);
	deliver((struct event){
	    NULL, 1, NO_VERDICT, 1, FROM, "192.0.2.1:81", 0, IPPROTO_UDP});
	ATF_CHECK_EQ(81, trace.destination_port);
}
