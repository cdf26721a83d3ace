/* Which requests about endpoints Docker's driver may make. */
#include "common/docker.h"
#include "regress/lib/test.h"

#define OURS DOCKER_OWNER_PREFIX "1"
#define TAG "0123abcde"

TEST(endpoint_names_only_what_belongs_to_the_driver)
{
	static const struct {
		struct ctl_endpoint endpoint;
		bool ok;
	} cases[] = {
	    {{"", ""}, true},
	    {{OURS, ""}, true},
	    {{CTL_PORT_ID DOCKER_PORT_PREFIX TAG, ""}, true},
	    {{"", TAG}, true},
	    {{OURS, TAG, .addr = 1}, true},
	    {{"pod", ""}, false},
	    {{CTL_PORT_ID "vethwepl1", ""}, false},
	    {{"pod", TAG, .addr = 1}, false},
	    {{"", "0123abcd"}, false},
	    {{"", "0123abcdg"}, false},
	};
	struct ctl_endpoint endless = {OURS};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		ATF_CHECK_EQ_MSG(cases[i].ok,
		    docker_endpoint_ok(&cases[i].endpoint), "case %zu", i);
	for (size_t i = sizeof(OURS) - 1; i < sizeof(endless.owner); i++)
		endless.owner[i] = 'a';
	ATF_CHECK(!docker_endpoint_ok(&endless));
	ATF_CHECK(!docker_is_id(TAG "g", DOCKER_TAG_DIGITS));
}
