/*
 * A TCP super-frame in pieces (protocol.md 22). The sender cuts only the
 * payload, into pieces that fill its datagrams. A head with the frame's headers
 * goes before the first piece, and again after the last one, so that the loss
 * of one datagram never costs the whole frame:
 *
 *   head:   u16 segment size  u16 payload length  headers up to those of TCP
 *
 * The receiver joins consecutive pieces into a run, and delivers each run as a
 * super-frame of its own. It never waits for a missing piece.
 */
#ifndef ENGINE_FRAME_PIECES_H
#define ENGINE_FRAME_PIECES_H

#include "weaved/engine/frame/counters.h"
#include "weaved/engine/frame/frame.h"
#include "weaved/engine/frame/packet.h"
#include "weaved/engine/frame/segment.h"

#define PIECE_HEAD 0xffff /* the offset of a head */
/*
 * How many frames or runs without a head a receiver remembers, and how many of
 * them for one sender. Each may hold one packet buffer.
 */
#define PIECES_RUNS 32
#define PIECES_RUNS_PER_SENDER 8

struct piece {
	uint32_t frame; /* number of the super-frame, counted by its sender */
	uint16_t offset; /* in the frame's payload, or PIECE_HEAD */
	uint8_t ecn; /* of the datagram */
	const uint8_t *data;
	size_t len;
};

struct reassembly;

struct reassembly_conf {
	struct packet_pool *pool;
	struct overlay_counters *counters;
	/*
	 * Takes a run as a decoded super-frame, without its peers. It lies in a
	 * packet of the pool, which must be held to keep it after the call.
	 */
	void (*deliver)(
	    void *arg, uint32_t sender, struct frame *frame, uint64_t now);
	void *arg;
};

/* Returns true if this super-frame may travel in pieces. */
bool pieces_possible(const struct segments *segments);
size_t pieces_head_len(const struct segments *segments);
void pieces_write_head(const struct segments *segments, uint8_t *out);

/* Returns NULL if out of memory. */
struct reassembly *reassembly_new(const struct reassembly_conf *conf);
/* Drops all runs. reassembly may be NULL. */
void reassembly_free(struct reassembly *reassembly);
/* Copies a piece or a head, which may be malformed. */
void reassembly_put(struct reassembly *reassembly, uint32_t sender,
    const struct piece *piece, uint64_t now);
/* Returns true if reassembly_flush() has something to deliver. */
bool reassembly_pending(const struct reassembly *reassembly);
/*
 * Deliver the runs whose heads are known: those of one sender, which must
 * precede its next frame, or all.
 */
void reassembly_flush_sender(
    struct reassembly *reassembly, uint32_t sender, uint64_t now);
void reassembly_flush(struct reassembly *reassembly, uint64_t now);

#endif
