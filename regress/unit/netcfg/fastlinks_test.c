/* How netcfg sets up the devices of the fast path, in a fake kernel. */
#include <sys/socket.h>

#include <linux/rtnetlink.h>

#include "common/net/netlink_message.h"
#include "regress/lib/fakes/fake_links.h"
#include "weaved/netcfg/fastlinks.h"

#define ATTACH "filter; filter; up miss"

static struct imsg_conf conf = {.set.bridge = "weave",
    .tap = "tap",
    .miss = "miss",
    .vxlan = "vxlan",
    .vxlan_port = 6784};
static struct imsg_netcfg_fast state;

FAKE(int, netlink_request, struct netlink *netlink, struct nl_msg *msg)
{
	const struct nlmsghdr hdr = *nlmsg_hdr(msg);

	nlmsg_free(msg);
	if (hdr.nlmsg_type == RTM_NEWTFILTER)
		return call("filter");
	if (hdr.nlmsg_type != RTM_NEWLINK || !(hdr.nlmsg_flags & NLM_F_CREATE))
		return 0;
	if (call("make") == -1)
		return -1;
	add_link(&host_ns, "vxlan", "vxlan");
	return 0;
}

FAKE(int, xfrm_start, uint16_t port)
{
	return call("block");
}

FAKE(void, xfrm_stop, uint16_t port)
{
	call("unblock");
}

FAKE(bool, xfrm_test, struct reason *why)
{
	return true;
}

static void
begin(bool esp_only)
{
	clear_namespaces();
	add_link(&host_ns, "tap", "tun");
	add_link(&host_ns, "miss", "tun");
	conf.vxlan_esp_only = esp_only;
	fastlinks_configure(&conf);
}

TEST(programs_are_attached_again_only_for_a_new_device_or_configuration)
{
	static const char *const devices[] = {"tap", "miss", "vxlan"};

	begin(false);
	add_link(&host_ns, "vxlan-6784", "vxlan");
	ATF_CHECK(fastlinks_setup(&state));
	CHECK_CALLS("delete vxlan-6784; make; " ATTACH "; up vxlan");
	ATF_CHECK(!fastlinks_setup(&state));
	fastlinks_flushed();
	CHECK_CALLS("");
	for (size_t i = 0; i < LENGTH(devices); i++) {
		delete_link(link_named(&host_ns, devices[i])->index);
		add_link(&host_ns, devices[i], "");
		ATF_CHECK(fastlinks_setup(&state));
		CHECK_CALLS(ATTACH "; up vxlan");
	}
	fastlinks_configure(&conf);
	ATF_CHECK(fastlinks_setup(&state));
	CHECK_CALLS(ATTACH "; up vxlan");
}

TEST(vxlan_device_is_up_only_while_cleartext_is_blocked)
{
	begin(true);
	fail_calls("block", EPERM);
	ATF_CHECK(fastlinks_setup(&state));
	ATF_CHECK_EQ(CAUSE_FAST_IPSEC, state.why.cause);
	CHECK_CALLS("make; " ATTACH "; block; delete vxlan; unblock");

	begin(true);
	fail_calls("make", EOPNOTSUPP);
	ATF_CHECK(fastlinks_setup(&state));
	ATF_CHECK_EQ(CAUSE_FAST_VXLAN, state.why.cause);
	CHECK_CALLS("make");

	begin(true);
	ATF_CHECK(fastlinks_setup(&state) && state.why.cause == CAUSE_NONE);
	CHECK_CALLS("make; " ATTACH "; block; up vxlan");
	fastlinks_flushed();
	CHECK_CALLS("block");
	fastlinks_erase();
	fastlinks_flushed();
	CHECK_CALLS("delete vxlan; unblock");
}
