/* By which method conntrack's entries are deleted, on new and old kernels. */
#include <sys/socket.h>

#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <errno.h>

#include "common/net/conntrack.h"
#include "common/net/netlink_message.h"
#include "regress/lib/test.h"

static bool is_old; /* the kernel cannot delete by a filter */
static unsigned dumps; /* each walks the kernel's whole table */
static bool ignores_filter; /* a dump has an entry of another address */

FAKE(struct netlink *, netlink_open_protocol, int ns, int protocol)
{
	return (struct netlink *)&dumps;
}

FAKE(void, netlink_close, struct netlink *netlink)
{
}

FAKE(int, netlink_request, struct netlink *netlink, struct nl_msg *msg)
{
	nlmsg_free(msg);
	errno = EINVAL;
	return is_old ? -1 : 0;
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
		dumps++;
	else
		NETLINK_PUT(
		    answer, CTA_STATS_GLOBAL_ENTRIES, uint32_t, htonl(5000));
	if (!is_dump || ignores_filter)
		parse(nlmsg_hdr(answer), arg);
	nlmsg_free(answer);
	nlmsg_free(msg);
	return 0;
}

static unsigned
dumps_to_forget(const char *address)
{
	struct ipnet net;

	ATF_REQUIRE(ipnet_parse_address(address, &net));
	dumps = 0;
	conntrack_forget(&net, 1);
	return dumps;
}

TEST(dumps_are_only_for_ipv6_and_for_old_kernels)
{
	ATF_CHECK_EQ(0, dumps_to_forget("10.32.0.7"));
	ATF_CHECK(dumps_to_forget("fd00::7") > 0);
	is_old = true;
	ATF_CHECK(dumps_to_forget("10.32.0.7") > 0);
	ignores_filter = true;
	ATF_CHECK_EQ(1, dumps_to_forget("10.32.0.7"));
}
