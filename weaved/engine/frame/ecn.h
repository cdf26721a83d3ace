/* Explicit congestion notification through the overlay (RFC 6040). */
#ifndef ENGINE_FRAME_ECN_H
#define ENGINE_FRAME_ECN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Values of the ECN field of IP. */
#define ECN_NONE 0 /* the transport does not understand marks */
#define ECN_ECT1 1
#define ECN_ECT0 2
#define ECN_CE 3 /* congestion experienced */
#define ECN_MASK 3

/* Returns the field of the frame's IP packet, or ECN_NONE if it has none. */
uint8_t ecn_get(const uint8_t *data, size_t len);
/*
 * Copies the ECN field of the outer packet to the frame. Returns false if the
 * frame must be dropped, because the mark is ECN_CE and the frame is not
 * ECN-capable.
 */
bool ecn_decapsulate(uint8_t *data, size_t len, uint8_t outer);

#endif
