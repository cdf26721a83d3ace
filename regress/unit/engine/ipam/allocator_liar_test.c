/*
 * A malicious peer sends false IPAM states in the names of other peers. Honest
 * peers may relay these states, but must soon stop, and allocated addresses
 * must stay allocated.
 */
#include <stdio.h>
#include <string.h>

#include "regress/lib/fakes/ipams.h"
#include "regress/lib/test.h"
#include "weaved/engine/ipam/messages.h"

#define NODES 4
#define SEEDS 300
#define LIES 20
/*
 * If the nodes exchange more messages than this, the test fails, because they
 * would probably never stop. After a change by an honest node, they exchange a
 * few dozen.
 */
#define DELIVERIES_MAX 3000

static struct ipams net;

static uint64_t
number(void)
{
	static const uint64_t special[] = {0, 1, 2, 1000, UINT32_MAX,
	    UINT64_C(1) << 47, UINT64_MAX - 1, UINT64_MAX};

	return special[ipams_random(&net, 8)];
}

static uint64_t
somebody(void)
{
	return net.nodes[ipams_random(&net, NODES)].conf.peer_id;
}

static struct paxos_proposal
proposal(const struct paxos_table *table)
{
	return (struct paxos_proposal){number(),
	    table->claims[ipams_random(&net, (uint32_t)table->n)].node};
}

static void
lie_about_claims(struct paxos_table *table)
{
	struct paxos_claims *claims;

	if (table->n == 0)
		return;
	claims = &table->claims[ipams_random(&net, (uint32_t)table->n)];
	switch (ipams_random(&net, 5)) {
	case 0:
		claims->promise = proposal(table);
		break;
	case 1:
		claims->accepted = proposal(table);
		break;
	case 2:
		claims->accepted = claims->promise = proposal(table);
		break;
	case 3:
		claims->origin = proposal(table);
		break;
	default:
		claims->nvalue = 0;
		ATF_REQUIRE(paxos_claims_append(claims, somebody()));
	}
}

static void
lie_about_ring(struct ring *ring)
{
	struct ring_entry *entry;

	if (ring->nentries == 0)
		return;
	entry = &ring->entries[ipams_random(&net, (uint32_t)ring->nentries)];
	switch (ipams_random(&net, 5)) {
	case 0:
		entry->peer = somebody();
		break;
	case 1:
		entry->version = (uint32_t)number();
		break;
	case 2:
		entry->version++;
		entry->peer = somebody();
		break;
	case 3:
		entry->free = ipams_random(&net, 256);
		entry->version += ipams_random(&net, 2);
		break;
	default:
		ring->nseeds = 0;
		ATF_REQUIRE(ring_append_seed(ring, somebody()));
	}
}

/* Sends a random node the state of another node with a few false values. */
static void
lie(void)
{
	struct ipam_node *to = &net.nodes[ipams_random(&net, NODES)];
	struct ipam_state state;
	struct gob_encoder enc;
	const uint8_t *data;
	size_t len;

	data = ipam_gossip(net.nodes[ipams_random(&net, NODES)].ipam, &len);
	ATF_REQUIRE(ipam_state_decode(&state, data, len) == NULL);
	for (uint32_t i = 1 + ipams_random(&net, 3); i > 0; i--) {
		lie_about_claims(&state.paxos);
		lie_about_ring(&state.ring);
	}
	gob_encode_init(&enc, 1 << 20);
	ipam_state_encode(&enc, &state);
	ATF_REQUIRE(!enc.failed);
	ipam_receive(to->ipam, ipams_random(&net, 2) == 0 ? 0 : somebody(),
	    enc.data, enc.len, net.now);
	gob_encode_free(&enc);
	ipam_state_free(&state);
}

static void
fall_silent(uint64_t seed)
{
	unsigned delivered = 0;
	bool busy = true;

	while (busy && delivered < DELIVERIES_MAX) {
		busy = ipams_deliver(&net);
		delivered += busy;
		for (size_t i = 0; i < NODES; i++)
			busy |= ipams_write(&net, i);
	}
	ATF_REQUIRE_MSG(delivered < DELIVERIES_MAX, "seed %llu: no end",
	    (unsigned long long)seed);
}

/*
 * If "ring" is true, the nodes agree on a ring before the lies begin. Otherwise
 * half of the nodes are cut off, so that no agreement is possible.
 */
static void
run(uint64_t seed, bool ring)
{
	struct subnet none = {0};
	uint32_t addr = 0;

	ipams_init(&net, NODES, seed);
	for (size_t i = 0; i < NODES; i++)
		net.nodes[i].group = !ring && i % 2 == 1;
	ipams_start_all(&net);
	if (ring)
		addr = ipams_allocate(&net, 0, "a");
	else
		ipam_allocate(net.nodes[0].ipam, 1, IPAM_POD, "a", none,
		    net.now + LIES * 2000, net.now);
	fall_silent(seed);
	for (int i = 0; i < LIES; i++) {
		lie();
		fall_silent(seed);
		net.now += 1000;
		for (size_t n = 0; n < NODES; n++)
			ipam_tick(net.nodes[n].ipam, net.now);
		fall_silent(seed);
	}
	if (ring)
		ATF_CHECK_EQ(addr, ipams_allocate(&net, 0, "a"));
	ipams_free(&net);
}

TEST(election_recovers_from_lying_peer)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++)
		run(seed, false);
}

TEST(ring_recovers_from_lying_peer)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++)
		run(seed, true);
}
