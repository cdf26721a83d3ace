/*
 * Compares the replay window with the cases of sleeve.json and with a simple
 * model.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"
#include "weaved/engine/sleeve/replay.h"

#define HALF (UINT64_C(1) << REPLAY_HALF_BITS)
#define PEERS 200

TEST(window_matches_vectors)
{
	json_t *root = vectors_load("sleeve.json"), *c;
	struct replay replay = {0};
	size_t i;

	json_array_foreach(vectors_get(root, "replay_window"), i, c) {
		ATF_CHECK_EQ_MSG(json_is_true(vectors_get(c, "accepted")),
		    replay_accept(&replay, vectors_u64(c, "seq")), "step %zu",
		    i);
		ATF_CHECK_EQ(vectors_u64(c, "window_after"), replay.window);
	}
	replay_clear(&replay);
	json_decref(root);
}

/*
 * A sequence number that was accepted is never accepted again, whatever the
 * order.
 */
TEST(no_number_is_accepted_twice)
{
	struct replay replay = {0};
	uint8_t *last_seen = calloc(1, 6 * HALF);
	uint64_t base = 0, seq;
	unsigned accepted = 0;

	ATF_REQUIRE(last_seen != NULL);
	srandom(1);
	for (int i = 0; i < 1000000; i++) {
		base += (uint64_t)random() % 8;
		seq = base - (uint64_t)random() % (base + 1);
		if (random() % 2 == 0)
			seq = base;
		if (!replay_accept(&replay, seq))
			continue;
		ATF_REQUIRE_EQ_MSG(0, last_seen[seq], "%d", i);
		last_seen[seq] = 1;
		accepted++;
	}
	ATF_CHECK(accepted > 400000);
	ATF_CHECK(replay.window >= 3);
	replay_clear(&replay);
	free(last_seen);
}

/* Each sequence number within the window is accepted once, in any order. */
TEST(late_numbers_are_accepted_once)
{
	struct replay replay = {0};

	ATF_REQUIRE(replay_accept(&replay, 3 * HALF));
	for (uint64_t seq = 3 * HALF - 1; seq >= 2 * HALF; seq--)
		ATF_REQUIRE(replay_accept(&replay, seq));
	for (uint64_t seq = 2 * HALF; seq <= 3 * HALF; seq++)
		ATF_REQUIRE(!replay_accept(&replay, seq));
	ATF_CHECK(!replay_accept(&replay, 2 * HALF - 1));
	replay_clear(&replay);
	ATF_CHECK(replay.current == NULL && replay.window == 0);
}

/*
 * Hundreds of peers with little traffic need little memory, also after their
 * keys have changed.
 */
TEST(idle_windows_need_little_memory)
{
	static struct replay replay[PEERS];
	uint64_t before = process_rss(getpid());

	for (int keys = 0; keys < 3; keys++) {
		for (int i = 0; i < PEERS; i++) {
			replay_clear(&replay[i]);
			ATF_REQUIRE(replay_accept(&replay[i], 1));
		}
		ATF_CHECK(process_rss(getpid()) < before + 16 * PEERS);
	}
	for (int i = 0; i < PEERS; i++)
		replay_clear(&replay[i]);
}
