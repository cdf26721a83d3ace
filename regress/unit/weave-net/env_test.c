/* The values in CNI_ARGS. */
#include "regress/lib/test.h"
#include "weave-net/env.h"

TEST(empty_or_overlong_value_counts_as_missing)
{
	const struct cni_env env = {.args = "EMPTY=;FITS=abc;LONG=abcd"};
	char value[8];

	ATF_CHECK_EQ(0, env_arg(&env, "EMPTY", value, 4));
	ATF_CHECK_EQ(0, env_arg(&env, "LONG", value, 4));
	ATF_REQUIRE_EQ(1, env_arg(&env, "FITS", value, 4));
	ATF_CHECK_STREQ("abc", value);
}
