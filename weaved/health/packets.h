/* The frames of the health check (health.c). Addresses are in host order. */
#ifndef HEALTH_PACKETS_H
#define HEALTH_PACKETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/ipnet.h"

#define HEALTH_IP_MAX 65521 /* the largest MTU of a TAP device */
#define HEALTH_FRAME_MAX (14 + HEALTH_IP_MAX)

struct health_end {
	uint64_t mac;
	uint32_t addr;
	uint16_t port; /* for a ping, its identifier */
};

struct health_packet {
	uint8_t protocol; /* IPPROTO_, or 0 for ARP */
	uint8_t kind; /* ARP's operation, ICMP's type or TCP's flags */
	struct health_end from, to;
	uint32_t seq; /* TCP: sequence number to send, or the received ACK */
	size_t size; /* UDP: pad the IP packet to this many bytes */
	struct ipnet ipv6[2]; /* TCP: source and destination, if set */
};

/* Returns the frame's length. The payload of UDP begins with a DNS query. */
size_t health_encode(
    const struct health_packet *packet, uint8_t frame[HEALTH_FRAME_MAX]);
/* Returns false for a frame that cannot be an answer. */
bool health_decode(
    const uint8_t *frame, size_t len, struct health_packet *packet);

#endif
