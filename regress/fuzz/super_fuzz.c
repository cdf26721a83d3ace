/*
 * Super-frames between two sleeve connections. The first byte of the input has
 * flags for the connections. A list of frames follows, each with its length and
 * its virtio header in front. All frames are sent in one turn. If they fit the
 * path, the other side must get exactly the frames that segment_write() makes.
 */
#include <linux/virtio_net.h>
#include <sodium.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/engine/cipher/aegis.h"
#include "weaved/engine/frame/csum_partial.h"
#include "weaved/engine/frame/segment.h"
#include "weaved/engine/sleeve/sleeve.h"

#define OURS UINT64_C(0x0a0000000001)
#define PEER UINT64_C(0x0a0000000002)
#define POOL_PACKETS 16
#define FRAMES_MAX 64
#define FRAME_MAX 65600
#define PATH_MTU 1500
#define MTU (PATH_MTU - 86)

/* Flags in the first byte of the input. */
#define AEGIS 0x01
#define PARTIAL 0x02
#define FRAGMENTS 0x04 /* the path carries IP fragments */

/* Which frames there were, in any order. */
struct frames {
	size_t count;
	uint64_t sum;
};

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static struct packet_pool *pool;
static struct overlay_counters counters;
static struct sleeve *ours, *peer;
static struct frames wanted, got;
static bool fits; /* all frames fit the path and have honest headers */
static uint8_t buffer[FRAME_MAX];

static void
frames_add(struct frames *frames, const uint8_t *data, size_t len)
{
	static const uint8_t key[crypto_shorthash_KEYBYTES];
	uint64_t hash;

	crypto_shorthash((uint8_t *)&hash, data, len, key);
	frames->count++;
	frames->sum += hash;
}

/* Takes the datagrams to the peer, each in a buffer of its own. */
static void
on_send(void *arg, bool df, struct packet *packet, struct sleeve_result *result,
    uint64_t now)
{
	struct sleeve_datagram datagrams[PACKET_DATAGRAMS];
	struct sleeve_opening opening;
	uint8_t *copies[PACKET_DATAGRAMS];
	const uint8_t *p = packet->data;
	uint64_t peer_id;

	for (unsigned i = 0; i < packet->count; p += packet->lens[i++]) {
		copies[i] = malloc(packet->lens[i]);
		if (copies[i] == NULL)
			abort();
		memcpy(copies[i], p, packet->lens[i]);
		datagrams[i] = (struct sleeve_datagram){
		    .data = copies[i], .len = packet->lens[i]};
		if (!sleeve_datagram_pull_name(&datagrams[i], &peer_id) ||
		    peer_id != OURS)
			abort();
	}
	sleeve_choose_keys(peer, datagrams, packet->count, &opening);
	sleeve_cipher_open(&opening, datagrams, packet->count);
	sleeve_receive(peer, datagrams, packet->count, &opening, now);
	for (unsigned i = 0; i < packet->count; i++)
		free(copies[i]);
	packet_put(pool, packet);
}

static void
on_frame(void *arg, struct frame *frame, uint64_t now)
{
	memcpy(buffer, frame->data, frame->len);
	if (frame->partial)
		csum_partial_complete(buffer, frame->len);
	frames_add(&got, buffer, frame->len);
}

static void
on_answer(void *arg, struct frame *frame, uint64_t now)
{
	if (fits)
		abort();
}

static const struct sleeve_ops ops = {
    .send = on_send, .frame = on_frame, .answer = on_answer};

static struct sleeve *
connect_sleeve(uint64_t from, uint64_t to, uint8_t flags)
{
	static const uint32_t pod_mtu = MTU;
	const struct sleeve_conf conf = {.ours = from,
	    .peer = to,
	    .outbound = from == OURS,
	    .has_key = true,
	    .version = 3,
	    .aegis = (flags & AEGIS) != 0 && aegis_name(0) != NULL,
	    .partial = (flags & PARTIAL) != 0,
	    .pod_mtu = &pod_mtu,
	    .remote = {IPADDR4(1), 1}};
	struct sleeve *sleeve = sleeve_new(&conf, &ops, NULL, &pool, &counters);

	if (sleeve == NULL)
		abort();
	sleeve_confirm(sleeve, 0);
	sleeve_path_mtu(sleeve, PATH_MTU, 0);
	if ((flags & FRAGMENTS) != 0)
		sleeve_control(sleeve, SLEEVE_FRAGMENTED, NULL, 0, 0);
	return sleeve;
}

/*
 * Returns true if the IP header agrees with the virtio header. A pod that lies
 * about this gets other frames, but only its own.
 */
static bool
is_honest(const struct segments *segments)
{
	const uint8_t *ip = segments->data + segments->inet.ip;

	if (segments->inet.ipv6)
		return ip[6] == segments->inet.protocol;
	return ip[9] == segments->inet.protocol &&
	    (be16dec(ip + 6) & 0x3fff) == 0;
}

static void
want(const struct frame *frame)
{
	const struct segments *segments = frame->segments;

	if (segments == NULL) {
		fits = fits && frame->len <= MTU + FRAME_ETHERNET;
		frames_add(&wanted, frame->data, frame->len);
		return;
	}
	fits = fits && is_honest(segments) &&
	    segment_len(segments, 0) <= MTU + FRAME_ETHERNET;
	for (size_t i = 0; i < segment_count(segments); i++) {
		segment_write(segments, i, buffer);
		frames_add(&wanted, buffer, segment_len(segments, i));
	}
}

static void
send_frame(uint8_t *data, size_t len, const struct virtio_net_hdr *header)
{
	struct frame frame = {
	    .data = data, .len = len, .first = OURS, .last = PEER};
	struct segments segments;

	if (segment_wanted(header)) {
		if (!segment_init(&segments, data, len, header))
			return;
		frame.segments = &segments;
	} else if (!segment_complete_csum(data, len, header)) {
		return;
	}
	frame_decode(&frame);
	if (frame.class == FRAME_BAD || frame.class == FRAME_SPECIAL)
		return;
	want(&frame);
	sleeve_send(ours, &frame, 0);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	uint8_t *frames[FRAMES_MAX];
	struct virtio_net_hdr header;
	size_t count = 0, part;

	if (pool == NULL) {
		log_set_level(LOGLEVEL_ERROR);
		if (sodium_init() == -1 ||
		    (pool = packet_pool_new(POOL_PACKETS)) == NULL)
			abort();
		if (aegis_name(0) != NULL)
			aegis_use(aegis_name(0));
	}
	if (len == 0)
		return 0;
	ours = connect_sleeve(OURS, PEER, data[0]);
	peer = connect_sleeve(PEER, OURS, data[0]);
	wanted = got = (struct frames){0};
	fits = true;
	data++;
	len--;
	while (len >= 2 + sizeof(header) && count < FRAMES_MAX) {
		part = (size_t)data[0] << 8 | data[1];
		memcpy(&header, data + 2, sizeof(header));
		data += 2 + sizeof(header);
		len -= 2 + sizeof(header);
		if (part > len)
			part = len;
		frames[count] = malloc(part + 1);
		if (frames[count] == NULL)
			abort();
		memcpy(frames[count], data, part);
		send_frame(frames[count++], part, &header);
		data += part;
		len -= part;
	}
	sleeve_flush(ours, 0);
	while (count != 0)
		free(frames[--count]);
	if (fits && (wanted.count != got.count || wanted.sum != got.sum))
		abort();
	sleeve_free(ours);
	sleeve_free(peer);
	if (packet_pool_left(pool) != POOL_PACKETS)
		abort();
	return 0;
}
