/* The table of MAC addresses, under a fake clock. */
#include <sodium.h>

#include "regress/lib/test.h"
#include "weaved/engine/overlay/mactable.h"

static const uint8_t mac_a[6] = {2, 0, 0, 0, 0, 1};
static const uint8_t mac_b[6] = {2, 0, 0, 0, 0, 2};

static void count_visit(void *, const uint8_t[6], uint64_t, uint64_t);

static void
count_visit(void *arg, const uint8_t mac[6], uint64_t peer, uint64_t last_seen)
{
	(*(unsigned *)arg)++;
}

TEST(learn_returns_previous_peer)
{
	struct mactable *table = mactable_new(8);

	ATF_CHECK_EQ(PEER_ID_UNKNOWN, mactable_lookup(table, mac_a, 0));
	ATF_CHECK_EQ(PEER_ID_UNKNOWN, mactable_learn(table, mac_a, 1, 0));
	ATF_CHECK_EQ(1, mactable_lookup(table, mac_a, 0));
	ATF_CHECK_EQ(1, mactable_learn(table, mac_a, 2, 0));
	ATF_CHECK_EQ(2, mactable_lookup(table, mac_a, 0));
	ATF_CHECK_EQ(PEER_ID_UNKNOWN, mactable_learn(table, mac_b, 2, 0));
	mactable_free(table);
}

TEST(entries_expire)
{
	struct mactable *table = mactable_new(8);
	unsigned count = 0;

	mactable_learn(table, mac_a, 1, 1000);
	mactable_learn(table, mac_b, 1, 1000);
	mactable_learn(table, mac_b, 1, 2000);
	ATF_CHECK_EQ(1, mactable_lookup(table, mac_a, 999 + MACTABLE_AGE));
	ATF_CHECK_EQ(PEER_ID_UNKNOWN,
	    mactable_lookup(table, mac_a, 1000 + MACTABLE_AGE));
	ATF_CHECK_EQ(1, mactable_lookup(table, mac_b, 1000 + MACTABLE_AGE));
	mactable_walk(table, 1000 + MACTABLE_AGE, count_visit, &count);
	ATF_CHECK_EQ(1, count);
	/* An entry that has expired does not count as the former place. */
	ATF_CHECK_EQ(PEER_ID_UNKNOWN,
	    mactable_learn(table, mac_a, 2, 1000 + MACTABLE_AGE));
	mactable_sweep(table, 1000 + 2 * MACTABLE_AGE);
	count = 0;
	mactable_walk(table, 2000, count_visit, &count);
	ATF_CHECK_EQ(0, count);
	mactable_free(table);
}

TEST(full_table_evicts_oldest)
{
	struct mactable *table = mactable_new(100);
	uint8_t mac[6] = {2};
	unsigned count = 0;

	for (unsigned i = 0; i < 10000; i++) {
		mac[4] = (uint8_t)(i >> 8);
		mac[5] = (uint8_t)i;
		mactable_learn(table, mac, i % 7 + 1, i);
		ATF_REQUIRE_EQ(i % 7 + 1, mactable_lookup(table, mac, i));
	}
	mactable_walk(table, 10000, count_visit, &count);
	ATF_CHECK_EQ(100, count);
	/* The newest entries are kept, the oldest are gone. */
	ATF_CHECK_EQ(9999 % 7 + 1, mactable_lookup(table, mac, 10000));
	mac[4] = mac[5] = 0;
	ATF_CHECK_EQ(PEER_ID_UNKNOWN, mactable_lookup(table, mac, 10000));
	mactable_free(table);
}

/*
 * The table distinguishes MAC addresses that have the same last byte, and
 * forgets a MAC when its entry is reused for another MAC.
 */
TEST(similar_macs_are_distinguished)
{
	struct mactable *table = mactable_new(2);
	uint8_t macs[6][6] = {{0}};

	for (uint8_t i = 0; i < 6; i++) {
		macs[i][0] = 2;
		macs[i][1] = i;
		macs[i][5] = 7;
		mactable_learn(table, macs[i], 100 + i, i);
		for (uint8_t k = 0; k < 6; k++)
			ATF_CHECK_EQ(k > i || k + 1 < i ? PEER_ID_UNKNOWN
							: UINT64_C(100) + k,
			    mactable_lookup(table, macs[k], i));
	}
	mactable_remove_peers(table, &(uint64_t){105}, 1);
	ATF_CHECK_EQ(PEER_ID_UNKNOWN, mactable_lookup(table, macs[5], 5));
	ATF_CHECK_EQ(104, mactable_lookup(table, macs[4], 5));
	mactable_free(table);
}

TEST(entries_of_gone_peers_are_removed)
{
	static const uint64_t gone[] = {1, 3, 7};
	struct mactable *table = mactable_new(8);
	uint8_t mac[6] = {2};

	for (uint8_t i = 1; i <= 8; i++) {
		mac[5] = i;
		mactable_learn(table, mac, i, 0);
	}
	mactable_remove_peers(table, gone, 3);
	for (uint8_t i = 1; i <= 8; i++) {
		mac[5] = i;
		ATF_CHECK_EQ(i == 1 || i == 3 || i == 7 ? PEER_ID_UNKNOWN : i,
		    mactable_lookup(table, mac, 0));
	}
	mactable_free(table);
}

TEST_SETUP()
{
	ATF_REQUIRE(sodium_init() != -1);
}
