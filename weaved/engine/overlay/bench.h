/*
 * "weavectl bench" measures throughput, loss and round trips between two
 * running daemons, with test frames that travel like those of pods.
 *
 * A test frame goes to a MAC address that no pod has. So a peer that does not
 * know test frames treats them like any frame for an unknown pod. Numbers are
 * big-endian:
 *
 *	offset	length	field
 *	 0	 6	destination 02:57:65:61:76:65
 *	 6	 6	source 02:57:65:61:76:64
 *	12	 2	Ethernet type 88b5
 *	14	 4	"wbch"
 *	18	 1	kind
 *	19	 1	asks
 *	20	10	zeros
 *	30	 8	session
 *	38	 8	sequence
 *	46	 8	stamp
 *	54	 8	frames
 *	62	 8	bytes
 *
 * Zeros follow, up to the size to be tested. The receiver counts the data
 * frames of each session, and their bytes. If "asks" is 1 in a data frame, the
 * receiver answers with an echo of BENCH_FRAME_MIN bytes. The echo has the same
 * "sequence" and "stamp", and the two counts in "frames" and "bytes".
 */
#ifndef ENGINE_OVERLAY_BENCH_H
#define ENGINE_OVERLAY_BENCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/ctl.h"

#define BENCH_FRAME_MIN 70
#define BENCH_FRAME_MAX 9014
/* maximum number of echoes that we send per second, to all peers together */
#define BENCH_ECHOES 1000
/* We answer at most this many measurements by other peers at a time. */
#define BENCH_SESSIONS 4
/* Maximum number of frames that one bench_tick() sends. */
#define BENCH_BURST 100

enum bench_kind {
	BENCH_DATA = 1,
	BENCH_ECHO
};

struct bench_frame {
	uint8_t kind; /* enum bench_kind */
	bool asks;
	uint64_t session;
	uint64_t sequence; /* number of the frame in its session, from 0 */
	/* when the frame was sent, in microseconds of the sender's clock */
	uint64_t stamp;
	/*
	 * only in echoes: number of frames that the echoing peer has received
	 */
	uint64_t frames;
	uint64_t bytes;
};

struct bench_ops {
	/*
	 * Sends a frame to a peer of the mesh. data is valid only during
	 * the call.
	 */
	void (*send)(void *arg, uint64_t peer, const uint8_t *data, size_t len,
	    uint64_t now);
	/*
	 * Returns true if other packets wait for a socket, so that the
	 * measurement pauses.
	 */
	bool (*busy)(void *arg);
	/* Returns microseconds since any fixed time. */
	uint64_t (*clock)(void *arg);
};

struct bench;

/* Returns NULL if out of memory. */
struct bench *bench_new(const struct bench_ops *ops, void *arg);
void bench_free(struct bench *bench);

/* Returns true if the frame's destination is the MAC address of test frames. */
bool bench_is_frame(const uint8_t *data, size_t len);
/* Writes BENCH_FRAME_MIN bytes. */
void bench_encode(
    const struct bench_frame *frame, uint8_t out[BENCH_FRAME_MIN]);
/* Returns false if the frame is malformed. */
bool bench_decode(const uint8_t *data, size_t len, struct bench_frame *frame);

/*
 * Starts to measure the path to a peer for the given number of seconds. In the
 * first fifth of this time, round trips are measured without load. After that,
 * bench_tick() sends frames of len bytes (BENCH_FRAME_MIN to BENCH_FRAME_MAX)
 * as fast as the path carries them without loss or queueing, but at most mbits
 * megabits per second. Returns false if an argument is out of range or a
 * measurement is running.
 */
bool bench_start(struct bench *bench, uint64_t peer, uint64_t session,
    size_t len, uint32_t seconds, uint32_t mbits, uint64_t now);
void bench_cancel(struct bench *bench);
bool bench_running(const struct bench *bench);
/*
 * Handles a frame for which bench_is_frame() is true. "peer" is the name of the
 * peer whose host sent the frame.
 */
void bench_receive(struct bench *bench, uint64_t peer, const uint8_t *data,
    size_t len, uint64_t now);
/* Sends what is due. Returns when to call again, or UINT64_MAX for never. */
uint64_t bench_tick(struct bench *bench, uint64_t now);
/*
 * The first call after the end of a measurement returns true, and sets all of
 * *row except the nickname. Any other call returns false. row->sent counts the
 * test frames up to the last one that the peer echoed, so it is 0 if no echo
 * arrived.
 */
bool bench_result(struct bench *bench, struct ctl_bench_result *row);

#endif
