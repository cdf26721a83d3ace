/*
 * The way to default-deny, with drawn workloads and traffic: record, suggest,
 * apply. Then releases are rolled out, pods are added and moved, and nodes are
 * replaced. Exactly the drawn traffic must pass, and "kubectl weave policy try"
 * must predict what drawn files do to it.
 *
 * Host 1 is the API server, and the outside. All traffic is UDP.
 */
#include <arpa/inet.h>
#include <ctype.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/kube/random_policies.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define WORKLOADS 6
#define NODE WORKLOADS /* a party that is any node */
#define OUTSIDE (NODE + 1)
#define ENDPOINTS (OUTSIDE + 1)
#define NODES 3
#define PORTS 2 /* 80 and 81 */
#define ACTORS_MAX 24
#define ROUNDS 4
#define TRIALS 6 /* in each round */
#define FAR "198.18.0.1"
#define MARK 7777 /* the port of a node's last flow */
#define NETWORKING "networking.k8s.io/v1"

enum kind {
	DEPLOYMENT,
	STATEFUL_SET,
	DAEMON_SET,
	CRON_JOB,
	RUNS, /* each pod has a label of its own, and perhaps an owner */
	KINDS
};

static const char *const kinds[KINDS] = {
    "Deployment", "StatefulSet", "DaemonSet", "CronJob", "pods"};

/* Workloads with the same chart are releases of it. */
static struct workload {
	char name[8], chart[8];
	const char *namespace, *stamp; /* the label that has the release */
	enum kind kind;
	unsigned release;
} workloads[WORKLOADS];

/* A pod, a node or the outside. */
static struct actor {
	bool alive;
	unsigned conn_end;
	struct host *host;
	int ns, sockets[PORTS];
	char name[24], address[16];
	json_t *pod;
} actors[ACTORS_MAX];

/* For each client, server and port. */
typedef bool matrix[ENDPOINTS][ENDPOINTS][PORTS];

static matrix drawn;
static struct net *net;
static struct kubeapi *api;
static json_t *policies; /* the applied ones, by "NAMESPACE/NAME" */
static char output[65536];
static unsigned serial;

#define EACH_ACTOR(it)                                                         \
	for (struct actor * (it) = actors; (it) < actors + ACTORS_MAX; (it)++) \
		if ((it)->alive)

static struct actor *
add_actor(unsigned conn_end, struct host *host, int ns, const char *address)
{
	struct actor *actor = actors;

	while (actor->alive)
		ATF_REQUIRE(++actor < actors + ACTORS_MAX);
	*actor = (struct actor){true, conn_end, host, ns};
	strlcpy(actor->address, address, sizeof(actor->address));
	for (int i = 0; i < PORTS; i++) {
		const struct sockaddr_in any = {
		    AF_INET, htons((uint16_t)(80 + i))};

		actor->sockets[i] = traffic_socket(
		    net, ns, AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
		ATF_REQUIRE(
		    bind(actor->sockets[i], (const struct sockaddr *)&any,
			sizeof(any)) == 0);
	}
	return actor;
}

static unsigned
count_actors(unsigned conn_end)
{
	unsigned n = 0;

	EACH_ACTOR(actor)
		n += actor->conn_end == conn_end;
	return n;
}

static struct actor *
pick_actor(unsigned conn_end)
{
	unsigned n = random_pick(count_actors(conn_end));

	EACH_ACTOR(actor)
		if (actor->conn_end == conn_end && n-- == 0)
			return actor;
	atf_tc_fail("party %u has no actor", conn_end);
}

static json_t *
selector_of(const struct workload *it)
{
	return json_pack("{s:s, s:s}", "app.kubernetes.io/name", it->chart,
	    "app.kubernetes.io/instance", it->name);
}

static json_t *
labels_of(const struct workload *it)
{
	json_t *labels = selector_of(it);

	json_object_set_new(
	    labels, it->stamp, json_sprintf("r%u", it->release));
	return labels;
}

static json_t *
controller_of(const struct workload *it)
{
	json_t *labels = labels_of(it);
	json_t *spec = json_pack("{s:{s:{s:o}, s:{}}}", "template", "metadata",
	    "labels", labels, "spec");

	/* A trial includes a CronJob's template, so a pod must be like it. */
	EACH_ACTOR(actor)
		if (it->kind == CRON_JOB && actor->conn_end == it - workloads)
			json_object_set(labels, it->stamp,
			    json_object_get(
				cni_get(actor->pod, "metadata.labels"),
				it->stamp));
	if (it->kind == CRON_JOB)
		spec = json_pack("{s:{s:o}}", "jobTemplate", "spec", spec);
	else
		json_object_set_new(spec, "selector",
		    json_pack("{s:o}", "matchLabels", selector_of(it)));
	return json_pack("{s:s, s:{s:s, s:s}, s:o}", "kind", kinds[it->kind],
	    "metadata", "name", it->name, "namespace", it->namespace, "spec",
	    spec);
}

/* Makes the metadata that the workload's controllers give to a pod. */
static json_t *
metadata_of(const struct workload *it, const char *name)
{
	json_t *labels = labels_of(it), *owner = json_string(it->name);
	const char *kind = kinds[it->kind];

	if (it->kind == RUNS) {
		kind = "Workflow";
		owner = json_string(name);
		json_object_set(labels, "run_id", owner);
		json_object_set_new(
		    labels, "app.kubernetes.io/name", json_string(it->name));
	} else if (it->kind == DEPLOYMENT) {
		kind = "ReplicaSet";
		owner = json_sprintf("%s-h%u", it->name, it->release);
		json_object_set_new(labels, "pod-template-hash",
		    json_sprintf("h%u", it->release));
	} else if (it->kind == CRON_JOB) {
		kind = "Job";
		owner = json_sprintf("%s-%u", it->name, 29808480 + serial);
		json_object_set(labels, "job-name", owner);
	} else if (it->kind == STATEFUL_SET)
		json_object_set_new(labels,
		    "statefulset.kubernetes.io/pod-name", json_string(name));
	return json_pack("{s:s, s:s, s:o, s:[{s:s, s:o, s:b}]}", "name", name,
	    "namespace", it->namespace, "labels", labels, "ownerReferences",
	    "kind", kind, "name", owner, "controller",
	    it->kind != RUNS || it->chart[1] == '0');
}

static const struct cni_answer *
call_cni(const char *command, unsigned conn_end, struct host *host, int ns,
    const char *name)
{
	char args[128];
	const struct cni_answer *answer;

	snprintf(args, sizeof(args),
	    "CNI_ARGS=K8S_POD_NAMESPACE=%s;K8S_POD_NAME=%s",
	    workloads[conn_end].namespace, name);
	answer = cni_run(&(struct cni_call){host, .command = command, name,
	    "eth0", cni_netns(ns), CNI_CONF, {args}});
	ATF_REQUIRE_MSG(answer->status == 0, "%s: %s", command, answer->msg);
	return answer;
}

static void
add_pod(unsigned conn_end, struct host *host)
{
	const int ns = net_namespace(net);
	char name[24], address[16];
	struct actor *actor;
	json_t *pod;

	snprintf(
	    name, sizeof(name), "%s-%u", workloads[conn_end].name, ++serial);
	pod = json_pack("{s:s, s:o, s:{s:o}}", "kind", "Pod", "metadata",
	    metadata_of(&workloads[conn_end], name), "spec", "nodeName",
	    json_sprintf("host%d", host->number));
	objects_put(kubeapi_objects(api), "pods", json_deep_copy(pod));
	ATF_REQUIRE(
	    sscanf(cni_text(call_cni("ADD", conn_end, host, ns, name)->root,
		       "ips.0.address"),
		"%15[^/]", address) == 1);
	json_object_set_new(
	    pod, "status", json_pack("{s:s}", "podIP", address));
	objects_put(kubeapi_objects(api), "pods", json_deep_copy(pod));
	actor = add_actor(conn_end, host, ns, address);
	strlcpy(actor->name, name, sizeof(actor->name));
	actor->pod = pod;
}

static void
remove_pod(struct actor *actor)
{
	call_cni("DEL", actor->conn_end, actor->host, actor->ns, actor->name);
	objects_delete(kubeapi_objects(api), "pods",
	    workloads[actor->conn_end].namespace, actor->name);
	actor->alive = false;
}

static void
move_pod(struct actor *actor)
{
	remove_pod(actor);
	add_pod(actor->conn_end, pick_actor(NODE)->host);
}

static void
add_node(void)
{
	struct host *host = net_host(net);
	struct actor *node = add_actor(NODE, host, host->ns, host->address);

	snprintf(node->name, sizeof(node->name), "host%d", host->number);
	kubeapi_option(api, host);
	host_option(host, "expect-npc", "yes");
	host_option(host, "flows", "yes");
	host_option(host, "ipalloc-range", "10.32.0.0/16");
	net_run(host->ns,
	    "sysctl -qw net.ipv4.ip_forward=1 && ip route add " FAR
	    " via 10.77.0.1");
	net_run(net->host_ns,
	    "cd %s && printf '#!/bin/sh\\nexec %s -s %s/ctl \"$@\"\\n' >%s && chmod +x %s",
	    net->directory, net_program("weavectl"), host->directory,
	    node->name, node->name);
	kubeapi_node(api, node->name, host->address);
	host_start(host);
}

static void
await_nodes(void)
{
	EACH_ACTOR(node)
		if (node->conn_end == NODE)
			NET_WAIT(kubeapi_has_bridge(api, node->name) &&
			    host_ctl(node->host, output, sizeof(output),
				"policy flows") == 0);
}

static void
send_to(const struct actor *from, const char *address, unsigned port)
{
	struct sockaddr_in to = {AF_INET, htons((uint16_t)port)};
	const uint8_t number = (uint8_t)(from - actors);
	const int s = traffic_socket(net, from->ns, AF_INET, SOCK_DGRAM, 0);

	ATF_REQUIRE(inet_pton(AF_INET, address, &to.sin_addr) == 1);
	sendto(s, &number, 1, 0, (const struct sockaddr *)&to, sizeof(to));
	close(s);
}

/* Only another node's copy tells of what the node has recorded alone. */
static void
replace_node(struct actor *node, bool await_copy)
{
	const struct actor old = *node;
	bool marked = false;

	EACH_ACTOR(pod)
		if (await_copy && pod->pod != NULL && pod->host == node->host) {
			send_to(pod, FAR, MARK);
			marked = true;
		}
	if (marked)
		NET_WAIT_LONG(120,
		    net_try(net->host_ns,
			"find %s -path %s -prune -o -name flows -print | "
			"xargs grep -q ,17,%d, /dev/null",
			net->directory, node->host->directory, MARK) == 0);
	add_node();
	await_nodes();
	/* The other nodes read these flows only when the Node has gone. */
	EACH_ACTOR(pod)
		for (unsigned port = 0; port < PORTS; port++)
			if (pod->pod != NULL &&
			    drawn[NODE][pod->conn_end][port])
				send_to(node, pod->address, 80 + port);
	node->alive = false;
	EACH_ACTOR(pod)
		if (pod->pod != NULL && pod->host == old.host)
			move_pod(pod);
	host_stop(old.host);
	kubeapi_node(api, old.name, NULL);
}

static void
dump(const char *name, json_t *json)
{
	char path[160];

	snprintf(path, sizeof(path), "%s/%s", net->directory, name);
	ATF_REQUIRE(json_dump_file(json, path, 0) == 0);
	json_decref(json);
}

/* Runs a shell command that may call kubectl and weave. Fills in "output". */
static int
run(const char *command)
{
	json_t *nodes = json_array(), *daemons = json_array(),
	       *objects = json_array(), *policy;
	const char *key;
	char path[160];
	FILE *file;
	int status;

	EACH_ACTOR(it) {
		json_array_append(objects, it->pod);
		if (it->conn_end != NODE)
			continue;
		json_array_append_new(nodes,
		    json_pack("{s:{s:s}, s:{s:[{s:s, s:s}]}}", "metadata",
			"name", it->name, "status", "addresses", "type",
			"InternalIP", "address", it->address));
		json_array_append_new(daemons,
		    json_pack("{s:{s:s}, s:{s:s}}", "metadata", "name",
			it->name, "spec", "nodeName", it->name));
	}
	for (unsigned i = 0; i < WORKLOADS; i++)
		if (workloads[i].kind != RUNS)
			json_array_append_new(
			    objects, controller_of(&workloads[i]));
	json_object_foreach(policies, key, policy)
		json_array_append(objects, policy);
	dump("nodes.json", json_pack("{s:o}", "items", nodes));
	dump("daemons.json", json_pack("{s:o}", "items", daemons));
	dump("objects.json", objects);
	status = net_try(net->host_ns,
	    "cd %s && export CLUSTER=$PWD PATH=$PWD:$PATH && weave() { %s \"$@\"; } && { %s; } >output",
	    net->directory, net_program("kubectl-weave"), command);
	snprintf(path, sizeof(path), "%s/output", net->directory);
	ATF_REQUIRE((file = fopen(path, "re")) != NULL);
	output[fread(output, 1, sizeof(output) - 1, file)] = '\0';
	fclose(file);
	return status;
}

static void
apply(json_t *policy, bool delete)
{
	const char *namespace = cni_text(policy, "metadata.namespace"),
		   *name = cni_text(policy, "metadata.name");
	const bool tiered = cni_get(policy, "spec.tier") != NULL;
	const char *list =
	    tiered ? "clusternetworkpolicies" : "networkpolicies";

	if (delete)
		objects_delete(kubeapi_objects(api), list,
		    tiered ? NULL : namespace, name);
	else
		objects_put(kubeapi_objects(api), list, json_deep_copy(policy));
}

/* Tries a file of YAML, which must be harmless, and applies it. */
static void
apply_file(const char *name)
{
	char command[96], *rest = output, *line;

	snprintf(command, sizeof(command), "weave policy try -f %s", name);
	ATF_REQUIRE_MSG(run(command) == 0, "%s", output);
	snprintf(
	    command, sizeof(command), "kubectl annotate --local -f %s", name);
	ATF_REQUIRE_EQ(0, run(command));
	while (*(line = strsep(&rest, "\n")) != '\0') {
		json_t *policy = json_loads(line, 0, NULL);

		snprintf(command, sizeof(command), "%s/%s",
		    cni_text(policy, "metadata.namespace"),
		    cni_text(policy, "metadata.name"));
		json_object_set_new(policies, command, policy);
		apply(policy, false);
	}
}

/* Policies say nothing about the pairs for which this is false. */
static bool
is_evaluated(const struct actor *from, const struct actor *to)
{
	if (from->conn_end == to->conn_end || from->conn_end == OUTSIDE ||
	    (from->pod == NULL && to->pod == NULL))
		return false;
	return from->host != to->host || (from->pod != NULL && to->pod != NULL);
}

/*
 * Sends a datagram between all actors to all ports. Returns true if all arrive
 * that were drawn and no others, except that of each broken flow at least one
 * is missing.
 */
static bool
kernel_agrees(matrix broken)
{
	bool came[ACTORS_MAX][ACTORS_MAX][PORTS] = {0};
	matrix missing = {0};
	uint8_t from;

	for (unsigned port = 0; port < PORTS; port++)
		EACH_ACTOR(client)
			EACH_ACTOR(server)
				if (is_evaluated(client, server))
					send_to(
					    client, server->address, 80 + port);
	/* No event tells that a datagram has been refused. */
	poll(NULL, 0, 300);
	for (unsigned port = 0; port < PORTS; port++)
		EACH_ACTOR(server)
			while (recv(server->sockets[port], &from, 1, 0) == 1)
				came[from][server - actors][port] = true;
	for (unsigned port = 0; port < PORTS; port++)
		EACH_ACTOR(client)
			EACH_ACTOR(server) {
				const bool wanted =
				    drawn[client->conn_end][server->conn_end]
					 [port];
				const bool got = came[client - actors]
						     [server - actors][port];

				if (!is_evaluated(client, server) ||
				    got == wanted)
					continue;
				missing[client->conn_end][server->conn_end]
				       [port] = true;
				if (got ||
				    !broken[client->conn_end][server->conn_end]
					   [port]) {
					printf("%s to %s:%u %s\n", client->name,
					    server->name, 80 + port,
					    got ? "passes" : "is refused");
					return false;
				}
			}
	return memcmp(missing, broken, sizeof(missing)) == 0;
}

static bool
arrives(const struct actor *from, const struct actor *to, unsigned port)
{
	send_to(from, to->address, 80 + port);
	return poll(&(struct pollfd){to->sockets[port], POLLIN}, 1, 200) == 1 &&
	    traffic_drain(to->sockets[port]) > 0;
}

/* Each flow is seen between only one pair of actors. */
static void
draw_traffic(void)
{
	for (unsigned i = 0; i < OUTSIDE * ENDPOINTS * PORTS; i++) {
		const unsigned from = i % OUTSIDE, to = i / OUTSIDE % ENDPOINTS,
			       port = i / OUTSIDE / ENDPOINTS;
		const struct actor *client = pick_actor(from),
				   *server = pick_actor(to);

		if (from == to || (from == NODE && to == OUTSIDE) ||
		    (random_pick(4) > 0 && (to != OUTSIDE || port > 0)))
			continue;
		drawn[from][to][port] = true;
		NET_WAIT(arrives(client, server, port));
	}
}

static void
change_cluster(void)
{
	const unsigned conn_end = random_pick(WORKLOADS),
		       n = count_actors(conn_end);

	switch (random_pick(3)) {
	case 0:
		/* A release may also stop halfway. */
		workloads[conn_end].release++;
		for (unsigned i = 0; i < n; i++)
			move_pod(pick_actor(conn_end));
		break;
	case 1:
		if (n < 3)
			add_pod(conn_end, pick_actor(NODE)->host);
		else
			remove_pod(pick_actor(conn_end));
		break;
	default:
		move_pod(pick_actor(conn_end));
	}
}

/* Returns a selector for a workload's chart, or for the release of one pod. */
static json_t *
draw_selector(unsigned conn_end)
{
	const char *key = random_pick(2) ? workloads[conn_end].stamp
					 : "app.kubernetes.io/name";

	return json_pack("{s:{s:O}}", "matchLabels", key,
	    json_object_get(
		cni_get(pick_actor(conn_end)->pod, "metadata.labels"), key));
}

/*
 * Draws a change that opens nothing: a cluster policy that denies, or a
 * suggestion that is narrowed or deleted. Sets *before to the present policy.
 */
static json_t *
draw_file(json_t **before, bool *delete)
{
	const unsigned conn_end = random_pick(WORKLOADS), what = random_pick(4);
	const bool ingress = random_pick(2);
	json_t *file, *rules, *peer;
	char key[64];
	size_t i;

	snprintf(key, sizeof(key), "%s/suggested-%s-%s",
	    workloads[conn_end].namespace, kinds[workloads[conn_end].kind],
	    workloads[conn_end].name);
	for (i = 0; key[i] != '\0'; i++)
		key[i] = (char)tolower(key[i]);
	*delete = what == 0;
	if (what == 1) {
		*before = NULL;
		return json_pack(
		    "{s:s, s:s, s:{s:s}, s:{s:s, s:i, s:{s:{s:{}, s:o}}, s:[{s:s, s:[{s:{s:{}, s:o}}]}]}}",
		    "apiVersion", "policy.networking.k8s.io/v1alpha2", "kind",
		    "ClusterNetworkPolicy", "metadata", "name", "tried", "spec",
		    "tier", "Admin", "priority", 1, "subject", "pods",
		    "namespaceSelector", "podSelector", draw_selector(conn_end),
		    ingress ? "ingress" : "egress", "action", "Deny",
		    ingress ? "from" : "to", "pods", "namespaceSelector",
		    "podSelector", draw_selector(random_pick(WORKLOADS)));
	}
	ATF_REQUIRE_MSG(
	    (*before = json_object_get(policies, key)) != NULL, "%s", key);
	file = json_deep_copy(*before);
	rules = json_object_get(
	    json_object_get(file, "spec"), ingress ? "ingress" : "egress");
	i = random_pick((unsigned)json_array_size(rules));
	peer = json_array_get(
	    json_object_get(json_array_get(rules, i), ingress ? "from" : "to"),
	    0);
	if (what == 2)
		json_array_remove(rules, i);
	else if (what == 3)
		json_object_update(
		    json_object_get(json_object_get(random_pick(2)
					    ? peer
					    : json_object_get(file, "spec"),
					"podSelector"),
			"matchLabels"),
		    json_pack("{s:O}", workloads[conn_end].stamp,
			json_object_get(cni_get(pick_actor(conn_end)->pod,
					    "metadata.labels"),
			    workloads[conn_end].stamp)));
	return file;
}

static unsigned
end_by_name(const char *name)
{
	/* A flow has the bare address if its host did not know the node yet. */
	if (strncmp(name, "node ", 5) == 0 || strncmp(name, "10.77.", 6) == 0)
		return NODE;
	if (strncmp(name, FAR, strlen(FAR)) == 0)
		return OUTSIDE;
	ATF_REQUIRE_MSG(strncmp(name + 1, "/w", 2) == 0, "%s", name);
	return (unsigned)(name[3] - '0');
}

/* Returns the status of "policy try", after the kernel has confirmed it. */
static int
try_file(void)
{
	matrix broken = {0}, none = {0};
	json_t *before, *file;
	bool delete;
	int status;

	file = draw_file(&before, &delete);
	dump("tried.json", json_incref(file));
	status = run(delete ? "weave policy try --delete -f tried.json"
			    : "weave policy try -f tried.json");
	printf("status %d:\n%s", status, output);
	if (strstr(output, "cannot tell") != NULL)
		return 2;
	ATF_REQUIRE(status < 2);
	for (const char *line = output;
	    (line = strstr(line, "would refuse  ")) != NULL; line++) {
		const long port = strtol(strchr(line, ':') + 1, NULL, 10);

		if (port != MARK)
			broken[end_by_name(line + strlen("would refuse  "))]
			      [end_by_name(strstr(line, " to ") + 4)]
			      [port - 80] = true;
	}
	apply(file, delete);
	NET_WAIT(kernel_agrees(broken));
	apply(before != NULL ? before : file, before == NULL);
	NET_WAIT(kernel_agrees(none));
	return status;
}

static void
begin(void)
{
	static const char *const stamps[] = {
	    "tags.datadoghq.com/version", "git-id", "deployed-at"};
	struct host *first = net_host(net = net_new(NET_ENCRYPTED));
	const unsigned shift = random_pick(KINDS);

	api = kubeapi_new(first);
	policies = json_object();
	objects_define_tiers(kubeapi_objects(api), true);
	net_run(first->ns, "ip address add " FAR "/32 dev lo");
	net_run(net->host_ns,
	    "ln -s $WEAVED_SRCDIR/regress/etc/flows_kubectl.sh %s/kubectl",
	    net->directory);
	strlcpy(add_actor(OUTSIDE, first, first->ns, FAR)->name, FAR,
	    sizeof(actors->name));
	for (const char *const *name = (const char *const[]){"a", "b", NULL};
	    *name != NULL; name++)
		objects_put(kubeapi_objects(api), "namespaces",
		    json_pack("{s:{s:s, s:{s:s}}}", "metadata", "name", *name,
			"labels", "kubernetes.io/metadata.name", *name));
	for (int i = 0; i < NODES; i++)
		add_node();
	await_nodes();
	for (unsigned i = 0; i < WORKLOADS; i++) {
		struct workload *it = &workloads[i];

		*it = (struct workload){.namespace = i < 4 ? "a" : "b",
		    stamps[random_pick(3)],
		    (i + shift) % KINDS};
		snprintf(it->name, sizeof(it->name), "w%u", i);
		snprintf(it->chart, sizeof(it->chart), "c%u", random_pick(2));
		for (unsigned n = 1 + random_pick(2); n > 0; n--)
			add_pod(i, pick_actor(NODE)->host);
	}
}

static void
story(uint32_t seed)
{
	unsigned statuses[3] = {0};
	matrix none = {0};

	random_seed(seed);
	begin();
	draw_traffic();
	replace_node(pick_actor(NODE), true);
	NET_WAIT(run("weave flows") == 0 && strstr(output, "unknown") == NULL);
	ATF_REQUIRE_EQ(0,
	    run("weave policy suggest -n a >all.yaml && weave policy suggest -n b >>all.yaml && "
		"for in in a b; do printf '%s\\n' --- \"{apiVersion: " NETWORKING
		", kind: NetworkPolicy, metadata: {name: deny, namespace: $in}, "
		"spec: {podSelector: {}, policyTypes: [Ingress, Egress]}}\"; done >deny.yaml"));
	apply_file("all.yaml");
	EACH_ACTOR(node)
		if (node->conn_end == NODE)
			NET_WAIT(host_ctl(node->host, output, sizeof(output),
				     "policy") == 0 &&
			    strstr(output, "Policies: 6,") != NULL);
	apply_file("deny.yaml");
	NET_WAIT(kernel_agrees(none));
	for (int round = 0; round < ROUNDS; round++) {
		for (int i = 0; i < 4; i++)
			change_cluster();
		if (round % 2 == 1)
			replace_node(pick_actor(NODE), false);
		NET_WAIT(kernel_agrees(none));
		for (int i = 0; i < TRIALS; i++)
			statuses[try_file()]++;
	}
	printf("harmless %u, harmful %u, cannot tell %u\n", statuses[0],
	    statuses[1], statuses[2]);
	ATF_CHECK(statuses[0] > 0 && statuses[1] > 0);
	ATF_CHECK(20 * statuses[2] < ROUNDS * TRIALS);
}

TEST(tools_agree_with_traffic_seed_1)
{
	story(1);
}

TEST(tools_agree_with_traffic_seed_2)
{
	story(2);
}
