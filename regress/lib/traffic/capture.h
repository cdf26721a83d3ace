/*
 * Records the packets that arrive for a host's weaved, and sends them again,
 * unchanged or modified. Does both at the bridge port that leads to the host.
 */
#ifndef LIB_TRAFFIC_CAPTURE_H
#define LIB_TRAFFIC_CAPTURE_H

#include <stddef.h>
#include <stdint.h>

#include "regress/lib/hosts/net.h"

#define RECORD_PACKETS_MAX 4096
#define RECORD_HEADERS 42 /* length of the Ethernet, IPv4 and UDP headers */

struct record_packet {
	size_t len;
	uint8_t *bytes; /* starting with the Ethernet header */
};

struct record {
	struct host *host;
	int s;
	size_t count;
	struct record_packet packets[RECORD_PACKETS_MAX];
};

/* Starts to record UDP packets to the mesh port. */
struct record *record_new(struct host *host);
/*
 * Stores the packets that have arrived, and returns how many are stored now.
 * Sets their UDP checksum fields to 0, which means "no checksum", because the
 * kernel does not compute UDP checksums on virtual links.
 */
size_t record_collect(struct record *record);
/* Sends a packet to the host, through the bridge port that leads to it. */
void record_send(struct record *record, const uint8_t *bytes, size_t len);
/* Forgets the stored packets. */
void record_clear(struct record *record);
void record_free(struct record *record);

#endif
