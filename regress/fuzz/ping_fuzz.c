/*
 * Pings and their answers on an established connection. The input is a list of
 * steps of STEP bytes:
 *
 *	flags[1]  bit 0: the message is carried; 1: we send a frame; 2: we test
 *	          the path; 3: the UID is wrong; 4: the path moves
 *	pause[1]  so many times 20 ms pass before the message
 *	the message from its kind up to the UID; its time counts back from now
 */
#include <sys/endian.h>

#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/engine/sleeve/sleeve.h"

#define OURS 2
#define PEER 1
#define UID UINT64_C(0x1122334455667788)
#define FIELDS 12 /* bytes of a message before its UID */
#define STEP (2 + FIELDS)
#define MESSAGE (FRAME_ETHERNET + FIELDS + 8)

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static const struct endpoint remote = {IPADDR4(0x0a000001), 6783};
static struct overlay_counters counters;
static struct packet_pool *pool;
static size_t sent;

static void
on_fallback(void *arg, struct packet *packet, uint64_t now)
{
	sent += packet->len;
	packet_put(pool, packet);
}

static void
on_send(void *arg, bool df, struct packet *packet, struct sleeve_result *result,
    uint64_t now)
{
	if (!endpoint_equal(packet->to, remote))
		abort();
	on_fallback(arg, packet, now);
}

static void
on_control(
    void *arg, uint8_t tag, const uint8_t *body, size_t len, uint64_t now)
{
}

static void
on_established(void *arg, uint64_t now)
{
}

static void
on_cause(void *arg, enum cause cause, uint64_t now)
{
}

static bool
on_silent(void *arg, uint64_t *reached, uint64_t now)
{
	*reached = now / 3000;
	return now / 1000 % 2 != 0;
}

static uint64_t
on_clock(void *arg, uint64_t now)
{
	return now * 1000;
}

static const struct sleeve_ops ops = {.send = on_send,
    .send_fallback = on_fallback,
    .control = on_control,
    .established = on_established,
    .suspect = on_cause,
    .silent = on_silent,
    .failed = on_cause,
    .clock = on_clock};

static void
receive(struct sleeve *sleeve, const uint8_t *step, uint64_t now)
{
	uint8_t bytes[SLEEVE_FRAME_HEADER + MESSAGE] = {[13] = MESSAGE};
	uint8_t *fields = bytes + SLEEVE_FRAME_HEADER + FRAME_ETHERNET;
	struct sleeve_datagram datagram = {bytes, sizeof(bytes), remote};
	struct sleeve_opening opening;

	peer_id_put(PEER, bytes);
	peer_id_put(OURS, bytes + PEER_ID_LEN);
	memcpy(fields, step + 2, FIELDS);
	be32enc(fields + 4, (uint32_t)now * 1000 - be32dec(fields + 4));
	be64enc(fields + FIELDS, UID + (step[0] & 8));
	sent = 0;
	if (step[0] & 1)
		sleeve_receive_fallback(sleeve, &datagram, now);
	else
		sleeve_receive(sleeve, &datagram, 1, &opening, now);
	/* The answer to a ping is no larger than the ping. */
	if (step[2] == 1 && sent > SLEEVE_PLAIN_HEADER + sizeof(bytes))
		abort();
}

static void
check(const struct sleeve *sleeve, uint64_t now)
{
	struct estimates paths;

	sleeve_estimates(sleeve, &paths, now);
	if (estimate_loss(&paths.direct) > 1000 ||
	    estimate_loss(&paths.fallback) > 1000 ||
	    paths.direct.smoothed > 61000000 ||
	    estimate_floor(&paths.direct) < paths.direct.lowest ||
	    sleeve_mtu(sleeve) < 490 || sleeve_mtu(sleeve) > 1438)
		abort();
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static const uint8_t large[1000] = {2};
	static const uint32_t pod_mtu = 1376;
	const struct sleeve_conf conf = {OURS, PEER, UID, .ports = 2,
	    .pod_mtu = &pod_mtu, .pings = true, .local = IPADDR4(0x0a000002),
	    .remote = remote};
	struct frame frame = {
	    .data = large, .len = sizeof(large), .first = OURS, .last = PEER};
	struct sleeve *sleeve;
	uint64_t now = 1000;

	log_set_level(LOGLEVEL_ERROR);
	if ((pool == NULL && (pool = packet_pool_new(4)) == NULL) ||
	    (sleeve = sleeve_new(&conf, &ops, NULL, &pool, &counters)) == NULL)
		abort();
	frame_decode(&frame);
	sleeve_confirm(sleeve, now);
	sleeve_control(sleeve, SLEEVE_ESTABLISHED, NULL, 0, now);
	for (; len >= STEP; data += STEP, len -= STEP) {
		now += data[1] * UINT64_C(20);
		if (data[0] & 16)
			sleeve_use_path(sleeve, conf.local, remote, now);
		sleeve_path_mtu(sleeve, 1500, now);
		if (data[0] & 2) {
			sleeve_port_use(sleeve, 1);
			sleeve_send(sleeve, &frame, now);
			sleeve_ping_fallback(sleeve, now);
		}
		if (data[0] & 4)
			sleeve_test(sleeve, now);
		sleeve_flush(sleeve, now);
		receive(sleeve, data, now);
		sleeve_keep(sleeve, now);
		if (sleeve_tick(sleeve, now) <= now)
			abort();
		check(sleeve, now);
	}
	sleeve_free(sleeve);
	if (packet_pool_left(pool) != 4)
		abort();
	return 0;
}
