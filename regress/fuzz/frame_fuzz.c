/* Frames from a pod: decoding, ICMP "too big" answers, fragments, ARP, ECN. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/engine/frame/ecn.h"
#include "weaved/engine/frame/frame.h"
#include "weaved/engine/frame/ping.h"
#include "weaved/engine/frame/ipv6.h"
#include "weaved/engine/frame/arp.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static void
mark(const struct frame *frame)
{
	uint8_t *copy = malloc(frame->len);

	if (copy == NULL)
		return;
	memcpy(copy, frame->data, frame->len);
	if (ecn_decapsulate(copy, frame->len, ECN_CE) !=
	    (ecn_get(copy, frame->len) == ECN_CE))
		abort();
	free(copy);
}

static void
cut_ipv6(const struct frame *frame, uint32_t mtu)
{
	uint8_t answer[IPV6_TOO_BIG_MAX], *out = malloc(FRAME_ETHERNET + mtu);
	size_t offset = 0, before = 0, len;
	uint64_t ratelimit = 0;

	if (ipv6_make_too_big(frame, mtu, 2, &ratelimit, 0, answer) >
	    sizeof(answer))
		abort();
	if (out == NULL)
		return;
	while ((len = ipv6_fragment(frame, mtu, 1, &offset, out)) != 0) {
		if (len > FRAME_ETHERNET + mtu || offset <= before)
			abort();
		before = offset;
	}
	if (offset > frame->len ||
	    (offset > 0) != ipv6_can_fragment(frame, mtu))
		abort();
	free(out);
}

/* The first two bytes of the input are the MTU. */
int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	uint8_t answer[FRAME_TOO_BIG_MAX], *out;
	struct frame frame = {0};
	size_t offset = 0, part, payload = 0;
	uint32_t mtu;

	if (len < 2)
		return 0;
	mtu = (uint32_t)data[0] << 8 | data[1];
	if (mtu < FRAME_FRAGMENT_MIN)
		mtu = FRAME_FRAGMENT_MIN;
	frame.data = data + 2;
	frame.len = len - 2;
	frame_decode(&frame);
	if (ping_is_request(&frame))
		ping_answer(&frame, (uint8_t[PING_MAX]){0});
	arp_decode_request(&frame, &(struct arp_request){0});
	mark(&frame);
	cut_ipv6(&frame, mtu);
	if (frame.class != FRAME_IPV4)
		return 0;
	if (frame_answerable(&frame) &&
	    frame_make_too_big(&frame, mtu, answer) > sizeof(answer))
		abort();
	out = malloc(FRAME_ETHERNET + mtu);
	if (out == NULL)
		return 0;
	while ((part = frame_fragment(&frame, mtu, &offset, out)) != 0) {
		if (part > FRAME_ETHERNET + mtu || offset <= payload)
			abort();
		payload = offset;
	}
	if (payload > frame.len)
		abort();
	free(out);
	return 0;
}
