/*
 * A Service leads to a program on the pod's own host. If that listens on all
 * addresses, the kernel answers from the bridge's address, which the pod has
 * not asked. That is the same with CNI's plugin "bridge", and the remedy of
 * troubleshooting.md works for both.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <poll.h>
#include <unistd.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define SERVICE "10.96.0.9"
#define PLUGINS "/usr/lib/cni"

static void
await(int fd)
{
	ATF_REQUIRE(poll(&(struct pollfd){fd, POLLIN}, 1, 60000) == 1);
}

/* Returns true if the answer seems to come from the Service. */
static bool
is_answered(struct host *host, int pod, const char *listen)
{
	static uint16_t port = 5000;
	struct sockaddr_in at = {AF_INET, htons(++port), {inet_addr(listen)}};
	int server =
	    traffic_socket(host->net, host->ns, AF_INET, SOCK_DGRAM, 0);
	int client = traffic_socket(host->net, pod, AF_INET, SOCK_DGRAM, 0);
	socklen_t len = sizeof(at);
	char byte;

	ATF_REQUIRE(bind(server, (void *)&at, len) == 0);
	at.sin_addr.s_addr = inet_addr(SERVICE);
	ATF_REQUIRE(sendto(client, "?", 1, 0, (void *)&at, len) == 1);
	await(server);
	ATF_REQUIRE(recvfrom(server, &byte, 1, 0, (void *)&at, &len) == 1);
	ATF_REQUIRE(sendto(server, "!", 1, 0, (void *)&at, len) == 1);
	await(client);
	ATF_REQUIRE(recvfrom(client, &byte, 1, 0, (void *)&at, &len) == 1);
	close(server);
	close(client);
	return at.sin_addr.s_addr == inet_addr(SERVICE);
}

TEST(udp_service_on_host_acts_as_with_plain_bridge)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	int pods[2];

	host_option(host, "expose", "10.32.9.1/16");
	host_start(host);
	pods[0] = net_pod(host, 1376)->ns;
	net_run(pods[0], "ip route add default via 10.32.9.1");
	pods[1] = net_namespace(net);
	net_run(host->ns,
	    "echo '{\"cniVersion\": \"1.0.0\", \"name\": \"other\", \"type\": \"bridge\", "
	    "\"isDefaultGateway\": true, \"ipam\": {\"type\": \"static\", \"addresses\": "
	    "[{\"address\": \"10.88.0.2/24\", \"gateway\": \"10.88.0.1\"}]}}' | "
	    "CNI_COMMAND=ADD CNI_CONTAINERID=c CNI_IFNAME=eth0 CNI_NETNS=%s "
	    "CNI_PATH=" PLUGINS " " PLUGINS "/bridge",
	    net_path(pods[1]));
	net_run(host->ns,
	    "nft 'table ip proxy { chain c { type nat hook prerouting priority dstnat; "
	    "ip daddr " SERVICE " dnat to %s; }; }'",
	    host->address);
	for (size_t i = 0; i < 2; i++) {
		ATF_CHECK(!is_answered(host, pods[i], "0.0.0.0"));
		ATF_CHECK(is_answered(host, pods[i], host->address));
	}
}
