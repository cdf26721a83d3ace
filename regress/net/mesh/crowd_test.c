/*
 * After a host restarts, sixty peers connect to it at once. It knows none of
 * their addresses, yet must accept all within seconds, whether they have
 * separate addresses or share one.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weaved/ipc/kx3.h"
#include "regress/lib/clients/member.h"

#define PEERS 60
#define FIRST 30 /* the first peer's address is 10.77.0.30 */
/* a peer that was not accepted dials again after this time */
#define AGAIN_MS 1000
#define LIMIT_S 60

struct peer {
	struct member member;
	char source[16];
	/* when the peer dials again, or 0 while it is connecting */
	uint64_t again;
	bool in;
};

static struct peer peers[PEERS];
/*
 * number of connections that the host closed without telling the peer why; the
 * host does this if too many connections come from one address
 */
static unsigned turned_away;
/* number of refusals for each reason that the host gave */
static unsigned refused[KX3_REJECT_MAX + 1];

static void
dial(struct peer *peer, struct host *from, const struct host *hub)
{
	peer->again = 0;
	if (member_begin(&peer->member, from, hub, peer->source))
		return;
	close(peer->member.fd);
	turned_away++;
	peer->again = net_now() + AGAIN_MS;
}

static void
answered(struct peer *peer)
{
	uint8_t reason = 0;

	peer->in = member_end(&peer->member, &reason);
	if (peer->in)
		return;
	ATF_REQUIRE(reason <= KX3_REJECT_MAX);
	refused[reason]++;
	close(peer->member.fd);
	peer->again = net_now() + AGAIN_MS;
}

/*
 * Handles all answers that have arrived, and returns how many peers are
 * connected.
 */
static size_t
serve(struct host *from, const struct host *hub)
{
	struct pollfd waits[PEERS];
	size_t in = 0;

	for (size_t i = 0; i < PEERS; i++) {
		if (!peers[i].in && peers[i].again != 0 &&
		    net_now() >= peers[i].again)
			dial(&peers[i], from, hub);
		waits[i].fd = peers[i].in || peers[i].again != 0
		    ? -1
		    : peers[i].member.fd;
		waits[i].events = POLLIN;
	}
	ATF_REQUIRE(poll(waits, PEERS, 20) != -1 || errno == EINTR);
	for (size_t i = 0; i < PEERS; i++) {
		if (waits[i].fd != -1 && waits[i].revents != 0)
			answered(&peers[i]);
		in += peers[i].in;
	}
	return in;
}

static void
crowd(bool one_address)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *hub = net_host(net), *from = net_host(net);
	struct member stretched;
	uint64_t begun;
	size_t in = 0;

	member_stretch(&stretched, NET_PASSWORD);
	for (unsigned i = 0; i < PEERS; i++) {
		struct peer *peer = &peers[i];

		memcpy(peer->member.prs, stretched.prs, MEMBER_KEY);
		peer->member.peer_id = UINT64_C(0x5a0000010000) + i;
		if (one_address)
			continue;
		snprintf(peer->source, sizeof(peer->source), "10.77.0.%u",
		    FIRST + i);
		net_run(from->ns, "ip address add %s/24 dev u0", peer->source);
	}
	host_start(hub);
	begun = net_now();
	for (unsigned i = 0; i < PEERS; i++)
		dial(&peers[i], from, hub);
	while (in < PEERS && net_now() < begun + LIMIT_S * 1000)
		in = serve(from, hub);
	printf("%zu in after %llu ms; turned away %u, busy %u\n", in,
	    (unsigned long long)(net_now() - begun), turned_away,
	    refused[KX3_BUSY]);
	ATF_CHECK_EQ(PEERS, in);
	ATF_CHECK_EQ(0, refused[KX3_BUSY]);
	ATF_CHECK_EQ(0, refused[KX3_FAILURES]);
	ATF_CHECK_EQ(0, refused[KX3_PASSWORD]);
	ATF_CHECK(one_address || turned_away == 0);
	NET_WAIT(host_connections(hub, "pending", NULL) == PEERS);
	for (unsigned i = 0; i < PEERS; i++)
		member_leave(&peers[i].member);
}

TEST(host_with_many_addresses_connects)
{
	crowd(false);
}

TEST(crowd_from_one_address_gets_in)
{
	crowd(true);
}
