/*
 * Sleeve datagrams (protocol-weave.md 7.1), with lengths in bytes:
 *
 *   plain:     name(6)  frames
 *   encrypted: name(6)  seqdf(8)  tag(16)  sealed frames
 *   frame:     first peer(6)  last peer(6)  u16 length  Ethernet frame
 *
 * "name" is the name of the peer that sends the datagram. "seqdf" is a sequence
 * number with the DF flag in bit 63. The frame enters the mesh at the first
 * peer and leaves it at the last peer.
 *
 * A struct packet collects several datagrams before it is sent. Each datagram
 * begins with room for its header, which is written last.
 */
#ifndef ENGINE_SLEEVE_SLEEVE_PACKET_H
#define ENGINE_SLEEVE_SLEEVE_PACKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/engine/cipher/cipher.h"
#include "weaved/engine/frame/packet.h"

#define SLEEVE_PLAIN_HEADER 6
#define SLEEVE_SEALED_HEADER 30
#define SLEEVE_FRAME_HEADER 14
/* bit of the field seqdf that is set for packets with DF */
#define SLEEVE_DF (UINT64_C(1) << 63)

struct sleeve_frame {
	uint64_t first;
	uint64_t last;
	const uint8_t *data; /* points into the datagram */
	size_t len;
};

/* A received datagram. data points into the caller's buffer. */
struct sleeve_datagram {
	uint8_t *data;
	size_t len;
	struct endpoint from;
	struct ipaddr to; /* our address at which it arrived */
	uint8_t ecn;
	/* "len" before sleeve_datagram_pull_name(), which sets it */
	size_t size;
	/* The fields below are set by sleeve_datagrams_open(). */
	uint64_t seqdf;
	bool ok;
};

/*
 * Appends a frame header and room for len bytes. Returns where to write them,
 * or NULL if there is no room.
 */
uint8_t *sleeve_packet_add(
    struct packet *packet, uint64_t first, uint64_t last, size_t len);
/*
 * Begins a new datagram in the packet, and reserves the space for its header.
 * Returns false if the packet is full.
 */
bool sleeve_packet_begin(struct packet *packet, bool sealed);

/*
 * Makes sleeve_packet_seal() read the last "len" bytes of the frame that was
 * added last from "payload", so that the caller need not copy them. "payload"
 * must not change until then.
 */
void sleeve_packet_defer(
    struct packet *packet, const uint8_t *payload, size_t len);

/*
 * Write the headers of all datagrams in the packet. sleeve_packet_seal() also
 * encrypts their frames in place. The first datagram gets the sequence number
 * seqdf (which includes SLEEVE_DF), and the others get the numbers after it.
 */
void sleeve_packet_plain(struct packet *packet, uint64_t peer_id);
void sleeve_packet_seal(struct packet *packet, uint64_t peer_id,
    const struct cipher_key *key, uint64_t seqdf);

/*
 * Removes the sender's name from the front. Returns false if the datagram is
 * too short.
 */
bool sleeve_datagram_pull_name(
    struct sleeve_datagram *datagram, uint64_t *peer_id);
/*
 * Decrypts at most PACKET_DATAGRAMS datagrams in place. Before that,
 * sleeve_datagram_pull_name() must have removed the sender's name from each of
 * them. key is the sender's key. Sets the field "ok" of each datagram: to false
 * if the datagram is too short, was tampered with or is encrypted with another
 * key, otherwise to true.
 */
void sleeve_datagrams_open(const struct cipher_key *key,
    struct sleeve_datagram *datagrams, size_t count);
/*
 * Removes the next frame from the datagram. Returns 1 if *frame was filled, 0
 * at the end, and -1 if the rest is malformed.
 */
int sleeve_datagram_next(
    struct sleeve_datagram *datagram, struct sleeve_frame *frame);

#endif
