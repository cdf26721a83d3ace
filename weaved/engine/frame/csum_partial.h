/*
 * Partial TCP checksums (protocol.md 5). If both peers have agreed on
 * HELLO_PARTIAL, the sender does not compute the checksums of the TCP frames
 * into which it cuts a super-frame, because the tag of the encrypted packet
 * protects these frames, too. The checksum field then contains only the sum of
 * the pseudo header. Linux leaves frames in the same state to network devices,
 * so the receiver's kernel knows how to complete them.
 *
 * Nothing else marks such a frame. So a complete checksum that happens to equal
 * the sum of the pseudo header is taken for a partial one. The kernel then
 * computes the checksum again, and gets the same result.
 */
#ifndef ENGINE_FRAME_CSUM_PARTIAL_H
#define ENGINE_FRAME_CSUM_PARTIAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/engine/frame/inet.h"

/*
 * Returns true if a frame with these headers may have a partial checksum: it
 * must be TCP, without VLAN tags, IP options or extension headers.
 */
bool csum_partial_possible(const struct inet *inet);
/*
 * Returns true if the frame has a partial checksum. "len" is the length of the
 * whole frame. inet_find_payload() must have found its headers.
 */
bool csum_partial_is(const uint8_t *data, size_t len, const struct inet *inet);
/*
 * Writes the sum of the pseudo header into the checksum field, also for UDP.
 * Needs only the headers, but "len" is again the length of the whole frame.
 */
void csum_partial_put(uint8_t *data, size_t len, const struct inet *inet);
/* Completes the checksum if it is partial. */
void csum_partial_complete(uint8_t *data, size_t len);

#endif
