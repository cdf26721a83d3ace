/* Marks that the underlay sets reach the pods, on both data paths. */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <poll.h>
#include <unistd.h>

#include "regress/lib/hosts/ipv6.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

#define CE 3
#define MARK_IPV4 "ip ecn != not-ect ip ecn set ce"
/* nft 1.0 makes "ip6 ecn set" a write of one byte, which Linux 7.3 ignores. */
#define MARK_IPV6 "ip6 ecn != not-ect @nh,0,16 set 0x6030"

/*
 * Sends a datagram with this ECN field. Returns the field with which it
 * arrives, or -1 if it is lost.
 */
static int
arrives_with(struct pair *pair, int ecn)
{
	int out = traffic_udp(pair->x, 0), on = 1, result = -1;
	struct pollfd in = {traffic_udp(pair->y, TRAFFIC_PORT), POLLIN, 0};
	const struct sockaddr_in to = {.sin_family = AF_INET,
	    .sin_port = htons(TRAFFIC_PORT),
	    .sin_addr.s_addr = inet_addr(pair->y->address)};
	struct cmsghdr control[4];
	struct msghdr msg = {
	    .msg_control = control, .msg_controllen = sizeof(control)};

	setsockopt(out, IPPROTO_IP, IP_TOS, &ecn, sizeof(ecn));
	setsockopt(in.fd, IPPROTO_IP, IP_RECVTOS, &on, sizeof(on));
	sendto(out, "", 1, 0, (const struct sockaddr *)&to, sizeof(to));
	if (poll(&in, 1, 1000) == 1 && recvmsg(in.fd, &msg, 0) != -1)
		result = *CMSG_DATA(control) & 3;
	close(out);
	close(in.fd);
	return result;
}

static void
marks(struct pair pair, enum net_cipher cipher, const char *marking)
{
	test_require_real_root();
	pair_start(&pair, PAIR_MTU);
	if (cipher == NET_PLAIN) {
		host_await_fast(pair.a);
		host_await_fast(pair.b);
	}
	/* The kernel marks no packet of which the watcher still has a clone. */
	watch_stop(pair.net->watch);
	pair.net->watch = NULL;
	for (int ecn = 0; ecn <= CE; ecn++)
		NET_WAIT(arrives_with(&pair, ecn) == ecn);
	/* Like a congested router, mark the packets that allow it. */
	net_run(pair.net->underlay,
	    "nft 'add table bridge full; add chain bridge full c { "
	    "type filter hook forward priority 0; }; add rule bridge full c "
	    "udp dport %d %s'",
	    NET_PORT + (cipher == NET_PLAIN), marking);
	for (int ecn = 0; ecn <= CE; ecn++)
		NET_WAIT(arrives_with(&pair, ecn) == (ecn == 0 ? 0 : CE));
	for (struct pod *pod = pair.x; pod <= pair.y; pod++)
		net_run(pod->ns, "sysctl -qw net.ipv4.tcp_ecn=1");
	NET_WAIT(pod_exchanges_tcp(pair.x, pair.y, 100000));
	net_run(pair.y->ns,
	    "nstat -asz IpExtInCEPkts | grep -q 'Pkts *[1-9][0-9]'");
}

TEST(ecn_marks_cross_sleeve)
{
	marks(pair_new(NET_ENCRYPTED), NET_ENCRYPTED, MARK_IPV4);
}

TEST(ecn_marks_cross_sleeve_over_ipv6)
{
	marks(pair_ipv6(NET_ENCRYPTED), NET_ENCRYPTED, MARK_IPV6);
}

TEST(ecn_marks_cross_fast_path)
{
	marks(pair_new(NET_PLAIN), NET_PLAIN, MARK_IPV4);
}
