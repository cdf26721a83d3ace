/* The filters on the TAP, and the probes of the bridge's neighbours. */
#include <sys/socket.h>

#include <linux/neighbour.h>
#include <linux/pkt_cls.h>
#include <linux/rtnetlink.h>

#include "regress/lib/fakes/fake_dump.h"
#include "weaved/netcfg/scope/scope_internal.h"

static const struct netlink_link bridge = {1}, tap = {2};

static int
record_request(struct nlmsghdr *hdr)
{
	struct nlattr *attr;

	switch (hdr->nlmsg_type) {
	case RTM_NEWQDISC:
		return call("qdisc");
	case RTM_NEWLINK:
		return call("bridge");
	case RTM_NEWTFILTER:
		attr = nlmsg_find_attr(hdr, sizeof(struct tcmsg), TCA_OPTIONS);
		attr = nla_find(nla_data(attr), nla_len(attr), TCA_U32_ACT);
		return call("filter %s", attr != NULL ? "redirect" : "pass");
	case RTM_NEWNEIGH:
		attr = nlmsg_find_attr(hdr, sizeof(struct ndmsg), NDA_DST);
		return call("probe %u", nla_get_u32(attr));
	default:
		return 0;
	}
}

FAKE(int, netlink_request, struct netlink *netlink, struct nl_msg *msg)
{
	const int result = record_request(nlmsg_hdr(msg));

	nlmsg_free(msg);
	return result;
}

FAKE(int, netlink_set_mac, struct netlink *netlink, int index,
    const uint8_t mac[6])
{
	return call("mac");
}

TEST(setup_lets_discovery_pass_and_redirects_the_rest)
{
	for (int qdisc_exists = 0; qdisc_exists < 2; qdisc_exists++) {
		errno = 0;
		fail_calls(qdisc_exists ? "qdisc" : NULL, EEXIST);
		ATF_CHECK_EQ(0, scope_ingress_setup(NULL, &bridge, &tap));
		CHECK_CALLS("qdisc; bridge; mac; filter pass; filter redirect; "
			    "filter redirect");
	}
}

TEST(setup_fails_if_any_request_fails)
{
	for (unsigned n = 0; n < 6; n++) {
		fail_one_call("", EPERM, n);
		ATF_CHECK_ERRNO(
		    EPERM, scope_ingress_setup(NULL, &bridge, &tap) == -1);
	}
}

static void
add_neighbour(int type, int index, uint16_t state, uint32_t addr)
{
	const struct ndmsg head = {
	    AF_INET, .ndm_ifindex = index, .ndm_state = state};

	NETLINK_PUT(
	    add_dumped(type, &head, sizeof(head)), NDA_DST, uint32_t, addr);
}

TEST(only_reachable_neighbours_of_the_bridge_are_probed)
{
	const struct ndmsg cut = {
	    AF_INET, .ndm_ifindex = bridge.index, .ndm_state = NUD_REACHABLE};

	add_neighbour(RTM_NEWNEIGH, bridge.index, NUD_REACHABLE, 1);
	add_neighbour(RTM_DELNEIGH, bridge.index, NUD_REACHABLE, 2);
	add_neighbour(RTM_NEWNEIGH, tap.index, NUD_REACHABLE, 3);
	add_neighbour(RTM_NEWNEIGH, bridge.index, NUD_STALE, 4);
	nlmsg_hdr(add_dumped(RTM_NEWNEIGH, &cut, sizeof(cut)))->nlmsg_len--;
	scope_ingress_refresh(NULL, bridge.index);
	CHECK_CALLS("probe 1");
}
