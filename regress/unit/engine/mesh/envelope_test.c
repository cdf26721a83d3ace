#include <stdlib.h>
#include <string.h>

#include "common/addr.h"
#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"
#include "weaved/engine/connection/wire.h"
#include "weaved/engine/mesh/envelope.h"

static uint8_t
tag_of(const char *kind)
{
	if (strcmp(kind, "gossip") == 0)
		return WIRE_GOSSIP;
	return strcmp(kind, "broadcast") == 0 ? WIRE_GOSSIP_BROADCAST
					      : WIRE_GOSSIP_UNICAST;
}

TEST(encoding_matches_vectors)
{
	json_t *file = vectors_load("gossip_messages.json");
	json_t *c;
	struct envelope env;
	struct gob_encoder enc;
	size_t i, len, paylen;
	uint64_t peer_id;

	json_array_foreach(vectors_get(file, "encodings"), i, c) {
		uint8_t *message = vectors_bytes(c, "message", &len);
		uint8_t *payload = vectors_bytes(c, "payload", &paylen);

		ATF_REQUIRE(envelope_parse(message, len, &env));
		ATF_CHECK_EQ(env.tag, tag_of(vectors_text(c, "kind")));
		ATF_CHECK_STREQ(env.channel, vectors_text(c, "channel"));
		ATF_REQUIRE(peer_id_parse(vectors_text(c, "src"), &peer_id));
		ATF_CHECK_EQ(env.source, peer_id);
		if (env.tag == WIRE_GOSSIP_UNICAST) {
			ATF_REQUIRE(
			    peer_id_parse(vectors_text(c, "dst"), &peer_id));
			ATF_CHECK_EQ(env.destination, peer_id);
			ATF_CHECK_EQ(env.data, NULL);
			ATF_REQUIRE(envelope_parse_data(message, len, &env));
		}
		ATF_CHECK_EQ(env.len, paylen);
		ATF_CHECK(memcmp(env.data, payload, paylen) == 0);
		ATF_REQUIRE(envelope_encode(&enc, &env));
		ATF_CHECK_EQ(enc.len, len);
		ATF_CHECK(memcmp(enc.data, message, len) == 0);
		gob_encode_free(&enc);
		free(message);
		free(payload);
	}
	json_decref(file);
}

/*
 * The vectors say whether a connection survives a message. If it does not,
 * envelope_parse() must refuse the message. Messages on the channel "topology"
 * are an exception: envelope_parse() must accept them, because only later code
 * checks them.
 */
TEST(parser_refuses_what_weave_net_refuses)
{
	json_t *file = vectors_load("gossip_messages.json"), *c;
	struct envelope env;
	size_t i, len;
	bool ok, survives;

	json_array_foreach(vectors_get(file, "receive"), i, c) {
		const char *label = vectors_text(c, "label");
		uint8_t *message = vectors_bytes(c, "message", &len);

		survives = json_is_true(vectors_get(c, "connection_survives"));
		if (message[0] < WIRE_GOSSIP ||
		    message[0] > WIRE_GOSSIP_BROADCAST) {
			ATF_CHECK(!envelope_parse(message, len, &env));
			free(message);
			continue;
		}
		ok = envelope_parse(message, len, &env);
		if (strncmp(label, "topology", 8) == 0)
			survives = true;
		ATF_CHECK_EQ_MSG(ok, survives, "%s", label);
		free(message);
	}
	json_decref(file);
}

/* A truncated message is never accepted. */
TEST(truncated_message_is_refused)
{
	static const uint8_t data[] = {1, 2, 3};
	struct envelope env = {.tag = WIRE_GOSSIP_UNICAST,
	    .channel = "test",
	    .source = 1,
	    .destination = 2,
	    .data = data,
	    .len = sizeof(data)};
	struct envelope out;
	struct gob_encoder enc;

	ATF_REQUIRE(envelope_encode(&enc, &env));
	for (size_t n = 0; n < enc.len; n++)
		ATF_CHECK_MSG(
		    !envelope_parse_data(enc.data, n, &out), "%zu", n);
	ATF_CHECK(envelope_parse_data(enc.data, enc.len, &out));
	gob_encode_free(&enc);
}

/*
 * The parser sets the flag "odd" if a message has a peer ID of more than 48
 * bits, or a channel name that is too long or contains NUL.
 */
TEST(overlong_names_are_flagged)
{
	struct gob_encoder enc;
	struct envelope env;
	char channel[ENVELOPE_CHANNEL_SIZE + 1];

	for (int i = 0; i < 3; i++) {
		memset(channel, 'x', sizeof(channel));
		gob_encode_init(&enc, 4096);
		gob_encode_raw(&enc, "\4", 1);
		gob_encode_begin(&enc, &gob_string);
		gob_encode_bytes(&enc, i == 1 ? "a\0b" : channel,
		    i == 0       ? ENVELOPE_CHANNEL_SIZE
			: i == 1 ? 3
				 : 4);
		gob_encode_end(&enc);
		gob_encode_value_uint(&enc, i == 2 ? PEER_ID_MAX + 1 : 1);
		gob_encode_value_bytes(&enc, "", 0);
		ATF_CHECK(
		    envelope_parse(enc.data, enc.len, &env) && env.invalid);
		gob_encode_free(&enc);
	}
}
