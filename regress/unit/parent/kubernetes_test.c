/* A node refuses to start if its pods could get the addresses of Services. */
#include <stdlib.h>

#include "regress/unit/parent/parent_fixture.h"
#include "weaved/parent/kubernetes.h"

static bool
starts_with(const char *service)
{
	char error[CONF_ERROR_MAX];

	if (service == NULL)
		unsetenv("KUBERNETES_SERVICE_HOST");
	else
		setenv("KUBERNETES_SERVICE_HOST", service, 1);
	return parent_check_services(error);
}

TEST(only_a_service_address_inside_the_range_stops_a_new_node)
{
	open_state();
	conf.set.kubernetes = true;
	ATF_CHECK(starts_with("10.32.0.1"));
	conf.set.ipalloc_range = (struct subnet){POD(0), 12};
	ATF_CHECK(!starts_with("10.32.0.1"));
	ATF_CHECK(starts_with("api.example"));
	ATF_CHECK(starts_with("10.96.0.1"));
	ATF_CHECK(starts_with(NULL));
	atf_utils_create_file("state/ipam", "ring");
	ATF_CHECK(starts_with("10.32.0.1") && found(CAUSE_SERVICES_INSIDE));
	ATF_REQUIRE_EQ(0, unlink("state/ipam"));
	conf.set.kubernetes = false;
	ATF_CHECK(starts_with("10.32.0.1"));
}
