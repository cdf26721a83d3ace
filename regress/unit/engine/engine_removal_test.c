/* Notices of "weavectl peer remove" and answers (docs/protocol.md 20). */
#include <sys/endian.h>

#include "regress/unit/engine/engine_fixture.h"

#define DEAD 0x0200000000dd
#define WIRE_LEN 30

enum {
	NOTICE,
	ANSWER
};

static uint64_t npeers = 1; /* PEER and the IDs after it */
static uint8_t wire[WIRE_LEN]; /* the last message to a peer */

SPY(engine_gone_on_removal, uint64_t peer);
SPY(mesh_targets_of, const struct mesh *mesh, uint64_t peer, struct endpoint at,
    uint32_t *ids, size_t max);

FAKE(void, mesh_each_peer, const struct mesh *mesh,
    void (*emit)(void *, uint64_t, const char *, uint32_t), void *arg)
{
	for (uint64_t i = 0; i < npeers; i++)
		emit(arg, PEER + i, "", 3);
}

FAKE(void, mesh_removal_send, struct mesh *mesh, uint64_t peer,
    const uint8_t *data, size_t len)
{
	ATF_REQUIRE_EQ(WIRE_LEN, len);
	ATF_CHECK(peer != SELF);
	spy_record("send");
	memcpy(wire, data, len);
}

static void
receive(uint64_t from, uint8_t kind, uint32_t id, size_t len)
{
	uint8_t data[WIRE_LEN] = {kind, CTL_REMOVAL_KEY};

	be32enc(data + 2, id);
	peername_put(DEAD, data + 6);
	engine_removal_receive(from, data, len);
}

/* Returns what the last host of the answer has kept. */
static uint64_t
request(uint32_t id)
{
	DELIVER(engine_removal_handle_request, IMSG_REMOVAL, 1,
	    &(struct ctl_removal){DEAD, id});
	return LAST_ROW(CTL_REMOVAL_HOST, ctl_removal_host)->left;
}

static void
parent_answers(void)
{
	struct imsg_removal *message =
	    LAST_SENT(IMSG_PEER_REMOVED, imsg_removal);

	message->left = CTL_REMOVAL_NODE;
	DELIVER(engine_removal_handle_done, IMSG_REMOVAL_DONE, 0, message);
}

TEST(repeated_request_notifies_only_hosts_that_have_not_answered)
{
	ATF_CHECK_EQ(CTL_REMOVAL_SILENT, request(7));
	ATF_CHECK_EQ(1, calls("send"));
	ATF_CHECK_EQ(1, take(&sent[IMSG_PEER_REMOVED]));
	parent_answers();
	ATF_CHECK_EQ(CTL_REMOVAL_SILENT, request(7));
	ATF_CHECK_EQ(1, calls("send"));
	receive(PEER, ANSWER, 7, WIRE_LEN);
	ATF_CHECK_EQ(CTL_REMOVAL_KEY, request(7));
	ATF_CHECK_EQ(0, calls("send"));
	ATF_CHECK_EQ(0, take(&sent[IMSG_PEER_REMOVED]));
	/* Another ID begins another removal. */
	ATF_CHECK_EQ(CTL_REMOVAL_SILENT, request(8));
	ATF_CHECK_EQ(1, calls("send"));
	ATF_CHECK_EQ(1, take(&sent[IMSG_PEER_REMOVED]));
}

TEST(answer_counts_only_if_it_was_asked_for)
{
	request(7);
	receive(PEER, ANSWER, 6, WIRE_LEN);
	receive(PEER, ANSWER, 7, WIRE_LEN - 1);
	receive(PEER, ANSWER + 1, 7, WIRE_LEN);
	receive(OTHER, ANSWER, 7, WIRE_LEN);
	ATF_CHECK_EQ(1, take(&sent[IMSG_PEER_REMOVED]));
	ATF_CHECK_EQ(CTL_REMOVAL_SILENT, request(7));
	npeers = 2;
	ATF_CHECK_EQ(CTL_REMOVAL_SILENT, request(7));
}

TEST(notice_goes_to_the_parent_unless_the_peer_is_alive)
{
	peers[0] = DEAD;
	receive(PEER, NOTICE, 7, WIRE_LEN);
	ATF_CHECK_EQ(CTL_REMOVAL_ALIVE, wire[1]);
	ATF_CHECK_EQ(0, calls("engine_gone_on_removal"));
	ATF_CHECK_EQ(0, take(&sent[IMSG_PEER_REMOVED]));
	peers[0] = 0;
	receive(PEER, NOTICE, 7, WIRE_LEN);
	ATF_CHECK_EQ(DEAD, LAST_SENT(IMSG_PEER_REMOVED, imsg_removal)->peer);
	parent_answers();
	ATF_CHECK_EQ(ANSWER, wire[0]);
	ATF_CHECK_EQ(CTL_REMOVAL_NODE, wire[1]);
	for (int i = 0; i < 1000; i++)
		receive(PEER, NOTICE, 7, WIRE_LEN);
	ATF_CHECK(take(&sent[IMSG_PEER_REMOVED]) <= 101);
}

TEST(answer_has_a_limited_number_of_rows)
{
	npeers = MESH_PEERS_MAX + 1;
	request(7);
	ATF_CHECK_EQ(MESH_PEERS_MAX, take(&rows[CTL_REMOVAL_HOST]));
	ATF_CHECK_EQ(1, take(&sent[IMSG_END]));
}
