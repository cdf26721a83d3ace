/*
 * The warnings about the kernel's settings. Files in the working directory
 * stand for those of /proc, with the last part of their paths.
 */
#include <sys/socket.h>

#include <fcntl.h>

#include "regress/unit/parent/parent_fixture.h"

#define BRIDGED "bridge-nf-call-iptables"

REAL(open);

FAKE(int, socket, int family, int type, int protocol)
{
	return 9;
}

FAKE(int, open, const char *path, int flags, ...)
{
	if (strstr(path, "/ipv6/conf/all/") != NULL)
		path = "forwarding6";
	else if (strncmp(path, "/proc/", 6) == 0)
		path = strrchr(path, '/') + 1;
	return __real_open(path, flags);
}

/* Changes a file, and returns the number of findings. */
static unsigned
set(const char *name, const char *value)
{
	if (parent.base == NULL) {
		open_state();
		ATF_REQUIRE(parent_start_exchanges());
	}
	atf_utils_create_file(name, "%s\n", value);
	parent_record_pods(true);
	parent_watch_host(true);
	return findings();
}

TEST(warning_names_the_setting_that_turns_forwarding_on)
{
	ATF_CHECK_EQ(1, set("ip_forward", "0"));
	ATF_CHECK_MATCH(
	    "\tnet.ipv4.ip_forward$", finding_detail(CAUSE_NO_FORWARDING));
	ATF_CHECK_EQ(0, set("forwarding", "1"));
	set("ip_forward", "1");
	ATF_CHECK_EQ(1, set("forwarding", "0"));
	ATF_CHECK_MATCH("\tnet/ipv4/conf/weave/forwarding$",
	    finding_detail(CAUSE_NO_FORWARDING));
	parent_watch_host(false);
	ATF_CHECK_EQ(0, findings());
}

TEST(ipv6_may_be_forwarded_for_all_links_or_for_the_bridge)
{
	conf.set.ip6map.prefix.family = AF_INET6;
	ATF_CHECK_EQ(0, set("forwarding6", "1"));
	set("forwarding6", "0");
	ATF_CHECK(found(CAUSE_NO_FORWARDING6));
	ATF_CHECK_EQ(0, set("force_forwarding", "1"));
}

TEST(node_needs_br_netfilter_but_not_its_sysctl)
{
	ATF_CHECK_EQ(0, set("ip_forward", "1"));
	conf.set.kubernetes = true;
	set("ip_forward", "1");
	ATF_CHECK(found(CAUSE_NOT_BRIDGED));
	ATF_CHECK_EQ(0, set(BRIDGED, "0"));
}

TEST(running_netcfg_is_notified_once_of_the_legacy_table)
{
	set("ip_tables_names", "nat");
	spawn_stop(parent.procs[PROC_NETCFG]);
	set("ip_tables_names", "nat\nfilter");
	ATF_CHECK_EQ(0, take(&sent[IMSG_NETCFG_LEGACY]));
	restart_child(PROC_NETCFG);
	parent_watch_host(true);
	parent_watch_host(true);
	ATF_CHECK_EQ(1, take(&sent[IMSG_NETCFG_LEGACY]));
}
