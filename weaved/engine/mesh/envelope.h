/*
 * Gossip messages, which are the messages with tag 4, 5 or 6. Each contains a
 * channel, a source and data; those with tag 5 (unicasts) also contain a
 * destination (protocol-weave.md 4.1).
 */
#ifndef ENGINE_MESH_ENVELOPE_H
#define ENGINE_MESH_ENVELOPE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/engine/gob/gob.h"

/* maximum size of a channel's name with NUL, bytes */
#define ENVELOPE_CHANNEL_SIZE 64

struct envelope {
	/* WIRE_GOSSIP, WIRE_GOSSIP_UNICAST or WIRE_GOSSIP_BROADCAST */
	uint8_t tag;
	/*
	 * the message has an impossible peer or channel name, so do not use it
	 */
	bool invalid;
	char channel[ENVELOPE_CHANNEL_SIZE];
	uint64_t source;
	uint64_t destination; /* peer that a unicast is for, otherwise 0 */
	const uint8_t *data; /* payload; points into the parsed message */
	size_t len;
};

/*
 * Parses a message that starts with its tag. Returns false if the message is
 * malformed; the caller must then end the connection. Does not parse the data
 * of a unicast, and leaves the field "data" NULL: the neighbour may only have
 * passed the unicast on, and must not lose its connection if the data is
 * malformed.
 */
bool envelope_parse(const uint8_t *message, size_t len, struct envelope *env);
/*
 * Parses a unicast again, this time including its data. Call this after
 * envelope_parse() if the unicast is for us.
 */
bool envelope_parse_data(
    const uint8_t *message, size_t len, struct envelope *env);
/*
 * Writes the message, which begins with its tag, to enc. The caller must free
 * enc. Returns false if there is no memory or the message is longer than
 * WIRE_BODY_MAX - WIRE_TAG_LEN.
 */
bool envelope_encode(struct gob_encoder *enc, const struct envelope *env);

#endif
