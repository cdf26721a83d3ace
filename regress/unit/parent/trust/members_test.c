/* What hosts tell each other of the neighbours that they miss. */
#include <sys/endian.h>

#include "regress/lib/fakes/played_peers.h"
#include "regress/lib/test.h"
#include "weaved/parent/trust/hosts_table.h"

static struct session_body
misses(uint64_t peer_id, uint16_t minutes)
{
	struct session_body body = {
	    .kind = ROTATE_MESH_MISSING, .len = PEER_ID_LEN + 2};

	peer_id_put(NAME(peer_id), body.payload);
	be16enc(body.payload + PEER_ID_LEN, minutes);
	return body;
}

/* Which hosts a rotation waits for, because a peer says that it misses them. */
TEST(peers_missing_hosts_are_awaited)
{
	struct session_body cut = misses(8, 1);
	struct session *peer;

	setup();
	peer = join(2, 2);
	say(peer, misses(3, 1439));
	ATF_CHECK(members_has(NAME(3)));
	ATF_CHECK_EQ_MSG(NAME(3), hosts_table_at(1)->peer_id, "evict lists it");
	say(peer, misses(1, 1)); /* this host */
	say(peer, misses(4, 1440));
	members_left(NAME(5));
	members_end_list();
	say(peer, misses(5, 1));
	known_hosts_evict(NAME(6), true);
	members_free(); /* a restart */
	members_start();
	say(peer, misses(6, 1));
	cut.len--;
	say(peer, cut);
	peer->keys.serial = 99;
	say(peer, misses(7, 1)); /* with a revoked password */
	peer->keys.serial = FIRST;
	for (uint64_t i = 4; i <= 8; i++)
		ATF_CHECK_MSG(!members_has(NAME(i)), "%d", (int)i);
	ATF_CHECK(!members_has(NAME(1)));
	ATF_CHECK_EQ_MSG(
	    0, hosts_table_at(3)->peer_id, "nothing more is listed");
	/* Invented names push no real one out. */
	members_set_up(NAME(9), false);
	for (uint64_t i = 0; i < 2 * ROTATION_PEERS_MAX; i++)
		say(peer, misses(100 + i, 0));
	ATF_CHECK(members_has(NAME(9)));
}

/* A host tells of lost neighbours, but not of shortcuts that have ended. */
TEST(missing_hosts_are_advertised)
{
	const struct session_body ask = {.kind = ROTATE_MESH_ASK, .len = 9};
	struct session *leader, *distant;

	setup();
	leader = join(2, 2);
	distant = join(3, 3);
	distant->addr.bytes[0] = 1;
	members_on_connect(distant);
	leave(distant);
	say(leader, ask);
	ATF_CHECK_EQ_MSG(1, leader->sent, "STATE");
	leave(join(4, 4));
	say(leader, ask);
	ATF_CHECK_EQ_MSG(3, leader->sent, "MISSING and STATE");
	ATF_CHECK_EQ(1, join(5, 5)->sent);
	/* One message has room for 64 of them. */
	for (uint64_t i = 0; i < 100; i++)
		members_set_up(NAME(100 + i), false);
	ATF_CHECK_EQ(1, join(6, 6)->sent);
}

TEST(departure_survives_a_power_cut)
{
	struct state_member saved[ROTATION_PEERS_MAX];

	setup();
	join(2, 2);
	say(join(3, 3), (struct session_body){.kind = ROTATE_MESH_LEAVE});
	ATF_REQUIRE_EQ(1, state_load_members(parent.state, saved));
	ATF_CHECK_EQ(NAME(2), saved[0].peer_id);
}

TEST(absent_host_is_awaited_for_one_day)
{
	const struct state_member saved[] = {
	    {NAME(2), time(NULL) - 86400}, {NAME(3), time(NULL) - 86000}};

	setup();
	state_keep_members(parent.state, saved, 2);
	members_free();
	members_start();
	ATF_CHECK(!members_has(NAME(2)) && members_has(NAME(3)));
}

TEST(hosts_that_are_long_gone_make_room_for_missing_ones)
{
	static struct state_member saved[ROTATION_PEERS_MAX];
	struct session *peer;

	setup();
	for (uint64_t i = 0; i < ROTATION_PEERS_MAX; i++)
		saved[i] =
		    (struct state_member){NAME(100 + i), time(NULL) - 86400};
	state_keep_members(parent.state, saved, ROTATION_PEERS_MAX);
	members_free();
	members_start();
	peer = join(2, 2);
	members_left(NAME(4));
	members_end_list();
	say(peer, misses(3, 1));
	say(peer, misses(4, 1));
	ATF_CHECK(members_has(NAME(3)) && !members_has(NAME(4)));
}

TEST(routers_of_weave_net_are_listed_as_such)
{
	static struct imsg_peers list = {
	    2, .peers = {{NAME(2), 3}, {NAME(3), 2}}};
	static struct rotation_peer peers[ROTATION_PEERS_MAX];

	setup();
	members_set_up(NAME(4), true);
	members_left(NAME(4));
	members_set_up(NAME(4), false);
	members_handle_part(NULL, &(struct imsg){.data = &list});
	members_end_list();
	ATF_REQUIRE_EQ(2, members_list(peers));
	ATF_CHECK(peers[0].peer_id == NAME(2) && !peers[0].is_weave_net);
	ATF_CHECK(peers[1].is_weave_net);
}

TEST(missing_host_without_a_peer_id_is_ignored)
{
	static struct rotation_peer peers[ROTATION_PEERS_MAX];
	struct session_body nobody = misses(3, 1);

	setup();
	memset(nobody.payload, 0, PEER_ID_LEN);
	say(join(2, 2), nobody);
	ATF_CHECK_EQ(1, members_list(peers));
}
