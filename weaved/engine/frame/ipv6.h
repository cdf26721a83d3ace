/*
 * Handles IPv6 packets that exceed the path MTU: the error "packet too big"
 * (RFC 4443) and fragments (RFC 8200, 4.5). All functions take any frame.
 */
#ifndef ENGINE_FRAME_IPV6_H
#define ENGINE_FRAME_IPV6_H

#include "weaved/engine/frame/frame.h"

#define IPV6_MTU_MIN 1280 /* every link carries this many bytes (RFC 8200, 5) */
#define IPV6_TOO_BIG_MAX (FRAME_ETHERNET + IPV6_MTU_MIN)
#define IPV6_ERROR_PAUSE 10 /* pause between two errors, ms */
#define IPV6_ERROR_BURST 50 /* errors that need no pause */

bool ipv6_is_multicast(const struct frame *frame);
/* Writes the link-local address of a MAC (RFC 4291, appendix A). */
void ipv6_put_link_local(uint8_t *out, const uint8_t *mac);

/*
 * Writes a frame with the error "packet too big", and returns its length. The
 * error comes from the frame's receiver or, for a multicast, from the bridge of
 * the peer "name". Returns 0 if the MTU is below IPV6_MTU_MIN, if RFC 4443, 2.4
 * forbids an answer, or if the rate limit *ratelimit (common/ratelimit.h) is
 * used up.
 */
size_t ipv6_make_too_big(const struct frame *frame, uint32_t mtu,
    uint64_t peer_id, uint64_t *ratelimit, uint64_t now,
    uint8_t out[IPV6_TOO_BIG_MAX]);

/*
 * Only a packet's source should fragment it. But IPv6 lets no source go below
 * IPV6_MTU_MIN, and the receiver cannot tell who has made the fragments.
 *
 * ipv6_fragment() works like frame_fragment(). "id" identifies the packet,
 * unless it is a fragment already. It returns 0 if ipv6_can_fragment() is
 * false.
 */
bool ipv6_can_fragment(const struct frame *frame, uint32_t mtu);
size_t ipv6_fragment(const struct frame *frame, uint32_t mtu, uint32_t id,
    size_t *offset, uint8_t *out);

#endif
