/*
 * A received frame skips the forwarding rules only if they would decide the
 * same as for the frame before it.
 */
#include <netinet/in.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/traffic/inet_frames.h"
#include "weaved/engine/sleeve/sleeve.h"

#define PEER 1
#define OURS 2
#define IPV4_PROTOCOL (FRAME_ETHERNET + 9) /* offset in the frame */

struct sent {
	uint64_t first, last;
	size_t len;
	uint8_t data[INET_FRAME_MAX];
};

static bool rules_deliver = true;
/* A letter for each frame: 'r' if the rules have seen it, otherwise 's'. */
static char seen[8];

static void
on_frame(void *arg, struct frame *frame, uint64_t now)
{
	seen[strlen(seen)] = frame->for_bridge ? 's' : 'r';
	frame->for_bridge |= rules_deliver;
}

static void
make(struct sent *sent, bool ipv6, bool udp)
{
	*sent = (struct sent){PEER, OURS};
	sent->len = inet_frame_make(sent->data,
	    &(struct inet_frame){.ipv6 = ipv6, .udp = udp, .payload = 100});
}

/* Receives a batch with a datagram for each frame, and returns "seen". */
static const char *
receive(const struct sent *const *frames, size_t count)
{
	static const struct sleeve_ops ops = {.frame = on_frame};
	static struct packet packets[sizeof(seen) - 1];
	const struct sleeve_conf conf = {.ours = OURS, .peer = PEER};
	struct sleeve_datagram batch[sizeof(seen) - 1];
	struct overlay_counters counters = {0};
	struct packet_pool *pool = NULL;
	struct sleeve *sleeve = sleeve_new(&conf, &ops, NULL, &pool, &counters);

	for (size_t i = 0; i < count; i++) {
		packet_reset(&packets[i]);
		memcpy(sleeve_packet_add(&packets[i], frames[i]->first,
			   frames[i]->last, frames[i]->len),
		    frames[i]->data, frames[i]->len);
		batch[i] =
		    (struct sleeve_datagram){packets[i].data, packets[i].len};
	}
	memset(seen, 0, sizeof(seen));
	sleeve_confirm(sleeve, 1000);
	sleeve_receive(sleeve, batch, count, &(struct sleeve_opening){0}, 1000);
	sleeve_free(sleeve);
	return seen;
}

#define RECEIVE(...)                                  \
	receive((const struct sent *[]){__VA_ARGS__}, \
	    sizeof((const struct sent *[]){__VA_ARGS__}) / sizeof(void *))

static struct sent a, b;

TEST(only_first_frame_of_a_train_meets_the_rules)
{
	for (int kind = 0; kind < 4; kind++) {
		make(&a, kind & 1, kind & 2);
		ATF_CHECK_STREQ("rss", RECEIVE(&a, &a, &a));
	}
}

TEST(relayed_or_dropped_frames_form_no_train)
{
	make(&a, false, false);
	rules_deliver = false;
	ATF_CHECK_STREQ("rrr", RECEIVE(&a, &a, &a));
}

/* The rules answer some ICMP messages, and so must see each. */
TEST(other_protocols_form_no_train_and_end_one)
{
	make(&a, false, false);
	b = a;
	b.data[IPV4_PROTOCOL] = IPPROTO_ICMP;
	ATF_CHECK_STREQ("rrrrs", RECEIVE(&a, &b, &b, &a, &a));
}

TEST(other_peers_or_length_end_a_train)
{
	make(&a, false, false);
	b = a;
	b.first++;
	ATF_CHECK_STREQ("rrs", RECEIVE(&a, &b, &b));
	b = a;
	b.last++;
	ATF_CHECK_STREQ("rrs", RECEIVE(&a, &b, &b));
	b = a;
	b.len = FRAME_ETHERNET;
	ATF_CHECK_STREQ("rrr", RECEIVE(&a, &b, &b));
}

TEST(each_header_byte_ends_a_train_except_id_and_checksum)
{
	for (size_t i = 0; i < FRAME_ETHERNET + 40; i++) {
		const size_t ip = i - FRAME_ETHERNET;
		const bool ignored = i >= FRAME_ETHERNET &&
		    (ip / 2 == 2 || ip / 2 == 5 || ip >= 20);

		make(&a, true, false);
		b = a;
		b.data[i] ^= 1;
		ATF_CHECK_STREQ_MSG("rr", RECEIVE(&a, &b), "IPv6, byte %zu", i);
		make(&a, false, false);
		b = a;
		b.data[i] ^= 1;
		ATF_CHECK_STREQ_MSG(ignored ? "rs" : "rr", RECEIVE(&a, &b),
		    "IPv4, byte %zu", i);
	}
}
