/* Who gets the address that a container of Docker has released. */
#include <stdio.h>

#include "regress/lib/fakes/ipams.h"
#include "regress/lib/test.h"

#define A(n) (0x0a200000u + (n))
#define WEB 1 /* hashes of names */
#define DB 2

static struct ipams net;
static char id[64]; /* of the container that has started last */

/* A container has a new id at each start. "name" is the id's last part. */
static uint32_t
start_on(size_t node, const char *name)
{
	static unsigned serial;

	snprintf(id, sizeof(id), DOCKER_OWNER_PREFIX "%x%s", serial++, name);
	return ipams_allocate(&net, node, id);
}

static uint32_t
start_as(uint32_t hash)
{
	char name[16];

	snprintf(name, sizeof(name), DOCKER_NAME_FORMAT, hash);
	return start_on(0, name);
}

static void
stop_last(void)
{
	ATF_REQUIRE(ipams_release(&net, 0, id));
}

static void
report_holder(uint32_t addr, uint32_t hash)
{
	ipam_set_holder(
	    net.nodes[0].ipam, &(struct ctl_holder){addr, hash}, net.now);
	ipams_converge(&net);
}

/* Starts a container that becomes known only afterwards, and is alone. */
static uint32_t
start_alone(void)
{
	const uint32_t addr = start_on(0, "");

	report_holder(addr, WEB);
	ipam_set_alone(net.nodes[0].ipam, &(struct ctl_alone){{addr}}, net.now);
	ipams_converge(&net);
	return addr;
}

static void
cut_power(void)
{
	ipams_kill(&net, 0);
	net.nodes[0].conf.rebooted = true;
	ipams_start(&net, 0);
}

TEST(unknown_container_gets_no_old_address)
{
	ipams_start_seeded(&net, 1);
	ATF_CHECK_EQ(A(1), start_on(0, ""));
	stop_last();
	ATF_CHECK_EQ(A(2), start_on(0, ""));
	stop_last();
	ATF_CHECK_EQ(A(3), start_on(0, DOCKER_NAME_ALONE));
	stop_last();
	ATF_CHECK_EQ(A(4), start_on(0, DOCKER_NAME_ALONE));
	ipams_free(&net);
}

TEST(address_follows_the_name_that_was_reported_last)
{
	ipams_start_seeded(&net, 1);
	report_holder(start_as(DB), WEB);
	cut_power();
	stop_last();
	ATF_CHECK_EQ(A(2), start_as(DB));
	ATF_CHECK_EQ(A(1), start_as(WEB));

	/* Only the driver's own addresses have a holder. */
	report_holder(ipams_allocate(&net, 0, "pod"), 3);
	ATF_REQUIRE(ipams_release(&net, 0, "pod"));
	report_holder(A(9), 3);
	ATF_CHECK_EQ(A(4), start_as(3));
	ipams_free(&net);
}

TEST(container_that_is_alone_keeps_its_address_through_power_cuts)
{
	ipams_start_seeded(&net, 1);
	start_as(DB);
	stop_last();
	ATF_REQUIRE_EQ(A(2), start_alone());
	/* Docker may release the address first, or not. */
	for (int releases = 0; releases < 2; releases++) {
		cut_power();
		if (releases)
			stop_last();
		ATF_CHECK_EQ(A(2), start_on(0, DOCKER_NAME_ALONE));
	}
	stop_last();
	ATF_CHECK_EQ(A(2), start_as(WEB));
	ipams_free(&net);
}

TEST(second_container_ends_being_alone_before_it_is_reported)
{
	ipams_start_seeded(&net, 1);
	start_alone();
	stop_last();
	start_as(DB);
	cut_power();
	ATF_CHECK_EQ(A(3), start_on(0, DOCKER_NAME_ALONE));
	ipams_free(&net);
}

TEST(running_container_is_remembered_however_many_others_end)
{
	static struct released released;

	released_set_holder(&released, &(struct ctl_holder){A(1), WEB});
	for (uint32_t i = 0; i < 2 * RELEASED_DOCKER_MAX; i++)
		released_freed(&released, A(2 + i), DOCKER_OWNER_PREFIX "1");
	ATF_CHECK(released_find(&released, A(1)) != NULL);
	ATF_CHECK_EQ(RELEASED_DOCKER_MAX, released.n);
}

/* Each host begins with half of the 254 addresses. */
TEST(no_address_is_used_again_while_any_host_has_a_new_one)
{
	bool used[256] = {0};
	uint32_t addr, theirs;

	ipams_start_seeded(&net, 2);
	theirs = start_on(1, "-0");
	ATF_REQUIRE(ipams_release(&net, 1, id));
	used[theirs - A(0)] = true;
	for (int i = 1; i < 254; i++) {
		ATF_REQUIRE((addr = start_on(0, "")) != 0);
		ATF_REQUIRE_MSG(!used[addr - A(0)], "after %d starts", i);
		used[addr - A(0)] = true;
		stop_last();
	}
	/* Then a host takes its own oldest one, and none of another host. */
	ATF_CHECK_EQ(A(1), start_on(0, ""));
	ATF_CHECK_EQ(theirs, start_on(1, "-0"));
	ipams_free(&net);
}

/* Host 1 has run short jobs, and so has far more old addresses than host 0. */
TEST(peer_with_old_addresses_does_not_come_before_one_with_new_ones)
{
	bool used[256] = {0};
	uint32_t addr;

	ipams_start_seeded(&net, 3);
	for (int i = 0; i < 254; i++) {
		const size_t node = i < 90 ? 1 : 0;

		ATF_REQUIRE((addr = start_on(node, "")) != 0);
		ATF_REQUIRE_MSG(!used[addr - A(0)], "after %d starts", i);
		used[addr - A(0)] = true;
		if (i <= 90)
			ATF_REQUIRE(ipams_release(&net, node, id));
		ipams_gossip(&net, node);
		ipams_converge(&net);
	}
	ipams_free(&net);
}

/* Short jobs on one host use up the new addresses of both. */
TEST(containers_do_not_swap_addresses_while_a_peer_has_many_old_ones)
{
	char ids[3][sizeof(id)];
	uint32_t theirs[3], addr;

	ipams_start_seeded(&net, 2);
	for (size_t i = 0; i < 3; i++) {
		theirs[i] = start_on(1, "");
		strlcpy(ids[i], id, sizeof(id));
	}
	for (int i = 0; i < 300; i++) {
		start_on(0, "");
		stop_last();
	}
	for (size_t i = 0; i < 3; i++)
		ATF_REQUIRE(ipams_release(&net, 1, ids[i]));
	for (size_t i = 0; i < 3; i++) {
		ATF_REQUIRE((addr = start_on(1, "")) != 0);
		for (size_t j = 0; j < 3; j++)
			ATF_CHECK(addr != theirs[j]);
	}
	ipams_free(&net);
}

static bool
drop_all(const struct ipams_message *message)
{
	return true;
}

TEST(silent_peer_keeps_no_container_from_an_old_address)
{
	uint64_t began;

	ipams_start_seeded(&net, 2);
	for (int i = 1; i < 128; i++) {
		start_on(0, "");
		stop_last();
	}
	net.drop = drop_all;
	began = net.now;
	ATF_CHECK_EQ(A(1), start_on(0, ""));
	ATF_CHECK(net.now - began <= 4000);
	ipams_free(&net);
}
