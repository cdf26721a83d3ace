#include <string.h>

#include "regress/lib/test.h"
#include "weaved/ipc/domain.h"

TEST(malformed_names_match_no_pattern)
{
	static const char *const bad[] = {"", ".", ".org", "a..org"};
	struct domain_id ids[DOMAIN_IDS_MAX];
	char longest[DOMAIN_SIZE] = "";

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		ATF_CHECK_MSG(!domain_parse(bad[i], ids), "\"%s\"", bad[i]);
		ATF_CHECK_EQ(0, domain_patterns(bad[i], ids));
	}
	ATF_CHECK(!domain_parse(NULL, ids));
	memset(longest, 'a', DOMAIN_SIZE - 2);
	ATF_CHECK(domain_parse(longest, ids));
	longest[DOMAIN_SIZE - 2] = 'a';
	ATF_CHECK(!domain_parse(longest, ids));
}

TEST(wildcard_is_only_the_first_label)
{
	struct domain_id id;

	ATF_CHECK(domain_parse("*.a.org", &id));
	ATF_CHECK(!domain_parse("a.*.org", &id));
	ATF_CHECK(!domain_parse("*a.org", &id));
}

TEST(learned_list_of_unused_patterns_is_bounded)
{
	struct learned learned = {.unused = {UNUSED_MAX}};

	ATF_CHECK(domain_learned_valid(&learned));
	learned.unused.n++;
	ATF_CHECK(!domain_learned_valid(&learned));
}

TEST(learned_name_must_end_within_its_field)
{
	struct learned learned = {.name = "a.org"};
	char longer[DOMAIN_SIZE + 1] = "";

	ATF_CHECK(domain_learned_valid(&learned));
	memset(learned.name, 'a', sizeof(learned.name));
	ATF_CHECK(!domain_learned_valid(&learned));
	memset(longer, 'a', DOMAIN_SIZE);
	ATF_CHECK(!domain_name_valid(longer));
}
