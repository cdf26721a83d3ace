/*
 * Two sleeves that answer pings, on a simulated link with delay, loss, a rate
 * and a queue. Both the clock and the losses are the same in each run.
 */
#include <sys/queue.h>

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "regress/lib/test.h"
#include "weaved/engine/sleeve/sleeve.h"

#define HEADERS 42 /* of Ethernet, IP and UDP */
#define WHOLE (1500 - 86) /* the overlay's MTU on an ordinary link */
#define FULL 1390 /* a pod's largest frame */
#define KIND_AT (SLEEVE_PLAIN_HEADER + SLEEVE_FRAME_HEADER + FRAME_ETHERNET)

struct flight {
	TAILQ_ENTRY(flight) entry;
	uint64_t due;
	int tag; /* of a control message, or 0 for a datagram */
	size_t len;
	uint8_t data[];
};

/* A host, and the direction of the link that leaves it. */
static struct end {
	struct sleeve *sleeve;
	uint64_t due;
	unsigned delay, loss, rate; /* ms, per cent, kbit/s */
	size_t queue, hole; /* bytes; 0 for no limit */
	size_t least; /* smaller packets get lost */
	uint64_t busy; /* when the queue will be empty, us */
	TAILQ_HEAD(, flight) flights;
	unsigned pause, frame; /* the pod sends a frame after each pause, ms */
	uint64_t bytes, largest, arrived;
	enum cause suspicion;
	unsigned suspicions, probes;
	uint32_t least_mtu;
} ends[2], *const a = &ends[0], *const b = &ends[1];

static const uint32_t pod_mtu = 1376;
static uint32_t link_mtu = 1500; /* the kernel refuses larger packets with DF */
static struct overlay_counters counters;
static struct packet_pool *pool;
static uint64_t now = 1000000;
static bool has_key = true, tcp_dead;
static unsigned short seed[3];
static uint8_t last[128]; /* the beginning of the last ping, without a key */

static struct end *
other(const struct end *end)
{
	return end == a ? b : a;
}

static void
fly(struct end *end, uint64_t due, int tag, const uint8_t *data, size_t len)
{
	struct flight *flight = malloc(sizeof(*flight) + len);

	*flight = (struct flight){.due = due, .tag = tag, .len = len};
	if (len > 0)
		memcpy(flight->data, data, len);
	TAILQ_INSERT_TAIL(&end->flights, flight, entry);
}

static void
transmit(struct end *end, const uint8_t *data, size_t len)
{
	size_t size = len + HEADERS;

	end->bytes += size;
	end->largest = size > end->largest ? size : end->largest;
	if (end == b && len > KIND_AT && data[KIND_AT] == 1)
		memcpy(last, data, len < sizeof(last) ? len : sizeof(last));
	if (end->busy < now * 1000)
		end->busy = now * 1000;
	if ((unsigned)nrand48(seed) % 100 < end->loss || size < end->least ||
	    (end->hole != 0 && size - FRAME_ETHERNET > end->hole) ||
	    (end->queue != 0 &&
		(end->busy - now * 1000) * end->rate / 8000 + size >
		    end->queue))
		return;
	if (end->rate != 0)
		end->busy += size * 8000 / end->rate;
	fly(end, end->busy / 1000 + end->delay, 0, data, len);
}

static void
on_send(void *arg, bool df, struct packet *packet, struct sleeve_result *result,
    uint64_t time)
{
	for (; packet->next < packet->count; packet_sent(packet, 1))
		if (df && packet->lens[packet->next] > link_mtu - 28)
			*result = (struct sleeve_result){
			    1, packet->lens[packet->next], EMSGSIZE, link_mtu};
		else
			transmit(arg, packet->data, packet->lens[packet->next]);
	packet_put(pool, packet);
}

static void
on_control(
    void *arg, uint8_t tag, const uint8_t *body, size_t len, uint64_t time)
{
	ATF_REQUIRE_MSG(tag == SLEEVE_ESTABLISHED, "answer %u by TCP", tag);
	fly(arg, now, tag, body, len);
}

static void
on_established(void *arg, uint64_t time)
{
}

static void
on_suspect(void *arg, enum cause cause, uint64_t time)
{
	struct end *end = arg;

	end->suspicions += end->suspicion == CAUSE_NONE;
	end->suspicion = cause;
}

static bool
on_silent(void *arg, uint64_t *reached, uint64_t time)
{
	struct end *end = arg;

	end->probes++;
	*reached = tcp_dead ? 0 : sleeve_received(other(end)->sleeve);
	return tcp_dead;
}

static void
on_failed(void *arg, enum cause cause, uint64_t time)
{
	atf_tc_fail("the connection has failed");
}

static void
on_frame(void *arg, struct frame *frame, uint64_t time)
{
	other(arg)->arrived += frame->len;
}

static void
on_answer(void *arg, struct frame *frame, uint64_t time)
{
}

static uint64_t
on_clock(void *arg, uint64_t time)
{
	return time * 1000;
}

static const struct sleeve_ops ops = {.send = on_send,
    .control = on_control,
    .established = on_established,
    .suspect = on_suspect,
    .silent = on_silent,
    .failed = on_failed,
    .frame = on_frame,
    .answer = on_answer,
    .clock = on_clock};

static struct endpoint
address(const struct end *end)
{
	return (struct endpoint){
	    IPADDR4(end == a ? 0x0a000001 : 0x0a000002), 1};
}

static void
deliver(struct end *to, uint8_t *data, size_t len)
{
	struct sleeve_datagram datagram = {
	    data, len, address(other(to)), address(to).addr};
	struct sleeve_opening opening;
	uint64_t peer_id;

	ATF_REQUIRE(sleeve_datagram_pull_name(&datagram, &peer_id));
	if (has_key) {
		sleeve_choose_keys(to->sleeve, &datagram, 1, &opening);
		sleeve_cipher_open(&opening, &datagram, 1);
	}
	sleeve_receive(to->sleeve, &datagram, 1, &opening, now);
}

static void
send_frame(struct end *end)
{
	static uint8_t data[FULL] = {
	    2, [6] = 2, [12] = 8, 0, 0x45, [20] = 0x40};
	struct frame frame = {.data = data,
	    .len = end->frame,
	    .first = 1 + (end == b),
	    .last = 1 + (end == a)};

	data[16] = (uint8_t)((end->frame - FRAME_ETHERNET) >> 8);
	data[17] = (uint8_t)(end->frame - FRAME_ETHERNET);
	frame_decode(&frame);
	sleeve_send(end->sleeve, &frame, now);
	end->due = 0;
}

/* Calls sleeve_tick() only when the overlay would. */
static void
serve(struct end *end)
{
	struct end *from = other(end);
	struct flight *flight;

	while ((flight = TAILQ_FIRST(&from->flights)) != NULL &&
	    flight->due <= now) {
		TAILQ_REMOVE(&from->flights, flight, entry);
		if (flight->tag != 0)
			sleeve_control(end->sleeve, (uint8_t)flight->tag,
			    flight->data, flight->len, now);
		else
			deliver(end, flight->data, flight->len);
		free(flight);
		end->due = 0;
	}
	if (end->pause != 0 && now % end->pause == 0)
		send_frame(end);
	if (now < end->due)
		return;
	sleeve_flush(end->sleeve, now);
	end->due = sleeve_tick(end->sleeve, now);
	ATF_REQUIRE(end->due > now);
	if (sleeve_mtu(end->sleeve) < end->least_mtu)
		end->least_mtu = sleeve_mtu(end->sleeve);
}

static void
run(uint64_t ms)
{
	for (uint64_t end = now + ms; now < end; now++) {
		serve(a);
		serve(b);
	}
}

/* Returns after how many ms both ends suspect the path, or both do not. */
static uint64_t
await(bool suspect)
{
	uint64_t begun = now;

	while ((a->suspicion != CAUSE_NONE) != suspect ||
	    (b->suspicion != CAUSE_NONE) != suspect) {
		ATF_REQUIRE(now < begun + 60000);
		run(10);
	}
	return now - begun;
}

static void
shape(unsigned delay, unsigned loss, unsigned rate, size_t queue)
{
	for (struct end *end = a; end <= b; end++) {
		end->delay = delay;
		end->loss = loss;
		end->rate = rate;
		end->queue = queue;
	}
}

static void
talk(unsigned pause, unsigned frame)
{
	a->pause = b->pause = pause;
	a->frame = b->frame = frame;
}

static void
begin(void)
{
	ATF_REQUIRE(sodium_init() != -1 && (pool = packet_pool_new(8)) != NULL);
	log_set_level(LOGLEVEL_ERROR);
	for (struct end *end = a; end <= b; end++) {
		const struct sleeve_conf conf = {.ours = 1 + (end == b),
		    .peer = 1 + (end == a),
		    .uid = 77,
		    .outbound = end == a,
		    .has_key = has_key,
		    .pod_mtu = &pod_mtu,
		    .pings = true,
		    .local = address(end).addr,
		    .remote = address(other(end))};

		TAILQ_INIT(&end->flights);
		end->least_mtu = UINT32_MAX;
		end->sleeve = sleeve_new(&conf, &ops, end, &pool, &counters);
		sleeve_confirm(end->sleeve, now);
	}
	run(10000);
	ATF_REQUIRE(sleeve_works(a->sleeve) && sleeve_works(b->sleeve));
}

static struct estimates
estimates(const struct end *end)
{
	struct estimates all;

	ATF_REQUIRE(sleeve_estimates(end->sleeve, &all, now));
	return all;
}

static void
require_unharmed(void)
{
	ATF_CHECK_EQ(0, a->suspicions + b->suspicions);
	ATF_CHECK_MSG(a->least_mtu == WHOLE && b->least_mtu == WHOLE, "%u, %u",
	    a->least_mtu, b->least_mtu);
}

TEST(dead_path_is_detected_in_seconds)
{
	struct estimate path;

	begin();
	talk(200, 100);
	for (unsigned i = 0; i < 20; i++) {
		shape(i * 8, 0, 0, 0);
		run(20000 + 53 * i);
		tcp_dead = i % 2;
		a->loss = b->loss = 100;
		ATF_CHECK(await(true) < 3500);
		ATF_CHECK_EQ(
		    tcp_dead ? CAUSE_SILENT : CAUSE_UDP_SENT, a->suspicion);
		ATF_CHECK(!estimates(a).lively);
		run(5000);
		a->loss = b->loss = tcp_dead = 0;
		ATF_CHECK(await(false) < 2500);
		run(3000);
		path = estimates(a).direct;
		ATF_CHECK_EQ(0, estimate_loss(&path));
	}
	ATF_CHECK_EQ(20, a->suspicions);
	ATF_CHECK_EQ(WHOLE, a->least_mtu);
}

/* Each end names the right direction, whichever of them sends frames. */
TEST(one_way_loss_names_direction)
{
	begin();
	for (unsigned senders = 1; senders <= 3; senders++) {
		talk(200, 100);
		a->pause *= senders & 1;
		b->pause *= senders >> 1;
		run(5000);
		a->loss = 100;
		ATF_CHECK(await(true) < (senders == 1 ? 25000 : 5000));
		ATF_CHECK_EQ(CAUSE_UDP_SENT, a->suspicion);
		ATF_CHECK_EQ(CAUSE_UDP_RECEIVED, b->suspicion);
		a->loss = 0;
		await(false);
	}
}

/* The link has 128 kbit/s, and a queue of 4 s. */
TEST(slow_link_is_kept)
{
	shape(100, 0, 128, 64000);
	begin();
	ATF_CHECK_MSG(a->bytes < 8000 && a->largest < 2000, "%u, %u",
	    (unsigned)a->bytes, (unsigned)a->largest);
	talk(1000, 98);
	a->bytes = 0;
	run(600000);
	ATF_CHECK_MSG(a->bytes < 600 * 500, "%u", (unsigned)a->bytes);

	/* A little too much fills the queue, and our tests take little. */
	a->pause = 85;
	a->frame = FULL;
	a->arrived = 0;
	run(300000);
	ATF_CHECK(estimates(a).direct.smoothed > 3500000);
	ATF_CHECK_MSG(
	    a->arrived > 300 * 16000 * 88 / 100, "%u", (unsigned)a->arrived);
	require_unharmed();
}

TEST(random_loss_raises_no_suspicion)
{
	shape(10, 20, 0, 0);
	begin();
	talk(200, FULL);
	run(3600000);
	require_unharmed();
}

/*
 * The pod sends five times as much as the link carries. The queue often has
 * room for a small packet, and never for a test.
 */
TEST(full_queue_is_no_fault)
{
	shape(10, 0, 1000, 12500);
	begin();
	a->pause = 2;
	a->frame = 1250;
	run(300000);
	require_unharmed();
	ATF_CHECK(estimates(a).loaded && estimates(b).loaded);
	ATF_CHECK(estimates(a).lively && estimates(b).lively);
}

/* Nine in ten packets get lost, also of the answers to the peer. */
TEST(heavy_loss_is_not_a_dead_path)
{
	shape(10, 0, 0, 0);
	begin();
	a->loss = 90;
	a->pause = 2;
	a->frame = 1250;
	run(100000);
	require_unharmed();

	/*
	 * By chance, only frames may pass for seconds, but not for ever. These
	 * are too small to cause tests of the MTU, which would pass, too.
	 */
	a->loss = 0;
	a->frame = 300;
	run(70000);
	a->least = 300;
	run(10000);
	ATF_CHECK_EQ(0, b->suspicions);
	run(10000);
	ATF_CHECK_EQ_MSG(1, b->suspicions, "%u", b->suspicions);
}

/* Only here may the MTU fall, and it rises when the hole is gone. */
TEST(mtu_falls_only_in_black_hole)
{
	static const size_t holes[] = {1492, 1124, 600};

	begin();
	for (unsigned i = 0; i < 6; i++) {
		shape(10, i < 3 ? 0 : 10, 0, 0);
		talk(200, FULL);
		a->hole = holes[i % 3];
		run(i < 3 ? 10000 : 70000);
		ATF_CHECK_EQ_MSG(a->hole - 86, sleeve_mtu(a->sleeve), "%u: %u",
		    i, sleeve_mtu(a->sleeve));
		a->hole = 0;
		run(65000);
		ATF_CHECK_EQ(WHOLE, sleeve_mtu(a->sleeve));
	}
	ATF_CHECK_EQ(WHOLE, b->least_mtu);
	ATF_CHECK_EQ(0, a->suspicions + b->suspicions);
}

TEST(idle_path_widens_when_link_mtu_is_raised)
{
	link_mtu = 1400;
	begin();
	run(400000);
	ATF_REQUIRE_EQ(1400 - 86, sleeve_mtu(a->sleeve));
	link_mtu = 1500;
	run(90000);
	ATF_CHECK_EQ(WHOLE, sleeve_mtu(a->sleeve));
	ATF_CHECK_EQ(WHOLE, sleeve_mtu(b->sleeve));
}

TEST(estimates_follow_the_path)
{
	struct estimate path;

	begin();
	talk(200, 100);
	shape(150, 0, 0, 0);
	run(20000);
	path = estimates(a).direct;
	ATF_CHECK(path.smoothed > 270000 && path.smoothed < 310000);
	ATF_CHECK(path.lowest < 2000 && estimate_loss(&path) == 0);
	a->loss = 25;
	run(70000);
	path = estimates(a).direct;
	ATF_CHECK(estimate_loss(&path) > 120 && estimate_loss(&path) < 400);

	/* Without frames, too, the figure follows the path. */
	talk(0, 0);
	shape(20, 0, 0, 0);
	run(40000);
	ATF_CHECK(estimates(a).direct.smoothed < 45000);
}

/*
 * A connection may take 10 MB a day, of which TCP needs 2. That also holds with
 * a rare small frame, on a narrow path, and while UDP fails.
 */
TEST(idle_path_stays_within_budget)
{
	a->hole = 1400;
	begin();
	talk(60000, 90);
	run(600000);
	a->bytes = b->bytes = 0;
	run(3600000);
	ATF_CHECK_MSG((a->bytes + b->bytes) * 24 < 6000000, "%u",
	    (unsigned)(a->bytes + b->bytes));
	ATF_CHECK_EQ(0, a->probes + a->suspicions);

	talk(0, 0);
	a->loss = 100;
	for (int i = 0; i < 20; i++) {
		if (i == 10)
			a->bytes = b->bytes = 0;
		sleeve_keep(a->sleeve, now);
		sleeve_keep(b->sleeve, now);
		run(36000);
	}
	ATF_CHECK_MSG((a->bytes + b->bytes) * 240 < 8000000, "%u",
	    (unsigned)(a->bytes + b->bytes));
}

/* Answers that are still on the old path say nothing about the new one. */
TEST(late_answers_do_not_count_for_new_path)
{
	begin();
	b->delay = 900;
	sleeve_quick_test(a->sleeve, now);
	run(600);
	a->loss = 100;
	sleeve_use_path(a->sleeve, address(a).addr, address(b), now);
	run(1000);
	ATF_CHECK_EQ(0, estimates(a).direct.samples);
}

/* Without a key, only the connection's UID tells the peer from a stranger. */
TEST(pings_need_connection_uid)
{
	const size_t len = KIND_AT + 20;
	uint64_t before;

	has_key = false;
	begin();
	run(30000);
	for (size_t at = KIND_AT; at < len; at += 19) {
		before = a->bytes;
		last[at] ^= 4;
		deliver(a, last, len);
		ATF_CHECK_EQ(before, a->bytes);
		last[at] ^= 4;
		deliver(a, last, len);
		ATF_CHECK_EQ(before + len + HEADERS, a->bytes);
	}
	ATF_CHECK_EQ(2, counters.drop[DROP_BAD_SPECIAL]);
}

TEST(path_for_tiny_packets_only_is_left)
{
	begin();
	for (size_t hole = 150; hole < 576; hole += 140) {
		talk(200, 560);
		a->hole = b->hole = hole;
		ATF_CHECK(await(true) < 16000);
		a->suspicions = 0;
		run(100000);
		ATF_CHECK(a->suspicion == CAUSE_UDP_SENT && a->suspicions == 0);
		sleeve_use_path(a->sleeve, address(a).addr, address(b), now);
		ATF_CHECK(await(true) < 500);
		a->hole = b->hole = 0;
		ATF_CHECK(await(false) < 2500);
		run(40000);
		ATF_CHECK_EQ(WHOLE, sleeve_mtu(a->sleeve));
	}
}

/* A request and its reply every 10 s cost no pings, but a lost request does. */
TEST(rare_frames_cost_no_pings)
{
	uint64_t idle;

	shape(20, 0, 0, 0);
	begin();
	a->bytes = 0;
	run(600000);
	idle = a->bytes;
	a->bytes = 0;
	talk(10000, 98);
	run(600000);
	ATF_CHECK_MSG(a->bytes <= idle + 60 * 200, "%u, %u", (unsigned)a->bytes,
	    (unsigned)idle);
	a->loss = b->loss = 100;
	ATF_CHECK(await(true) < 2500);
}
