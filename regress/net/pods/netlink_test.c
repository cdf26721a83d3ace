/*
 * Netlink answers that must not be trusted: dumps that are inconsistent because
 * of a change, dumps that fail at their end, and messages that the kernel did
 * not send.
 */
#include <sys/socket.h>

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sched.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/net/netlink.h"
#include "regress/lib/test.h"
#include "weaved/netcfg/links/links.h"

#define LINKS 3 /* number of links: lo and both ends of a veth pair */
#define FDS_MAX 64
#define FORGED 4242
#define NO_NSID 4242

ssize_t recvmsg(int, struct msghdr *, int);

/* make recvmsg() mark this many more dumps as interrupted */
static unsigned corrupt;
static bool refuse; /* make recvmsg() report that no address can be deleted */

struct counted {
	unsigned links, loopbacks;
};

/*
 * Replaces the C library's function. Can imitate links that change while the
 * kernel lists them: hides a link from the list, and marks the list as
 * interrupted.
 */
ssize_t
recvmsg(int fd, struct msghdr *msg, int flags)
{
	ssize_t (*real)(int, struct msghdr *, int);
	struct nlmsgerr *error;
	struct nlmsghdr *hdr;
	ssize_t n;

	*(void **)&real = dlsym(RTLD_NEXT, "recvmsg");
	n = real(fd, msg, flags);
	if (n < (ssize_t)sizeof(*hdr) || (flags & MSG_PEEK) != 0)
		return n;
	hdr = msg->msg_iov[0].iov_base;
	error = NLMSG_DATA(hdr);
	if (refuse && hdr->nlmsg_type == NLMSG_ERROR &&
	    error->msg.nlmsg_type == RTM_DELADDR)
		error->error = -EBUSY;
	if (corrupt == 0 || hdr->nlmsg_type != RTM_NEWLINK ||
	    (hdr->nlmsg_flags & NLM_F_MULTI) == 0)
		return n;
	corrupt--;
	hdr->nlmsg_type = RTM_NEWADDR;
	hdr->nlmsg_flags |= NLM_F_DUMP_INTR;
	return n;
}

/* Opens netlink in a new namespace with a veth pair. */
static struct netlink *
start(void)
{
	struct netlink_veth veth = {.name = "a", .peer = "b", .mtu = 1400};
	struct netlink *netlink;

	ATF_REQUIRE(unshare(CLONE_NEWNET) == 0);
	ATF_REQUIRE((netlink = netlink_open(-1)) != NULL);
	veth.ns = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	ATF_REQUIRE(netlink_make_veth(netlink, &veth) == 0);
	close(veth.ns);
	return netlink;
}

static void
count(void *arg, const struct netlink_link *link)
{
	struct counted *counted = arg;

	counted->links++;
	counted->loopbacks += strcmp(link->name, "lo") == 0;
}

static void
no_address(void *arg, const struct ipnet *address)
{
	atf_tc_fail("an address of nobody");
}

TEST(interrupted_dump_is_retried)
{
	struct netlink *netlink = start();
	struct counted counted = {0};

	corrupt = 2;
	ATF_REQUIRE(netlink_list_links(netlink, count, &counted) == 0);
	ATF_CHECK_EQ(0, corrupt);
	ATF_CHECK_EQ(LINKS, counted.links);
	ATF_CHECK_EQ(1, counted.loopbacks);
	/* After several interrupted dumps, netlink_list_links() gives up. */
	corrupt = UINT32_MAX;
	ATF_CHECK(netlink_list_links(netlink, count, &counted) == -1);
	ATF_CHECK_EQ(EAGAIN, errno);
	ATF_CHECK_EQ(LINKS, counted.links);
	corrupt = 0;
	ATF_CHECK(netlink_list_links(netlink, count, &counted) == 0);
	ATF_CHECK_EQ(2 * LINKS, counted.links);
	netlink_close(netlink);
}

/*
 * If a namespace does not exist, the kernel reports that only at the end of the
 * dump. The error must not be missed.
 */
TEST(error_at_end_of_dump_is_seen)
{
	struct netlink *netlink = start();

	ATF_CHECK(netlink_list_addresses(
		      netlink, NO_NSID, 1, no_address, NULL) == -1);
	ATF_CHECK_EQ(EINVAL, errno);
	netlink_close(netlink);
}

/* Returns the netlink port of the only open netlink socket. */
static uint32_t
find_port(void)
{
	for (int fd = 0; fd < FDS_MAX; fd++) {
		struct sockaddr_nl address = {0};
		socklen_t len = sizeof(address);

		if (getsockname(fd, (struct sockaddr *)&address, &len) == 0 &&
		    address.nl_family == AF_NETLINK)
			return address.nl_pid;
	}
	atf_tc_fail("no netlink socket");
}

/*
 * Sends a false netlink answer. Root in a pod can do that to a socket in the
 * pod's namespace.
 */
static void
forge(uint32_t port, uint32_t seq)
{
	struct {
		struct nlmsghdr hdr;
		struct ifinfomsg link;
	} link = {.hdr = {.nlmsg_len = sizeof(link),
		      .nlmsg_type = RTM_NEWLINK,
		      .nlmsg_seq = seq},
	    .link.ifi_index = FORGED};
	struct {
		struct nlmsghdr hdr;
		struct nlmsgerr error;
	} done = {.hdr = {.nlmsg_len = sizeof(done),
		      .nlmsg_type = NLMSG_ERROR,
		      .nlmsg_seq = seq}};
	const struct sockaddr_nl to = {.nl_family = AF_NETLINK, .nl_pid = port};
	int s = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);

	ATF_REQUIRE(s != -1);
	ATF_REQUIRE(sendto(s, &link, sizeof(link), 0,
			(const struct sockaddr *)&to, sizeof(to)) != -1);
	ATF_REQUIRE(sendto(s, &done, sizeof(done), 0,
			(const struct sockaddr *)&to, sizeof(to)) != -1);
	close(s);
}

TEST(replies_not_from_kernel_are_ignored)
{
	struct netlink *netlink = start();
	uint32_t port = find_port(), now = (uint32_t)time(NULL);
	struct netlink_link link;

	/*
	 * Sequence numbers start with the current time, so an attacker can
	 * guess them.
	 */
	for (uint32_t seq = now - 10; seq < now + 10; seq++)
		forge(port, seq);
	ATF_REQUIRE(netlink_get_link(netlink, "lo", &link) == 0);
	ATF_CHECK_EQ(1, link.index);
	ATF_CHECK_STREQ("lo", link.name);
	netlink_close(netlink);
}

static void
ignore_link(int index)
{
}

static void
ignore_address(const struct ctl_expose *address)
{
}

/*
 * If the kernel refuses to delete an address, links_hide() fails and the
 * address stays in the list of exposed ones. Otherwise IPAM could give it to
 * another host while this host still has it.
 */
TEST(undeletable_address_stays_exposed)
{
	const struct links_conf conf = {.peer_id = 0x020000000001,
	    .mtu = 1400,
	    .bridge = "weave",
	    .tap = "a",
	    .found = ignore_link,
	    .adopted = ignore_address};
	const struct ctl_expose one = {.addr = 0x0a200001, .len = 24},
				other = {.addr = 0x0a210001, .len = 24},
				all = {0};
	char error[CTL_CAUSE_MAX] = "";
	struct reason why;
	size_t n;

	netlink_close(start());
	ATF_REQUIRE(links_open());
	links_configure(&conf);
	ATF_REQUIRE_MSG(links_setup(error), "%s", error);
	ATF_REQUIRE(links_expose(&one, &why) && links_expose(&other, &why));
	refuse = true;
	ATF_CHECK(!links_hide(&one, &why));
	ATF_CHECK_EQ(CAUSE_ADDRESS_REMOVE, why.cause);
	ATF_CHECK(!links_hide(&all, &why));
	links_exposed(&n);
	ATF_CHECK_EQ(2, n);
	refuse = false;
	ATF_CHECK(links_hide(&one, &why));
	links_exposed(&n);
	ATF_CHECK_EQ(1, n);
	ATF_CHECK(links_hide(&all, &why));
	links_exposed(&n);
	ATF_CHECK_EQ(0, n);
}
