/* Rotations of the password, with faults at random or at every step. */
#include "regress/unit/parent/rotation/rotation_fixture.h"

/* Kills the leader or a member, after each of its actions in turn. */
TEST(rotation_recovers_from_kill_at_every_step)
{
	int most;

	setup(3);
	ATF_REQUIRE(lead(0, CTL_ROTATE_FINISH, 7, false));
	ATF_REQUIRE(finish_leading(0, 3));
	most = things;
	teardown();
	ATF_CHECK(most > 50);
	for (int who = 0; who < 2; who++)
		for (int at = 1; at <= most; at++)
			for (int back = 0; back < 2; back++) {
				setup(3);
				nodes[who].crash = at;
				ATF_REQUIRE(
				    lead(0, CTL_ROTATE_FINISH, 7, false));
				for (int n = 0; n < 300; n++)
					run_step(3);
				if (back)
					node_start(who);
				for (int n = 0; n < 300; n++)
					run_step(3);
				recover(3, at % 2 == 0);
				teardown();
			}
}

static void
all_by_hand(unsigned which, uint8_t password, uint64_t seed)
{
	for (int i = 0; i < NODES; i++) {
		while (step_by_hand(i, which, password))
			while (nodes[i].apply != 0)
				run_step(seed);
	}
}

/*
 * Mixes rotations over the mesh with steps that an operator takes by hand on
 * any host, and with files that are unwritable for a while. After the operator
 * has brought all nodes to the same password, a rotation over the mesh must
 * work again.
 */
static void
meddle(uint64_t seed)
{
	setup(seed);
	unchecked = true;
	for (int n = 0; n < 3000; n++) {
		int i = (int)chance(NODES);

		run_step(seed);
		if (chance(40) == 0)
			step_by_hand(i, chance(4), (uint8_t)(2 + chance(3)));
		if (chance(100) == 0)
			nodes[i].broken = !nodes[i].broken;
		if (chance(200) == 0)
			node_kill(i);
		if (chance(30) == 0)
			node_start(i);
		if (chance(100) == 0 && nodes[i].rotation != NULL)
			lead(i, (enum ctl_rotate_action)chance(4),
			    chance(3) == 0 ? (uint8_t)(2 + chance(3)) : 0,
			    chance(4) == 0);
	}
	for (int i = 0; i < NODES; i++) {
		nodes[i].broken = false;
		node_start(i);
	}
	for (int n = 0; n < 2000; n++)
		run_step(seed);
	all_by_hand(3, 0, seed);
	for (unsigned which = 0; which < 3; which++)
		all_by_hand(which, 9, seed);
	ATF_REQUIRE(all_are(CTL_ROTATION_BEFORE, 9));
	unchecked = false;
	for (int i = 0; i < NODES; i++) {
		ATF_REQUIRE(
		    lead(i, CTL_ROTATE_FINISH, (uint8_t)(10 + i), false));
		ATF_CHECK_MSG(finish_leading(i, seed), "seed %llu: %s",
		    (unsigned long long)seed, said(i));
		ATF_CHECK(all_are(CTL_ROTATION_BEFORE, (uint8_t)(10 + i)));
	}
	teardown();
}

TEST(manual_steps_never_split_mesh)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++)
		meddle(seed);
}

/*
 * Mixes lost messages, broken links, crashes, restarts and competing leaders.
 */
static void
chaos(uint64_t seed)
{
	setup(seed);
	loss = chance(2) ? 0 : chance(30);
	for (int n = 0; n < 3000; n++) {
		int i = (int)chance(NODES), j = (int)chance(NODES);

		run_step(seed);
		if (chance(150) == 0 && i != j)
			link_set(i, j, !links[i][j] || chance(3) != 0);
		if (chance(400) == 0 && nodes[i].rotation != NULL)
			nodes[i].crash = 1 + (int)chance(40);
		if (chance(60) == 0)
			node_start(i);
		if (chance(100) == 0 && nodes[i].rotation != NULL)
			lead(i, (enum ctl_rotate_action)chance(4),
			    chance(3) == 0 ? (uint8_t)(2 + chance(3)) : 0,
			    false);
	}
	recover(seed, chance(2) == 0);
	teardown();
}

TEST(random_faults_never_split_mesh)
{
	const char *seeds = getenv("SEEDS");
	uint64_t count = seeds == NULL ? SEEDS : strtoull(seeds, NULL, 10);

	for (uint64_t seed = 1; seed <= count; seed++)
		chaos(seed);
}
