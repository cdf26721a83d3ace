/* Tests common/array.c, arrays that grow by doubling. */
#include <malloc.h>
#include <stdlib.h>

#include "common/array.h"
#include "regress/lib/test.h"

/* The array grows, shrinks by its count, and grows again up to its limit. */
TEST(append_grows_up_to_limit)
{
	static const size_t ends[] = {100, 1000};
	size_t *items = NULL, *item, n = 0;

	for (size_t round = 0; round < 2; round++) {
		n /= 3;
		while ((item = ARRAY_APPEND(items, n, ends[round])) != NULL) {
			ATF_REQUIRE(
			    malloc_usable_size(items) >= n * sizeof(*items));
			ATF_REQUIRE_EQ(0, *item);
			*item = n;
		}
		ATF_REQUIRE_EQ(ends[round], n);
		for (size_t i = 0; i < n; i++)
			ATF_REQUIRE_EQ(i + 1, items[i]);
	}
	free(items);
}

TEST(reserve_refuses_beyond_limit)
{
	uint64_t *items = NULL;
	size_t size = 0;

	ATF_REQUIRE(ARRAY_RESERVE(items, size, 0, 10) && items != NULL);
	ATF_REQUIRE(ARRAY_RESERVE(items, size, 100, 100));
	ATF_CHECK(!ARRAY_RESERVE(items, size, 101, 100));
	ATF_CHECK(!ARRAY_RESERVE(items, size, SIZE_MAX, SIZE_MAX));
	ATF_CHECK(size == 128 && items != NULL);
	free(items);
}

TEST(lower_bound_finds_insertion_point)
{
	static const uint32_t narrow[] = {2, 4, 4, 6, UINT32_MAX};
	static const size_t slots[] = {0, 0, 0, 1, 1, 3, 3, 4};
	static const struct {
		uint8_t other;
		uint64_t key;
	} wide[] = {{9, 1}, {5, 1ULL << 32}, {1, UINT64_MAX}};
	const uint64_t *none = NULL;

	for (size_t key = 0; key < 8; key++)
		ATF_CHECK_EQ(ARRAY_LOWER_BOUND(narrow, 5, key), slots[key]);
	ATF_CHECK_EQ(ARRAY_LOWER_BOUND(narrow, 5, UINT32_MAX), 4);
	ATF_CHECK_EQ(ARRAY_LOWER_BOUND(narrow, 5, 1ULL << 32), 5);
	ATF_CHECK_EQ(ARRAY_LOWER_BOUND_BY(wide, 3, key, 2), 1);
	ATF_CHECK_EQ(ARRAY_LOWER_BOUND_BY(wide, 3, key, (1ULL << 32) + 1), 2);
	ATF_CHECK_EQ(ARRAY_LOWER_BOUND(none, 0, 1), 0);
}
