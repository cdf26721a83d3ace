/* The learner's list of patterns, and its cache of CNAMEs. */
#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/learner/patterns.h"

#define NAMES 100 /* more than a bucket of the cache holds */
#define TARGET "cdn.net"

static const char *
name(unsigned n)
{
	static char text[32];

	snprintf(text, sizeof(text), "n%u.org", n);
	return text;
}

/* Puts the first NAMES names in force. */
static void
begin(void)
{
	struct domain_list list = {1, 1, NAMES};

	for (unsigned n = 0; n < NAMES; n++)
		ATF_REQUIRE(domain_parse(name(n), &list.ids[n]));
	ATF_REQUIRE(patterns_take(&list));
}

static struct domain_alias reported;

static void
take_alias(const struct domain_alias *alias)
{
	reported = *alias;
}

/* The client learns that name n is an alias of TARGET. */
static void
follow(uint32_t client, unsigned n, uint64_t until)
{
	const struct reader reader = {
	    .take_alias = take_alias, .client = ipaddr_from_ipv4(client)};
	struct matches matches = {0};

	patterns_match(name(n), 0, &matches);
	patterns_follow(TARGET, until, &reader, &matches);
}

static bool
matches_name(const char *text, unsigned n)
{
	struct matches matches = {0};
	struct domain_id id;

	patterns_match(text, 0, &matches);
	ATF_REQUIRE(domain_parse(name(n), &id));
	for (size_t i = 0; i < matches.n; i++)
		if (memcmp(&matches.ids[i], &id, sizeof(id)) == 0)
			return true;
	return false;
}

TEST(list_of_patterns_is_bounded)
{
	struct domain_list part = {.n = DOMAIN_LIST_MAX + 1};

	ATF_CHECK(!patterns_take(&part));
	part.n = DOMAIN_LIST_MAX;
	for (unsigned n = 0; n < 32768; n += DOMAIN_LIST_MAX)
		ATF_REQUIRE(patterns_take(&part));
	part.n = 1;
	ATF_CHECK(!patterns_take(&part));
	part.first = 1;
	ATF_CHECK(patterns_take(&part));
}

TEST(patterns_that_are_not_in_force_are_listed_once)
{
	struct matches matches = {0};
	struct domain_id id;

	begin();
	patterns_match(name(0), 0, &matches);
	patterns_match(name(1), 0, &matches);
	ATF_REQUIRE(domain_parse("*.org", &id));
	ATF_CHECK_EQ(2, matches.n);
	ATF_CHECK_EQ(1, matches.unused.n);
	ATF_CHECK(domain_is_listed(&id, matches.unused.ids, 1));
	for (unsigned n = NAMES; n < 2 * NAMES; n++)
		patterns_match(name(n), 0, &matches);
	ATF_CHECK_EQ(UNUSED_MAX, matches.unused.n);
}

/* There are so many names that some share a bucket with the target. */
TEST(cname_opens_only_its_target)
{
	char other[32];

	begin();
	follow(1, 0, 1000);
	ATF_CHECK(matches_name(TARGET, 0));
	for (unsigned i = 0; i < 8192; i++) {
		snprintf(other, sizeof(other), "cdn%u.net", i);
		ATF_REQUIRE_MSG(!matches_name(other, 0), "%s", other);
	}
}

TEST(client_with_many_cnames_displaces_only_its_own)
{
	begin();
	follow(1, 0, 1000);
	for (unsigned n = 1; n < NAMES - 1; n++)
		follow(2, n, 2000 + n);
	ATF_CHECK(matches_name(TARGET, 0) && matches_name(TARGET, NAMES - 2));
	ATF_CHECK(!matches_name(TARGET, 1));
	/* A client without any displaces the CNAME that expires first. */
	follow(3, NAMES - 1, 3000);
	ATF_CHECK(!matches_name(TARGET, 0) && matches_name(TARGET, NAMES - 1));
}

static void
put_in_force(const char *pattern)
{
	struct domain_list list = {1, 1, 1};

	ATF_REQUIRE(
	    domain_parse(pattern, &list.ids[0]) && patterns_take(&list));
}

static bool
target_matches(uint64_t now)
{
	struct matches matches = {0};

	patterns_match(TARGET, now, &matches);
	return matches.n > 0;
}

TEST(cname_counts_for_a_later_pattern_until_it_expires)
{
	begin();
	follow(1, 0, 1000);
	put_in_force("*.org");
	ATF_CHECK(target_matches(999) && !target_matches(1000));
}

TEST(cname_of_a_name_that_nobody_wants_is_not_stored)
{
	begin();
	follow(1, NAMES, 1000);
	put_in_force("*.org");
	ATF_CHECK(!target_matches(0));
}

TEST(pattern_that_is_not_in_force_displaces_none_that_is)
{
	begin();
	/* Each of these also offers "*.org", which expires last. */
	for (unsigned n = 0; n < 16; n++)
		follow(1, n, 1000 + n);
	for (unsigned n = 0; n < 16; n++)
		ATF_CHECK_MSG(matches_name(TARGET, n), "name %u", n);
}

TEST(expired_cname_makes_room_for_any_pattern)
{
	begin();
	for (unsigned n = 1; n < 16; n++)
		follow(1, n, 1000);
	/* This one has expired when the next comes. */
	follow(1, 16, 0);
	follow(1, 1, 2000);
	put_in_force("*.org");
	ATF_CHECK(target_matches(1500));
}

TEST(earlier_alias_returns_only_to_a_free_slot)
{
	static struct domain_alias_list list = {1};

	begin();
	follow(1, 0, 1000);
	follow(1, 0, 2000);
	ATF_REQUIRE_EQ(2000, reported.until);
	list.aliases[0] = reported;
	ATF_REQUIRE(domain_parse(name(1), &list.aliases[0].pattern));
	ATF_CHECK(patterns_restore(&list, 1999) && !matches_name(TARGET, 1));
	ATF_CHECK(patterns_restore(&list, 2000) && matches_name(TARGET, 1));
	ATF_CHECK(!matches_name(TARGET, 0));
	list.aliases[0].slot = DOMAIN_ALIASES;
	ATF_CHECK(!patterns_restore(&list, 0));
	list = (struct domain_alias_list){DOMAIN_ALIAS_LIST_MAX + 1};
	ATF_CHECK(!patterns_restore(&list, 0));
}
