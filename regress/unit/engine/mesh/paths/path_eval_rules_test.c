/* When a path is evaluated, and which of several better pairs wins. */
#include <stdlib.h>

#include "regress/unit/engine/mesh/paths/paths_fixture.h"

#define PAUSE_BACKUP 14000
#define PAUSE_LONG 300000

static bool on_backup; /* OURS is not the address that we prefer */

SPY(preferred_src_record, struct paths *all, struct connection *to,
    struct ipaddr local);
SPY_AS(bool, preferred_src_is_backup, on_backup &&ipaddr_ipv4(local) == OURS,
    false, const struct paths *all, struct connection *to, struct ipaddr local);

static uint64_t
due(void)
{
	return path_eval_due(&paths, conn, now);
}

TEST(idle_backup_path_is_evaluated_rarely_but_polled)
{
	setup();
	on_backup = true;
	punch->path_eval_ended = now++;
	ATF_CHECK_EQ(punch->path_eval_ended + PAUSE_BACKUP, due());
	now += PAUSE_BACKUP;
	ATF_CHECK_EQ(now + PAUSE_BACKUP, due());
	now += PAUSE_LONG;
	ATF_CHECK(due() <= now);
	/* Without a working path or an address to try, nothing is due. */
	conn->overlay_up = false;
	ATF_CHECK_EQ(UINT64_MAX, due());
	conn->overlay_up = true;
	path.addresses.count = 0;
	ATF_CHECK_EQ(UINT64_MAX, due());
}

TEST(slow_path_is_evaluated_only_if_there_is_another_address)
{
	setup();
	estimate_sample(&measured.direct, 100000, now);
	measured.active = punch->wanted = now;
	ATF_CHECK_EQ(UINT64_MAX, due());
	offer_add(&path.addresses, ADDRESSES_MAX, AT(THEIRS + 1));
	ATF_CHECK_EQ(now, due());
}

/*
 * Evaluates the pairs from OURS + n, whose RTTs are given in ms. Returns the n
 * that is chosen, or 0 if the path stays. "failure" begins after the start.
 */
static uint8_t
evaluate(const unsigned rtts[3], const char *failure)
{
	struct punch_pair pair = {.remote = AT(THEIRS)};
	uint8_t number;
	uint64_t next;

	ATF_REQUIRE(
	    (punch->path_eval = path_eval_new(&paths, conn, now)) != NULL);
	failing = failure;
	for (uint8_t n = 1; n < 3; n++) {
		pair.local = AT(OURS + n).addr;
		path_eval_add(punch->path_eval, pair, n);
	}
	while (
	    (next = path_eval_tick(&paths, conn, &pair, &number, now)) != 0) {
		for (size_t i = 0; i < nchecks; i++)
			path_eval_checked(&paths, conn, checks[i].pair,
			    (uint8_t)(checks[i].number + PATH_EVAL_NUMBERS),
			    now +
				rtts[ipaddr_ipv4(checks[i].pair.local) - OURS]);
		nchecks = 0;
		now = next;
	}
	free(punch->path_eval);
	return number;
}

TEST(best_of_the_much_faster_pairs_wins)
{
	setup();
	ATF_CHECK_EQ(2, evaluate((unsigned[]){140, 50, 5}, ""));
	ATF_CHECK_EQ(1, evaluate((unsigned[]){140, 5, 50}, ""));
	/* Under load the lowest RTT counts, if it was ever measured. */
	measured.loaded = true;
	ATF_CHECK_EQ(1, evaluate((unsigned[]){140, 5, 50}, ""));
	estimate_sample(&measured.direct, 5000, now);
	ATF_CHECK_EQ(0, evaluate((unsigned[]){140, 5, 50}, ""));
}

TEST(path_that_cannot_be_measured_stays)
{
	setup();
	ATF_CHECK_EQ(0, evaluate((unsigned[]){140, 50, 5}, "measure"));
	ATF_CHECK(path_eval_new(&paths, conn, now) == NULL);
}

TEST(only_the_pair_in_hold_down_can_win_it)
{
	setup();
	on_backup = true;
	/* Both are preferred; the second barely beats the path. */
	ATF_CHECK_EQ(2, evaluate((unsigned[]){10, 20, 1}, ""));
	ATF_CHECK_EQ(1, evaluate((unsigned[]){10, 10, 10}, ""));
}
