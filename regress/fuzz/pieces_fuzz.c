/*
 * Pieces and heads of several senders. Each step is a piece: a byte each for
 * its sender, its frame and its ECN field, its offset, and its data. Whatever is
 * delivered must be a well-formed TCP super-frame.
 */
#include "regress/fuzz/steps.h"
#include "weaved/engine/frame/csum_partial.h"
#include "weaved/engine/frame/ecn.h"
#include "weaved/engine/frame/pieces.h"

#define POOL_PACKETS 24 /* fewer than the runs can take */
#define AT_OFFSET 3
#define AT_DATA 5

enum {
	PUT,
	FLUSH,
	KINDS
};

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static struct reassembly *reassembly;

static void
on_deliver(void *arg, uint32_t sender, struct frame *frame, uint64_t now)
{
	static uint8_t segment[PACKET_DATA_MAX];
	struct segments segments;

	require(segment_init_tcp(
	    &segments, frame->data, frame->len, frame->segments->size));
	require(frame->len > segments.inet.payload &&
	    csum_partial_is(frame->data, frame->len, &segments.inet));
	for (size_t i = 0; i < segment_count(frame->segments); i++)
		segment_write(frame->segments, i, segment);
}

static void
take_step(const struct step *step)
{
	const uint8_t *data = step->data;

	if (step->kind == FLUSH) {
		reassembly_flush(reassembly, 0);
		require(!reassembly_pending(reassembly));
	} else if (step->len >= AT_DATA) {
		reassembly_put(reassembly, data[0],
		    &(struct piece){data[1], be16dec(data + AT_OFFSET),
			data[2] & ECN_MASK, data + AT_DATA,
			step->len - AT_DATA},
		    0);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static struct overlay_counters counters;
	static struct packet_pool *pool;

	if (pool == NULL)
		pool = packet_pool_new(POOL_PACKETS);
	reassembly = reassembly_new(
	    &(struct reassembly_conf){pool, &counters, on_deliver});
	require(pool != NULL && reassembly != NULL);
	steps_run(data, len, KINDS, take_step);
	reassembly_free(reassembly);
	require(packet_pool_left(pool) == POOL_PACKETS);
	return 0;
}
