/*
 * The dns process gets queries by UDP and TCP, and the answers of the other
 * processes and of an upstream server, in any order (steps.h). An outsider
 * must get no answer, and afterwards the host must still get one.
 */
#include <arpa/inet.h>
#include <net/if.h>

#include "regress/fuzz/child.h"
#include "weaved/dns/message.h"

#define LOOPBACK 0x7f000001
#define OUTSIDER 0xc0000207
#define FLAG_RESPONSE 0x80 /* in the third byte of a message */

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);
ssize_t __real_recvmsg(int, struct msghdr *, int);

enum kind {
	SENDER,
	DATAGRAM,
	CONNECT,
	STREAM,
	NAME_ROW,
	LOOKUP_END,
	NETWORKS,
	UPSTREAM,
	WAIT,
	KINDS
};

static const struct sender {
	uint32_t addr;
	const char *link;
} senders[] = {{LOOPBACK, "lo"}, {0xac110002, "docker0"}, {0x0a200002, "weave"},
    {OUTSIDER, "eth0"}};

static const struct sender *sender;
static struct played control, netcfg;
/* our ends of the child's sockets */
static int udp, listener, stream = -1, upstream = -1;
static bool vouched; /* netcfg may have called the outsider a container */
static unsigned answers;

static void
describe_link(struct cmsghdr *cmsg)
{
	*cmsg = (struct cmsghdr){.cmsg_type = IP_PKTINFO};
	memset(CMSG_DATA(cmsg), 0, sizeof(struct in_pktinfo));
	((struct in_pktinfo *)CMSG_DATA(cmsg))->ipi_ifindex = 1;
}

ssize_t
__wrap_recvmsg(int fd, struct msghdr *msg, int flags)
{
	struct sockaddr_in *from = msg->msg_name;

	if (from == NULL)
		return __real_recvmsg(fd, msg, flags);
	from->sin_addr.s_addr = htonl(sender->addr);
	describe_link(msg->msg_control);
	return read(fd, msg->msg_iov->iov_base, msg->msg_iov->iov_len);
}

int
__wrap_accept4(int fd, struct sockaddr_in *from, socklen_t *len, int flags)
{
	char byte;

	require(read(fd, &byte, 1) == 1);
	from->sin_addr.s_addr = htonl(sender->addr);
	close(stream);
	return socket_for_child(SOCK_STREAM, &stream);
}

int
__wrap_getsockopt(int fd, int level, int name, void *data, socklen_t *len)
{
	describe_link(data);
	return 0;
}

int
__wrap_ioctl(int fd, unsigned long request, struct ifreq *link)
{
	strlcpy(link->ifr_name, sender->link, sizeof(link->ifr_name));
	return 0;
}

int
__wrap_socket(int family, int type, int protocol)
{
	close(upstream);
	return socket_for_child(type, &upstream);
}

int
__wrap_connect(int fd, const struct sockaddr *to, socklen_t len)
{
	return 0;
}

ssize_t
__wrap_sendto(int fd, const uint8_t *answer, size_t len, int flags,
    const struct sockaddr_in *to, socklen_t to_len)
{
	require(len >= DNS_HEADER_LEN && (answer[2] & FLAG_RESPONSE) != 0);
	require(vouched || to->sin_addr.s_addr != htonl(OUTSIDER));
	answers++;
	return (ssize_t)len;
}

static void
put(int fd, const void *data, size_t len)
{
	send(fd, data, len, 0);
	settle();
}

/* The answer is the relayed query, in which the step's data flip bits. */
static void
answer_upstream(const struct step *step)
{
	uint8_t answer[2048] = {0};
	const uint8_t *flips = step->data;
	const size_t nflips = MIN(step->len, sizeof(answer));
	const ssize_t len = read(upstream, answer, sizeof(answer));

	if (len <= 0)
		return;
	for (size_t i = 0; i < nflips; i++)
		answer[i] ^= flips[i];
	put(upstream, answer, MAX((size_t)len, nflips));
}

static void
take(const struct step *step)
{
	struct imsg_dns_networks networks;
	struct ctl_name name;

	switch (step->kind) {
	case SENDER:
		sender = &senders[step->len %
		    (sizeof(senders) / sizeof(senders[0]))];
		break;
	case DATAGRAM:
		put(udp, step->data, step->len);
		break;
	case CONNECT:
		put(listener, "", 1);
		break;
	case STREAM:
		put(stream, step->data, step->len);
		break;
	case NAME_ROW:
		step_fill(step, &name, sizeof(name));
		control_row(&control, CTL_NAME, &name, sizeof(name));
		break;
	case LOOKUP_END:
		control_end(&control, step->len > 0);
		break;
	case NETWORKS:
		step_fill(step, &networks, sizeof(networks));
		vouched |= networks.n > 0;
		if (played_is_asked(&netcfg))
			play(&netcfg, IMSG_DNS_NETWORKS, &networks,
			    sizeof(networks));
		break;
	case UPSTREAM:
		answer_upstream(step);
		break;
	default:
		pass_time();
	}
}

static void
start(void)
{
	child.conf.set.docker = true;
	child.conf.set.dns_upstream =
	    (struct endpoint){ipaddr_from_ipv4(0xc0000235), 53};
	start_child(dns_main);
	give(IMSG_DNS_UDP, NULL, socket_for_child(SOCK_DGRAM, &udp));
	give(IMSG_DNS_TCP, NULL, socket_for_child(SOCK_STREAM, &listener));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char localhost[] =
	    "\0\1\1\0\0\1\0\0\0\0\0\0\11localhost\0\0\1\0\1";

	if (child.base == NULL)
		start();
	control_connect(&control);
	give(IMSG_PIPE, &(struct imsg_pipe){PROC_NETCFG}, played_open(&netcfg));
	sender = &senders[0];
	vouched = false;
	steps_run(data, size, KINDS, take);
	close(stream);
	stream = -1;
	/* A query times out in its lookup, upstream, and on its connection. */
	for (int i = 0; i < 3; i++)
		pass_time();
	sender = &senders[0];
	answers = 0;
	put(udp, localhost, sizeof(localhost) - 1);
	require(answers == 1);
	return 0;
}
