/*
 * Recognises and answers echo requests, and TCP or UDP to CTL_PING_PORT; see
 * ping.h. The answer is the request with its addresses swapped. "head" points
 * to the header of ICMP, TCP or UDP.
 */
#include <sys/endian.h>

#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <string.h>

#include "common/ctl.h"
#include "weaved/engine/frame/inet.h"
#include "weaved/engine/frame/ping.h"

#define PORT_LEN 2 /* TCP and UDP begin with the source and destination ports */
#define AT_ICMP_CHECKSUM 2
#define AT_ICMP_SEQUENCE 6
#define MAC_GROUP 0x01 /* in the first byte of a multicast MAC */
#define IPV6_GROUP 0xff /* first byte of a multicast address */

/*
 * Returns true for an echo request, or a request to CTL_PING_PORT. A reply
 * never matches, so two daemons cannot answer each other for ever.
 */
static bool
is_request(uint8_t protocol, const uint8_t *head, uint8_t icmp, uint8_t echo)
{
	if (protocol == IPPROTO_TCP || protocol == IPPROTO_UDP)
		return be16dec(head + PORT_LEN) == CTL_PING_PORT &&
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
	    (frame->data[FRAME_MAC] & MAC_GROUP) != 0)
		return false;
	if (frame->class == FRAME_IPV4) {
		const bool is_fragment =
		    (be16dec(ip + INET_IPV4_FLAGS) & ~IP_DF) != 0;

		return is_request(ip[INET_IPV4_PROTOCOL], ip + header,
			   IPPROTO_ICMP, ICMP_ECHO) &&
		    !is_fragment && frame_answerable(frame);
	}
	if (be16dec(ip - ETHER_TYPE_LEN) != ETHERTYPE_IPV6)
		return false;
	return is_request(ip[INET_IPV6_NEXT], ip + header, IPPROTO_ICMPV6,
		   ICMP6_ECHO_REQUEST) &&
	    ip[INET_IPV6_SOURCE] != IPV6_GROUP &&
	    ip[INET_IPV6_DEST] != IPV6_GROUP;
}

/* Copies the two adjacent fields of len bytes at "at", in reverse order. */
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
	bool is_ipv4 = frame->class == FRAME_IPV4;
	uint8_t *head =
	    out + FRAME_ETHERNET + (is_ipv4 ? frame->ip_header : INET_IPV6);
	uint8_t protocol = frame->data[FRAME_ETHERNET +
	    (is_ipv4 ? INET_IPV4_PROTOCOL : INET_IPV6_NEXT)];
	uint32_t sum;

	memcpy(out, frame->data, frame->len);
	swap_pair(out, frame->data, 0, FRAME_MAC);
	if (is_ipv4)
		swap_pair(out, frame->data, FRAME_ETHERNET + INET_IPV4_SOURCE,
		    sizeof(struct in_addr));
	else
		swap_pair(out, frame->data, FRAME_ETHERNET + INET_IPV6_SOURCE,
		    sizeof(struct in6_addr));
	if (protocol == IPPROTO_TCP || protocol == IPPROTO_UDP) {
		swap_pair(out, frame->data, (size_t)(head - out), PORT_LEN);
		return;
	}
	sum = (be16dec(head + AT_ICMP_CHECKSUM) ^ 0xffffu) +
	    (be16dec(head) ^ 0xffffu);
	head[0] = is_ipv4 ? ICMP_ECHOREPLY : ICMP6_ECHO_REPLY;
	sum += be16dec(head);
	sum = (sum & 0xffff) + (sum >> 16);
	be16enc(head + AT_ICMP_CHECKSUM, (uint16_t)~(sum + (sum >> 16)));
	/* Let the answer be fragmented, with the sequence number as its id. */
	if (is_ipv4)
		frame_clear_df(out, be16dec(head + AT_ICMP_SEQUENCE));
}
