/*
 * Two nodes record drawn UDP streams: unicast, multicast and broadcast, in both
 * families. Then a namespace is deleted. Each round tries a drawn policy,
 * applies it, and compares what "policy try" and "policy explain" have said
 * with the datagrams that arrive. TRY_SEED chooses another run.
 */
#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/random_policies.h"
#include "regress/lib/kube/tenants.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/groups.h"

#define NODES 2
#define PODS 6
#define DELETED (PODS - 1) /* the only pod of its namespace */
#define PORTS 4 /* from 80 on, as in random_policies.h */
#define STREAMS ((size_t)PODS * PORTS)
#define ROUNDS 40
#define BROADCAST "10.32.3.255"

static const char *const namespaces[PODS] = {"a", "a", "a", "b", "b", "pr"};

static struct member {
	struct pod *pod;
	char name[16]; /* NAMESPACE/NAME */
	char addresses[2][INET6_ADDRSTRLEN];
} members[PODS];

/* Each pod sends one stream to each port, so these two identify its flow. */
static struct stream {
	const struct member *client, *server;
	char to[INET6_ADDRSTRLEN];
	uint16_t port;
	bool ipv6, group;
	int sender, receiver;
	bool arrives;
	bool refused, uncertain; /* what the last trial has said */
} streams[STREAMS];

static struct kubeapi *api;
static struct host *nodes[NODES];
/* how often each result has occurred, so that the run proves something */
static struct {
	unsigned cut[2], listener_cut, group_spared, deleted_uncertain;
} seen;

static void
add_member(size_t i)
{
	struct member *member = &members[i];
	struct host *node = nodes[i % NODES];
	json_t *labels = random_labels(), *object;
	char name[8];

	snprintf(name, sizeof(name), "p%zu", i);
	snprintf(
	    member->name, sizeof(member->name), "%s/%s", namespaces[i], name);
	json_object_set_new(labels, "app", json_string(name));
	objects_put(kubeapi_objects(api), "namespaces",
	    json_pack("{s:{s:s, s:o}}", "metadata", "name", namespaces[i],
		"labels", random_labels()));
	object = json_pack(
	    "{s:{s:s, s:s, s:o}, s:{s:o, s:[{s:[{s:s, s:s, s:i}]}]}}",
	    "metadata", "namespace", namespaces[i], "name", name, "labels",
	    labels, "spec", "nodeName", json_sprintf("host%d", node->number),
	    "containers", "ports", "name", "web", "protocol", "UDP",
	    "containerPort", 80 + random_pick(PORTS));
	objects_put(kubeapi_objects(api), "pods", json_deep_copy(object));
	member->pod = cni_pod_with(node, name, namespaces[i], name, CNI_CONF);
	json_object_set_new(object, "status",
	    json_pack("{s:s}", "podIP", member->pod->address));
	objects_put(kubeapi_objects(api), "pods", object);
	strlcpy(member->addresses[0], member->pod->address, INET6_ADDRSTRLEN);
	snprintf(member->addresses[1], INET6_ADDRSTRLEN, "fd00:32::%s",
	    member->pod->address);
	group_prepare(member->pod);
}

static int
open_socket(const struct pod *pod, int family)
{
	const int s = traffic_socket(pod->net, pod->ns, family, SOCK_DGRAM, 0);

	setsockopt(s, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
	setsockopt(s, SOL_SOCKET, SO_BROADCAST, &(int){1}, sizeof(int));
	return s;
}

/* The receiver is connected, too, so that it gets no other stream. */
static void
open_stream(struct stream *stream)
{
	struct sockaddr_storage to = group_address(stream->to), from;
	socklen_t len = sizeof(from);

	memcpy((char *)&to + offsetof(struct sockaddr_in, sin_port),
	    &(uint16_t){htons(stream->port)}, sizeof(uint16_t));
	stream->sender = open_socket(stream->client->pod, to.ss_family);
	stream->receiver = open_socket(stream->server->pod, to.ss_family);
	ATF_REQUIRE(connect(stream->sender, (void *)&to, sizeof(to)) == 0);
	ATF_REQUIRE(getsockname(stream->sender, (void *)&from, &len) == 0);
	ATF_REQUIRE(bind(stream->receiver, (void *)&to, sizeof(to)) == 0);
	ATF_REQUIRE(connect(stream->receiver, (void *)&from, len) == 0);
	if (stream->group && strcmp(stream->to, BROADCAST) != 0)
		group_join(stream->server->pod, stream->to);
}

static void
draw_stream(size_t i)
{
	struct stream *stream = &streams[i];
	const size_t client = i / PORTS;

	stream->client = &members[client];
	stream->server = &members[(client + 1 + random_pick(PODS - 1)) % PODS];
	stream->port = (uint16_t)(80 + i % PORTS);
	stream->ipv6 = i > 0 && random_pick(2) == 0;
	stream->group = i % 3 == 0;
	if (i == 0)
		strlcpy(stream->to, BROADCAST, sizeof(stream->to));
	else if (stream->group)
		snprintf(stream->to, sizeof(stream->to), "%s%zu",
		    stream->ipv6 ? "ff05::1:" : "239.1.0.", i);
	else
		strlcpy(stream->to, stream->server->addresses[stream->ipv6],
		    sizeof(stream->to));
	open_stream(stream);
}

/* Returns true if a datagram of this round has arrived. */
static bool
gets_through(const struct stream *stream, int round)
{
	int got;

	send(stream->sender, &round, sizeof(round), 0);
	while (poll(&(struct pollfd){stream->receiver, POLLIN}, 1, 20) == 1)
		if (recv(stream->receiver, &got, sizeof(got), 0) > 0 &&
		    got == round)
			return true;
	return false;
}

static json_t *
parse_printed(void)
{
	json_t *answer = json_loads(printed, 0, NULL);

	ATF_REQUIRE_MSG(answer != NULL, "%s", printed);
	return answer;
}

static bool
lists(const json_t *answer, const char *key, const struct stream *stream)
{
	const json_t *flow;
	size_t i;

	json_array_foreach(json_object_get(answer, key), i, flow)
		if (strcmp(cni_text(flow, "Client.Name"),
			stream->client->name) == 0 &&
		    json_integer_value(cni_get(flow, "Port")) == stream->port)
			return true;
	return false;
}

/* Asks for the server's namespace, on its node. */
static bool
is_recorded(const struct stream *stream)
{
	json_t *answer;
	bool found;

	if (weavectl_format(stream->server->pod->host, "-j policy flows -n %s",
		namespaces[stream->server - members]) != 0)
		return false;
	found = lists(answer = parse_printed(), "Flows", stream);
	json_decref(answer);
	return found;
}

static void
begin(void)
{
	struct net *net = net_new(NET_PLAIN);

	api = kubeapi_new(net_host(net));
	objects_define_tiers(kubeapi_objects(api), true);
	for (size_t i = 0; i < NODES; i++) {
		nodes[i] = tenants_ipam_node(api, net);
		host_option(
		    nodes[i], "ipalloc-range", "10.32.0.0/22,fd00:32::/64");
		host_option(nodes[i], "flows", "yes");
	}
	for (size_t i = 0; i < NODES; i++)
		host_start(nodes[i]);
	for (size_t i = 0; i < PODS; i++)
		add_member(i);
	/* These pods get the policies of await_rules(). */
	for (size_t i = 0; i < NODES; i++) {
		const char *name = nodes[i]->port;

		tenants_put(
		    api, "namespaces", "{'metadata':{'name':'marker'}}");
		tenants_put(api, "pods",
		    "{'metadata':{'namespace':'marker','name':'%s',"
		    "'labels':{'app':'marker'}},'spec':{'nodeName':'host%d'}}",
		    name, nodes[i]->number);
		cni_pod_with(nodes[i], name, "marker", name, CNI_CONF);
	}
}

static void
record_and_delete(void)
{
	for (size_t i = 0; i < STREAMS; i++) {
		draw_stream(i);
		NET_WAIT(
		    gets_through(&streams[i], 0) && is_recorded(&streams[i]));
		streams[i].arrives = true;
	}
	net_run(members[DELETED].pod->ns, "ip link delete eth0");
	objects_delete(kubeapi_objects(api), "pods", "pr", "p5");
	objects_delete(kubeapi_objects(api), "namespaces", NULL, "pr");
	NET_WAIT(says(members[DELETED].pod->host, "policy flows",
	    "cannot tell: its namespace was deleted"));
	for (size_t i = 0; i < NODES; i++)
		NET_WAIT(!says(nodes[i], "policy flows", "pr/p5") ||
		    strstr(printed, "was deleted") != NULL);
}

/* Few names occur, so that most policies replace an earlier one. */
static json_t *
draw_policy(bool tiered)
{
	json_t *spec = tiered ? random_tier_spec() : random_spec();

	return json_pack("{s:s, s:s, s:{s:s, s:s*}, s:o}", "apiVersion",
	    tiered ? "policy.networking.k8s.io/v1alpha2"
		   : "networking.k8s.io/v1",
	    "kind", tiered ? "ClusterNetworkPolicy" : "NetworkPolicy",
	    "metadata", "name", "drawn", "namespace",
	    tiered ? NULL : namespaces[random_pick(DELETED)], "spec", spec);
}

/* Notes what the node says of the streams to its pods. */
static void
try_on(struct host *node)
{
	json_t *answer;

	net_try(node->ns,
	    "%s -s %s/ctl -j policy try -f tried.json >trial 2>/dev/null",
	    net_program("weavectl"), node->directory);
	ATF_REQUIRE((answer = json_load_file("trial", 0, NULL)) != NULL);
	for (struct stream *it = streams; it < streams + STREAMS; it++)
		if (it->server->pod->host == node) {
			it->refused = lists(answer, "Flows", it);
			it->uncertain = lists(answer, "Doubts", it);
		}
	if (json_array_size(json_object_get(answer, "Doubts")) > 0) {
		ATF_REQUIRE(
		    !says(node, "policy try -f tried.json", "\n0 flows"));
		ATF_REQUIRE(weavectl_status != 0);
	}
	json_decref(answer);
}

/* A list's changes come in order, so wait for the rule of a later one. */
static void
await_rules(bool tiered, int round)
{
	const int port = 20000 + round;

	if (tiered)
		tenants_put(api, "clusternetworkpolicies",
		    "{'metadata':{'name':'a'},'spec':{'tier':'Admin','priority':0,"
		    "'subject':{'pods':{'namespaceSelector':{},"
		    "'podSelector':{'matchLabels':{'app':'marker'}}}},"
		    "'egress':[{'action':'Deny','to':[{'networks':['0.0.0.0/0']}],"
		    "'protocols':[{'tcp':{'destinationPort':{'number':%d}}}]}]}}",
		    port);
	else
		tenants_put(api, "networkpolicies",
		    "{'metadata':{'namespace':'marker','name':'a'},'spec':{"
		    "'podSelector':{},'egress':[{'ports':[{'port':%d}]}]}}",
		    port);
	for (size_t i = 0; i < NODES; i++) {
		NET_WAIT(net_try(nodes[i]->ns,
			     "nft -st list ruleset | grep -qw %d", port) == 0);
		/* netcfg answers this after it has written the ports' table. */
		weavectl_require(nodes[i], "policy denied");
	}
}

static bool
explain_allows(const struct stream *stream, const char *to, const char *side)
{
	const char *verdict;
	json_t *answer;
	bool allows;

	weavectl_format(nodes[0], "-j policy explain %s [%s]:%u/udp",
	    stream->client->name, to, stream->port);
	verdict = cni_text(answer = parse_printed(), side);
	allows =
	    strcmp(verdict, "refused") != 0 && strcmp(verdict, "denied") != 0;
	json_decref(answer);
	return allows;
}

static void
compare(struct stream *it, int round)
{
	const bool before = it->arrives;
	bool cut;

	if (it->client == &members[DELETED] ||
	    it->server == &members[DELETED]) {
		/* A flow to a group does not name its deleted listener. */
		ATF_REQUIRE(!it->refused ||
		    (it->group && it->server == &members[DELETED]));
		seen.deleted_uncertain += it->uncertain && !it->group;
		return;
	}
	printf("%s to %s at %s port %u\n", it->client->name, it->server->name,
	    it->to, it->port);
	it->arrives = explain_allows(it, it->to, "Client.Verdict") &&
	    explain_allows(
		it, it->server->addresses[it->ipv6], "Server.Verdict");
	if (it->arrives)
		NET_WAIT(gets_through(it, round));
	else
		ATF_REQUIRE(!gets_through(it, round));
	cut = before && !it->arrives;
	if (it->group) {
		ATF_REQUIRE(!cut || it->refused || it->uncertain);
		ATF_REQUIRE(!it->refused || !it->arrives);
		seen.listener_cut += cut && !it->refused;
		seen.group_spared += it->arrives && !it->uncertain;
	} else {
		ATF_REQUIRE(it->refused == cut && !it->uncertain);
		seen.cut[it->ipv6] += cut;
	}
}

TEST(trial_agrees_with_kernel_or_is_uncertain)
{
	const char *seed = getenv("TRY_SEED");

	random_seed(seed != NULL ? (uint32_t)strtoul(seed, NULL, 10) : 1);
	begin();
	record_and_delete();
	for (int round = 1; round <= ROUNDS; round++) {
		const bool tiered = random_pick(3) == 0;
		json_t *policy = draw_policy(tiered);

		json_dumpf(policy, stdout, JSON_COMPACT);
		printf(" in round %d\n", round);
		ATF_REQUIRE(json_dump_file(policy, "tried.json", 0) == 0);
		for (size_t i = 0; i < NODES; i++)
			try_on(nodes[i]);
		objects_put(kubeapi_objects(api),
		    tiered ? "clusternetworkpolicies" : "networkpolicies",
		    policy);
		await_rules(tiered, round);
		for (size_t i = 0; i < STREAMS; i++)
			compare(&streams[i], round);
	}
	ATF_CHECK(seen.cut[0] > 0 && seen.cut[1] > 0);
	ATF_CHECK(seen.listener_cut > 0 && seen.group_spared > 0);
	ATF_CHECK(seen.deleted_uncertain > 0);
}
