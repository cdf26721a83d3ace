/*
 * Finds out whether network policies refuse a multicast stream, at its sender
 * or at a pod that has joined the group. Only its own host can see into a pod.
 */
#include <sys/socket.h>

#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <string.h>

#include "common/ctl_policy.h"
#include "common/net/netlink_message.h"
#include "weavectl/client/call.h"
#include "weavectl/doctor/trace_internal.h"

enum role {
	SENDER,
	LISTENER,
	PERHAPS_LISTENER
};

/* A kernel that cannot report memberships gives JOIN_UNKNOWN. */
enum join_state {
	NOT_JOINED,
	JOINED,
	JOIN_UNKNOWN
};

struct membership {
	const uint8_t *bytes; /* the group */
	int len;
	bool found;
};

struct stream {
	struct call *call;
	struct trace from; /* the sender */
	struct endpoint to; /* the group; its port may be 0 */
	struct doctor_check *check; /* the one line of output */
};

static void
find_group(struct nlmsghdr *hdr, void *arg)
{
	struct membership *wanted = arg;
	const struct nlattr *group =
	    netlink_attribute(hdr, sizeof(struct ifaddrmsg), IFA_MULTICAST);

	wanted->found |= group != NULL && nla_len(group) == wanted->len &&
	    memcmp(nla_data(group), wanted->bytes, (size_t)wanted->len) == 0;
}

/*
 * Asks the kernel whether the pod has joined the group. For IPv4, that needs
 * Linux 6.14. Entering the pod's namespace is no alternative, because the
 * DaemonSet's pod cannot do so.
 */
static enum join_state
query_join_state(const struct stream *stream, const struct netlink_link *port)
{
	const bool ipv4 = ipaddr_is_ipv4(stream->to.addr);
	const struct ifaddrmsg head = {.ifa_family = ipv4 ? AF_INET : AF_INET6,
	    .ifa_index = (unsigned)port->peer};
	struct membership wanted = {
	    stream->to.addr.bytes + (ipv4 ? 12 : 0), ipv4 ? 4 : 16};
	struct nl_msg *msg =
	    NETLINK_MESSAGE(RTM_GETMULTICAST, NLM_F_DUMP, head);

	NETLINK_PUT(msg, IFA_TARGET_NETNSID, int32_t, port->nsid);
	if (netlink_dump(stream->from.netlink, msg, find_group, &wanted) == -1)
		return JOIN_UNKNOWN;
	return wanted.found ? JOINED : NOT_JOINED;
}

/* Returns a pod's address in the family of the group. */
static struct ipaddr
address_for(const struct stream *stream, struct ipnet net)
{
	const struct ip6map *map = report_ip6map(stream->from.report);

	ip6_unmap(map, &net);
	if (ipaddr_is_ipv6(stream->to.addr) && net.family == AF_INET)
		net = ip6_embed(map, ipnet_ipv4(&net), 32);
	return ipnet_address(&net);
}

/*
 * Asks the daemon whether policies let the sender reach "server". For the
 * SENDER, "server" is the group and the egress verdict counts. For a listener,
 * it is that pod's address and the ingress verdict counts. A refusal replaces
 * the text of stream->check.
 */
static void
check_policy(const struct stream *stream, struct ipaddr server, enum role role)
{
	static const char *const claims[] = {[SENDER] = "is the sender",
	    [LISTENER] = "has joined the group",
	    [PERHAPS_LISTENER] = "may have joined the group"};
	const bool ingress = role != SENDER;
	struct ctl_explain question = {
	    .port = stream->to.port, .protocol = IPPROTO_UDP};
	char error[CTLCLIENT_ERROR_MAX], text[2][TEXT_CLEAN_MAX];
	struct doctor_check *check = stream->check;
	const struct ctl_selecting *selecting;
	const struct ctl_end_verdict *end;
	struct report answer = {0};

	ipaddr_format(address_for(stream, stream->from.net), question.client);
	ipaddr_format(server, question.server);
	if (ctlclient_query(stream->call->link, CTL_EXPLAIN, &question,
		sizeof(question), report_add, &answer, error) != 0)
		doctor_set_result(
		    check, DOCTOR_UNKNOWN, "%s", text_clean(error, text[0]));
	REPORT_FOREACH(end, &answer, CTL_END_VERDICT) {
		const char *policy = end->policy;

		if (end->ingress != ingress ||
		    end->verdict < CTL_VERDICT_REFUSED)
			continue;
		REPORT_FOREACH(selecting, &answer, CTL_SELECTING)
			if (policy[0] == '\0' && selecting->ingress == ingress)
				policy = selecting->policy;
		doctor_set_result(check,
		    role == PERHAPS_LISTENER ? DOCTOR_UNKNOWN : DOCTOR_PROBLEM,
		    "%s %s, but the policy %s refuses the stream",
		    text_clean(end->object, text[0]), claims[role],
		    text_clean(policy, text[1]));
		if (question.port != 0)
			endpoint_format(
			    (struct endpoint){server, question.port},
			    question.server);
		doctor_advise(check,
		    "weavectl policy explain %s %s%s shows why",
		    question.client, question.server,
		    question.port != 0 ? "/udp" : "");
	}
	report_free(&answer);
}

/* Checks a pod of this host that may listen, unless a refusal is known. */
static void
check_listener(void *arg, const struct pod_row *pod)
{
	const struct stream *stream = arg;
	enum join_state state;

	if (stream->check->verdict == DOCTOR_PROBLEM || pod->naddresses == 0)
		return;
	state = query_join_state(stream, &pod->port);
	if (state != NOT_JOINED)
		check_policy(stream, address_for(stream, pod->addresses[0]),
		    state == JOINED ? LISTENER : PERHAPS_LISTENER);
}

/* Names the first other host that has a listener. */
static void
advise_listener_host(const struct stream *stream, const struct report *report)
{
	char host[TEXT_PEER_MAX];
	const struct ctl_multicast *row;

	REPORT_FOREACH(row, report, CTL_MULTICAST) {
		if (row->peer == report->status.peer_id ||
		    memcmp(row->group, &stream->to.addr, sizeof(row->group)) !=
			0)
			continue;
		doctor_set_result(stream->check, DOCTOR_UNKNOWN,
		    "no policy refuses it here, but this host cannot see which pods of other hosts listen");
		doctor_advise(stream->check, "run weavectl doctor %s %s on %s",
		    stream->from.address, stream->call->arguments[1],
		    text_peer_short(
			row->peer, report_nickname(report, row->peer), host));
		return;
	}
}

void
doctor_group_policies(struct call *call, const struct report *report,
    struct endpoint to, struct doctor_checks *checks)
{
	struct stream stream = {call, {report, netlink_open(-1)}, to};
	char ignored[POD_ERROR_MAX];

	/* Without an IPv6 range, the daemon explains only IPv4. */
	if (ipaddr_is_group(to.addr) && report->rows[CTL_NETPOL].count > 0 &&
	    (ipaddr_is_ipv4(to.addr) ||
		report_ip6map(report)->prefix.family != 0) &&
	    trace_resolve(&stream.from, call->arguments[0], false)) {
		stream.check = doctor_add(checks, "policy");
		doctor_set_result(stream.check, DOCTOR_OK,
		    "no policy refuses the sender, or a listener on this host");
		check_policy(&stream, to.addr, SENDER);
		pod_list(
		    report->status.bridge, check_listener, &stream, ignored);
		if (stream.check->verdict == DOCTOR_OK)
			advise_listener_host(&stream, report);
	}
	netlink_close(stream.from.netlink);
}
