/* Tests how peers agree on an overlay, and the control messages of overlays. */
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/engine/overlay/switch.h"

static struct overlay_switch make(const char *, const char *);

static struct overlay_switch
make(const char *ours, const char *theirs)
{
	struct overlay_switch sw;

	ATF_REQUIRE(switch_init(&sw, ours, theirs));
	return sw;
}

TEST(overlay_lists_are_validated)
{
	static const char *const good[] = {
	    "sleeve", "fastdp sleeve", "sleeve fastdp", "  sleeve "};
	static const char *const bad[] = {
	    "", " ", "fastdp", "awsvpc", "sleeves", "sleev", "fastdp,sleeve"};
	struct overlay_switch sw;

	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
		sw = make("sleeve", good[i]);
		ATF_CHECK(!sw.compat);
		ATF_CHECK_EQ(1, sw.count);
		ATF_CHECK_EQ(OVERLAY_SLEEVE, sw.kinds[0]);
	}
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ATF_CHECK_MSG(
		    !switch_init(&sw, "fastdp sleeve", bad[i]), "%s", bad[i]);
}

/*
 * An overlay's number in messages is its place in our own list of overlays,
 * whatever the order of the peer's list is.
 */
TEST(overlay_index_follows_own_list)
{
	struct overlay_switch sw = make("fastdp sleeve", "sleeve fastdp");
	struct overlay_message last_rx = {OVERLAY_FASTDP, 0, NULL, 0};
	uint8_t payload[SWITCH_BODY_MAX + 2], outer;
	struct overlay_message m;
	size_t len;

	ATF_CHECK(switch_has(&sw, OVERLAY_FASTDP));
	ATF_REQUIRE(switch_encode(&sw, &last_rx, &outer, payload, &len));
	ATF_CHECK(outer == 7 && len == 2 && memcmp(payload, "\0\0", 2) == 0);
	last_rx = (struct overlay_message){OVERLAY_SLEEVE, 1, NULL, 0};
	ATF_REQUIRE(switch_encode(&sw, &last_rx, &outer, payload, &len));
	ATF_CHECK(outer == 7 && len == 2 && memcmp(payload, "\1\1", 2) == 0);
	ATF_REQUIRE(
	    switch_decode(&sw, 7, (const uint8_t *)"\1\3\x05\x9e", 4, &m));
	ATF_CHECK_EQ(OVERLAY_SLEEVE, m.kind);
	sw = make("fastdp sleeve", "sleeve");
	ATF_CHECK(!switch_has(&sw, OVERLAY_FASTDP));
}

/* The examples in protocol-weave.md 3.2. */
TEST(encoding_matches_documentation)
{
	struct overlay_switch sw = make("sleeve", "fastdp sleeve");
	struct overlay_message last_rx = {OVERLAY_SLEEVE, 1, NULL, 0};
	struct overlay_message mtu = {
	    OVERLAY_SLEEVE, 3, (const uint8_t *)"\x05\x9e", 2};
	uint8_t payload[SWITCH_BODY_MAX + 2], outer;
	size_t len;

	ATF_REQUIRE(switch_encode(&sw, &last_rx, &outer, payload, &len));
	ATF_CHECK_EQ(7, outer);
	ATF_CHECK(len == 2 && memcmp(payload, "\0\1", 2) == 0);
	ATF_REQUIRE(switch_encode(&sw, &mtu, &outer, payload, &len));
	ATF_CHECK(len == 4 && memcmp(payload, "\0\3\x05\x9e", 4) == 0);
	mtu.len = SWITCH_BODY_MAX + 1;
	ATF_CHECK(!switch_encode(&sw, &mtu, &outer, payload, &len));

	/*
	 * A message for an overlay that the peer does not have must never be
	 * sent (protocol-weave.md 13).
	 */
	sw.count = 0;
	ATF_CHECK(!switch_encode(&sw, &last_rx, &outer, payload, &len));
}

TEST(unknown_overlay_index_is_refused)
{
	struct overlay_switch sw = make("sleeve", "sleeve");
	struct overlay_message m;

	for (uint8_t outer = 1; outer <= 7; outer++) {
		ATF_REQUIRE(switch_decode(
		    &sw, outer, (const uint8_t *)"\0\3\x05\x9e", 4, &m));
		ATF_CHECK_EQ(OVERLAY_SLEEVE, m.kind);
		ATF_CHECK_EQ(3, m.tag);
		ATF_CHECK(m.len == 2 && memcmp(m.body, "\x05\x9e", 2) == 0);
	}
	ATF_CHECK(!switch_decode(&sw, 7, (const uint8_t *)"\1\1", 2, &m));
	ATF_CHECK(!switch_decode(&sw, 7, (const uint8_t *)"\377\1", 2, &m));
	ATF_CHECK(!switch_decode(&sw, 7, (const uint8_t *)"\0", 1, &m));
	ATF_CHECK(!switch_decode(&sw, 7, NULL, 0, &m));
}

TEST(peer_without_list_gets_plain_tags)
{
	struct overlay_switch sw = make("fastdp sleeve", NULL);
	struct overlay_message m = {
	    OVERLAY_SLEEVE, 3, (const uint8_t *)"\x05\x9e", 2};
	uint8_t payload[SWITCH_BODY_MAX + 2], outer;
	size_t len;

	ATF_CHECK(sw.compat);
	ATF_REQUIRE(switch_encode(&sw, &m, &outer, payload, &len));
	ATF_CHECK_EQ(3, outer);
	ATF_CHECK(len == 2 && memcmp(payload, "\x05\x9e", 2) == 0);
	ATF_REQUIRE(switch_decode(&sw, 1, NULL, 0, &m));
	ATF_CHECK(m.tag == 1 && m.len == 0);
	ATF_CHECK(!switch_decode(&sw, 7, (const uint8_t *)"\0\1", 2, &m));
	ATF_CHECK(!switch_decode(&sw, 0, NULL, 0, &m));
}
