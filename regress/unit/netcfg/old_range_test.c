/* When the bridge's addresses of a previous range stay, and when they go. */
#include "regress/lib/fakes/fake_links.h"
#include "weaved/netcfg/links.h"
#include "weaved/netcfg/old_range.h"

static struct ctl_expose exposed = {POD(1), 12};
static bool has_pods;
static struct reason warning;

FAKE(bool, links_describe, struct in_use *in_use)
{
	*in_use = (struct in_use){.bridge = 1, .ip6map = &settings.ip6map};
	return true;
}

FAKE(const struct ctl_expose *, links_exposed, size_t *n)
{
	*n = 1;
	return &exposed;
}

FAKE(bool, in_use_list, const struct in_use *in_use)
{
	if (has_pods)
		in_use->found(&(struct imsg_in_use){"pod", 7, 12});
	return query("list in use") == 0;
}

static uint32_t
retire(void)
{
	old_range_retire(&warning);
	return warning.cause;
}

TEST(previous_ipv4_address_gets_a_warning_while_it_may_have_pods)
{
	exposed.origin = CTL_ORIGIN_PREVIOUS;
	ATF_CHECK_EQ(CAUSE_NONE, retire());
	fail_one_call("list in use", EIO, 0);
	ATF_CHECK_EQ(CAUSE_OLD_RANGE, retire());
	has_pods = true;
	ATF_CHECK_EQ(CAUSE_OLD_RANGE, retire());
	ATF_CHECK_STREQ("10.32.0.1/12", warning.detail);
}

TEST(only_the_previous_ipv6_address_goes_after_its_last_pod)
{
	static const char *const others[] = {
	    "fd00::a20:1/108", "fd01::a20:2/108", "fd01::a20:1/112"};

	exposed.origin = CTL_ORIGIN_IPAM;
	set_ipv6_prefix("fd00::/64");
	for (size_t i = 0; i < LENGTH(others); i++)
		add_address(&host_ns, 1, net_of(others[i]));
	ATF_CHECK_EQ(CAUSE_NONE, retire());
	add_address(&host_ns, 1, net_of("fd01::a20:1/108"));
	has_pods = true;
	ATF_CHECK_EQ(CAUSE_OLD_RANGE, retire());
	CHECK_CALLS("");
	has_pods = false;
	ATF_CHECK_EQ(CAUSE_NONE, retire());
	CHECK_CALLS("remove fd01::a20:1/108");
}
