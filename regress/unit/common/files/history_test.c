/* Which passwords the history beside a password file remembers. */
#include "common/files/history.h"
#include "regress/lib/test.h"

TEST(history_has_the_passwords_since_its_beginning)
{
	ATF_REQUIRE_EQ(0, history_add("password", "a", 1));
	ATF_CHECK(!history_has("password", "a", 1));
	ATF_REQUIRE_EQ(0, history_begin("password", "b", 1));
	ATF_REQUIRE_EQ(0, history_add("password", "c", 1));
	ATF_CHECK(history_has("password", "b", 1));
	ATF_CHECK(history_has("password", "c", 1));
	ATF_CHECK(!history_has("password", "a", 1));
	ATF_REQUIRE_EQ(0, history_begin("password", "d", 1));
	ATF_CHECK(!history_has("password", "c", 1));
}
