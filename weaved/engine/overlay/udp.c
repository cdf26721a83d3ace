/*
 * Sends and receives UDP packets with their control messages, and reads the
 * socket's error queue.
 */
#include "weaved/engine/overlay/udp.h"

#include <sys/socket.h>
#include <sys/time.h>

#include <arpa/inet.h>
#include <errno.h>
#include <linux/errqueue.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <string.h>

#include "common/sockaddr.h"
#include "weaved/engine/frame/ecn.h"

#ifndef UDP_SEGMENT
#define UDP_SEGMENT 103
#endif
#ifndef UDP_GRO
#define UDP_GRO 104
#endif

/*
 * Smallest path MTU that we accept from an ICMP error. Anybody can forge such
 * an error, so we replace smaller values by this one. Linux itself never uses a
 * smaller MTU (route.min_pmtu), but passes on to us the value in the error.
 */
#define ICMP_PATH_MIN 552
#define ICMP6_PATH_MIN 1280

/* Appends a control message to msg, whose buffer must be large enough. */
static void
control_add(
    struct msghdr *msg, int level, int type, const void *data, size_t len)
{
	struct cmsghdr hdr = {
	    .cmsg_len = CMSG_LEN(len), .cmsg_level = level, .cmsg_type = type};
	uint8_t *at = (uint8_t *)msg->msg_control + msg->msg_controllen;

	memset(at, 0, CMSG_SPACE(len));
	memcpy(at, &hdr, sizeof(hdr));
	memcpy(at + CMSG_LEN(0), data, len);
	msg->msg_controllen += CMSG_SPACE(len);
}

static void
control_source(struct msghdr *msg, struct ipaddr local)
{
	struct in_pktinfo four = {
	    .ipi_spec_dst.s_addr = htonl(ipaddr_ipv4(local))};
	struct in6_pktinfo six = {0};

	if (four.ipi_spec_dst.s_addr != 0)
		control_add(msg, IPPROTO_IP, IP_PKTINFO, &four, sizeof(four));
	else if (ipaddr_is_ipv6(local)) {
		memcpy(&six.ipi6_addr, &local, sizeof(local));
		control_add(msg, IPPROTO_IPV6, IPV6_PKTINFO, &six, sizeof(six));
	}
}

int
udp_send(int fd, const struct packet *packet, unsigned count, size_t len)
{
	union {
		struct cmsghdr hdr;
		uint8_t buf[CMSG_SPACE(sizeof(struct in6_pktinfo)) +
		    CMSG_SPACE(sizeof(uint16_t)) + 2 * CMSG_SPACE(sizeof(int))];
	} control;
	union sockaddr_ip to;
	struct iovec iov = {packet->data, len};
	struct msghdr msg = {.msg_name = &to,
	    .msg_namelen = sockaddr_put(packet->to, &to),
	    .msg_iov = &iov,
	    .msg_iovlen = 1,
	    .msg_control = &control};
	int ecn = packet->ecn, ttl = packet->ttl;

	control_source(&msg, packet->local);
	if (ecn != ECN_NONE && ipaddr_is_ipv4(packet->to.addr))
		control_add(&msg, IPPROTO_IP, IP_TOS, &ecn, sizeof(ecn));
	else if (ecn != ECN_NONE)
		control_add(&msg, IPPROTO_IPV6, IPV6_TCLASS, &ecn, sizeof(ecn));
	if (ttl != 0 && ipaddr_is_ipv4(packet->to.addr))
		control_add(&msg, IPPROTO_IP, IP_TTL, &ttl, sizeof(ttl));
	else if (ttl != 0)
		control_add(
		    &msg, IPPROTO_IPV6, IPV6_HOPLIMIT, &ttl, sizeof(ttl));
	if (count > 1)
		control_add(&msg, IPPROTO_UDP, UDP_SEGMENT,
		    &packet->lens[packet->next], sizeof(uint16_t));
	return sendmsg(fd, &msg, MSG_DONTWAIT) == -1 ? errno : 0;
}

static bool
control_is(const struct cmsghdr *c, int level, int type)
{
	return c->cmsg_level == level && c->cmsg_type == type;
}

/* Returns the value of a message that holds an int or a byte, otherwise 0. */
static int
control_int(struct cmsghdr *c)
{
	int value = 0;

	if (c->cmsg_len == CMSG_LEN(sizeof(value)))
		memcpy(&value, CMSG_DATA(c), sizeof(value));
	else if (c->cmsg_len == CMSG_LEN(1))
		value = *CMSG_DATA(c);
	return value;
}

/*
 * Sets packet->local, ->segment and ->ecn from the control messages, if
 * present.
 */
static void
control_read(struct msghdr *msg, struct packet *packet)
{
	for (struct cmsghdr *c = CMSG_FIRSTHDR(msg); c != NULL;
	    c = CMSG_NXTHDR(msg, c)) {
		struct in_pktinfo four;
		int value = control_int(c);

		if (control_is(c, IPPROTO_IP, IP_PKTINFO) &&
		    c->cmsg_len == CMSG_LEN(sizeof(four))) {
			memcpy(&four, CMSG_DATA(c), sizeof(four));
			packet->local =
			    ipaddr_from_ipv4(ntohl(four.ipi_spec_dst.s_addr));
		} else if (control_is(c, IPPROTO_IPV6, IPV6_PKTINFO) &&
		    c->cmsg_len == CMSG_LEN(sizeof(struct in6_pktinfo))) {
			memcpy(&packet->local, CMSG_DATA(c),
			    sizeof(packet->local));
		} else if (control_is(c, IPPROTO_UDP, UDP_GRO) && value > 0) {
			packet->segment = (size_t)value;
		} else if (control_is(c, IPPROTO_IP, IP_TOS) ||
		    control_is(c, IPPROTO_IPV6, IPV6_TCLASS)) {
			packet->ecn = (uint8_t)(value & ECN_MASK);
		}
	}
}

int
udp_receive(int fd, struct packet *packet, struct endpoint *from)
{
	union {
		struct cmsghdr hdr;
		uint8_t buf[160]; /* room for address, ECN field and UDP_GRO */
	} control;
	union sockaddr_ip name = {0};
	struct iovec iov;
	struct msghdr msg = {.msg_name = &name,
	    .msg_namelen = sizeof(name),
	    .msg_iov = &iov,
	    .msg_iovlen = 1,
	    .msg_control = &control,
	    .msg_controllen = sizeof(control)};
	ssize_t n;

	packet_reset(packet);
	iov = (struct iovec){packet->data, packet_tailroom(packet)};
	n = recvmsg(fd, &msg, MSG_DONTWAIT);
	if (n == -1)
		return errno == EAGAIN || errno == EINTR ? 0 : -1;
	packet->len = (size_t)n;
	control_read(&msg, packet);
	*from = sockaddr_get(&name);
	return 1;
}

uint16_t
udp_port(int fd)
{
	union sockaddr_ip name = {0};
	socklen_t len = sizeof(name);

	getsockname(fd, &name.sa, &len);
	return sockaddr_get(&name).port;
}

bool
udp_receive_error(int fd, struct udp_error *error)
{
	union {
		struct cmsghdr hdr;
		uint8_t buf[512];
	} control;
	union sockaddr_ip name = {0};
	uint8_t data[1];
	struct iovec iov = {data, sizeof(data)};
	struct msghdr msg = {.msg_name = &name,
	    .msg_namelen = sizeof(name),
	    .msg_iov = &iov,
	    .msg_iovlen = 1,
	    .msg_control = &control,
	    .msg_controllen = sizeof(control)};
	struct sock_extended_err ee;
	uint32_t least;

	if (recvmsg(fd, &msg, MSG_ERRQUEUE | MSG_DONTWAIT) == -1)
		return false;
	error->to = sockaddr_get(&name);
	error->path_mtu = 0;
	error->refused = false;
	least = ipaddr_is_ipv6(error->to.addr) ? ICMP6_PATH_MIN : ICMP_PATH_MIN;
	for (struct cmsghdr *c = CMSG_FIRSTHDR(&msg); c != NULL;
	    c = CMSG_NXTHDR(&msg, c)) {
		int error_type =
		    c->cmsg_level == IPPROTO_IP ? IP_RECVERR : IPV6_RECVERR;

		if (c->cmsg_type != error_type ||
		    c->cmsg_len < CMSG_LEN(sizeof(ee)))
			continue;
		memcpy(&ee, CMSG_DATA(c), sizeof(ee));
		error->refused = ee.ee_errno == ECONNREFUSED;
		if (ee.ee_errno == EMSGSIZE)
			error->path_mtu = ee.ee_info;
		if (ee.ee_origin != SO_EE_ORIGIN_LOCAL &&
		    error->path_mtu != 0 && error->path_mtu < least)
			error->path_mtu = least;
	}
	return true;
}
