/* What doctor says about network policies and a multicast stream. */
#include <linux/rtnetlink.h>

#include "common/ctl_policy.h"
#include "common/net/netlink_message.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/call.h"
#include "weavectl/doctor/trace_internal.h"

#define GROUP "239.1.1.1"
#define LISTENER "10.32.0.2"
#define ADD(type, name, ...) \
	sample_add(          \
	    &report, (type), &(struct name){__VA_ARGS__}, sizeof(struct name))

static struct report report;
static struct doctor_checks checks;
static struct played {
	const char *joined; /* the group of the pods, or NULL */
	const char *refused; /* the server that policies refuse, or NULL */
	bool by_egress, by_rule;
} host;

FAKE(struct netlink *, netlink_open, int ns)
{
	return NULL;
}

FAKE(bool, trace_resolve, struct trace *trace, const char *text, bool no_peers)
{
	strlcpy(trace->address, text, sizeof(trace->address));
	return !step_fails("resolve") && ipnet_parse_address(text, &trace->net);
}

FAKE(int, pod_list, const char *bridge,
    void (*found)(void *, const struct pod_row *), void *arg, char *why)
{
	found(arg, &(struct pod_row){"without addresses"});
	for (uint32_t i = 2; i <= 3; i++)
		found(arg,
		    &(struct pod_row){
			.addresses = {ipnet_from_ipv4(0x0a200000 + i, 12)},
			.naddresses = 1});
	return 0;
}

FAKE(int, netlink_dump, struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg)
{
	const struct ifaddrmsg *head = nlmsg_data(nlmsg_hdr(msg));
	struct ipnet group;

	if (host.joined != NULL && ipnet_parse_address(host.joined, &group) &&
	    group.family == head->ifa_family)
		netlink_put(
		    msg, IFA_MULTICAST, group.bytes, ipnet_size(&group));
	parse(nlmsg_hdr(msg), arg);
	nlmsg_free(msg);
	return step_fails("groups") ? -1 : 0;
}

FAKE(int, ctlclient_query, struct ctlclient *client, uint32_t type,
    const struct ctl_explain *question, size_t len, ctlclient_row row,
    void *arg, char *why)
{
	static const struct ctl_selecting policies[] = {
	    {0, "out1"}, {1, "in1"}, {0, "out2"}, {1, "in2"}};
	const bool refused =
	    host.refused != NULL && strcmp(host.refused, question->server) == 0;

	if (step_fails("explain %s %s", question->client, question->server))
		return step_result(true, why);
	for (uint32_t ingress = 0; ingress < 2; ingress++) {
		struct ctl_end_verdict end = {ingress,
		    refused && ingress != host.by_egress ? CTL_VERDICT_REFUSED
							 : CTL_VERDICT_ADMITTED,
		    .object = "shop/pod"};

		if (host.by_rule)
			strlcpy(end.policy, "rule", sizeof(end.policy));
		row(arg, CTL_END_VERDICT, &end, sizeof(end));
	}
	for (size_t i = 0; i < NROWS(policies); i++)
		row(arg, CTL_SELECTING, &policies[i], sizeof(*policies));
	return 0;
}

static void
ask(const char *sender, const char *group)
{
	const char *arguments[] = {sender, group};
	struct endpoint to;

	ATF_REQUIRE(endpoint_parse(group, &to));
	checks.count = 0;
	doctor_group_policies(
	    &(struct call){.arguments = (char **)(uintptr_t)arguments}, &report,
	    to, &checks);
}

static void
expect(enum doctor_verdict verdict, const char *text, const char *advice)
{
	ATF_REQUIRE_EQ(1, checks.count);
	ATF_CHECK_EQ_MSG(verdict, checks.list[0].verdict, "%s", text);
	CHECK_HAS(checks.list[0].text, text);
	CHECK_HAS(checks.list[0].advice, advice);
}

TEST(sender_needs_egress_and_a_listener_ingress)
{
	ADD(CTL_NETPOL, ctl_netpol, CTL_NETPOL_ENFORCED);
	host = (struct played){GROUP, GROUP, true};
	ask("10.32.0.1", GROUP ":5000");
	expect(DOCTOR_PROBLEM, "is the sender, but the policy out1 refuses",
	    "explain 10.32.0.1 " GROUP ":5000/udp shows");
	CHECK_LACKS(steps.list, "groups");
	host = (struct played){GROUP, LISTENER, true};
	ask("10.32.0.1", GROUP);
	expect(DOCTOR_OK, "no policy refuses", "");
	ATF_CHECK_EQ(2, occurrences(steps.list, "groups"));
	host.by_egress = false;
	ask("10.32.0.1", GROUP);
	expect(DOCTOR_PROBLEM, "pod has joined the group, but the policy in1 ",
	    " " LISTENER " shows");
	host = (struct played){"239.1.1.2", LISTENER, .by_rule = true};
	ask("10.32.0.1", GROUP);
	expect(DOCTOR_OK, "no policy refuses", "");
	steps_begin("groups", 0);
	ask("10.32.0.1", GROUP);
	expect(DOCTOR_UNKNOWN, "may have joined the group, but the policy rule",
	    "");
	steps_begin("explain", 0);
	ask("10.32.0.1", GROUP);
	expect(DOCTOR_UNKNOWN, "explain", "");
}

TEST(line_needs_policies_a_group_and_a_sender)
{
	struct ip6map map = {0x0a200000, 12};

	ask("10.32.0.1", GROUP);
	ATF_CHECK_EQ(0, checks.count);
	ADD(CTL_NETPOL, ctl_netpol, CTL_NETPOL_ENFORCED);
	ask("10.32.0.1", LISTENER);
	ATF_CHECK_EQ(0, checks.count);
	ask("nobody", GROUP);
	ATF_CHECK_EQ(0, checks.count);
	ask("10.32.0.1", "ff05::1");
	ATF_CHECK_EQ(0, checks.count);

	ATF_REQUIRE(ipnet_parse("fd00::/64", &map.prefix));
	sample_add(&report, CTL_IP6MAP, &map, sizeof(map));
	host = (struct played){"ff05::1", "fd00::a20:2"};
	ask("10.32.0.1", "ff05::1");
	expect(DOCTOR_PROBLEM, "has joined", "fd00::a20:1 fd00::a20:2 shows");
	ask("fd99::1", "ff05::1");
	expect(DOCTOR_PROBLEM, "has joined", "explain fd99::1 ");
	ask("fd00::a20:1", GROUP);
	CHECK_HAS(steps.list, "explain 10.32.0.1 " GROUP ";");
}

TEST(other_host_with_a_listener_is_named)
{
	report.status.name = SAMPLE_NAME(1);
	ADD(CTL_NETPOL, ctl_netpol, CTL_NETPOL_ENFORCED);
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(3), "host3");
	for (uint8_t i = 1; i <= 3; i++)
		ADD(CTL_MULTICAST, ctl_multicast, SAMPLE_NAME(i),
		    {[10] = 0xff, 0xff, 239, 1, 1, i == 2 ? 2 : 1});
	ask("10.32.0.1", GROUP);
	expect(DOCTOR_UNKNOWN, "cannot see", "10.32.0.1 " GROUP " on host3");
	host = (struct played){NULL, GROUP, true};
	ask("10.32.0.1", GROUP);
	expect(DOCTOR_PROBLEM, "is the sender", "");
}
