/*
 * Tests the ESP policies and keys that netcfg gives the kernel
 * (common/net/xfrm.h). Two hosts send each other UDP packets to the VXLAN port,
 * from ordinary sockets instead of VXLAN devices.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/traffic/cleartext.h"
#include "common/net/xfrm.h"

#define PORT 6784
#define ARRIVES_MS 5000 /* long, because the tests run in a slow emulator */
#define LOST_MS 300

struct link {
	struct net *net;
	struct host *hosts[2];
	int sockets[2]; /* of each host, bound to the VXLAN port */
};

/* Makes the next calls of xfrm.h act on this host. */
static void
use(struct host *host)
{
	net_enter(host->ns);
	ATF_REQUIRE(xfrm_open());
	net_leave(host->net);
}

static uint32_t
address(const struct host *host)
{
	return ntohl(inet_addr(host->address));
}

static struct xfrm_peer
peer_of(const struct link *link, int host, bool inbound)
{
	return (struct xfrm_peer){.local = address(link->hosts[host]),
	    .remote = address(link->hosts[1 - host]),
	    .number = 7,
	    .inbound = inbound};
}

static struct link
make_link(enum net_cipher cipher)
{
	struct sockaddr_in any = {
	    .sin_family = AF_INET, .sin_port = htons(PORT)};
	struct link link = {.net = net_new(cipher)};

	for (int i = 0; i < 2; i++) {
		link.hosts[i] = net_host(link.net);
		link.sockets[i] = traffic_socket(
		    link.net, link.hosts[i]->ns, AF_INET, SOCK_DGRAM, 0);
		ATF_REQUIRE(bind(link.sockets[i], (struct sockaddr *)&any,
				sizeof(any)) == 0);
	}
	return link;
}

/* Sends a datagram from link->hosts[from] to the other host. */
static bool
transmit(const struct link *link, int from)
{
	struct sockaddr_in to = {.sin_family = AF_INET,
	    .sin_port = htons(PORT),
	    .sin_addr.s_addr = inet_addr(link->hosts[1 - from]->address)};
	char payload[64];

	watch_fill(payload, sizeof(payload));
	return sendto(link->sockets[from], payload, sizeof(payload), 0,
		   (struct sockaddr *)&to, sizeof(to)) != -1;
}

static bool
arrives(const struct link *link, int from, int ms)
{
	struct pollfd poll_fd = {
	    .fd = link->sockets[1 - from], .events = POLLIN};

	return poll(&poll_fd, 1, ms) == 1 &&
	    traffic_drain(link->sockets[1 - from]) == 1;
}

static bool
passes(const struct link *link, int from)
{
	return transmit(link, from) && arrives(link, from, ARRIVES_MS);
}

/* Returns true if the kernel refuses to send. */
static bool
is_refused(const struct link *link, int from)
{
	return !transmit(link, from) && errno == EPERM;
}

static bool
is_lost(const struct link *link, int from)
{
	return !transmit(link, from) || !arrives(link, from, LOST_MS);
}

static void
install(const struct link *link, int host, bool inbound, uint32_t spi)
{
	struct xfrm_sa sa = {.peer = peer_of(link, host, inbound), .spi = spi};

	memset(sa.key, (int)spi, sizeof(sa.key));
	use(link->hosts[host]);
	ATF_REQUIRE_EQ_MSG(0, xfrm_add(&sa), "%s", strerror(errno));
}

static void
require_esp(struct host *host)
{
	char text[CAUSE_TEXT_MAX];
	struct reason why;

	use(host);
	if (!xfrm_test(&why))
		atf_tc_skip("%s", reason_text(&why, text));
}

/*
 * xfrm_start() blocks the VXLAN port in both directions. xfrm_allow_clear()
 * lets the packets of one peer pass in one direction.
 */
TEST(vxlan_port_is_blocked_except_for_allowed_peer)
{
	struct link link = make_link(NET_PLAIN);
	struct xfrm_peer in = peer_of(&link, 0, true);
	struct xfrm_peer out = peer_of(&link, 0, false);

	ATF_CHECK(passes(&link, 0));
	use(link.hosts[0]);
	ATF_REQUIRE_EQ_MSG(0, xfrm_start(PORT), "%s", strerror(errno));
	ATF_REQUIRE_EQ(0, xfrm_start(PORT));
	ATF_CHECK(is_refused(&link, 0));
	ATF_CHECK(is_lost(&link, 1));

	ATF_REQUIRE_EQ_MSG(0, xfrm_allow_clear(&out), "%s", strerror(errno));
	ATF_CHECK(passes(&link, 0));
	ATF_CHECK(is_lost(&link, 1));
	ATF_REQUIRE_EQ(0, xfrm_allow_clear(&in));
	ATF_CHECK(passes(&link, 1));

	ATF_REQUIRE_EQ(0, xfrm_block(&in));
	ATF_REQUIRE_EQ(0, xfrm_block(&out));
	ATF_CHECK(is_refused(&link, 0));
	ATF_CHECK(is_lost(&link, 1));

	xfrm_stop(PORT);
	ATF_CHECK(passes(&link, 0));
	ATF_CHECK(passes(&link, 1));
	net_check(link.net);
}

/*
 * A new daemon removes what a former one has left, but not the policies of
 * other programs.
 */
TEST(only_own_stale_policies_are_removed)
{
	struct link link = make_link(NET_PLAIN);
	struct xfrm_peer peer = peer_of(&link, 0, false);
	int ns = link.hosts[0]->ns;

	net_run(ns, "ip xfrm policy add src 192.0.2.1 dst 192.0.2.2 dir out");
	use(link.hosts[0]);
	ATF_REQUIRE_EQ(0, xfrm_start(PORT));
	/* Make more policies than the kernel lists at a time. */
	for (int i = 0; i < 200; i++) {
		peer.remote++;
		ATF_REQUIRE_EQ(0, xfrm_allow_clear(&peer));
	}
	use(link.hosts[0]);
	xfrm_stop(PORT);
	net_run(ns, "test $(ip xfrm policy | grep -c '^src') = 1");
}

/*
 * If another program removes all IPsec policies, xfrm_read_flush() reports that
 * once, and xfrm_start() blocks unencrypted packets again.
 */
TEST(policy_flush_is_reported_and_repaired)
{
	struct link link = make_link(NET_PLAIN);
	int fd, ns = link.hosts[0]->ns;

	use(link.hosts[0]);
	net_enter(ns);
	ATF_REQUIRE((fd = xfrm_watch()) != -1);
	net_leave(link.net);
	ATF_REQUIRE_EQ(0, xfrm_start(PORT));
	net_run(ns,
	    "ip xfrm policy add src 192.0.2.1 dst 192.0.2.2 dir out && "
	    "ip xfrm policy delete src 192.0.2.1 dst 192.0.2.2 dir out");
	ATF_CHECK(!xfrm_read_flush(fd));
	net_run(ns, "ip xfrm policy flush");
	ATF_CHECK(xfrm_read_flush(fd));
	ATF_CHECK(!xfrm_read_flush(fd));
	ATF_CHECK(passes(&link, 0));
	ATF_REQUIRE_EQ(0, xfrm_start(PORT));
	ATF_CHECK(is_refused(&link, 0));
}

/*
 * Both hosts renew the keys for one direction, and packets keep passing. If a
 * key or a policy is missing, no packet passes unencrypted.
 */
TEST(key_renewal_loses_and_leaks_nothing)
{
	struct link link = make_link(NET_ENCRYPTED);
	struct xfrm_peer out = peer_of(&link, 0, false);
	struct xfrm_peer in = peer_of(&link, 1, true);

	require_esp(link.hosts[0]);
	for (int i = 0; i < 2; i++) {
		use(link.hosts[i]);
		ATF_REQUIRE_EQ(0, xfrm_start(PORT));
	}
	for (uint32_t spi = 0x1001; spi < 0x1010; spi++) {
		install(&link, 1, true, spi);
		if (spi > 0x1001)
			ATF_REQUIRE(passes(&link, 0));
		install(&link, 0, false, spi);
		ATF_REQUIRE(passes(&link, 0));
		if (spi == 0x1001)
			continue;
		ATF_REQUIRE_EQ(0, xfrm_delete(&out, spi - 1));
		use(link.hosts[1]);
		ATF_REQUIRE_EQ(0, xfrm_delete(&in, spi - 1));
		ATF_REQUIRE(passes(&link, 0));
	}
	/* The other direction has no key. */
	ATF_CHECK(is_refused(&link, 1));

	use(link.hosts[0]);
	ATF_REQUIRE_EQ(0, xfrm_delete(&out, 0x100f));
	ATF_CHECK(is_lost(&link, 0));
	ATF_REQUIRE_EQ(0, xfrm_block(&out));
	ATF_CHECK(is_refused(&link, 0));
	for (int i = 0; i < 2; i++) {
		use(link.hosts[i]);
		xfrm_stop(PORT);
		net_run(link.hosts[i]->ns,
		    "test -z \"$(ip xfrm state)$(ip xfrm policy)\"");
	}
	net_check(link.net);
}

/* The kernel refuses a second key with the same SPI and address. */
TEST(kernel_refuses_taken_spi)
{
	struct link link = make_link(NET_PLAIN);
	struct xfrm_sa sa = {.peer = peer_of(&link, 0, true), .spi = 0x1234};

	require_esp(link.hosts[0]);
	ATF_REQUIRE_EQ(0, xfrm_start(PORT));
	ATF_REQUIRE_EQ(0, xfrm_add(&sa));
	ATF_REQUIRE_EQ(-1, xfrm_add(&sa));
	ATF_CHECK_EQ(EEXIST, errno);
}
