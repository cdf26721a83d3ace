#include <string.h>

#include "regress/lib/test.h"
#include "weaved/engine/mesh/surrogate.h"

TEST(duplicates_are_detected_until_expiry)
{
	struct surrogate *sur = surrogate_new();
	const uint8_t data[] = {1, 2, 3};

	ATF_REQUIRE(sur != NULL);
	ATF_CHECK(!surrogate_test_and_add(sur, "a", 0, data, 3, 1000));
	ATF_CHECK(surrogate_test_and_add(sur, "a", 0, data, 3, 1001));
	ATF_CHECK(!surrogate_test_and_add(sur, "b", 0, data, 3, 1001));
	ATF_CHECK(!surrogate_test_and_add(sur, "a", 7, data, 3, 1001));
	ATF_CHECK(!surrogate_test_and_add(sur, "a", 0, data, 2, 1001));
	ATF_CHECK(!surrogate_test_and_add(sur, "a", 0, NULL, 0, 1001));
	ATF_CHECK(
	    surrogate_test_and_add(sur, "a", 0, data, 3, 999 + SURROGATE_LIFE));
	ATF_CHECK(!surrogate_test_and_add(
	    sur, "a", 0, data, 3, 1000 + SURROGATE_LIFE));
	surrogate_free(sur);
}

/*
 * When the cache is full, each new message removes only the oldest entry, even
 * if the message is very long.
 */
TEST(full_cache_evicts_only_oldest)
{
	static const uint8_t big[9000000];
	struct surrogate *sur = surrogate_new();
	uint32_t i;

	ATF_REQUIRE(sur != NULL);
	for (i = 0; i < SURROGATE_ENTRIES_MAX - 10; i++)
		ATF_REQUIRE(!surrogate_test_and_add(
		    sur, "a", 0, (const uint8_t *)&i, sizeof(i), 1));
	for (i = 0; i < 10; i++)
		ATF_CHECK(!surrogate_test_and_add(
		    sur, "a", 0, big, sizeof(big) - i, 1));
	for (i = 0; i < 10; i++)
		ATF_CHECK(surrogate_test_and_add(
		    sur, "a", 0, big, sizeof(big) - i, 1));
	i = 0;
	ATF_CHECK(surrogate_test_and_add(
	    sur, "a", 0, (const uint8_t *)&i, sizeof(i), 1));
	ATF_CHECK(!surrogate_test_and_add(sur, "b", 0, big, 1, 1));
	ATF_CHECK(!surrogate_test_and_add(
	    sur, "a", 0, (const uint8_t *)&i, sizeof(i), 1));
	surrogate_free(sur);
}
