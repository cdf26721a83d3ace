/* Which address a container without a name gets when Docker has started. */
#include <stdio.h>

#include "common/docker.h"
#include "regress/lib/test.h"
#include "weaved/engine/ipam/space.h"

static const struct ip_range front = {100, 150}, back = {150, 200};
static struct space space;
static uint64_t now;

static void
own_subnets(void)
{
	space_init(&space);
	ATF_REQUIRE(space_set_owned(
	    &space, &(struct ip_range){front.start, back.end}, 1));
}

/* A container has a new id at each start. */
static const char *
new_id(void)
{
	static char id[64];
	static unsigned n;

	snprintf(id, sizeof(id), DOCKER_OWNER_PREFIX "%012x", n++);
	return id;
}

static uint32_t
start_in(struct ip_range subnet)
{
	uint32_t addr = 0;

	ATF_REQUIRE(space_allocate(&space, subnet, new_id(), &addr));
	return addr;
}

static void
stop_after(uint64_t ms, uint32_t addr)
{
	now += ms;
	ATF_REQUIRE(space_release(&space, addr, new_id()));
	released_container_stopped(&space.released, addr, now);
}

TEST(each_subnet_has_a_guess_of_its_own)
{
	uint32_t proxy, db, cache;

	own_subnets();
	proxy = start_in(front);
	db = start_in(back);
	cache = start_in(back);
	stop_after(0, proxy);
	stop_after(0, db);
	stop_after(0, cache);
	released_docker_started(&space.released);
	ATF_CHECK(start_in(back) > cache);
	ATF_CHECK_EQ(proxy, start_in(front));
	ATF_CHECK(start_in(back) > cache);
	space_free(&space);
}

TEST(job_that_ended_earlier_costs_no_server_its_address)
{
	uint32_t job, server;

	own_subnets();
	job = start_in(front);
	server = start_in(front);
	stop_after(0, job);
	stop_after(RELEASED_TOGETHER_MS + 1, server);
	released_docker_started(&space.released);
	ATF_CHECK_EQ(server, start_in(front));
	ATF_CHECK(start_in(front) > server);
	space_free(&space);
}

TEST(container_that_is_slow_to_stop_is_not_alone)
{
	uint32_t web, db;

	own_subnets();
	web = start_in(front);
	db = start_in(front);
	stop_after(RELEASED_TOGETHER_MS, web);
	stop_after(RELEASED_TOGETHER_MS, db);
	released_docker_started(&space.released);
	ATF_CHECK(start_in(front) > db);
	space_free(&space);
}

TEST(container_with_a_fixed_address_does_not_count)
{
	const uint32_t db = front.end - 1;
	uint32_t web;

	own_subnets();
	web = start_in(front);
	ATF_REQUIRE(space_claim(&space, db));
	space_mark_fixed(&space, db);
	stop_after(0, web);
	stop_after(0, db);
	released_docker_started(&space.released);
	ATF_CHECK_EQ(web, start_in(front));
	space_free(&space);
}
