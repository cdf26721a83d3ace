/*
 * Three hosts, of which one has no host-ranges and sends whatever frames it
 * likes, under any name. The pods of the other two send all kinds of frames,
 * too. A model, which reads frames as a kernel does, judges what arrives: no
 * honest pod gets a frame with a source that is not the sender's, and the bad
 * host gets no unicast frame that is not for it. RANGES_SEED chooses the seed.
 */
#include <sys/endian.h>

#include <arpa/inet.h>
#include <netinet/icmp6.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/fakes/overlays.h"
#include "regress/lib/test.h"
#include "weaved/engine/overlay/overlay_internal.h"

#define ROUNDS 30000
#define LEN 160
#define ALL (-1) /* in place of a host: a multicast address */
#define LINK_LOCAL (-2)
#define ONE_OF(list) ((list)[draw(sizeof(list) / sizeof((list)[0]))])

enum kind {
	IPV4,
	ARP,
	IPV6,
	SOLICIT,
	ADVERT,
	KINDS
};

/* What a frame says. The numbers are those of hosts, or 0 for nobody. */
struct reading {
	int source, claim; /* "claim" is the target of an advertisement */
	int to;
	bool discovery, advert;
};

static int bad; /* number of the host without the setting */
static bool impostor; /* the table has its name with another key */
static struct forward_ops spy;
static unsigned seed, arrived, refused;
static uint8_t frame[LEN];

static unsigned
draw(size_t n)
{
	return (unsigned)rand_r(&seed) % (unsigned)n;
}

/* Host N has 10.32.N.0/24 and 192.168.N.0/24. Two hosts claim 10.32.5.0/24. */
static void
set_table(int number)
{
	static const char keys[] =
	    "?QgwA"; /* for the first bytes 1 to 3, and 4 */
	char text[2048] = "", *end = text;
	struct ranges table;

	for (int i = 1; i <= NODES; i++)
		for (int line = 0; line < 3; line++)
			end += sprintf(end,
			    "%s.%d.0/24 0a:00:00:00:00:0%d %c%c%s\n",
			    line == 1 ? "192.168" : "10.32", line == 2 ? 5 : i,
			    i, impostor && i == bad ? 'B' : 'A', keys[i],
			    "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA");
	ATF_REQUIRE(ranges_parse(&table, text, strlen(text)));
	ATF_REQUIRE(table.n == 6 && table.malformed == 0);
	overlay_set_ranges(world.nodes[number].overlay, &table);
}

static int
owner4(const uint8_t *addr)
{
	if (addr[0] >= 224)
		return ALL;
	if ((be16dec(addr) != 0x0a20 && be16dec(addr) != 0xc0a8) ||
	    addr[2] > NODES || (impostor && addr[2] == bad))
		return 0;
	return addr[2];
}

static int
owner6(const uint8_t *addr)
{
	static const uint8_t prefix[13] = {0xfd, 0, 0, 0x32, [12] = 10};

	if (addr[0] == 0xff)
		return ALL;
	if (be16dec(addr) == 0xfe80)
		return LINK_LOCAL;
	return memcmp(addr, prefix, sizeof(prefix)) == 0 ? owner4(addr + 12)
							 : 0;
}

static void
read_ipv6(const uint8_t *ip, size_t len, struct reading *is)
{
	uint8_t next = ip[6];
	size_t at = 40;

	is->source = is->claim = owner6(ip + 8);
	is->to = owner6(ip + 24);
	for (; at + 8 <= len && (next == 0 || next == 44 || next == 60);
	    at += next == 44 ? 8 : 8 + 8 * (size_t)ip[at + 1])
		if ((next = ip[at]) == IPPROTO_ICMPV6) {
			at += 8;
			break;
		}
	if (next != IPPROTO_ICMPV6 || ip[7] != 255 || at + 24 > len ||
	    ip[at] < ND_ROUTER_SOLICIT || ip[at] > ND_REDIRECT)
		return;
	is->discovery = true;
	is->advert = ip[at] == ND_NEIGHBOR_ADVERT;
	if (is->advert)
		is->claim = owner6(ip + at + 8);
	else if (ip[at] == ND_NEIGHBOR_SOLICIT)
		is->to = owner6(ip + at + 8);
	else /* no host may be a router for the pods of another one */
		is->source = is->claim = 0;
}

static struct reading
read_frame(const uint8_t *data, size_t len)
{
	const uint8_t *p = data + FRAME_ETHERNET;
	uint16_t type = be16dec(data + 12);
	struct reading is = {0};

	if (type == 0x0800 && len >= 34) {
		is.source = is.claim = owner4(p + 12);
		is.to = owner4(p + 16);
	} else if (type == 0x0806 && len >= 42 && be16dec(p + 4) == 0x0604) {
		is.source = is.claim = owner4(p + 14);
		is.to = memcmp(p + 14, p + 24, 4) == 0 ? ALL : owner4(p + 24);
	} else if (type == 0x86dd && len >= 54)
		read_ipv6(p, len - FRAME_ETHERNET, &is);
	return is;
}

/*
 * An advertisement for a link-local address goes by its MAC address. It tells
 * nothing that the bad host could not ask for.
 */
static void
bad_host_gets(const struct frame *got)
{
	struct reading is = read_frame(got->data, got->len);

	ATF_REQUIRE_MSG(forward_is_outer_frame(got) || is.to == bad ||
		(is.to == ALL && !impostor) ||
		(is.advert && is.to == LINK_LOCAL),
	    "the bad host got a frame for %d", is.to);
}

static void
spy_send(void *overlay, uint64_t hop, const struct frame *got, uint64_t now)
{
	bad_host_gets(got);
	if (!got->broadcast)
		overlay_forward_ops.send(overlay, hop, got, now);
}

static void
spy_inject(void *overlay, const struct frame *got, uint64_t now)
{
	bad_host_gets(got);
	overlay_forward_ops.inject(overlay, got, now);
}

static void
put_address(uint8_t *at, bool ipv6, int host)
{
	static const char *const four[] = {"10.32.1.7", "10.32.2.7",
	    "10.32.3.7", "10.32.1.255", "10.32.2.0", "10.32.4.7", "10.32.5.7",
	    "192.168.1.1", "192.168.3.1", "0.0.0.0", "239.1.1.1",
	    "255.255.255.255"};
	static const char *const six[] = {"fd00:32::a20:107",
	    "fd00:32::a20:207", "fd00:32::a20:307", "fd00:32::a20:507",
	    "fd00:33::a20:207", "fd00:32::c0a8:101", "fd00:32::1a20:307",
	    "::ffff:10.32.1.7", "::", "fe80::1", "fe80::2", "ff02::1"};
	const char *const *list = ipv6 ? six : four;

	inet_pton(ipv6 ? AF_INET6 : AF_INET,
	    list[host > 0 ? (unsigned)host - 1 : draw(12)], at);
}

static void
put_mac(uint8_t *at, int host)
{
	peer_id_put(UINT64_C(0x020000000000) + (uint64_t)host, at);
}

/* Makes a frame between pods of these hosts; 0 stands for any address. */
static void
make(enum kind kind, int from, int to)
{
	static const uint8_t heads[KINDS][10] = {
	    {8, 0, 0x45, 0, 0, LEN - FRAME_ETHERNET},
	    {8, 6, 0, 1, 8, 0, 6, 4, 0, 1}, {0x86, 0xdd, 0x60, [8] = 17, 64},
	    {0x86, 0xdd, 0x60, [8] = 58, 255},
	    {0x86, 0xdd, 0x60, [8] = 58, 255}};
	uint8_t *p = frame + FRAME_ETHERNET;

	memset(frame, 0, sizeof(frame));
	put_mac(frame, to > 0 ? to : 1 + (int)draw(NODES));
	put_mac(frame + FRAME_MAC, from > 0 ? from : 1 + (int)draw(NODES));
	memcpy(frame + 12, heads[kind], sizeof(heads[kind]));
	put_address(p +
		(kind == IPV4         ? 12
			: kind == ARP ? 14
				      : 8),
	    kind > ARP, from);
	put_address(p + (kind == IPV4 ? 16 : 24), kind > ARP, to);
	if (kind < SOLICIT)
		return;
	p[40] = kind == SOLICIT ? ND_NEIGHBOR_SOLICIT : ND_NEIGHBOR_ADVERT;
	put_address(p + 48, true,
	    kind == SOLICIT              ? to
		: to > 0 || draw(2) == 0 ? from
					 : 0);
}

/* Returns the new length of the frame. */
static size_t
corrupt(void)
{
	static const uint8_t outer_frame[] = {FORWARD_OUTER_FRAME_MAC};
	static const uint8_t extensions[] = {0, 44, 60};
	uint8_t *p = frame + FRAME_ETHERNET;

	switch (draw(12)) {
	case 0: /* a VLAN tag */
		memmove(frame + 16, frame + 12, LEN - 16);
		be32enc(frame + 12, 0x81000000);
		break;
	case 1: /* an extension header of IPv6 */
		memmove(p + 48, p + 40, LEN - FRAME_ETHERNET - 48);
		be64enc(p + 40, (uint64_t)p[6] << 56);
		p[6] = ONE_OF(extensions);
		break;
	case 2:
		p[40] = (uint8_t)(ND_ROUTER_SOLICIT + draw(5));
		break;
	case 3:
		memset(frame, 0xff, FRAME_MAC);
		break;
	case 4:
		memcpy(frame, outer_frame, sizeof(outer_frame));
		break;
	case 5:
		frame[12 + draw(66)] = (uint8_t)draw(256);
		break;
	case 6:
		return FRAME_ETHERNET + draw(70);
	}
	return LEN;
}

/* The bad host sends by any of its connections, directly or through a relay. */
static void
forge(size_t len)
{
	struct overlay *overlay = world.nodes[bad].overlay;
	int peer = (bad + (int)draw(NODES - 1)) % NODES + 1;
	struct overlay_conn *conn = overlay_conn_of_peer(overlay, NAME(peer));
	struct frame forged = {frame, len,
	    NAME(draw(2) == 0 ? bad : 1 + (int)draw(NODES)),
	    NAME(draw(2) == 0 ? peer : 1 + (int)draw(NODES))};

	frame_decode(&forged);
	sleeve_set_fallback(conn->sleeve,
	    overlay_route_next_hop(overlay, conn->peer) != conn->peer &&
		    draw(2) == 0
		? 1300
		: 0,
	    world.now);
	sleeve_send(conn->sleeve, &forged, world.now);
	overlay_conn_mark_dirty(conn);
	overlay_end_batch(overlay, world.now);
}

/* Returns a bit for each host at which the frame has arrived. */
static unsigned
evaluate(int sender)
{
	uint8_t got[2000];
	unsigned hosts = 0;
	struct reading is;
	size_t len;

	converge();
	for (int i = 1; i <= NODES; i++)
		while ((len = tap_get(i, got, sizeof(got))) != 0) {
			hosts |= 1u << i;
			is = read_frame(got, len);
			if (i == bad)
				continue;
			if (is.discovery && is.source == LINK_LOCAL)
				is.source = sender;
			if (is.discovery && !is.advert &&
			    is.claim == LINK_LOCAL)
				is.claim = sender;
			ATF_REQUIRE_MSG(is.source == sender &&
				is.claim == sender &&
				!(impostor && sender == bad),
			    "host %d got a frame of %d as one of %d for %d", i,
			    sender, is.source, is.claim);
			ATF_REQUIRE_MSG(is.to == i || is.to < 0,
			    "host %d got a frame for %d", i, is.to);
		}
	arrived += hosts != 0;
	refused += hosts == 0;
	return hosts;
}

static void
begin(void)
{
	for (int i = 1; i <= NODES; i++)
		world.ranged[i] = i != bad;
	world_start();
	spy = overlay_forward_ops;
	spy.send = spy_send;
	spy.inject = spy_inject;
	world.nodes[bad].overlay->forward.ops = &spy;
	/* Only this host gets the table before its connections. */
	set_table(3);
	for (int a = 1; a <= NODES; a++)
		world_connect(a, a % NODES + 1, true, NULL);
	set_table(3 - bad);
	run_for(5000);
}

static void
allow_sealing(void)
{
	for (int a = 1; a <= NODES; a++)
		for (uint32_t b = 1; b <= NODES; b++)
			overlay_recv_message(world.nodes[a].overlay, b,
			    WIRE_DATAGRAM, NULL, 0, world.now);
}

static void
play(int who, bool line, bool other_key)
{
	const char *given = getenv("RANGES_SEED");

	seed = given == NULL ? 1 : (unsigned)strtoul(given, NULL, 10);
	bad = who;
	impostor = other_key;
	world.line = line;
	begin();
	for (int round = 0; round < ROUNDS; round++) {
		int from = 1 + (int)draw(NODES);
		int to = (from + (int)draw(NODES - 1)) % NODES + 1;

		/* Until then, relays could read what they got. */
		if (round == ROUNDS / 10)
			allow_sealing();
		if (from != bad && round > ROUNDS / 10 && draw(4) == 0) {
			make(draw(KINDS), from, to);
			tap_send(from, frame, LEN);
			ATF_REQUIRE_EQ(impostor && to == bad ? 0 : 1u << to,
			    evaluate(from));
			continue;
		}
		make(draw(KINDS), draw(2) == 0 ? from : 0, 0);
		if (from == bad)
			forge(corrupt());
		else
			tap_send(from, frame, corrupt());
		evaluate(from);
	}
	printf("%u frames arrived, %u did not\n", arrived, refused);
	ATF_CHECK(arrived > ROUNDS / 10 && refused > ROUNDS / 10);
}

OVERLAY_TEST(neighbour_may_use_only_own_range,
    "the bad host is a neighbour of both others")
{
	play(2, false, false);
}

OVERLAY_TEST(
    relay_may_not_forge_sources, "the bad host relays between the others")
{
	play(2, true, false);
}

OVERLAY_TEST(distant_host_may_use_only_own_range,
    "an honest host relays for the bad one")
{
	play(1, true, false);
}

OVERLAY_TEST(listed_name_with_other_key_gets_no_frames,
    "the bad host has a listed name, but not its key")
{
	play(2, true, true);
}

/* Returns true if host 1 accepts the frame from host 2 under these names. */
static bool
accepts(int first, int last)
{
	struct frame got = {frame, LEN, NAME(first), NAME(last)};

	frame_decode(&got);
	return ranged_admit(
	    overlay_conn_find(world.nodes[1].overlay, 2), &got, world.now);
}

/* The model misses these checks, because the next host makes up for them. */
OVERLAY_TEST(wrong_frame_ends_at_first_honest_host,
    "a wrong frame ends at the first honest host")
{
	static const uint8_t outer_frame[] = {FORWARD_OUTER_FRAME_MAC};

	bad = 2;
	begin();
	make(IPV4, 2, 1);
	ATF_CHECK(accepts(2, 1) && !accepts(3, 1) && !accepts(2, 3));
	memcpy(frame, outer_frame, sizeof(outer_frame));
	ATF_CHECK(accepts(2, 3) && accepts(3, 1) && !accepts(1, 3));
	/* A router answers from its link-local address. */
	make(ADVERT, 2, 1);
	inet_pton(AF_INET6, "fe80::2", frame + FRAME_ETHERNET + 8);
	ATF_CHECK(accepts(2, 1));
	make(IPV4, 2, 3);
	tap_send(1, frame, LEN);
	ATF_CHECK_EQ(0, evaluate(1));
	ATF_CHECK_EQ(1, counter(1, "overlay.drop.local_source"));
	ATF_CHECK_EQ(0, counter(3, "overlay.drop.not_its_own"));
}

OVERLAY_TEST(highest_hop_limit_is_allowed_for_tcp_and_udp,
    "only other headers could hide neighbour discovery")
{
	static const uint8_t next[] = {
	    IPPROTO_TCP, IPPROTO_UDP, IPPROTO_DSTOPTS};

	bad = 2;
	begin();
	for (size_t i = 0; i < sizeof(next); i++) {
		make(IPV6, 2, 1);
		frame[FRAME_ETHERNET + 6] = next[i];
		frame[FRAME_ETHERNET + 7] = 255;
		ATF_CHECK_EQ(next[i] != IPPROTO_DSTOPTS, accepts(2, 1));
	}
}
