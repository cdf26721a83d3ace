/* The cache of pods' DNS answers, which gives names to addresses. */
#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/kube/policy/dns/answers.h"

#define CLIENT 0x0a200001u
#define SERVER ipaddr_from_ipv4(0xc0000201u)

static void
add(unsigned name)
{
	static uint64_t now;
	struct learned learned = {
	    .naddrs = 1, .addrs = {SERVER}, .client = ipaddr_from_ipv4(CLIENT)};

	snprintf(learned.name, sizeof(learned.name), "%u", name);
	answers_add(&learned, 0, ++now);
}

static bool
has(const char *name)
{
	for (const struct dns_answer *it = NULL;
	    (it = answers_next(it)) != NULL;)
		if (strcmp(it->name, name) == 0)
			return true;
	return false;
}

/* There are so many clients that some share a bucket with the first. */
TEST(answer_is_found_only_for_its_client)
{
	add(1);
	ATF_CHECK(answers_find(ipaddr_from_ipv4(CLIENT), SERVER) != NULL);
	for (uint32_t i = 1; i < 8192; i++)
		ATF_REQUIRE(
		    answers_find(ipaddr_from_ipv4(CLIENT + i), SERVER) == NULL);
}

TEST(clients_with_the_same_answer_keep_their_own)
{
	struct dns_answer answer = {.addr = SERVER, .at = 1};

	for (uint32_t i = 0; i < 1024; i++) {
		answer.client = ipaddr_from_ipv4(CLIENT + i);
		answers_put(&answer);
	}
	for (uint32_t i = 0; i < 1024; i++)
		ATF_REQUIRE(
		    answers_find(ipaddr_from_ipv4(CLIENT + i), SERVER) != NULL);
}

TEST(client_loses_its_oldest_answer_first)
{
	add(1);
	for (unsigned name = 2; name < 100; name++) {
		add(name);
		ATF_REQUIRE(has("1"));
		add(1);
	}
	ATF_CHECK(!has("2") && has("98") && has("99"));
}

static void
look_up(const char *name, uint32_t server, uint32_t ttl)
{
	struct learned learned = {ttl, .naddrs = 1,
	    .addrs = {ipaddr_from_ipv4(server)},
	    .client = ipaddr_from_ipv4(CLIENT)};
	struct domain_id ids[DOMAIN_IDS_MAX];

	/* The name itself is in force, and its wildcards are not. */
	learned.unused.n = (uint32_t)domain_patterns(name, ids) - 1;
	memcpy(learned.unused.ids, ids + 1, learned.unused.n * sizeof(*ids));
	learned.ids[learned.nids++] = ids[0];
	strlcpy(learned.name, name, sizeof(learned.name));
	answers_add(&learned, 0, 1);
}

static size_t
replay(const char *pattern, const struct policy_answer **list)
{
	struct domain_id id;

	ATF_REQUIRE(domain_parse(pattern, &id));
	return answers_replay(&id, list);
}

TEST(pattern_gets_each_address_once_with_its_latest_expiry)
{
	const struct policy_answer *list;

	look_up("a.good.test", 2, 10);
	look_up("b.good.test", 2, 30);
	look_up("c.good.test", 2, 20);
	look_up("d.good.test", 1, 5);
	look_up("good.test", 3, 5);
	look_up("a.notgood.test", 4, 5);
	ATF_REQUIRE_EQ(2, replay("*.good.test", &list));
	ATF_CHECK(ipaddr_ipv4(list[0].addr) == 1 && list[0].until == 5001);
	ATF_CHECK(ipaddr_ipv4(list[1].addr) == 2 && list[1].until == 30001);
	ATF_REQUIRE_EQ(1, replay("A.good.test.", &list));
	ATF_CHECK_EQ(10001, list[0].until);
	ATF_CHECK_EQ(0, replay("e.good.test", &list));
}

TEST(answer_with_many_patterns_keeps_the_first)
{
	struct learned learned = {60, LEARNED_MAX, 1, .unused = {UNUSED_MAX}};
	const struct policy_answer *list;

	for (uint8_t i = 0; i < LEARNED_MAX; i++)
		learned.ids[i].bytes[0] = i;
	answers_add(&learned, 0, 1);
	ATF_CHECK_EQ(1, answers_replay(&learned.ids[7], &list));
	ATF_CHECK_EQ(0, answers_replay(&learned.ids[8], &list));
}
