/*
 * Recognises ARP requests, and tells a first request from a repeated one. The
 * first can go to the owner of the address alone. A repeated one must go to all
 * hosts, because the address may be in use elsewhere.
 */
#ifndef ENGINE_FRAME_ARP_H
#define ENGINE_FRAME_ARP_H

#include <stdbool.h>
#include <stdint.h>

#include "weaved/engine/frame/frame.h"

/* An equal request within this time is a repetition, ms. Linux waits 1 s. */
#define ARP_REPEAT 5000
#define ARP_BITS 12 /* 2^ARP_BITS requests are remembered */
#define ARP_LEN 42 /* length of a frame with an ARP message */
/* Offsets of the IPv4 addresses in an ARP message. */
#define ARP_SENDER_IP 14
#define ARP_TARGET_IP 24

struct arp_request {
	uint32_t sender;
	uint32_t target;
};

struct arp_history {
	struct arp_entry {
		struct arp_request request;
		uint64_t until; /* ms */
	} entries[1 << ARP_BITS];
};

/*
 * Returns true if the frame is a broadcast that asks for the address of another
 * pod. Returns false for announcements and probes (RFC 5227), because all pods
 * must see them.
 */
bool arp_decode_request(const struct frame *frame, struct arp_request *request);
/*
 * Remembers the request. Returns false if the request is a repetition, or if
 * its slot in the table is taken.
 */
bool arp_history_add(
    struct arp_history *history, struct arp_request request, uint64_t now);
/*
 * Returns the address that the sender of an ARP message uses or, for a probe,
 * would like to use. Returns 0 for other frames.
 */
uint32_t arp_claimed(const struct frame *frame);
/*
 * Makes a broadcast that asks for the address without changing any ARP cache.
 */
void arp_encode_probe(uint8_t data[ARP_LEN], uint64_t mac, uint32_t addr);
/*
 * Makes a gratuitous ARP request that says that "owner" has the address. The
 * frame is from "mac", so that no bridge learns the owner at the wrong port.
 */
void arp_encode_announcement(
    uint8_t data[ARP_LEN], uint64_t mac, uint32_t addr, uint64_t owner);

#endif
