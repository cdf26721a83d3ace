#include <malloc.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/traffic/dns_answer.h"
#include "weaved/learner/replies.h"

static struct dns_message message;
static struct learned last;
static size_t addresses;

static void
take(const struct learned *learned)
{
	last = *learned;
	addresses += learned->naddrs;
}

static bool
matches(const char *pattern)
{
	struct domain_id id;

	last.nids = 0;
	answer_read(message.data, message.len, take);
	ATF_REQUIRE(domain_parse(pattern, &id));
	return memmem(last.ids, last.nids * sizeof(id), &id, sizeof(id)) !=
	    NULL;
}

TEST(wildcards_match_whole_labels)
{
	message_begin(&message, "x.Y.ab.org");
	message_add(&message, "x.Y.ab.org", 5, "192.0.2.1");
	ATF_CHECK(matches("X.y.ab.org.") && matches("*.ab.org") &&
	    matches("*.y.ab.org"));
	ATF_CHECK(!matches("ab.org") && !matches("*.b.org") &&
	    !matches("*.x.y.ab.org"));
	/* A dot within a label separates nothing. */
	memcpy(message.data + 14, "\4y.ab", 5);
	ATF_CHECK(matches("*.org") && !matches("*.ab.org"));
	message.data[3] = 3;
	ATF_CHECK(!matches("*.org"));
}

TEST(cname_chain_is_followed)
{
	message_begin(&message, "a.org");
	message_add(&message, "c.org", 50, "2001:db8::1");
	message_add(&message, "stray.org", 50, "192.0.2.1");
	message_add(&message, "B.org", 7, "c.org");
	message_add(&message, "a.org", 50, "b.org");
	ATF_CHECK(matches("a.org") && matches("b.org") && matches("c.org") &&
	    !matches("stray.org"));
	ATF_CHECK(last.ttl == 7 && last.naddrs == 1);
	while (message.len-- > 0)
		ATF_CHECK(!matches("a.org"));
	message_begin(&message, "a.org");
	message_add(&message, "a.org", 1, "a.org");
	ATF_CHECK(!matches("a.org"));
	memcpy(message.data + 12, "\xc0\x0c", 2);
	ATF_CHECK(!matches("a.org"));
}

static uint32_t seq_offset;
/* One byte of each packet that segment() sends; byte 1 is of no importance. */
static struct {
	size_t at;
	uint8_t value;
} damage = {1};

/* Sends these bytes of the message and its length. The numbers wrap around. */
static void
segment(uint8_t client, uint8_t port, uint8_t flags, size_t from, size_t to)
{
	uint8_t packet[8192] = {
	    0x45, [9] = IPPROTO_TCP, [19] = client, [23] = port, [32] = 0x50,
	    flags};
	uint8_t stream[8192] = {
	    (uint8_t)(message.len >> 8), (uint8_t)message.len};
	const uint32_t seq =
	    htonl((uint32_t)from - 99 - (flags == TH_SYN) + seq_offset);

	memcpy(stream + 2, message.data, message.len);
	memcpy(packet + 24, &seq, 4);
	memcpy(packet + 40, stream + from, to - from);
	packet[damage.at] = damage.value;
	replies_read(packet, 40 + to - from, take);
}

TEST(tcp_segments_are_reassembled)
{
	message_begin(&message, "a.org");
	for (int i = 0; i < 250; i++)
		message_add(&message, "a.org", 5, "192.0.2.1");
	segment(1, 1, 0, 0, message.len + 2);
	segment(1, 1, TH_SYN, 0, 0);
	for (uint8_t port = 0; port < 255; port++)
		segment(2, port, TH_SYN, 0, 0);
	segment(1, 1, TH_FIN, 2000, message.len + 2);
	segment(1, 1, 0, 0, 1);
	segment(1, 1, 0, 0, 900);
	ATF_CHECK_EQ(0, addresses);
	segment(1, 1, 0, 800, 2100);
	segment(1, 1, 0, 0, message.len + 2);
	ATF_CHECK_EQ(250, addresses);
}

static void
begin_stream(uint8_t client, uint8_t port)
{
	message_begin(&message, "a.org");
	message_add(&message, "a.org", 5, "192.0.2.1");
	segment(client, port, TH_SYN, 0, 0);
}

static bool
is_read(uint8_t client, uint8_t port)
{
	addresses = 0;
	segment(client, port, 0, 0, message.len + 2);
	return addresses == 1;
}

static size_t
allocated(void)
{
	return mallinfo2().uordblks + mallinfo2().hblkhd;
}

TEST(segment_beyond_the_window_allocates_nothing)
{
	size_t before;

	begin_stream(1, 1);
	before = allocated();
	seq_offset = 1 << 24;
	ATF_CHECK(!is_read(1, 1));
	ATF_CHECK(allocated() < before + (1 << 20));
	seq_offset = 0;
	ATF_CHECK(is_read(1, 1));
}

TEST(stream_ends_at_reset_and_after_last_byte)
{
	begin_stream(1, 1);
	segment(1, 1, TH_RST, 0, 0);
	ATF_CHECK(!is_read(1, 1));
	begin_stream(1, 1);
	segment(1, 1, TH_FIN, 0, 0);
	ATF_CHECK(!is_read(1, 1));
}

TEST(segment_does_not_join_another_stream)
{
	for (uint8_t client = 0; client < 200; client++)
		begin_stream(client, 1);
	ATF_CHECK(!is_read(200, 1));
	ATF_CHECK(is_read(199, 1));
}

TEST(fragments_and_bad_tcp_headers_are_ignored)
{
	begin_stream(1, 1);
	damage.at = 6;
	damage.value = 0x20; /* more fragments */
	ATF_CHECK(!is_read(1, 1));
	damage.at = 32;
	damage.value = 0x40; /* a header of 16 bytes */
	segment(1, 1, TH_RST, 0, 0);
	damage.value = 0xf0; /* a header longer than the packet */
	segment(1, 1, TH_RST, 0, 0);
	damage.value = 0x50;
	ATF_CHECK(is_read(1, 1));
}
