/* Rotations of the password, each with one chosen fault. */
#include "regress/unit/parent/rotation/rotation_fixture.h"

static void
check_why(int i, enum cause cause, const char *detail)
{
	ATF_CHECK_EQ_MSG(cause, nodes[i].why.cause, "%s", said(i));
	ATF_CHECK_STREQ(detail, nodes[i].why.detail);
}

TEST(one_command_finishes_rotation)
{
	setup(1);
	ATF_REQUIRE(lead(2, CTL_ROTATE_FINISH, 7, false));
	ATF_CHECK(finish_leading(2, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
	/* The next rotation has a higher generation. */
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 8, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 8));
	ATF_CHECK_EQ(2, nodes[4].record.finished_generation);
	/* The new password must differ from the current one. */
	ATF_CHECK(!lead(0, CTL_ROTATE_FINISH, 8, false));
	teardown();
}

TEST(any_node_can_lead_next_step)
{
	setup(1);
	ATF_CHECK(!lead(0, CTL_ROTATE_COMMIT, 0, false));
	ATF_REQUIRE(lead(0, CTL_ROTATE_STAGE, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(all_are(CTL_ROTATION_STAGED, 1));
	ATF_CHECK(!lead(1, CTL_ROTATE_STAGE, 8, false));
	/* Any node can continue the rotation. */
	ATF_REQUIRE(lead(3, CTL_ROTATE_COMMIT, 0, false));
	ATF_CHECK(finish_leading(3, 1));
	ATF_CHECK(all_are(CTL_ROTATION_COMMITTED, 7));
	ATF_REQUIRE(lead(2, CTL_ROTATE_ABORT, 0, false));
	ATF_CHECK(finish_leading(2, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 1));
	ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_REQUIRE(lead(4, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(finish_leading(4, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
	/* An abort without a rotation in progress succeeds. */
	ATF_REQUIRE(lead(1, CTL_ROTATE_ABORT, 0, false));
	ATF_CHECK(finish_leading(1, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
	teardown();
}

/*
 * If a node is missing, the leader waits for a minute and then names the
 * missing node. With force it goes on without that node.
 */
TEST(missing_host_is_awaited_then_named)
{
	uint64_t begun;

	setup(2);
	node_kill(3);
	begun = now;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	ATF_CHECK(!finish_leading(0, 1));
	ATF_CHECK(now - begun >= ROTATION_WAIT);
	ATF_CHECK(now - begun < ROTATION_WAIT + 5000);
	check_why(0, CAUSE_MESH_FORCE, "00:00:00:00:00:04");
	for (int i = 0; i < NODES; i++)
		ATF_CHECK_EQ(CTL_ROTATION_BEFORE, nodes[i].live.step);
	/*
	 * A node that the leader cannot reach counts as missing, even if other
	 * nodes reach it.
	 */
	node_start(3);
	link_set(0, 3, false);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	ATF_CHECK(!finish_leading(0, 1));
	ATF_CHECK_EQ(CTL_ROTATION_BEFORE, nodes[1].live.step);
	teardown();
}

static void
run_forced(void)
{
	for (int n = 0; n < 6000 && !nodes[0].ended; n++) {
		now += STEP;
		for (struct message *m = messages; m < messages + MESSAGES;
		    m++) {
			struct message copy = *m;

			if (m->from == -1 || m->at > now)
				continue;
			m->from = m->to = -1;
			rotation_receive(nodes[copy.to].rotation,
			    nodes[copy.from].peer_id, false, &copy.body, now);
		}
		for (int i = 0; i < NODES; i++) {
			if (nodes[i].apply != 0 && now >= nodes[i].apply) {
				nodes[i].apply = 0;
				nodes[i].live = nodes[i].files;
			}
			if (nodes[i].rotation != NULL)
				rotation_tick(nodes[i].rotation, now);
		}
	}
}

TEST(force_respects_disabled_rotation)
{
	setup(1);
	node_kill(3);
	rotation_set_disabled(nodes[4].rotation, true);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, true));
	run_forced();
	/*
	 * "mesh-rotation no" is the decision of that node's operator, which
	 * --force does not override.
	 */
	ATF_CHECK(nodes[0].ended && !nodes[0].good);
	check_why(0, CAUSE_MESH_MISSING,
	    "00:00:00:00:00:05 (mesh-rotation no, or rotation-leaders)");
	rotation_set_disabled(nodes[4].rotation, false);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, true));
	run_forced();
	ATF_CHECK(nodes[0].ended && nodes[0].good);
	for (int i = 0; i < NODES; i++)
		ATF_CHECK_EQ(i == 3 ? 1 : 7, nodes[i].live.primary);
	teardown();
}

/* If a node fails, the rotation stops, and its error names that node. */
TEST(failing_host_is_named)
{
	setup(1);
	nodes[2].broken = true;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	ATF_CHECK(!finish_leading(0, 1));
	check_why(0, CAUSE_MESH_FAILED, "00:00:00:00:00:03");
	nodes[2].broken = false;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
	/*
	 * A rotation that fails on its own leader does not begin on any other
	 * node, even if it is forced.
	 */
	nodes[1].broken = true;
	ATF_REQUIRE(lead(1, CTL_ROTATE_FINISH, 8, true));
	ATF_CHECK(!finish_leading(1, 1));
	for (int i = 0; i < NODES; i++)
		ATF_CHECK_EQ(CTL_ROTATION_BEFORE, nodes[i].live.step);
	/*
	 * A forced rotation goes on without a node that cannot take part or
	 * claims that it cannot.
	 */
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 9, true));
	run_forced();
	ATF_CHECK_MSG(nodes[0].good, "%s", said(0));
	for (int i = 0; i < NODES; i++)
		ATF_CHECK_EQ(i == 1 ? 7 : 9, nodes[i].live.primary);
	teardown();
}

TEST(second_staged_password_stops_rotation)
{
	setup(1);
	/* The operator of node 3 has staged another password by hand. */
	nodes[3].files = nodes[3].live =
	    (struct state){CTL_ROTATION_STAGED, 1, 9};
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	ATF_CHECK(!finish_leading(0, 1));
	check_why(0, CAUSE_MESH_OTHER, "00:00:00:00:00:04");
	/*
	 * When node 0 undoes its rotation, node 3 keeps its staged password.
	 * Then node 2 stages the same password as node 3. Because the two
	 * passwords are equal, node 2 can take part in the rotation that node 3
	 * leads.
	 */
	ATF_REQUIRE(lead(0, CTL_ROTATE_ABORT, 0, false));
	ATF_CHECK(!finish_leading(0, 1));
	check_why(0, CAUSE_MESH_OTHER, "00:00:00:00:00:04");
	ATF_CHECK_EQ(CTL_ROTATION_BEFORE, nodes[0].live.step);
	ATF_CHECK_EQ(CTL_ROTATION_STAGED, nodes[3].live.step);
	nodes[2].files = nodes[2].live =
	    (struct state){CTL_ROTATION_STAGED, 1, 9};
	nodes[2].crash = 0;
	ATF_REQUIRE(lead(3, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(finish_leading(3, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 9));
	teardown();
}

/*
 * An operator can change the password by hand, one node after the other, to
 * exclude a member. If this member then sends messages about a rotation, they
 * must not undo the change, and the answers must not tell the member whether it
 * has guessed the new password.
 */
TEST(excluded_member_cannot_lead)
{
	struct session_body say = {.kind = ROTATE_MESH_ASK, .len = 8};
	struct sim_node *node = &nodes[1];

	setup(1);
	for (int step = CTL_ROTATION_STAGED; step <= CTL_ROTATION_COMMITTED;
	    step++) {
		node->files = node->live = step == CTL_ROTATION_STAGED
		    ? (struct state){CTL_ROTATION_STAGED, 1, 99}
		    : (struct state){CTL_ROTATION_COMMITTED, 99, 1};
		for (int kind = ROTATE_MESH_ASK; kind <= ROTATE_MESH_UNSTAGE;
		    kind++) {
			if (kind == ROTATE_MESH_STAGE)
				continue;
			say.kind = (uint8_t)kind;
			rotation_receive(node->rotation, 4, false, &say, now);
			ATF_CHECK_EQ_MSG(
			    step, (int)node->files.step, "%d", kind);
		}
		say.kind = ROTATE_MESH_STAGE;
		say.len = 4;
		memset(say.rotation, 'r', sizeof(say.rotation));
		for (int guess = 1; guess < 100; guess++) {
			memset(say.password, guess, say.len);
			rotation_receive(node->rotation, 4, false, &say, now);
		}
		ATF_CHECK(
		    sodium_is_zero(node->record.id, sizeof(node->record.id)));
		memset(&say, 0, sizeof(say));
		say.len = 8;
	}
	say.kind = ROTATE_MESH_RELEASE;
	rotation_receive(node->rotation, 4, false, &say, now);
	/*
	 * A leader cannot undo a rotation that was begun by hand on one node,
	 * even if that node otherwise obeys the leader. The leader's operator
	 * is told the name of that node.
	 */
	unchecked = true;
	ATF_REQUIRE(lead(0, CTL_ROTATE_ABORT, 0, false));
	ATF_CHECK(!finish_leading(0, 1));
	check_why(0, CAUSE_MESH_OTHER, "00:00:00:00:00:02");
	unchecked = false;
	teardown();
}

/*
 * If there are two leaders, one waits for the other, and no node is locked out.
 */
TEST(second_leader_waits)
{
	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_REQUIRE(lead(1, CTL_ROTATE_ABORT, 0, false));
	run_step(1);
	ATF_REQUIRE(lead(2, CTL_ROTATE_FINISH, 0, false));
	finish_leading(1, 1);
	finish_leading(2, 1);
	recover(1, false);
	teardown();
}

/*
 * Two nodes start rotations, at the same time or a little apart. One rotation
 * succeeds. The node whose rotation fails is soon told which node leads.
 */
TEST(one_of_two_rotations_wins)
{
	for (uint64_t seed = 0; seed < 120; seed++) {
		int first = (int)(seed % 2), second = 1 - first, loser;
		uint64_t begun;

		setup(seed);
		ATF_REQUIRE(lead(first, CTL_ROTATE_FINISH, 7, false));
		for (uint64_t n = 0; n < seed / 8; n++)
			run_step(seed);
		begun = now;
		/*
		 * lead() fails if the second host has already staged the
		 * password of the first host's rotation.
		 */
		if (lead(second, CTL_ROTATE_FINISH, 8, false)) {
			while (!nodes[0].ended && !nodes[1].ended)
				run_step(seed);
			loser = nodes[0].ended ? 0 : 1;
			check_why(loser, CAUSE_MESH_LED,
			    loser == 0 ? "00:00:00:00:00:02"
				       : "00:00:00:00:00:01");
			ATF_CHECK(now - begun < ROTATION_WAIT / 2);
			ATF_CHECK_MSG(finish_leading(1 - loser, seed),
			    "seed %llu: %s", (unsigned long long)seed,
			    said(1 - loser));
		} else
			ATF_CHECK(finish_leading(first, seed));
		teardown();
	}
}

/*
 * While a member takes part in a rotation that never ends, the rotation of
 * another leader fails. The error names the leader of the endless rotation.
 */
TEST(competing_leader_is_named)
{
	const struct session_body ask = {.kind = ROTATE_MESH_ASK, .len = 8};

	setup(1);
	node_kill(3);
	rotation_receive(nodes[1].rotation, 4, false, &ask, now);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	while (!nodes[0].ended) {
		rotation_receive(nodes[1].rotation, 4, false, &ask, now);
		run_step(1);
	}
	ATF_CHECK(!nodes[0].good);
	check_why(0, CAUSE_MESH_MISSING,
	    "00:00:00:00:00:02 (led by 00:00:00:00:00:04), 00:00:00:00:00:04");
	teardown();
}

/*
 * A member whose password is no longer accepted cannot delay a rotation by
 * trying to lead the nodes itself.
 */
TEST(revoked_member_cannot_delay)
{
	const struct session_body ask = {.kind = ROTATE_MESH_ASK, .len = 8};

	setup(1);
	node_kill(3);
	rotation_receive(nodes[1].rotation, 4, false, &ask, now);
	nodes[3].unknown = true;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, true));
	while (!nodes[0].ended) {
		rotation_receive(nodes[1].rotation, 4, true, &ask, now);
		run_step(1);
	}
	ATF_CHECK_MSG(nodes[0].good, "%s", said(0));
	teardown();
}

/*
 * Returns true if the first four nodes have staged the new password. The next
 * step of the rotation may already have begun then.
 */
static bool
all_staged(void)
{
	for (int i = 0; i < 4; i++)
		if (nodes[i].files.step == CTL_ROTATION_BEFORE)
			return false;
	return true;
}

/*
 * A node that joins during a rotation is brought to the same step as the others
 * before the next step begins.
 */
TEST(newcomer_catches_up)
{
	int joined = 0;

	for (uint64_t when = 0; when < 200; when += 3) {
		setup(when);
		nodes[4].unknown = true;
		for (int i = 0; i < 4; i++)
			link_set(i, 4, false);
		ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 7, false));
		for (uint64_t n = 0; n < when && !nodes[0].ended; n++)
			run_step(when);
		/*
		 * Once the other nodes have staged the new password, they may
		 * dial with it. The joining node does not know it and refuses
		 * them, so turn off check(), which would fail.
		 */
		unchecked = all_staged();
		joined += !unchecked;
		for (int i = 0; i < 4; i++)
			link_set(i, 4, true);
		nodes[4].unknown = false;
		view(0);
		finish_leading(0, when);
		ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, false));
		ATF_CHECK(finish_leading(0, when));
		ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
		unchecked = false;
		teardown();
	}
	ATF_CHECK(joined > 5);
}

/* Repeated, late, forged and unknown messages of a member have no effect. */
TEST(stale_and_forged_messages_are_ignored)
{
	struct session_body body = {.kind = ROTATE_MESH_COMMIT};

	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_STAGE, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	memcpy(body.rotation, nodes[2].record.id, sizeof(body.rotation));
	for (int n = 0; n < 200; n++)
		run_step(1);
	/*
	 * Peer 5 does not lead this rotation, so its request to commit is
	 * ignored.
	 */
	rotation_receive(nodes[2].rotation, 5, false, &body, now);
	ATF_CHECK_EQ(CTL_ROTATION_STAGED, nodes[2].files.step);
	for (int kind = 0; kind < 256; kind++) {
		body.kind = (uint8_t)kind;
		body.step = (uint8_t)kind;
		rotation_receive(nodes[2].rotation, 99, false, &body, now);
	}
	forget_messages(2, -1);
	/*
	 * Answers to an earlier leader do not count as answers to the current
	 * leader.
	 */
	link_set(0, 2, false);
	ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 0, false));
	body.kind = ROTATE_MESH_STATE;
	body.step = CTL_ROTATION_STAGED;
	body.len = 8;
	for (int n = 0; n < 6000 && !nodes[0].ended; n++) {
		rotation_receive(nodes[0].rotation, 3, false, &body, now);
		run_step(1);
	}
	ATF_CHECK(nodes[0].ended && !nodes[0].good);
	ATF_CHECK_EQ(CTL_ROTATION_STAGED, nodes[1].live.step);
	link_set(0, 2, true);
	/*
	 * A rotation's number, its generation, must be higher than those of all
	 * finished rotations. Here node 3 has finished number 50, so the next
	 * rotation must get number 51.
	 */
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(finish_leading(0, 1));
	nodes[3].record.finished_generation = 50;
	node_kill(3);
	node_start(3);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 8, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK_EQ(51, nodes[1].record.finished_generation);
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 8));
	teardown();
}

/*
 * A malicious node claims that its last rotation had a very high generation.
 * The other nodes must not continue from that number, because they would soon
 * run out of numbers.
 */
TEST(huge_generation_is_ignored)
{
	static const uint64_t claims[] = {
	    UINT64_MAX, UINT64_MAX - 1, UINT64_C(1) << 33};

	for (size_t i = 0; i < sizeof(claims) / sizeof(claims[0]); i++) {
		setup(1);
		nodes[3].record.finished_generation = claims[i];
		node_kill(3);
		node_start(3);
		ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
		ATF_CHECK_EQ(i > 0, finish_leading(0, 1));
		if (i == 0)
			check_why(0, CAUSE_MESH_LATER, "00:00:00:00:00:04");
		ATF_CHECK(nodes[1].record.finished_generation <= 1 << 20);
		teardown();
	}
}

/*
 * A malicious peer leads a node through rotations that do not change its
 * password, each with the highest possible generation. Later rotations of the
 * whole mesh must still work.
 */
TEST(raised_generations_block_no_rotation)
{
	struct session_body body = {.kind = ROTATE_MESH_ASK, .len = 8};

	setup(1);
	rotation_receive(nodes[1].rotation, 4, false, &body, now);
	body.kind = ROTATE_MESH_STAGE;
	body.len = 4;
	memset(body.password, nodes[1].files.primary, body.len);
	for (int i = 1; i < 100; i++) {
		body.generation = UINT64_MAX;
		memset(body.rotation, i, sizeof(body.rotation));
		rotation_receive(nodes[1].rotation, 4, false, &body, now);
		body.generation = (uint64_t)i << 32;
		memset(body.rotation, 100 + i, sizeof(body.rotation));
		rotation_receive(nodes[1].rotation, 4, false, &body, now);
	}
	body.kind = ROTATE_MESH_RELEASE;
	rotation_receive(nodes[1].rotation, 4, false, &body, now);
	forget_messages(1, -1);
	for (int i = 0; i < 3; i++) {
		ATF_REQUIRE(
		    lead(i, CTL_ROTATE_FINISH, (uint8_t)(7 + i), false));
		ATF_CHECK_MSG(finish_leading(i, 1), "%s", said(i));
		ATF_CHECK(all_are(CTL_ROTATION_BEFORE, (uint8_t)(7 + i)));
	}
	teardown();
}

/*
 * If the engine never reports which nodes are in the mesh, the rotation fails
 * with that reason.
 */
TEST(missing_topology_fails_rotation)
{
	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	rotation_expect_view(nodes[0].rotation);
	run_forced();
	ATF_CHECK(nodes[0].ended && !nodes[0].good);
	check_why(0, CAUSE_MESH_BLIND, "");
	teardown();
}

/*
 * Node 0 leads a rotation. A member says again and again that it is ready, but
 * then refuses because it follows another leader. Node 0 must give up after a
 * while and name that member.
 */
TEST(leader_gives_up_on_stalling_member)
{
	const enum ctl_rotate_action goals[] = {
	    CTL_ROTATE_FINISH, CTL_ROTATE_ABORT};
	struct session_body says = {.kind = ROTATE_MESH_STATE};
	const struct session_body led = {
	    .kind = ROTATE_MESH_REFUSE, .step = ROTATE_MESH_LED};

	for (size_t i = 0; i < sizeof(goals) / sizeof(goals[0]); i++) {
		setup(1);
		ATF_REQUIRE(lead(0, CTL_ROTATE_STAGE, 7, false));
		ATF_CHECK(finish_leading(0, 1));
		node_kill(3);
		says.step = i == 0 ? CTL_ROTATION_BEFORE : CTL_ROTATION_STAGED;
		memcpy(
		    says.rotation, nodes[0].record.id, sizeof(says.rotation));
		ATF_REQUIRE(lead(0, goals[i], 0, false));
		for (int n = 0; n < 20000 && !nodes[0].ended; n++) {
			for (int m = 0; m < MESSAGES; m++)
				if (messages[m].from == 0 &&
				    messages[m].body.kind == ROTATE_MESH_ASK) {
					says.len = messages[m].body.len;
					memcpy(says.password,
					    messages[m].body.password,
					    says.len);
				}
			rotation_receive(
			    nodes[0].rotation, 4, false, &says, now);
			run_step(1);
			rotation_receive(
			    nodes[0].rotation, 4, false, &led, now);
		}
		ATF_CHECK(nodes[0].ended && !nodes[0].good);
		check_why(0, CAUSE_MESH_TURNS, "00:00:00:00:00:04");
		teardown();
	}
}

/*
 * A member is connected but never answers. A forced rotation goes on without
 * it.
 */
TEST(force_skips_silent_member)
{
	for (int phase = 0; phase < 5; phase++) {
		setup(1);
		nodes[3].apply = UINT64_MAX;
		now += (uint64_t)phase * STEP;
		ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, true));
		/*
		 * Node 3 has not even staged the new password, so it is locked
		 * out.
		 */
		unchecked = true;
		ATF_CHECK_MSG(finish_leading(0, 1), "%d: %s", phase, said(0));
		unchecked = false;
		ATF_CHECK_EQ(7, nodes[4].live.primary);
		ATF_CHECK_EQ(1, nodes[3].live.primary);
		teardown();
	}
}

TEST(whole_rotation_needs_force_beside_a_weave_net_host)
{
	setup(1);
	nodes[3].weave_net = unchecked = true;
	ATF_REQUIRE(lead(0, CTL_ROTATE_RUN, 7, false));
	ATF_CHECK(!finish_leading(0, 1));
	ATF_CHECK_EQ(CAUSE_MESH_FORCE, nodes[0].why.cause);
	ATF_REQUIRE(lead(0, CTL_ROTATE_RUN, 7, true));
	ATF_CHECK_MSG(finish_leading(0, 1), "%s", said(0));
	teardown();
}

TEST(single_steps_leave_a_weave_net_host_out)
{
	setup(1);
	nodes[3].weave_net = unchecked = true;
	ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 7, false));
	ATF_CHECK_MSG(finish_leading(0, 1), "%s", said(0));
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK_MSG(finish_leading(0, 1), "%s", said(0));
	teardown();
}

/* After an operator finishes the rotation on one node, no node can abort it. */
TEST(manual_finish_prevents_abort)
{
	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_REQUIRE(step_by_hand(1, 2, 0));
	for (int n = 0; n < 20; n++)
		run_step(1);
	for (int i = 0; i < 3; i++) {
		ATF_REQUIRE(lead(i, CTL_ROTATE_ABORT, 0, false));
		ATF_CHECK(!finish_leading(i, 1));
		check_why(i, CAUSE_MESH_NO_ABORT, "");
	}
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
	/* A rotation that all nodes have finished cannot be finished again. */
	ATF_REQUIRE(lead(2, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(!finish_leading(2, 1));
	check_why(2, CAUSE_MESH_ALL_FINISHED, "");
	teardown();
}

/*
 * If a step that the operator takes by hand fails, it never counts as finished,
 * whatever the node does next.
 */
TEST(failed_manual_finish_allows_abort)
{
	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_STAGE, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(!step_by_hand(1, 2, 0));
	ATF_CHECK(step_by_hand(1, 3, 0));
	for (int n = 0; n < 20; n++)
		run_step(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_ABORT, 0, false));
	ATF_CHECK_MSG(finish_leading(0, 1), "%s", said(0));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 1));
	teardown();
}

/* An abort does not claim success while a node is in another rotation. */
TEST(abort_fails_beside_other_rotation)
{
	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_STAGE, 7, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(step_by_hand(1, 3, 0));
	ATF_REQUIRE(lead(0, CTL_ROTATE_STATUS, 0, false));
	ATF_CHECK(finish_leading(0, 1));
	for (int n = 0; n < 20; n++)
		run_step(1);
	node_start(1);
	ATF_CHECK(step_by_hand(1, 0, 9));
	ATF_REQUIRE(lead(0, CTL_ROTATE_ABORT, 0, false));
	ATF_CHECK(!finish_leading(0, 1));
	check_why(0, CAUSE_MESH_OTHER, "00:00:00:00:00:02");
	ATF_CHECK(step_by_hand(1, 3, 0));
	for (int n = 0; n < 20; n++)
		run_step(1);
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 1));
	teardown();
}

/*
 * A node finishes the rotation only when all nodes are able to finish it. A
 * forced rotation goes on without the nodes that are not able to.
 */
TEST(finish_waits_unless_forced)
{
	setup(1);
	nodes[3].held = true;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	ATF_CHECK(!finish_leading(0, 1));
	check_why(0, CAUSE_MESH_SOURCE, "00:00:00:00:00:04");
	ATF_CHECK(all_are(CTL_ROTATION_COMMITTED, 7));
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, true));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK_EQ(CTL_ROTATION_COMMITTED, nodes[3].live.step);
	ATF_CHECK_EQ(CTL_ROTATION_BEFORE, nodes[4].live.step);
	nodes[3].held = false;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 0, false));
	ATF_CHECK(finish_leading(0, 1));
	ATF_CHECK(all_are(CTL_ROTATION_BEFORE, 7));
	teardown();
}

/* Removes the messages that are on their way. Returns the last one. */
static struct session_body
intercept(int from, int to)
{
	struct session_body body = {0};

	for (size_t n = oldest; n < sent; n++)
		if (messages[n % MESSAGES].from == from &&
		    messages[n % MESSAGES].to == to)
			body = messages[n % MESSAGES].body;
	forget_messages(from, to);
	return body;
}

/*
 * An abort on a node outside the rotation first asks without an id. A node that
 * has finished answers that question with "before". If a copy of this answer
 * counted for the second question, the others would give up the new password.
 */
TEST(late_answer_does_not_permit_abort)
{
	struct session_body ask, late;

	setup(1);
	unchecked = nodes[4].unknown = true;
	for (int i = 0; i < NODES - 1; i++)
		link_set(i, 4, false);
	ATF_REQUIRE(lead(0, CTL_ROTATE_COMMIT, 2, false));
	ATF_REQUIRE(finish_leading(0, 1));
	rotation_set_finishing(nodes[0].rotation, true);
	ATF_REQUIRE(op_change(&nodes[0], CTL_ROTATE_FINISH, NULL, 0));
	for (int i = 0; i < ROTATION_LEASE / STEP; i++)
		run_step(1);
	for (int i = 0; i < NODES - 1; i++)
		link_set(i, 4, true);
	ATF_REQUIRE(lead(4, CTL_ROTATE_ABORT, 0, false));
	ask = intercept(4, 0);
	rotation_receive(nodes[0].rotation, nodes[4].peer_id, false, &ask, now);
	late = intercept(0, 4);
	ATF_REQUIRE_EQ(ROTATE_MESH_STATE, late.kind);
	for (int i = 0; i < 20000 / STEP; i++) {
		rotation_receive(
		    nodes[4].rotation, nodes[0].peer_id, false, &late, now);
		intercept(4, 0);
		run_step(1);
	}
	for (int i = 1; i < NODES - 1; i++)
		ATF_CHECK_EQ(CTL_ROTATION_COMMITTED, nodes[i].live.step);
	teardown();
}

/* Runs the nodes until such a message is in transit, and returns a copy. */
static struct session_body
await_message(enum rotation_kind kind, int from, int to)
{
	for (int n = 0; n < 6000; n++) {
		for (size_t i = oldest; i < sent; i++) {
			const struct message *m = &messages[i % MESSAGES];

			if (m->from == from && m->to == to &&
			    m->body.kind == kind)
				return m->body;
		}
		run_step(1);
	}
	atf_tc_fail("no message of kind %d", (int)kind);
}

TEST(empty_or_long_password_is_refused)
{
	static const uint8_t password[SESSION_PAYLOAD_MAX + 1] = {7};

	setup(1);
	for (size_t len = 0; len <= sizeof(password); len += sizeof(password)) {
		ATF_CHECK(!rotation_lead(nodes[0].rotation, CTL_ROTATE_FINISH,
		    password, len, false, now, &nodes[0].why));
		check_why(0, CAUSE_MESH_LENGTH, "");
	}
	teardown();
}

/* op_progress() fails if the leader takes note of either answer. */
TEST(answer_of_a_non_member_or_with_an_unknown_step_is_ignored)
{
	struct session_body body;

	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	body = await_message(ROTATE_MESH_STATE, 2, 0);
	rotation_receive(nodes[0].rotation, 99, false, &body, now);
	body.step = CTL_ROTATION_STEP_MAX;
	rotation_receive(nodes[0].rotation, 3, false, &body, now);
	ATF_CHECK(finish_leading(0, 1) && all_are(CTL_ROTATION_BEFORE, 7));
	teardown();
}

TEST(command_for_another_step_changes_nothing)
{
	struct session_body body;

	setup(1);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	body = await_message(ROTATE_MESH_COMMIT, 0, 2);
	body.kind = ROTATE_MESH_FINISH;
	rotation_receive(nodes[2].rotation, 1, false, &body, now);
	ATF_CHECK_EQ(CTL_ROTATION_STAGED, nodes[2].files.step);
	body = await_message(ROTATE_MESH_FINISH, 0, 2);
	body.kind = ROTATE_MESH_COMMIT;
	rotation_receive(nodes[2].rotation, 1, false, &body, now);
	body.kind = ROTATE_MESH_UNSTAGE;
	rotation_receive(nodes[2].rotation, 1, false, &body, now);
	ATF_CHECK_EQ(CTL_ROTATION_COMMITTED, nodes[2].files.step);
	ATF_CHECK(finish_leading(0, 1) && all_are(CTL_ROTATION_BEFORE, 7));
	teardown();
}

TEST(force_never_skips_a_leader_that_cannot_finish)
{
	setup(1);
	nodes[0].held = true;
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, true));
	ATF_CHECK(!finish_leading(0, 1));
	ATF_CHECK_EQ_MSG(CAUSE_MESH_SOURCE, nodes[0].why.cause, "%s", said(0));
	ATF_CHECK(all_are(CTL_ROTATION_COMMITTED, 7));
	teardown();
}
