#include <sys/socket.h>

#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/traffic/private.h"
#include "regress/lib/traffic/traffic.h"

#define MARK "private!"
#define FIRST_PORT 7800

struct head {
	char mark[sizeof(MARK) - 1];
	uint32_t flow, number;
};

struct host *
private_host(struct net *net, struct host *parent)
{
	struct host *host = net_host(net);

	host_option(host, "trusted-subnets", "10.77.0.0/24");
	host_option(host, "fast-path", "no");
	host_option(host, "discovery", "no");
	if (parent != NULL)
		host_peer(host, parent->address);
	return host;
}

void
private_neighbour(struct pod *pod, const char *address, const struct pod *owner)
{
	net_run(pod->ns,
	    "ip neigh replace %s dev eth0 lladdr 0a:58:0a:20:00:%02x", address,
	    owner->mac[5]);
}

static int
roomy_socket(struct net *net, int ns, int domain, int type, int protocol)
{
	int s = traffic_socket(net, ns, domain, type, protocol);
	int size = 64 << 20;

	setsockopt(s, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size));
	return s;
}

struct private_flow
private_open(struct pod *from, int to, const char *address)
{
	static uint32_t count;
	const struct addrinfo numeric = {.ai_flags = AI_NUMERICHOST};
	struct private_flow flow = {count++, .size = 100};
	struct addrinfo *at;
	char port[8];

	ATF_REQUIRE(flow.number < PRIVATE_FLOWS);
	snprintf(port, sizeof(port), "%u", FIRST_PORT + flow.number);
	ATF_REQUIRE_EQ(0, getaddrinfo(address, port, &numeric, &at));
	flow.in = roomy_socket(from->net, to, at->ai_family, SOCK_DGRAM, 0);
	flow.out =
	    traffic_socket(from->net, from->ns, at->ai_family, SOCK_DGRAM, 0);
	ATF_REQUIRE_EQ(0, bind(flow.in, at->ai_addr, at->ai_addrlen));
	ATF_REQUIRE_EQ(0, connect(flow.out, at->ai_addr, at->ai_addrlen));
	freeaddrinfo(at);
	return flow;
}

void
private_send(struct private_flow *flow, uint32_t count)
{
	static uint8_t data[UINT16_MAX];
	struct head head = {.flow = flow->number};

	memcpy(head.mark, MARK, sizeof(head.mark));
	while (count-- > 0) {
		head.number = flow->sent++;
		memcpy(data, &head, sizeof(head));
		send(flow->out, data, flow->size, 0);
	}
}

uint32_t
private_receive(struct private_flow *flow)
{
	struct head head;
	ssize_t len;

	while ((len = recv(flow->in, &head, sizeof(head),
		    MSG_DONTWAIT | MSG_TRUNC)) > 0) {
		ATF_REQUIRE_EQ(flow->size, (size_t)len);
		flow->received++;
		if (head.number < flow->next)
			flow->late++;
		else
			flow->next = head.number + 1;
	}
	return flow->received;
}

void
private_require(struct private_flow *flow, uint32_t count)
{
	private_send(flow, count);
	printf("flow %u awaits %u datagrams\n", flow->number, flow->sent);
	NET_WAIT(private_receive(flow) >= flow->sent);
	ATF_CHECK_EQ(0, flow->late);
}

int
private_spy(struct host *host)
{
	return roomy_socket(
	    host->net, host->ns, AF_PACKET, SOCK_RAW, htons(ETH_P_ALL));
}

uint32_t
private_seen(int spy)
{
	static uint8_t packet[2 * UINT16_MAX];
	struct tpacket_stats stats;
	socklen_t size = sizeof(stats);
	uint32_t flows = 0;
	struct head head;
	ssize_t len;

	while ((len = recv(spy, packet, UINT16_MAX, MSG_DONTWAIT)) > 0) {
		const uint8_t *at = packet, *end = packet + len;

		while ((at = memmem(at, (size_t)(end - at), MARK,
			    sizeof(head.mark))) != NULL) {
			memcpy(&head, at++, sizeof(head));
			flows |= 1u << head.flow % PRIVATE_FLOWS;
		}
	}
	ATF_REQUIRE(
	    getsockopt(spy, SOL_PACKET, PACKET_STATISTICS, &stats, &size) == 0);
	ATF_REQUIRE_MSG(stats.tp_drops == 0, "the spy has missed packets");
	return flows;
}
