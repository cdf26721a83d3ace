/* Recognises and answers ICMP echo requests to the daemon; see ping.h. */
#include <sys/endian.h>

#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <string.h>

#include "common/ctl.h"
#include "weaved/engine/frame/inet.h"
#include "weaved/engine/frame/ping.h"

/*
 * Returns true for an echo request, or a request to CTL_PING_PORT. A reply
 * never matches, so two daemons cannot answer each other for ever.
 */
static bool
is_request(uint8_t protocol, const uint8_t *head, uint8_t icmp, uint8_t echo)
{
	if (protocol == IPPROTO_TCP || protocol == IPPROTO_UDP)
		return be16dec(head + 2) == CTL_PING_PORT &&
		    be16dec(head) != CTL_PING_PORT;
	return protocol == icmp && head[0] == echo;
}

bool
ping_is_request(const struct frame *frame)
{
	const uint8_t *ip = frame->data + FRAME_ETHERNET;
	size_t header =
	    frame->class == FRAME_IPV4 ? frame->ip_header : INET_IPV6;

	if (frame->len < FRAME_ETHERNET + header + ICMP_MINLEN ||
	    frame->len > PING_MAX || frame->segments != NULL ||
	    (frame->data[FRAME_MAC] & 1) != 0)
		return false;
	if (frame->class == FRAME_IPV4)
		return is_request(
			   ip[9], ip + header, IPPROTO_ICMP, ICMP_ECHO) &&
		    (be16dec(ip + 6) & ~IP_DF) == 0 && frame_answerable(frame);
	return be16dec(ip - 2) == ETHERTYPE_IPV6 &&
	    is_request(
		ip[6], ip + header, IPPROTO_ICMPV6, ICMP6_ECHO_REQUEST) &&
	    ip[8] != 0xff && ip[24] != 0xff;
}

static void
swap_pair(uint8_t *out, const uint8_t *in, size_t at, size_t len)
{
	memcpy(out + at, in + at + len, len);
	memcpy(out + at + len, in + at, len);
}

/*
 * Swapping addresses and ports does not change a checksum. The new ICMP type
 * needs an incremental update (RFC 1624).
 */
void
ping_answer(const struct frame *frame, uint8_t out[PING_MAX])
{
	bool four = frame->class == FRAME_IPV4;
	uint8_t *head =
	    out + FRAME_ETHERNET + (four ? frame->ip_header : INET_IPV6);
	uint8_t protocol = frame->data[FRAME_ETHERNET + (four ? 9 : 6)];
	uint32_t sum;

	memcpy(out, frame->data, frame->len);
	swap_pair(out, frame->data, 0, FRAME_MAC);
	swap_pair(
	    out, frame->data, FRAME_ETHERNET + (four ? 12 : 8), four ? 4 : 16);
	if (protocol == IPPROTO_TCP || protocol == IPPROTO_UDP) {
		swap_pair(out, frame->data, (size_t)(head - out), 2);
		return;
	}
	sum = (be16dec(head + 2) ^ 0xffffu) + (be16dec(head) ^ 0xffffu);
	head[0] = four ? ICMP_ECHOREPLY : ICMP6_ECHO_REPLY;
	sum += be16dec(head);
	sum = (sum & 0xffff) + (sum >> 16);
	be16enc(head + 2, (uint16_t)~(sum + (sum >> 16)));
	if (four)
		frame_clear_df(out, be16dec(head + 6));
}
