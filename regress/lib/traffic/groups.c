#include <arpa/inet.h>
#include <net/if.h>
#include <netinet/udp.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/traffic/groups.h"

struct sockaddr_storage
group_address(const char *group)
{
	struct sockaddr_storage any = {0};
	struct sockaddr_in6 *six = (void *)&any;
	struct sockaddr_in *four = (void *)&any;

	four->sin_port = htons(TRAFFIC_PORT + 1);
	any.ss_family = strchr(group, ':') != NULL ? AF_INET6 : AF_INET;
	inet_pton(any.ss_family, group,
	    any.ss_family == AF_INET ? (void *)&four->sin_addr
				     : (void *)&six->sin6_addr);
	return any;
}

int
group_join(struct pod *pod, const char *group)
{
	struct group_req request = {.gr_group = group_address(group)};
	int family = request.gr_group.ss_family, size = 1 << 25;
	int s = traffic_socket(pod->net, pod->ns, family, SOCK_DGRAM, 0);

	net_enter(pod->ns);
	request.gr_interface = if_nametoindex("eth0");
	net_leave(pod->net);
	if (setsockopt(s, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size)) ==
	    -1)
		setsockopt(s, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
	ATF_REQUIRE(
	    bind(s, (void *)&request.gr_group, sizeof(request.gr_group)) == 0);
	ATF_REQUIRE(setsockopt(s, family == AF_INET ? SOL_IP : SOL_IPV6,
			MCAST_JOIN_GROUP, &request, sizeof(request)) == 0);
	return s;
}

int
group_sender(struct pod *pod, const char *group)
{
	struct sockaddr_storage to = group_address(group);
	int s = traffic_socket(pod->net, pod->ns, to.ss_family, SOCK_DGRAM, 0);

	ATF_REQUIRE(connect(s, (void *)&to, sizeof(to)) == 0);
	return s;
}

bool
group_arrives(int from, int to)
{
	traffic_drain(to);
	ATF_REQUIRE(send(from, (char[100]){0}, 100, 0) == 100);
	return poll(&(struct pollfd){to, POLLIN}, 1, 20) == 1;
}

void
group_join_many(
    struct pod *pod, const char *first, unsigned count, int sockets[])
{
	struct ip_mreqn request = {.imr_multiaddr = {inet_addr(first)}};

	net_enter(pod->ns);
	request.imr_ifindex = (int)if_nametoindex("eth0");
	net_leave(pod->net);
	for (unsigned i = 0; i < count; i++) {
		int *s = &sockets[i / GROUPS_PER_SOCKET];

		if (i % GROUPS_PER_SOCKET == 0)
			*s = traffic_socket(
			    pod->net, pod->ns, AF_INET, SOCK_DGRAM, 0);
		ATF_REQUIRE(setsockopt(*s, SOL_IP, IP_ADD_MEMBERSHIP, &request,
				sizeof(request)) == 0);
		request.imr_multiaddr.s_addr =
		    htonl(ntohl(request.imr_multiaddr.s_addr) + 1);
	}
}

void
group_prepare(struct pod *pod)
{
	net_run(pod->ns,
	    "ip route replace 224.0.0.0/4 dev eth0 && sysctl -qw "
	    "net.ipv4.conf.eth0.igmpv2_unsolicited_report_interval=1 "
	    "net.ipv4.conf.eth0.igmpv3_unsolicited_report_interval=1 "
	    "net.ipv6.conf.eth0.mldv1_unsolicited_report_interval=1 "
	    "net.ipv6.conf.eth0.mldv2_unsolicited_report_interval=1 "
	    "net.ipv6.conf.eth0.accept_dad=0 "
	    "net.ipv6.conf.eth0.addr_gen_mode=0 "
	    "net.ipv6.conf.eth0.disable_ipv6=0");
}

void
group_flood(struct pod *pod, unsigned count, size_t size)
{
	static const char data[4800];
	const int s = group_sender(pod, "239.255.0.1"), segment = 1200;

	setsockopt(s, SOL_UDP, UDP_SEGMENT, &segment, sizeof(segment));
	for (unsigned i = 0; i < count; i++)
		send(s, data, size, 0);
	close(s);
}

void
group_move_port(struct pod *pod, struct host *host)
{
	net_run(pod->host->ns, "ip link set p%d netns %s", pod->number,
	    net_path(host->ns));
	net_run(host->ns, "ip link set p%d master weave up", pod->number);
	pod->host = host;
}
