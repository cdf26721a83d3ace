/* Parses and builds ARP messages, and remembers recent requests; see arp.h. */
#include "weaved/engine/frame/arp.h"

#include <string.h>

#include "common/addr.h"
#include "weaved/engine/frame/inet.h"

#define SENDER 28 /* offsets of the IP addresses in the frame */
#define TARGET 38
#define AT_TYPE 12 /* offset of the Ethernet type */
#define OPERATION_LEN 2
#define GOLDEN_RATIO UINT64_C(0x9e3779b97f4a7c15) /* for Fibonacci hashing */

/* Ethernet type, kinds and lengths of the addresses, operation "request" */
static const uint8_t request_head[] = {8, 6, 0, 1, 8, 0, 6, 4, 0, 1};

bool
arp_decode_request(const struct frame *frame, struct arp_request *request)
{
	static const uint8_t all[] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};

	if (frame->len < ARP_LEN ||
	    memcmp(frame->data, all, sizeof(all)) != 0 ||
	    memcmp(frame->data + AT_TYPE, request_head, sizeof(request_head)) !=
		0)
		return false;
	request->sender = be32dec(frame->data + SENDER);
	request->target = be32dec(frame->data + TARGET);
	return request->sender != 0 && request->sender != request->target;
}

bool
arp_history_add(
    struct arp_history *history, struct arp_request request, uint64_t now)
{
	uint64_t both = (uint64_t)request.sender << 32 | request.target;
	struct arp_entry *entry =
	    &history->entries[(both * GOLDEN_RATIO) >> (64 - ARP_BITS)];
	bool first = now >= entry->until;

	/* Take a free slot, or extend the time of a repeated request. */
	if (first || memcmp(&entry->request, &request, sizeof(request)) == 0)
		*entry = (struct arp_entry){request, now + ARP_REPEAT};
	return first;
}

uint32_t
arp_claimed(const struct frame *frame)
{
	uint32_t sender;

	if (frame->len < ARP_LEN ||
	    memcmp(frame->data + AT_TYPE, request_head,
		sizeof(request_head) - OPERATION_LEN) != 0)
		return 0;
	sender = be32dec(frame->data + SENDER);
	return sender != 0 ? sender : be32dec(frame->data + TARGET);
}

void
arp_encode_probe(uint8_t data[ARP_LEN], uint64_t mac, uint32_t addr)
{
	memset(data, 0, ARP_LEN);
	memset(data, 0xff, FRAME_MAC);
	peer_id_put(mac, data + FRAME_MAC);
	memcpy(data + AT_TYPE, request_head, sizeof(request_head));
	peer_id_put(mac, data + AT_TYPE + sizeof(request_head));
	be32enc(data + TARGET, addr);
}

void
arp_encode_announcement(
    uint8_t data[ARP_LEN], uint64_t mac, uint32_t addr, uint64_t owner)
{
	arp_encode_probe(data, mac, addr);
	peer_id_put(owner, data + SENDER - FRAME_MAC);
	be32enc(data + SENDER, addr);
}
