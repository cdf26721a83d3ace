/* By which method conntrack's entries are deleted, on new and old kernels. */
#include <sys/socket.h>

#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "common/net/conntrack.h"
#include "common/net/netlink_message.h"
#include "regress/lib/fakes/call_log.h"

static int open_sockets;
static bool ignores_filter; /* a dump has an entry of another address */

FAKE(struct netlink *, netlink_open_protocol, int ns, int protocol)
{
	if (query("open") == -1)
		return NULL;
	open_sockets++;
	return (struct netlink *)&open_sockets;
}

FAKE(void, netlink_close, struct netlink *netlink)
{
	open_sockets -= netlink != NULL;
}

FAKE(int, netlink_request, struct netlink *netlink, struct nl_msg *msg)
{
	nlmsg_free(msg);
	return call("delete");
}

/* The table is too large for a dump without a filter. */
FAKE(int, netlink_query, struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg)
{
	const struct nfgenmsg head =
	    *(struct nfgenmsg *)nlmsg_data(nlmsg_hdr(msg));
	const bool is_dump = nlmsg_hdr(msg)->nlmsg_flags & NLM_F_DUMP;
	struct nl_msg *answer = NETLINK_MESSAGE(0, 0, head);

	if (is_dump)
		call("dump %d", head.nfgen_family == AF_INET ? 4 : 6);
	else
		NETLINK_PUT(
		    answer, CTA_STATS_GLOBAL_ENTRIES, uint32_t, htonl(5000));
	if (!is_dump || ignores_filter)
		parse(nlmsg_hdr(answer), arg);
	nlmsg_free(answer);
	nlmsg_free(msg);
	return 0;
}

static void
check_forgetting(const char *address, const char *wanted)
{
	const struct ipnet net = net_of(address);

	conntrack_forget(&net, 1);
	CHECK_CALLS(wanted);
}

TEST(dumps_are_only_for_ipv6_and_for_old_kernels)
{
	check_forgetting("10.32.0.7", "delete; delete");
	check_forgetting("fd00::7", "dump 6");
	fail_one_call("delete", EINVAL, 1);
	check_forgetting("10.32.0.7", "delete; delete; dump 4; dump 4");
	fail_one_call("delete", EINVAL, 0);
	ignores_filter = true;
	check_forgetting("10.32.0.7", "delete; dump 4");
}

TEST(sockets_stay_open_only_if_the_caller_has_opened_them)
{
	for (unsigned n = 0; n < 2; n++) {
		fail_one_call("open", EPROTONOSUPPORT, n);
		check_forgetting("10.32.0.7", "");
		ATF_CHECK_EQ(0, open_sockets);
	}
	conntrack_open();
	check_forgetting("10.32.0.7", "delete; delete");
	ATF_CHECK_EQ(2, open_sockets);
}
