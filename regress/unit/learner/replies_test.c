#include <sys/mman.h>

#include <malloc.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "regress/lib/traffic/dns_answer.h"
#include "weaved/learner/budget.h"
#include "weaved/learner/patterns.h"
#include "weaved/learner/replies.h"

static struct dns_message message;
static struct learned last;
static size_t addresses, skipped;

static void
take(const struct learned *learned)
{
	last = *learned;
	addresses += learned->naddrs;
}

static void
take_alias(const struct domain_alias *alias)
{
	ATF_CHECK(alias->slot < DOMAIN_ALIASES);
}

static void
over_budget(struct ipaddr client)
{
	skipped++;
}

static struct reader reader = {take, take_alias, over_budget, .grace = 2};

static bool
matches(const char *pattern)
{
	struct domain_list list = {1, 1, 1};

	last.nids = 0;
	ATF_REQUIRE(domain_parse(pattern, list.ids) && patterns_take(&list));
	answer_read(message.data, message.len, &reader);
	return last.nids == 1 &&
	    memcmp(last.ids, list.ids, sizeof(*list.ids)) == 0;
}

static void
compose(const char *name, uint16_t ttl, const char *data)
{
	message_begin(&message, name);
	message_add(&message, name, ttl, data);
}

TEST(cname_counts_in_later_answers_for_its_ttl)
{
	compose("c.net", 5, "192.0.2.1");
	ATF_CHECK(!matches("a.org"));
	compose("a.org", 30, "b.net");
	ATF_CHECK(!matches("a.org"));
	compose("b.net", 300, "c.net");
	ATF_CHECK(!matches("a.org"));
	reader.now = 31999;
	compose("c.net", 5, "192.0.2.1");
	ATF_CHECK(matches("a.org") && !matches("other.org"));
	reader.now = 32000;
	ATF_CHECK(!matches("a.org"));
}

TEST(lowest_ttl_of_a_record_set_counts)
{
	compose("a.org", 50, "192.0.2.1");
	message_add(&message, "a.org", 7, "192.0.2.2");
	message_add(&message, "a.org", 9, "192.0.2.3");
	ATF_CHECK(matches("a.org") && last.ttl == 7);
}

TEST(name_in_a_report_is_plain_text)
{
	compose("A\033[2J\n.org", 5, "192.0.2.1");
	ATF_CHECK(!matches("a.org") && domain_learned_valid(&last));
	ATF_CHECK_STREQ("a??2j?.org", last.name);
}

TEST(budget_counts_work_for_each_client)
{
	const size_t burst = BUDGET_BURST_MS * BUDGET_RATE / BUDGET_ANSWER;
	char name[241] = "";

	for (size_t i = 0; i < sizeof(name) - 1; i++)
		name[i] = i % 2 ? '.' : 'a';
	name[sizeof(name) - 2] = 'a';
	compose(name, 5, "192.0.2.1");
	for (size_t i = 0; i < burst; i++)
		answer_read(message.data, message.len, &reader);
	ATF_CHECK(skipped > 0 && !matches(name));
	reader.client = ipaddr_from_ipv4(BUDGET_RATE);
	compose("a.org", 5, "192.0.2.1");
	for (size_t i = 0; i < burst; i++)
		ATF_REQUIRE(matches("a.org"));
	reader.client = (struct ipaddr){0};
	reader.now += 10;
	ATF_CHECK(matches("a.org"));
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

/* Adds a byte to the data of the last record, whose length is "len". */
static void
lengthen(size_t len)
{
	message.data[message.len - len - 1]++;
	message.len++;
}

TEST(records_of_a_wrong_length_or_type_open_nothing)
{
	for (int ipv6 = 0; ipv6 < 2; ipv6++) {
		const size_t len = ipv6 ? 16 : 4;

		message_begin(&message, "a.org");
		message_add(
		    &message, "a.org", 5, ipv6 ? "2001:db8::1" : "192.0.2.1");
		ATF_CHECK(matches("a.org"));
		message.data[message.len - len - 9] ^= 0x40; /* the type */
		ATF_CHECK(!matches("a.org"));
		message.data[message.len - len - 9] ^= 0x40;
		lengthen(len);
		ATF_CHECK(!matches("a.org"));
	}
	message_begin(&message, "a.org");
	message_add(&message, "b.org", 5, "192.0.2.1");
	message_add(&message, "a.org", 5, "b.org");
	ATF_CHECK(matches("a.org"));
	lengthen(sizeof("\1b\3org"));
	ATF_CHECK(!matches("a.org"));
}

TEST(answer_to_two_questions_opens_nothing)
{
	message_begin(&message, "a.org");
	memcpy(message.data + message.len, "\xc0\x0c\0\1\0\1", 6);
	message.len += 6;
	message.data[5] = 2;
	message_add(&message, "a.org", 5, "192.0.2.1");
	ATF_CHECK(!matches("a.org"));
}

TEST(answer_to_an_update_opens_nothing)
{
	compose("a.org", 5, "192.0.2.1");
	ATF_CHECK(matches("a.org"));
	message.data[2] |= 5 << 3; /* the opcode UPDATE */
	ATF_CHECK(!matches("a.org"));
}

TEST(overlong_name_ends_the_message)
{
	char name[5 * 60] = "";

	for (size_t i = 0; i < sizeof(name) - 1; i++)
		name[i] = i % 60 == 59 ? '.' : 'a';
	message_begin(&message, name + 60);
	ATF_CHECK_EQ(
	    message.len, answer_read(message.data, message.len, &reader));
	message_begin(&message, name);
	ATF_CHECK_EQ(0, answer_read(message.data, message.len, &reader));
}

/* The page after the packet is not readable. */
TEST(truncated_packets_are_not_read_beyond_their_end)
{
	const size_t page = (size_t)getpagesize();
	uint8_t *end = (uint8_t *)mmap(NULL, 2 * page, PROT_READ | PROT_WRITE,
			   MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) +
	    page;

	ATF_REQUIRE(mprotect(end, page, PROT_NONE) == 0);
	for (size_t len = 0; len < 80; len++)
		for (int kind = 0; kind < 8; kind++) {
			const uint8_t ipv4 = kind & 4 ? 0x4f : 0x45;
			uint8_t packet[80] = {kind & 1 ? 0x60 : ipv4};

			packet[kind & 1 ? 6 : 9] =
			    kind & 2 ? IPPROTO_UDP : IPPROTO_TCP;
			replies_read(
			    memcpy(end - len, packet, len), len, &reader);
		}
	ATF_CHECK_EQ(0, addresses);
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
	replies_read(packet, 40 + to - from, &reader);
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
