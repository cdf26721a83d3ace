/* What the tests of a daemon and the state of its host share. */
#ifndef NET_PODS_HOST_FIXTURE_H
#define NET_PODS_HOST_FIXTURE_H

#include <sys/mount.h>
#include <sys/socket.h>

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <sched.h>
#include <seccomp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"

#define PREFIX "2001:db8:bad:"

struct advertisement {
	struct nd_router_advert header;
	struct nd_opt_prefix_info prefix;
};

static void enable_ipv6(int);
static bool advertise(struct pod *);
static bool is_moved(int, const char *);

/*
 * Lets the pod send a router advertisement, with a default route and a prefix,
 * to all IPv6 hosts on its network. Returns false if the pod has no IPv6
 * address yet.
 */
static bool
advertise(struct pod *pod)
{
	struct sockaddr_in6 to = {.sin6_family = AF_INET6};
	struct advertisement message = {0};
	int s, hops = 255;
	bool sent;

	message.header.nd_ra_type = ND_ROUTER_ADVERT;
	message.header.nd_ra_router_lifetime = htons(1800);
	message.prefix.nd_opt_pi_type = ND_OPT_PREFIX_INFORMATION;
	message.prefix.nd_opt_pi_len = 4;
	message.prefix.nd_opt_pi_prefix_len = 64;
	message.prefix.nd_opt_pi_flags_reserved =
	    ND_OPT_PI_FLAG_ONLINK | ND_OPT_PI_FLAG_AUTO;
	message.prefix.nd_opt_pi_valid_time = htonl(3600);
	message.prefix.nd_opt_pi_preferred_time = htonl(3600);
	inet_pton(AF_INET6, PREFIX ":", &message.prefix.nd_opt_pi_prefix);
	inet_pton(AF_INET6, "ff02::1", &to.sin6_addr);
	s = traffic_socket(
	    pod->net, pod->ns, AF_INET6, SOCK_RAW, IPPROTO_ICMPV6);
	net_enter(pod->ns);
	to.sin6_scope_id = if_nametoindex("eth0");
	net_leave(pod->net);
	ATF_REQUIRE(setsockopt(s, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops,
			sizeof(hops)) == 0);
	sent = sendto(s, &message, sizeof(message), 0, (struct sockaddr *)&to,
		   sizeof(to)) == sizeof(message);
	close(s);
	return sent;
}

static bool
is_moved(int ns, const char *link)
{
	return net_try(ns,
		   "ip -6 route show | grep -q '^default.*dev %s' && "
		   "ip -6 address show dev %s | grep -q " PREFIX,
		   link, link) == 0;
}

/* Namespaces of tests start without IPv6. */
static void
enable_ipv6(int ns)
{
	net_run(ns,
	    "for i in all default; do "
	    "echo 0 >/proc/sys/net/ipv6/conf/$i/disable_ipv6; done");
}

#endif
