/* The sockets and ICMP requests that all of doctor's probes use. */
#include <sys/socket.h>

#include <netinet/in.h>
#include <netinet/ip_icmp.h>
#include <string.h>
#include <unistd.h>

#include "common/net/in_cksum.h"
#include "common/net/probe_ttl.h"
#include "common/sockaddr.h"
#include "weavectl/doctor/doctor.h"

void
doctor_put_icmp(uint8_t *packet, uint8_t type, uint16_t id, uint16_t seq)
{
	struct icmp icmp = {.icmp_type = type};

	icmp.icmp_id = htons(id);
	icmp.icmp_seq = htons(seq);
	icmp.icmp_cksum = in_cksum(0, &icmp, ICMP_MINLEN);
	memcpy(packet, &icmp, ICMP_MINLEN);
}

int
doctor_socket(struct ipaddr from, struct ipaddr to, int type, int protocol)
{
	const int ttl = PROBE_TTL;
	union sockaddr_ip source;
	socklen_t len = sockaddr_put((struct endpoint){from}, &source);
	int fd = socket(ipaddr_is_ipv4(to) ? AF_INET : AF_INET6,
	    type | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);

	if (ipaddr_is_ipv4(to))
		setsockopt(fd, IPPROTO_IP, IP_TTL, &ttl, sizeof(ttl));
	else
		setsockopt(
		    fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, &ttl, sizeof(ttl));
	if (fd == -1 || !ipaddr_is_set(from) || bind(fd, &source.sa, len) == 0)
		return fd;
	close(fd);
	return -1;
}

uint32_t
doctor_path_mtu(struct endpoint at)
{
	union sockaddr_ip to;
	socklen_t to_len = sockaddr_put(at, &to);
	int fd = socket(to.sa.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0), mtu = 0;
	socklen_t len = sizeof(mtu);
	bool ipv6 = to.sa.sa_family == AF_INET6;

	if (fd == -1 || connect(fd, &to.sa, to_len) == -1 ||
	    getsockopt(fd, ipv6 ? IPPROTO_IPV6 : IPPROTO_IP,
		ipv6 ? IPV6_MTU : IP_MTU, &mtu, &len) == -1)
		mtu = 0;
	if (fd != -1)
		close(fd);
	return (uint32_t)mtu;
}
