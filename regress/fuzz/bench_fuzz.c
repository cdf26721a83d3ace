/*
 * Test frames that a peer sends while we run a benchmark with it. The input is
 * a list of frames, each with a length and that many bytes.
 */
#include <stdint.h>
#include <stdlib.h>

#include "weaved/engine/overlay/bench.h"

#define PEER 7

static void fuzz_send(void *, uint64_t, const uint8_t *, size_t, uint64_t);
static bool fuzz_busy(void *);
static uint64_t fuzz_clock(void *);

static const struct bench_ops ops = {fuzz_send, fuzz_busy, fuzz_clock};

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static void
fuzz_send(
    void *arg, uint64_t peer, const uint8_t *data, size_t len, uint64_t now)
{
	struct bench_frame frame;

	if (peer != PEER || !bench_decode(data, len, &frame))
		abort();
}

static bool
fuzz_busy(void *arg)
{
	return false;
}

static uint64_t
fuzz_clock(void *arg)
{
	return *(const uint64_t *)arg * 1000;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	uint64_t now = 1000;
	struct bench *bench = bench_new(&ops, &now);
	struct ctl_bench_result row;
	size_t part;

	if (bench == NULL)
		return 0;
	bench_start(bench, PEER, 0, 100, 1, 1, now);
	while (len > 0) {
		part = *data++;
		len--;
		if (part > len)
			part = len;
		bench_receive(bench, PEER, data, part, now);
		data += part;
		len -= part;
		bench_tick(bench, now += 20);
	}
	bench_tick(bench, now + 2000);
	if (bench_result(bench, &row) && row.received > row.sent)
		abort();
	bench_free(bench);
	return 0;
}
