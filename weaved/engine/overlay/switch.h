/*
 * Finds the overlays that both ends of a connection support. Encodes and
 * decodes the control messages of overlays, which contain the overlay's number
 * (protocol-weave.md 3.1 to 3.3). The encoder never writes what section 13
 * of that document forbids.
 */
#ifndef ENGINE_OVERLAY_SWITCH_H
#define ENGINE_OVERLAY_SWITCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Outer tag of messages that contain an overlay's number. */
#define SWITCH_TAG 7
/*
 * Messages with an outer tag from 1 to SWITCH_COMPAT_LAST are always for the
 * overlay called sleeve (sleeve.h), and do not contain an overlay's number.
 */
#define SWITCH_COMPAT_LAST 3
#define SWITCH_BODY_MAX 64 /* longest message body that we send, bytes */

/*
 * The overlays, in the order in which all hosts list them
 * (protocol-weave.md 3.1).
 */
enum overlay_kind {
	OVERLAY_FASTDP,
	OVERLAY_SLEEVE,
	OVERLAY_KINDS
};

struct overlay_switch {
	/*
	 * the peer sent no list of overlays, so use only sleeve, without
	 * overlay numbers
	 */
	bool compat;
	size_t count;
	/*
	 * Overlays that both ends support. An overlay's number in messages is
	 * its index in this array.
	 */
	enum overlay_kind kinds[OVERLAY_KINDS];
};

/* A control message of one overlay. body points into the caller's buffer. */
struct overlay_message {
	enum overlay_kind kind;
	uint8_t tag;
	const uint8_t *body;
	size_t len;
};

/*
 * Finds the overlays that a peer and we have in common. "ours" is the list that
 * we sent, "theirs" the peer's list, or NULL if it sent none. Returns false if
 * "sleeve" is not one of the common overlays.
 */
bool switch_init(
    struct overlay_switch *sw, const char *ours, const char *theirs);
/* Returns true if both ends support this overlay. */
bool switch_has(const struct overlay_switch *sw, enum overlay_kind kind);
/*
 * Decodes a received control message. Returns false if it is too short, or has
 * an unknown tag or the number of an unknown overlay.
 */
bool switch_decode(const struct overlay_switch *sw, uint8_t outer,
    const uint8_t *payload, size_t len, struct overlay_message *message);
/*
 * Encodes a message into an outer tag and a payload of *len bytes, at most
 * SWITCH_BODY_MAX + 2. Returns false if the peer does not support message->kind
 * or the body is too long.
 */
bool switch_encode(const struct overlay_switch *sw,
    const struct overlay_message *message, uint8_t *outer,
    uint8_t payload[SWITCH_BODY_MAX + 2], size_t *len);

#endif
