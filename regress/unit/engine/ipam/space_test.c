/*
 * Tests the store of the addresses that a node owns. The test vectors in
 * ipam_ring.json say which ranges the node must donate to others. Further tests
 * check the store's lists of ranges.
 */
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/vectors/ipam_vectors.h"
#include "regress/lib/vectors/vectors.h"
#include "weaved/engine/ipam/space.h"

static json_t *section(const char *);
static void own_list(struct space *, const json_t *);
static void use(struct space *, const json_t *);
static void own_one(struct space *, uint32_t, uint32_t);
static void expect_model(const struct space *, const bool *, const bool *);

/* The caller must release the result with json_decref(). */
static json_t *
section(const char *name)
{
	json_t *root = vectors_load("ipam_ring.json");
	json_t *list = json_incref(vectors_get(root, name));

	json_decref(root);
	return list;
}

static void
own_list(struct space *space, const json_t *list)
{
	struct ip_range ranges[8];
	const json_t *item;
	size_t i;

	json_array_foreach(list, i, item)
		ranges[i] = (struct ip_range){
		    ipam_vectors_addr(
			json_string_value(json_array_get(item, 0))),
		    ipam_vectors_addr(
			json_string_value(json_array_get(item, 1)))};
	space_init(space);
	ATF_REQUIRE(space_set_owned(space, ranges, i));
}

static void
use(struct space *space, const json_t *addrs)
{
	const json_t *item;
	size_t i;

	json_array_foreach(addrs, i, item)
		ATF_REQUIRE(space_claim(
		    space, ipam_vectors_addr(json_string_value(item))));
}

static void
own_one(struct space *space, uint32_t start, uint32_t end)
{
	space_init(space);
	ATF_REQUIRE(space_set_owned(space, &(struct ip_range){start, end}, 1));
}

TEST(largest_block_matches_vectors)
{
	json_t *list = section("biggest_cidr_range"), *item;
	struct ip_range got;
	uint32_t start;
	size_t i;

	json_array_foreach(list, i, item) {
		got = space_block((uint32_t)vectors_u64(item, "start"),
		    (uint32_t)vectors_u64(item, "size"));
		start = (uint32_t)vectors_u64(item, "biggest_start");
		ATF_CHECK_EQ(start, got.start);
		ATF_CHECK_EQ(
		    vectors_u64(item, "biggest_size"), got.end - start);
	}
	ATF_CHECK_EQ(10, i);
	json_decref(list);
}

/*
 * space_block() returns a block that lies inside the chunk and is aligned to
 * its own size. No larger such block exists.
 */
TEST(block_is_largest_aligned_one_in_chunk)
{
	struct ip_range got;
	uint32_t size, best;

	for (uint32_t start = 0; start < 70; start++)
		for (uint32_t len = 1; len < 140; len++) {
			got = space_block(start, len);
			size = got.end - got.start;
			ATF_REQUIRE(got.start >= start);
			ATF_REQUIRE(got.end <= start + len);
			ATF_REQUIRE_EQ(0, size & (size - 1));
			ATF_REQUIRE_EQ(0, got.start % size);
			for (best = 128; best > size; best /= 2)
				ATF_REQUIRE(
				    (start + best - 1) / best * best + best >
				    start + len);
		}
}

TEST(donation_matches_vectors)
{
	json_t *list = section("donate"), *item;
	struct ip_range wanted, given, expected;
	uint32_t free_before;
	struct space space;
	size_t i;
	bool donated;

	json_array_foreach(list, i, item) {
		printf("%s\n", vectors_text(item, "label"));
		own_list(&space, vectors_get(item, "owned"));
		use(&space, vectors_get(item, "in_use"));
		wanted = ipam_vectors_range(
		    item, "requested_start", "requested_end");
		expected = ipam_vectors_range(item, "start", "end");
		donated = json_is_true(vectors_get(item, "donated"));
		free_before = space_count_free(&space, wanted);
		ATF_REQUIRE_EQ(donated, space_donate(&space, wanted, &given));
		if (donated) {
			ATF_CHECK_EQ(expected.start, given.start);
			ATF_CHECK_EQ(expected.end, given.end);
			ATF_CHECK_EQ(free_before - (given.end - given.start),
			    space_count_free(&space, wanted));
			ATF_CHECK(!space_claim(&space, given.start));
			ATF_CHECK(!space_release(&space, given.start, NULL));
			ATF_CHECK(!space_in_use(&space, given));
		}
		space_free(&space);
	}
	ATF_CHECK_EQ(9, i);
	json_decref(list);
}

TEST(inherited_ranges_displace_none_that_has_a_pod)
{
	static const struct ip_range owned[] = {
	    {10, 12}, {20, 22}, {30, 32}, {40, 42}};
	struct ip_range listed[2];
	struct space space;
	uint32_t before;

	space_init(&space);
	ATF_REQUIRE(space_set_owned(&space, owned, NROWS(owned)));
	before = space.changes;
	ATF_REQUIRE(space_claim(&space, 41));
	ATF_CHECK(space.changes != before);
	ATF_REQUIRE_EQ(2, space_list_owned(&space, listed, 2));
	ATF_CHECK(listed[0].start == 10 && listed[1].start == 40);

	ATF_REQUIRE(space_claim(&space, 20) && space_claim(&space, 30));
	ATF_CHECK_EQ(3, space_count_used_ranges(&space));
	ATF_REQUIRE_EQ(2, space_list_owned(&space, listed, 2));
	ATF_CHECK(listed[0].start == 20 && listed[1].start == 30);
	space_free(&space);
}

/*
 * Half of the free addresses are donated. Each chunk has half of them, so one
 * whole chunk is donated: the later one.
 */
TEST(half_of_free_addresses_are_donated)
{
	static const struct ip_range chunks[] = {{100, 102}, {110, 112}};
	struct ip_range all = {0, 1000}, given;
	struct space space;

	space_init(&space);
	ATF_REQUIRE(space_set_owned(&space, chunks, 2));
	ATF_CHECK_EQ(1, space.changes);
	ATF_REQUIRE(space_donate(&space, all, &given));
	ATF_CHECK_EQ(2, space.changes);
	ATF_CHECK_EQ(110, given.start);
	ATF_CHECK_EQ(112, given.end);
	ATF_CHECK_EQ(2, space_count_free(&space, all));
	space_free(&space);
}

TEST(allocates_only_within_subnet)
{
	struct ip_range subnet = {101, 103};
	struct space space;
	uint32_t addr = 0;

	own_one(&space, 100, 110);
	ATF_CHECK(space_allocate(&space, subnet, "new", &addr));
	ATF_CHECK_EQ(101, addr);
	ATF_CHECK(space_in_use(&space, subnet));
	ATF_CHECK(!space_in_use(&space, (struct ip_range){102, 110}));
	ATF_CHECK(space_allocate(&space, subnet, "new", &addr));
	ATF_CHECK_EQ(102, addr);
	ATF_CHECK(!space_allocate(&space, subnet, "new", &addr));
	ATF_CHECK_EQ(
	    8, space_count_free(&space, (struct ip_range){0, UINT32_MAX}));
	ATF_CHECK(space_release(&space, 101, "old"));
	ATF_CHECK(!space_release(&space, 101, "old"));
	ATF_CHECK(!space_release(&space, 99, "old"));
	ATF_CHECK(space_allocate(&space, subnet, "new", &addr));
	ATF_CHECK_EQ(101, addr);
	ATF_CHECK(
	    !space_allocate(&space, (struct ip_range){200, 300}, "new", &addr));
	ATF_CHECK(!space_claim(&space, 101));
	ATF_CHECK(!space_claim(&space, 110));
	space_free(&space);
}

/*
 * Released addresses are handed out last, the oldest first. Only the latest of
 * them are remembered.
 */
TEST(released_addresses_are_reused_last)
{
	static const uint32_t order[] = {103, 101, 100, 102};
	const struct ip_range few = {100, 104}, all = {100, 1000};
	struct space space;
	uint32_t addr = 0;

	own_one(&space, all.start, all.end);
	for (int i = 0; i < 3; i++)
		ATF_REQUIRE(space_allocate(&space, few, "new", &addr));
	ATF_REQUIRE(space_release(&space, 102, "old") &&
	    space_release(&space, 101, "old") &&
	    space_release(&space, 100, "old"));
	ATF_REQUIRE(
	    space_claim(&space, 102) && space_release(&space, 102, "old"));
	ATF_REQUIRE(space_set_owned(&space, &all, 1));
	for (size_t i = 0; i < 4; i++) {
		ATF_REQUIRE(space_allocate(&space, few, "new", &addr));
		ATF_CHECK_EQ(order[i], addr);
	}
	ATF_CHECK(!space_allocate(&space, few, "new", &addr));
	for (uint32_t i = 0; i < 3 * RELEASED_PODS_MAX; i++) {
		ATF_REQUIRE(space_allocate(&space, all, "new", &addr));
		ATF_CHECK_EQ(104 + i % (RELEASED_PODS_MAX + 1), addr);
		ATF_REQUIRE(space_release(&space, addr, "old"));
	}
	/* Its former owner may have an address again at once. */
	ATF_REQUIRE(space_release(&space, 101, "old"));
	ATF_CHECK(space_allocate(&space, all, "old", &addr) && addr == 101);
	space_free(&space);
}

TEST(free_count_follows_owned_ranges)
{
	static const struct ip_range grown[] = {{90, 105}, {110, 120}};
	static const struct ip_range unsorted[] = {{10, 20}, {15, 30}};
	static const struct ip_range empty[] = {{10, 10}};
	struct ip_range all = {0, 1000};
	struct space space;

	own_one(&space, 100, 110);
	ATF_REQUIRE(space_claim(&space, 102));
	ATF_REQUIRE(space_claim(&space, 107));
	ATF_REQUIRE(space_set_owned(&space, grown, 2));
	ATF_CHECK(space_in_use(&space, (struct ip_range){102, 103}));
	ATF_CHECK_EQ(24, space_count_free(&space, all));
	ATF_CHECK(!space_set_owned(&space, unsorted, 2));
	ATF_CHECK(!space_set_owned(&space, empty, 1));
	ATF_CHECK_EQ(24, space_count_free(&space, all));
	ATF_REQUIRE(space_set_owned(&space, NULL, 0));
	ATF_CHECK_EQ(0, space_count_free(&space, all));
	ATF_CHECK(!space_in_use(&space, all));
	space_free(&space);
}

#define MODEL 64

static void
expect_model(const struct space *space, const bool *owned, const bool *free)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < MODEL; i++) {
		ATF_REQUIRE_EQ(owned[i] && !free[i],
		    space_in_use(space, (struct ip_range){i, i + 1}));
		ATF_REQUIRE_EQ(free[i] ? 1 : 0,
		    space_count_free(space, (struct ip_range){i, i + 1}));
		count += free[i];
	}
	ATF_REQUIRE_EQ(
	    count, space_count_free(space, (struct ip_range){0, MODEL}));
}

/*
 * Makes the same random changes to a space and to plain arrays of addresses,
 * and requires that both give the same results.
 */
TEST(space_agrees_with_model)
{
	bool owned[MODEL] = {false}, free[MODEL] = {false};
	struct ip_range range, given;
	struct space space;
	uint32_t addr;

	srandom(1);
	space_init(&space);
	for (int step = 0; step < 20000; step++) {
		addr = (uint32_t)random() % MODEL;
		switch (random() % 8) {
		case 0:
			range.start = addr;
			range.end =
			    addr + 1 + (uint32_t)random() % (MODEL - addr);
			ATF_REQUIRE(space_set_owned(&space, &range, 1));
			for (uint32_t i = 0; i < MODEL; i++) {
				bool now = i >= range.start && i < range.end;

				free[i] = now && (free[i] || !owned[i]);
				owned[i] = now;
			}
			break;
		case 1:
			range = (struct ip_range){addr, MODEL};
			if (!space_donate(&space, range, &given))
				break;
			for (uint32_t i = given.start; i < given.end; i++) {
				ATF_REQUIRE(owned[i] && free[i]);
				owned[i] = free[i] = false;
			}
			break;
		case 2:
		case 3:
			ATF_REQUIRE_EQ(owned[addr] && !free[addr],
			    space_release(&space, addr, "old"));
			free[addr] = owned[addr];
			break;
		default:
			ATF_REQUIRE_EQ(free[addr], space_claim(&space, addr));
			free[addr] = false;
			break;
		}
		expect_model(&space, owned, free);
	}
	space_free(&space);
}

/*
 * If every second address is claimed, each claim makes one more free range. At
 * SPACE_RANGES_MAX free ranges, the next claim fails.
 */
TEST(too_many_free_ranges_fail_claim)
{
	struct space space;
	uint32_t used = 0;

	own_one(&space, 0, 1 << 20);
	for (uint32_t i = 1; i < 1 << 20 && space_claim(&space, i); i += 2)
		used++;
	ATF_CHECK_EQ(SPACE_RANGES_MAX - 1, used);
	ATF_CHECK_EQ((1 << 20) - used,
	    space_count_free(&space, (struct ip_range){0, 1 << 20}));
	space_free(&space);
}

TEST(spare_addresses_are_ordinary_and_stay_free)
{
	const struct ip_range all = {1, 1023};
	uint32_t spare[2] = {0};
	struct space space;

	own_one(&space, 240, 512);
	space_mark_fixed(&space, 250);
	space_find_spare(&space, all, spare);
	/* 250, 255 and 256 do not count. */
	ATF_CHECK(spare[0] == 274 && spare[1] == 273);
	ATF_CHECK_EQ(272, space_count_free(&space, all));
	ATF_REQUIRE(space_claim(&space, 240));
	space_find_spare(&space, all, spare);
	ATF_CHECK(spare[0] == 274 && spare[1] == 273);
	for (int i = 0; i < 2; i++) {
		const uint32_t taken = spare[i];

		ATF_REQUIRE(space_claim(&space, taken));
		space_find_spare(&space, all, spare);
		ATF_CHECK(
		    spare[0] != taken && spare[1] != taken && spare[1] != 0);
	}
	space_free(&space);
}

TEST(one_free_address_is_no_spare)
{
	uint32_t spare[2] = {0};
	struct space space;

	own_one(&space, 8, 16);
	space_find_spare(&space, (struct ip_range){9, 11}, spare);
	ATF_CHECK(spare[0] == 10 && spare[1] == 9);
	ATF_REQUIRE(space_claim(&space, 9));
	space_find_spare(&space, (struct ip_range){9, 11}, spare);
	ATF_CHECK(spare[0] == 0 && spare[1] == 0);
	space_free(&space);
}
