/*
 * Runs layers of netcfg on the real kernel. The test plays the process at the
 * other end of one pipe, and can make nftables refuse transactions.
 */
#ifndef NET_NETCFG_NETCFG_FIXTURE_H
#define NET_NETCFG_NETCFG_FIXTURE_H

#include <sys/socket.h>

#include <libmnl/libmnl.h>
#include <linux/netfilter/nfnetlink.h>

#include "common/net/pod.h"
#include "regress/lib/hosts/own_host.h"
#include "regress/unit/child_fixture.h"
#include "weaved/netcfg/links/links.h"
#include "weaved/netcfg/nft/tables.h"

#define MTU 1376
#define ALL 1000 /* more transactions than any case makes */

static unsigned refusals; /* how many of the next transactions fail */
static unsigned blamed; /* protocol errors that the parent was told of */

static struct imsgbuf *played; /* the test's end of the pipe */

ssize_t __real_mnl_socket_sendto(
    const struct mnl_socket *, const void *, size_t);

FAKE(ssize_t, mnl_socket_sendto, const struct mnl_socket *to,
    const struct nlmsghdr *hdr, size_t len)
{
	if (refusals == 0 || hdr->nlmsg_type != NFNL_MSG_BATCH_BEGIN)
		return __real_mnl_socket_sendto(to, hdr, len);
	refusals--;
	errno = ENOMEM;
	return -1;
}

FAKE(struct event_base *, child_base, void)
{
	static struct event_base *base;

	if (base == NULL)
		base = event_base_new();
	return base;
}

FAKE(void, child_send, uint32_t type, uint32_t id, const void *data, size_t len)
{
}

FAKE(void, child_protocol_error, enum proc_id proc)
{
	blamed++;
}

static inline void
ignore_change(void)
{
}

static inline void
ignore_link(int index)
{
}

/* Sets up the bridge "weave", with the address 10.32.0.1/12. */
static inline void
begin_bridge(void)
{
	const struct links_conf links = {0x020000000007, MTU, .bridge = "weave",
	    .tap = "tap", .exposed = {{POD(1), 12}}, .nexposed = 1,
	    .found = ignore_link};
	char error[CTL_CAUSE_MAX] = "";

	own_host();
	strlcpy(settings.bridge, "weave", sizeof(settings.bridge));
	SH("ip link add tap type veth peer name engine && ip link set engine up");
	ATF_REQUIRE(links_open() && nft_open());
	tables_name("weave");
	tables_watch(child_base(), ignore_change);
	links_configure(&links);
	ATF_REQUIRE_MSG(links_setup(error), "%s", error);
}

/* Attaches a pod with the address POD(n), and returns its port. */
static inline struct netlink_link
add_pod(uint32_t n, struct pod pod)
{
	char id[16], error[POD_ERROR_MAX];
	struct pod_links links;

	snprintf(id, sizeof(id), "pod%u", n);
	pod.id = id;
	pod.bridge = "weave";
	pod.ifname = "eth0";
	pod.ns = pod_namespace();
	pod.mtu = MTU;
	pod.addresses[pod.naddresses++] = ipnet_from_ipv4(POD(n), 12);
	ATF_REQUIRE_MSG(pod_attach(&pod, &links, error) == 0, "%s", error);
	return links.port;
}

/* Returns netcfg's end of a new pipe to the test. */
static inline int
played_pipe(void)
{
	int pair[2];

	ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
	imsgbuf_free(played);
	ATF_REQUIRE((played = imsgbuf_new(pair[0])) != NULL);
	blamed = 0;
	return pair[1];
}

/* Lets netcfg do all that is due. */
static inline void
settle(void)
{
	event_base_loop(child_base(), EVLOOP_NONBLOCK);
}

static inline void
play(uint32_t type, const void *data, size_t len)
{
	ATF_REQUIRE_EQ(0, imsg_compose(played, type, 0, -1, data, len));
	ATF_REQUIRE_EQ(0, imsgbuf_write(played));
	settle();
}

/* Reads up to a message of this type. Returns false if none has come. */
static inline bool
received(uint32_t type, void *data, size_t len)
{
	bool found = false;
	struct imsg imsg;

	settle();
	ATF_REQUIRE_EQ(1, imsgbuf_read(played));
	while (!found && imsg_get(played, &imsg) == 1) {
		found = imsg.hdr.type == type && imsg.len == len;
		if (found)
			memcpy(data, imsg.data, len);
		imsg_clear(&imsg);
	}
	return found;
}

/* Returns true if netcfg has told the parent, and has closed the pipe. */
static inline bool
sender_is_blamed(void)
{
	return blamed == 1 &&
	    send(imsgbuf_fd(played), "", 1, MSG_NOSIGNAL) == -1;
}

#endif
