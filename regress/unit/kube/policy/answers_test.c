/* The cache of pods' DNS answers, which gives names to addresses. */
#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/kube/policy/answers.h"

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
