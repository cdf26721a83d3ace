/*
 * Encrypts the bodies of the messages on one TCP connection as protocol version
 * 2 (protocol-weave.md 1.3) or 3 (protocol.md 5) demands, or leaves
 * them unencrypted. In version 3, each direction has its own key, and the
 * bodies sent with one key are numbered from 0.
 */
#ifndef ENGINE_CONNECTION_RECORD_H
#define ENGINE_CONNECTION_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/engine/connection/wire.h"

/* State of a connection's encryption. All zero means no encryption. */
struct record {
	uint8_t version; /* protocol version: 2 or 3, or 0 without encryption */
	bool outbound; /* we opened the connection */
	struct record_flow {
		uint8_t key[WIRE_KEY_LEN];
		uint32_t epoch;
		/* number of the next message body in this direction */
		uint64_t counter;
	} send, receive;
};

void record_key2(
    struct record *record, bool outbound, const uint8_t key[WIRE_KEY_LEN]);
/*
 * keys[0] encrypts what the side that opened the connection sends, keys[1] what
 * the other side sends.
 */
void record_key3(
    struct record *record, bool outbound, const uint8_t keys[2][WIRE_KEY_LEN]);
/* Starts a new epoch: the next body in this direction uses the new key. */
void record_next_epoch(
    struct record_flow *flow, const uint8_t key[WIRE_KEY_LEN]);
void record_wipe(struct record *record);

/*
 * Returns the number of bytes that encryption adds to a body: 0 or
 * WIRE_TAG_LEN.
 */
size_t record_overhead(const struct record *record);
/*
 * Like wire_seal() and wire_open(). Without encryption, record_seal() and
 * record_open() copy nothing, so "text" and "box" must be the same address.
 */
void record_seal(
    struct record *record, uint8_t *box, const uint8_t *text, size_t len);
bool record_open(
    struct record *record, uint8_t *text, const uint8_t *box, size_t len);

#endif
