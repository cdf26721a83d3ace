#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/netns.h"
#include "regress/lib/test.h"

/*
 * A new namespace inherits these IPv4 settings from the machine, where Docker,
 * systemd, a VPN or a load balancer may have turned them on.
 */
static const char *const inherited[] = {"forwarding", "rp_filter", "arp_ignore",
    "arp_announce", "arp_filter", "proxy_arp", "route_localnet",
    "src_valid_mark", "disable_xfrm", "disable_policy"};

static void
turn_off(const char *links, const char *setting)
{
	char path[80];
	FILE *file;

	snprintf(path, sizeof(path), "/proc/sys/net/ipv4/conf/%s/%s", links,
	    setting);
	ATF_REQUIRE_MSG((file = fopen(path, "we")) != NULL, "%s", path);
	fputs("0", file);
	ATF_REQUIRE_EQ(0, fclose(file));
}

int
enter_new_namespace(void)
{
	int ns;

	if (unshare(CLONE_NEWNET) == -1)
		atf_tc_fail("unshare: %s", strerror(errno));
	for (size_t i = 0; i < NROWS(inherited); i++) {
		turn_off("all", inherited[i]);
		turn_off("default", inherited[i]);
	}
	ns = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	ATF_REQUIRE(ns != -1);
	return ns;
}
