#include <sys/ioctl.h>
#include <sys/socket.h>

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/kube/probe.h"
#include "regress/lib/traffic/traffic.h"

#define TOKEN_LEN 16
#define PORT_FIRST 10000

static uint32_t add_words(uint32_t, const void *, size_t);
static void put16(uint8_t *, uint32_t);
static size_t write_transport(uint8_t *, const struct probe *, const char *);
static size_t write_packet(uint8_t *, const struct probe *, const char *);

struct tap
tap_open(struct net *net, int ns, const char *link)
{
	struct tap tap = {traffic_socket(net, ns, AF_PACKET, SOCK_RAW, 0)};
	struct sockaddr_ll at = {AF_PACKET, htons(ETH_P_ALL)};
	struct ifreq request = {0};

	strlcpy(request.ifr_name, link, sizeof(request.ifr_name));
	ATF_REQUIRE(ioctl(tap.s, SIOCGIFINDEX, &request) == 0);
	at.sll_ifindex = request.ifr_ifindex;
	ATF_REQUIRE(ioctl(tap.s, SIOCGIFHWADDR, &request) == 0);
	memcpy(tap.mac, request.ifr_hwaddr.sa_data, sizeof(tap.mac));
	ATF_REQUIRE(bind(tap.s, (struct sockaddr *)&at, sizeof(at)) == 0);
	return tap;
}

struct ipaddr
probe_address(const char *text)
{
	struct ipaddr addr = ipaddr_from_ipv4(0);

	ATF_REQUIRE(inet_pton(AF_INET, text, addr.bytes + 12) == 1 ||
	    inet_pton(AF_INET6, text, addr.bytes) == 1);
	return addr;
}

/* The sum of the Internet's checksums. "len" must be even. */
static uint32_t
add_words(uint32_t sum, const void *data, size_t len)
{
	const uint8_t *bytes = data;

	for (size_t i = 0; i < len; i += 2)
		sum += (uint32_t)(bytes[i] << 8 | bytes[i + 1]);
	return sum % 0xffff;
}

static void
put16(uint8_t *at, uint32_t value)
{
	at[0] = (uint8_t)(value >> 8);
	at[1] = (uint8_t)value;
}

/* UDP's token follows the bytes in which DHCP has its client's MAC address. */
static size_t
write_transport(uint8_t *out, const struct probe *probe, const char *token)
{
	static uint16_t used;
	const bool udp = probe->protocol == IPPROTO_UDP;
	const bool tcp = probe->protocol == IPPROTO_TCP;
	const size_t len = (udp ? 42 : tcp ? 20 : 0) + TOKEN_LEN;
	uint32_t sum = probe->protocol + (uint32_t)len;

	memcpy(out + len - TOKEN_LEN, token, TOKEN_LEN);
	if (!udp && !tcp)
		return len;
	put16(out,
	    probe->source_port != 0 ? probe->source_port
				    : PORT_FIRST + used++ % 50000u);
	put16(out + 2, probe->port);
	if (udp) {
		put16(out + 4, (uint32_t)len);
		memcpy(out + 36, probe->from->mac, sizeof(probe->from->mac));
	} else
		put16(out + 12, 0x5002); /* SYN */
	/* The 0xffff in a mapped IPv4 address does not change the sum. */
	sum = add_words(sum, &probe->source, sizeof(probe->source));
	sum = add_words(sum, &probe->destination, sizeof(probe->destination));
	put16(out + (udp ? 6 : 16), ~add_words(sum, out, len));
	return len;
}

/* "out" points to the frame's type. */
static size_t
write_packet(uint8_t *out, const struct probe *probe, const char *token)
{
	const bool ipv6 = ipaddr_is_ipv6(probe->destination);
	const size_t head = ipv6 ? 40 : 20;
	uint8_t *ip = out + 2;
	const size_t len = write_transport(ip + head, probe, token);

	put16(out,
	    probe->ether_type != 0 ? probe->ether_type
		: ipv6             ? ETH_P_IPV6
				   : ETH_P_IP);
	if (ipv6) {
		ip[0] = 0x60;
		put16(ip + 4, (uint32_t)len);
		ip[6] = probe->protocol;
		ip[7] = 64;
		memcpy(ip + 8, &probe->source, 16);
		memcpy(ip + 24, &probe->destination, 16);
	} else {
		ip[0] = 0x45;
		put16(ip + 2, (uint32_t)(head + len));
		ip[8] = 64;
		ip[9] = probe->protocol;
		memcpy(ip + 12, probe->source.bytes + 12, 4);
		memcpy(ip + 16, probe->destination.bytes + 12, 4);
		put16(ip + 10, ~add_words(0, ip, head));
	}
	return 2 + head + len;
}

bool
probe_reaches(const struct probe *probe, const struct tap *taps, size_t ntaps)
{
	static unsigned serial;
	uint8_t frame[256] = {0}, got[2048];
	char token[TOKEN_LEN + 1];
	size_t len = 12;
	bool arrived = false;
	ssize_t n;

	let_packets_pass();
	for (size_t i = 0; i < ntaps; i++)
		while (recv(taps[i].s, got, sizeof(got), MSG_DONTWAIT) > 0)
			;
	snprintf(token, sizeof(token), "probe %010u", serial++);
	memcpy(frame, probe->to_mac, 6);
	memcpy(frame + 6, probe->from->mac, 6);
	if (probe->tag != NULL) {
		memcpy(frame + len, probe->tag, 4);
		len += 4;
	}
	len += write_packet(frame + len, probe, token);
	ATF_REQUIRE(send(probe->from->s, frame, len, 0) > 0);
	let_packets_pass();
	for (size_t i = 0; i < ntaps; i++)
		while (
		    (n = recv(taps[i].s, got, sizeof(got), MSG_DONTWAIT)) > 0)
			arrived |=
			    memmem(got, (size_t)n, token, TOKEN_LEN) != NULL;
	return arrived;
}

bool
probe_passes(const struct probe *probe, const struct tap *at)
{
	return probe_reaches(probe, at, 1);
}
