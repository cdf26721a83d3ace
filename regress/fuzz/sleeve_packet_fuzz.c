/*
 * Datagrams for a sleeve connection. The first byte of the input has two flags.
 * If bit 0 is set, the connection is encrypted. Bit 1 then says what happens to
 * the rest of the input. If bit 1 is 0, the test encrypts the rest as the peer
 * would, so that it gets past the decryption. If bit 1 is 1, the test sends the
 * rest unchanged, to test the decryption itself.
 */
#include <sodium.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/engine/sleeve/sleeve.h"

#define OURS UINT64_C(0x0a0000000002)
#define PEER UINT64_C(0x0a0000000001)

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static struct packet_pool *pool;
static struct overlay_counters counters;

static void
on_send(void *arg, bool df, struct packet *packet, struct sleeve_result *result,
    uint64_t now)
{
	packet_put(pool, packet);
}

static void
on_control(
    void *arg, uint8_t tag, const uint8_t *body, size_t len, uint64_t now)
{
	if (len > 2)
		abort();
}

static void
on_established(void *arg, uint64_t now)
{
}

static void
on_failed(void *arg, enum cause cause, uint64_t now)
{
}

static bool
on_silent(void *arg, uint64_t *reached, uint64_t now)
{
	return false;
}

/*
 * Sends the frame back to the peer. If the frame is too big, this also tests
 * the code that cuts it into fragments or answers it with an ICMP error.
 */
static void
on_frame(void *arg, struct frame *frame, uint64_t now)
{
	sleeve_send(*(struct sleeve **)arg, frame, now);
}

static void
on_checked(void *arg, struct ipaddr to, struct endpoint from, uint8_t number,
    uint64_t now)
{
}

static const struct sleeve_ops ops = {
    .checked = on_checked,
    .send = on_send,
    .control = on_control,
    .established = on_established,
    .suspect = on_failed,
    .silent = on_silent,
    .failed = on_failed,
    .frame = on_frame,
    .answer = on_frame,
};

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static const uint32_t pod_mtu = 1376;
	struct sleeve_conf conf = {.ours = OURS,
	    .peer = PEER,
	    .uid = UINT64_C(0x1122334455667788),
	    .pod_mtu = &pod_mtu,
	    .remote = {IPADDR4(0x7f000001), 6783}};
	struct sleeve_datagram datagram = {.from = {IPADDR4(0x7f000001), 6784}};
	struct sleeve_opening opening;
	struct cipher_key key;
	struct sleeve *sleeve;
	struct packet *packet;
	uint64_t peer_id;

	if (len == 0 || len > 65000)
		return 0;
	if (pool == NULL) {
		log_set_level(LOGLEVEL_ERROR);
		if (sodium_init() == -1 || (pool = packet_pool_new(8)) == NULL)
			abort();
	}
	conf.has_key = conf.partial = (data[0] & 1) != 0;
	sleeve = sleeve_new(&conf, &ops, &sleeve, &pool, &counters);
	packet = packet_get(pool);
	if (sleeve == NULL || packet == NULL)
		abort();
	sleeve_confirm(sleeve, 0);
	sleeve_path_mtu(sleeve, 576, 0);
	datagram.data = packet->data;
	if (conf.has_key && (data[0] & 2) == 0) {
		cipher_key_init(&key, conf.key, true);
		sleeve_packet_begin(packet, true);
		memcpy(packet_append(packet, len - 1), data + 1, len - 1);
		packet_end_datagram(packet);
		sleeve_packet_seal(packet, PEER, &key, SLEEVE_DF | data[0]);
		datagram.len = packet->len;
		if (!sleeve_datagram_pull_name(&datagram, &peer_id))
			abort();
	} else {
		memcpy(packet_append(packet, len - 1), data + 1, len - 1);
		datagram.len = packet->len;
	}
	if (conf.has_key) {
		sleeve_choose_keys(sleeve, &datagram, 1, &opening);
		sleeve_cipher_open(&opening, &datagram, 1);
	}
	sleeve_receive(sleeve, &datagram, 1, &opening, 1);
	sleeve_flush(sleeve, 1);
	sleeve_tick(sleeve, 1);
	packet_put(pool, packet);
	sleeve_free(sleeve);
	if (packet_pool_left(pool) != 8)
		abort();
	return 0;
}
