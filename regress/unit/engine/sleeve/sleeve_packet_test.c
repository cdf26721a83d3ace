/* Tests sleeve datagrams with the test vectors of sleeve.json. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"
#include "weaved/engine/cipher/aegis.h"
#include "weaved/engine/sleeve/replay.h"
#include "weaved/engine/sleeve/sleeve_packet.h"

#define OURS UINT64_C(0x0a0000000001)

static struct packet *packet_new(void);
static void add(struct packet *, uint64_t, uint64_t, const uint8_t *, size_t);
static uint64_t name_of(const json_t *, const char *);
static uint8_t *frame_of(const char *, size_t *);
static void add_frames(struct packet *, const json_t *);
static void expect_frames(struct sleeve_datagram *, const json_t *, bool);
static uint8_t *session_key(const json_t *);

static struct packet *
packet_new(void)
{
	struct packet *packet = calloc(1, sizeof(*packet));

	ATF_REQUIRE(packet != NULL);
	packet_reset(packet);
	return packet;
}

static void
add(struct packet *packet, uint64_t first, uint64_t last, const uint8_t *data,
    size_t len)
{
	uint8_t *out = sleeve_packet_add(packet, first, last, len);

	ATF_REQUIRE(out != NULL);
	memcpy(out, data, len);
}

static uint64_t
name_of(const json_t *object, const char *key)
{
	uint8_t *bytes = vectors_bytes(object, key, NULL);
	uint64_t peer_id = peer_id_get(bytes);

	free(bytes);
	return peer_id;
}

/* "text" is a frame in hex, or "zeros:LENGTH" for a frame of zeros. */
static uint8_t *
frame_of(const char *text, size_t *len)
{
	if (strncmp(text, "zeros:", 6) != 0)
		return vectors_hex(text, len);
	*len = strtoul(text + 6, NULL, 10);
	return calloc(1, *len);
}

static void
add_frames(struct packet *packet, const json_t *frames)
{
	size_t i, len;
	json_t *frame;
	uint8_t *data;

	json_array_foreach(frames, i, frame) {
		data = frame_of(vectors_text(frame, "frame"), &len);
		add(packet, name_of(frame, "src"), name_of(frame, "dst"), data,
		    len);
		free(data);
	}
}

static void
expect_frames(
    struct sleeve_datagram *datagram, const json_t *frames, bool error)
{
	struct sleeve_frame got;
	size_t i, len;
	json_t *frame;
	uint8_t *data;

	json_array_foreach(frames, i, frame) {
		data = frame_of(vectors_text(frame, "frame"), &len);
		ATF_REQUIRE_EQ(1, sleeve_datagram_next(datagram, &got));
		ATF_CHECK_EQ(name_of(frame, "src"), got.first);
		ATF_CHECK_EQ(name_of(frame, "dst"), got.last);
		ATF_REQUIRE_EQ(len, got.len);
		ATF_CHECK(len == 0 || memcmp(data, got.data, len) == 0);
		free(data);
	}
	ATF_CHECK_EQ(error ? -1 : 0, sleeve_datagram_next(datagram, &got));
}

static uint8_t *
session_key(const json_t *root)
{
	size_t len;
	uint8_t *key = vectors_bytes(root, "session_key", &len);

	ATF_REQUIRE_EQ(CIPHER_KEY_LEN, len);
	return key;
}

TEST(plain_packets_match_vectors)
{
	json_t *root = vectors_load("sleeve.json"), *c;
	bool whole;
	size_t i, len;

	json_array_foreach(vectors_get(root, "plain_packets"), i, c) {
		struct packet *packet = packet_new();
		struct sleeve_datagram datagram;
		uint64_t peer_id;
		uint8_t *want;

		ATF_REQUIRE(sleeve_packet_begin(packet, false));
		add_frames(packet, vectors_get(c, "frames"));
		ATF_REQUIRE(packet_end_datagram(packet));
		sleeve_packet_plain(packet, OURS);
		ATF_CHECK_EQ(vectors_u64(c, "udp_payload_len"), packet->len);
		whole = json_object_get(c, "udp_payload") != NULL;
		want = vectors_bytes(
		    c, whole ? "udp_payload" : "udp_payload_first_32", &len);
		ATF_CHECK(!whole || len == packet->len);
		ATF_CHECK_EQ(0, memcmp(want, packet->data, len));
		free(want);
		datagram = (struct sleeve_datagram){packet->data, packet->len};
		ATF_REQUIRE(sleeve_datagram_pull_name(&datagram, &peer_id));
		ATF_CHECK_EQ(OURS, peer_id);
		expect_frames(&datagram, vectors_get(c, "frames"), false);
		free(packet);
	}
	json_decref(root);
}

TEST(plain_datagrams_match_vectors)
{
	json_t *root = vectors_load("sleeve.json"), *c;
	struct sleeve_datagram datagram;
	uint8_t *bytes;
	size_t i, len;

	json_array_foreach(
	    vectors_get(root, "plain_decode_after_peer_name"), i, c) {
		bytes = vectors_bytes(c, "after_peer_name", &len);
		datagram = (struct sleeve_datagram){bytes, len};
		expect_frames(&datagram, vectors_get(c, "frames_delivered"),
		    *vectors_text(c, "error") != '\0');
		free(bytes);
	}
	json_decref(root);
}

TEST(encrypted_packets_match_vectors)
{
	json_t *root = vectors_load("sleeve.json"), *c;
	uint8_t *key = session_key(root), *want;
	size_t i, len;

	json_array_foreach(vectors_get(root, "encrypted_packets"), i, c) {
		struct packet *packet = packet_new();
		bool outbound = json_is_true(vectors_get(c, "sender_outbound"));
		uint64_t seqdf = vectors_u64(c, "seq"), peer_id;
		struct sleeve_datagram datagram;
		struct cipher_key cipher;

		cipher_key_init(&cipher, key, outbound);
		ATF_REQUIRE(sleeve_packet_begin(packet, true));
		if (json_is_true(vectors_get(c, "df")))
			seqdf |= SLEEVE_DF;
		want = vectors_bytes(c, "udp_payload", &len);
		add_frames(packet, vectors_get(c, "frames"));
		ATF_CHECK_EQ(
		    vectors_u64(c, "total_len_before_seal"), packet->len);
		ATF_REQUIRE(packet_end_datagram(packet));
		sleeve_packet_seal(packet, OURS, &cipher, seqdf);
		ATF_REQUIRE_EQ(len, packet->len);
		ATF_CHECK_EQ(0, memcmp(want, packet->data, len));

		datagram = (struct sleeve_datagram){packet->data, packet->len};
		ATF_REQUIRE(sleeve_datagram_pull_name(&datagram, &peer_id));
		sleeve_datagrams_open(&cipher, &datagram, 1);
		ATF_REQUIRE(datagram.ok);
		ATF_CHECK_EQ(seqdf, datagram.seqdf);
		expect_frames(&datagram, vectors_get(c, "frames"), false);
		free(packet);
		free(want);
	}
	free(key);
	json_decref(root);
}

/*
 * Receives a datagram: decrypts it, checks the replay window and returns the
 * number of frames.
 */
static unsigned
receive(const uint8_t *key, bool sender_outbound, struct replay replay[2],
    const char *hex, bool *error)
{
	struct sleeve_frame frame;
	uint64_t peer_id;
	unsigned frames = 0;
	size_t len;
	uint8_t *bytes = vectors_hex(hex, &len);
	struct sleeve_datagram datagram = {bytes, len};
	struct cipher_key cipher;

	cipher_key_init(&cipher, key, sender_outbound);
	if (sleeve_datagram_pull_name(&datagram, &peer_id))
		sleeve_datagrams_open(&cipher, &datagram, 1);
	*error = !datagram.ok;
	if (!*error &&
	    replay_accept(
		&replay[datagram.seqdf >> 63], datagram.seqdf & ~SLEEVE_DF)) {
		while (sleeve_datagram_next(&datagram, &frame) == 1)
			frames++;
	}
	free(bytes);
	return frames;
}

TEST(encrypted_sequence_matches_vectors)
{
	json_t *root = vectors_load("sleeve.json"), *sequence, *c;
	struct replay replay[2] = {0};
	uint8_t *key = session_key(root);
	bool error;
	size_t i;

	sequence = vectors_get(root, "encrypted_receive_sequence");
	json_array_foreach(vectors_get(sequence, "steps"), i, c) {
		ATF_CHECK_EQ_MSG(vectors_u64(c, "frames_delivered"),
		    receive(key, true, replay, vectors_text(c, "udp_payload"),
			&error),
		    "%s", vectors_text(c, "label"));
		ATF_CHECK_EQ(*vectors_text(c, "error") != '\0', error);
	}
	json_array_foreach(
	    vectors_get(root, "encrypted_wrong_polarity"), i, c) {
		receive(
		    key, false, replay, vectors_text(c, "udp_payload"), &error);
		ATF_CHECK(error);
	}
	replay_clear(&replay[0]);
	replay_clear(&replay[1]);
	free(key);
	json_decref(root);
}

TEST(overheads_match_vectors)
{
	json_t *root = vectors_load("sleeve.json");
	json_t *o = vectors_get(root, "overheads");

	ATF_CHECK_EQ(
	    vectors_u64(o, "plain_packet_overhead"), SLEEVE_PLAIN_HEADER);
	ATF_CHECK_EQ(
	    vectors_u64(o, "encrypted_packet_overhead"), SLEEVE_SEALED_HEADER);
	ATF_CHECK_EQ(
	    vectors_u64(o, "plain_frame_overhead"), SLEEVE_FRAME_HEADER);
	ATF_CHECK_EQ(
	    vectors_u64(o, "encrypted_frame_overhead"), SLEEVE_FRAME_HEADER);
	json_decref(root);
}

/* Buffers refuse data that would overflow them. */
TEST(buffers_refuse_overflow)
{
	struct packet_pool *pool = packet_pool_new(1);
	struct packet *packet = packet_get(pool);

	ATF_CHECK(packet_get(pool) == NULL);
	ATF_CHECK(packet_pull(packet, 1) == NULL);
	ATF_CHECK(packet_append(packet, PACKET_DATA_MAX) != NULL);
	ATF_CHECK_EQ(0, packet_tailroom(packet));
	ATF_CHECK(packet_append(packet, 1) == NULL);
	ATF_CHECK(sleeve_packet_add(packet, 1, 2, 0) == NULL);
	ATF_CHECK(!sleeve_packet_begin(packet, true));
	packet_put(pool, packet);
	packet = packet_get(pool);
	ATF_CHECK_EQ(0, packet->len);
	ATF_CHECK(sleeve_packet_add(packet, 1, 2, 65536) == NULL);
	ATF_CHECK(!packet_end_datagram(packet));
	packet_put(pool, packet);
	packet_pool_free(pool);
}

/*
 * One send with UDP_SEGMENT takes datagrams of equal length, of which only the
 * last may be shorter.
 */
TEST(gso_send_has_equal_lengths)
{
	static const struct {
		size_t lens[6];
		unsigned runs[6];
	} cases[] = {
	    {{100}, {1}},
	    {{100, 100, 100}, {3}},
	    {{100, 100, 99}, {3}},
	    {{100, 99, 100}, {2, 1}},
	    {{100, 99, 99}, {2, 1}},
	    {{99, 100, 100}, {1, 2}},
	    {{20000, 20000, 20000, 5507, 1}, {4, 1}},
	    {{20000, 20000, 20000, 5508}, {3, 1}},
	};
	struct packet *packet = packet_new();
	size_t len, want;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		packet_reset(packet);
		for (size_t j = 0; cases[i].lens[j] != 0; j++) {
			packet_append(packet, cases[i].lens[j]);
			ATF_REQUIRE(packet_end_datagram(packet));
		}
		for (size_t j = 0; cases[i].runs[j] != 0; j++) {
			want = 0;
			for (unsigned k = 0; k < cases[i].runs[j]; k++)
				want += packet->lens[packet->next + k];
			ATF_CHECK_EQ(1, packet_run(packet, 1, &len));
			ATF_CHECK_EQ(packet->lens[packet->next], len);
			ATF_CHECK_EQ_MSG(cases[i].runs[j],
			    packet_run(packet, PACKET_DATAGRAMS, &len),
			    "case %zu run %zu", i, j);
			ATF_CHECK_EQ(want, len);
			packet_sent(packet, cases[i].runs[j]);
		}
		ATF_CHECK_EQ(packet->count, packet->next);
		ATF_CHECK_EQ(0, packet->len);
	}
	free(packet);
}

/*
 * Encrypting and decrypting many datagrams at once gives the same result as one
 * at a time.
 */
TEST(batch_equals_single_packets)
{
	struct sleeve_datagram datagrams[PACKET_DATAGRAMS] = {0};
	struct packet *packet = packet_new();
	struct sleeve_frame frame;
	struct cipher_key cipher;
	uint8_t key[CIPHER_KEY_LEN] = {7}, data[200], *p;
	uint64_t peer_id;

	cipher_key_init(&cipher, key, true);
	for (unsigned i = 0; i < PACKET_DATAGRAMS; i++) {
		memset(data, (int)i, sizeof(data));
		ATF_REQUIRE(sleeve_packet_begin(packet, true));
		add(packet, 1, 2, data, 100 + i);
		ATF_REQUIRE(packet_end_datagram(packet));
	}
	packet_append(packet, 1);
	ATF_CHECK(!packet_end_datagram(packet));
	sleeve_packet_seal(packet, OURS, &cipher, SLEEVE_DF | 5);
	p = packet->data;
	for (unsigned i = 0; i < PACKET_DATAGRAMS; p += packet->lens[i++]) {
		datagrams[i].data = p;
		datagrams[i].len = packet->lens[i];
		ATF_REQUIRE(sleeve_datagram_pull_name(&datagrams[i], &peer_id));
		ATF_CHECK_EQ(OURS, peer_id);
	}
	datagrams[3].len = 23; /* shorter than its header */
	datagrams[9].data[60] ^= 1;
	sleeve_datagrams_open(&cipher, datagrams, PACKET_DATAGRAMS);
	for (unsigned i = 0; i < PACKET_DATAGRAMS; i++) {
		ATF_CHECK_EQ(i != 3 && i != 9, datagrams[i].ok);
		if (!datagrams[i].ok)
			continue;
		ATF_CHECK_EQ((SLEEVE_DF | 5) + i, datagrams[i].seqdf);
		ATF_REQUIRE_EQ(1, sleeve_datagram_next(&datagrams[i], &frame));
		ATF_CHECK_EQ(100 + i, frame.len);
		ATF_CHECK_EQ(i, frame.data[frame.len - 1]);
	}
	free(packet);
}

/*
 * Encryption can read the end of a frame from where it already lies. The result
 * is the same as if the frame had been copied, even if another frame follows in
 * the same datagram.
 */
TEST(zero_copy_equals_copy)
{
	static const size_t written[] = {0, 66, 700};
	uint8_t key[CIPHER_KEY_LEN] = {7},
		prefix[CIPHER_AEGIS_PREFIX_LEN] = {8};
	uint8_t data[700], *out;
	struct cipher_key cipher;

	randombytes_buf(data, sizeof(data));
	for (int aegis = 0; aegis < (aegis_name(0) != NULL ? 2 : 1); aegis++) {
		struct packet *copied = packet_new(), *packet = packet_new();

		if (aegis != 0)
			cipher_key_aegis(&cipher, key, prefix);
		else
			cipher_key_init(&cipher, key, true);
		for (size_t i = 0; i < 2 * 3; i++) {
			size_t len = written[i / 2];

			ATF_REQUIRE(sleeve_packet_begin(copied, true));
			ATF_REQUIRE(sleeve_packet_begin(packet, true));
			add(copied, 1, 2, data, sizeof(data));
			out = sleeve_packet_add(packet, 1, 2, sizeof(data));
			memset(out, 0xaa, sizeof(data));
			memcpy(out, data, len);
			sleeve_packet_defer(
			    packet, data + len, sizeof(data) - len);
			if (i % 2 != 0) {
				add(copied, 3, 4, data, 50);
				add(packet, 3, 4, data, 50);
			}
			ATF_REQUIRE(packet_end_datagram(copied));
			ATF_REQUIRE(packet_end_datagram(packet));
		}
		sleeve_packet_seal(copied, OURS, &cipher, 5);
		sleeve_packet_seal(packet, OURS, &cipher, 5);
		ATF_REQUIRE_EQ(copied->len, packet->len);
		ATF_CHECK_EQ(
		    0, memcmp(copied->data, packet->data, packet->len));
		free(copied);
		free(packet);
	}
}

TEST_SETUP()
{
	ATF_REQUIRE(sodium_init() != -1);
	if (aegis_name(0) != NULL)
		aegis_use(aegis_name(0));
}
