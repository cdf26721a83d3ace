/* The record of flows: its workloads, its limits, its file, and trials. */
#include "regress/unit/kube/flows/flows_fixture.h"

/* A workload is its controller, whatever labels its pods have. */
TEST(workload_is_its_controller)
{
	begin();
	put_owned("ReplicaSet/shop-h1",
	    "{'app': 'a', 'pod-template-hash': 'h1', 'dd': '1'}", 10);
	put_owned("ReplicaSet/shop-h2",
	    "{'app': 'a', 'pod-template-hash': 'h2', 'dd': '2'}", 11);
	put_owned("ReplicaSet/twin-h2",
	    "{'app': 'a', 'pod-template-hash': 'h2', 'dd': '2'}", 12);
	put_owned("ReplicaSet/lone-h1", "{'app': 'a'}", 13);
	put_owned("Job/backup-29808480", "{'run': '1'}", 14);
	put_owned("Job/backup-29808481", "{'run': '2'}", 15);
	put_owned(
	    "Job/once-abcde", "{'app': 'once', 'job-name': 'once-abcde'}", 16);
	put_owned(
	    "Job/once-fghij", "{'app': 'once', 'job-name': 'once-fghij'}", 17);
	put_owned("Node/here", "{'app': 'static'}", 18);
	for (unsigned n = 10; n <= 18; n++)
		remember(ADDR(n), ADDR(2), 80, true, NOW);
	ATF_CHECK_EQ(6, flows->n);
	ATF_CHECK_EQ(1,
	    count(NULL,
		"{'Kind':'Deployment','Labels':{'app':'a'},'Name':'x/shop'"));
	ATF_CHECK_EQ(1,
	    count(NULL,
		"'Deployment','Labels':{'app':'a','dd':'2'},'Name':'x/twin'"));
	ATF_CHECK_EQ(1,
	    count(
		NULL, "'ReplicaSet','Labels':{'app':'a'},'Name':'x/lone-h1'"));
	ATF_CHECK_EQ(1, count(NULL, "'CronJob','Labels':{},'Name':'x/backup'"));
	ATF_CHECK_EQ(
	    1, count(NULL, "'Job','Labels':{'app':'once'},'Name':'x/once'"));
	ATF_CHECK_EQ(1, count(NULL, "'None','Labels':{'app':'static'}"));
	end();
}

/*
 * A flow is judged for the pods that run now, not for those that have talked.
 */
TEST(flow_is_evaluated_for_current_pods)
{
	static const char second[] =
	    FROM("{'podSelector': {'matchLabels': {'v': '2'}}}");

	begin();
	put_owned("StatefulSet/shop", "{'v': '1'}", 10);
	remember(ADDR(10), ADDR(2), 80, true, NOW);
	ATF_CHECK_STREQ("refused", verdict(second));
	put_owned("StatefulSet/shop", "{'v': '2'}", 11);
	ATF_CHECK_STREQ("partly", verdict(second));
	put_owned("StatefulSet/shop", "{'v': '2'}", 10);
	ATF_CHECK_STREQ("harmless", verdict(second));
	/* A present policy by version leaves no doubt, even with many pods. */
	put(&policies_watch, parsed(second));
	for (unsigned n = 12; n < 12 + 2 * EVALUATOR_PODS_MAX; n++) {
		char labels[32];

		snprintf(labels, sizeof(labels), "{'v': '%u'}", n);
		put_owned("StatefulSet/shop", labels, n);
	}
	ATF_CHECK_STREQ("harmless", verdict(second));
	/* Beyond the limit, it is not known what the other pods would do. */
	ATF_CHECK_STREQ("cannot tell",
	    verdict(FROM(
		"{'podSelector': {}}, {'podSelector': {'matchExpressions': [{'key': 'v', 'operator': 'In', "
		"'values': ['12', '13', '14', '15', '16', '17', '18', '19', '20', '21', '22', '23', '24', '25', '26', '27']}]}}")));
	end();
}

/* No address of the pods' range is a stranger. */
TEST(address_of_range_waits_for_its_pod)
{
	static const char inside[] = FROM("{'podSelector': {}}");

	begin();
	remember(ADDR(1), ADDR(2), 80, true, NOW);
	for (unsigned n = 7; n <= 9; n++)
		remember(ADDR(n), ADDR(2), 80, true, NOW - 5);
	flows_retry(flows, NOW);
	ATF_CHECK_EQ(1, count(inside, "'Waiting':3"));
	ATF_CHECK_EQ(1, count(POLICY("y", "{}"), "'Waiting':0"));
	put_pod("x", "late", "late", 7);
	/* A job of another node has its address listed only after its end. */
	put(&pods_watch,
	    parsed("{'metadata': {'namespace': 'x', 'name': 'short'}}"));
	put(&pods_watch,
	    parsed("{'metadata': {'namespace': 'x', 'name': 'short'}, "
		   "'status': {'phase': 'Succeeded', 'podIP': '10.32.0.8'}}"));
	flows_retry(flows, NOW);
	ATF_CHECK_EQ(1, count(NULL, "'x/late'"));
	ATF_CHECK_EQ(1, count(NULL, "'x/short'"));
	ATF_CHECK_EQ(0, count(NULL, "10.32.0.9"));
	flows_retry(flows, NOW + FLOWS_WAIT_SECONDS);
	ATF_CHECK_EQ(1, count(NULL, "'unknown pod 10.32.0.9'"));
	ATF_CHECK_STREQ("cannot tell", verdict(inside));
	/* A container outside Kubernetes goes on talking. */
	remember(ADDR(9), ADDR(2), 80, true, NOW);
	ATF_CHECK_STREQ("harmless", verdict(BLOCK("'10.32.0.0/24'")));
	end();
}

/* The flows of a pod's own node are no flows that a policy could refuse. */
TEST(flows_of_own_node_are_left_out)
{
	static const char closed[] = POLICY(
	    "x", "{'podSelector': {}, 'policyTypes': ['Ingress', 'Egress']}");
	struct nodes *nodes = nodes_new("here");

	begin();
	nodes_put(nodes, &(struct node_info){"here", IPADDR4(OUTSIDE(1))});
	nodes_put(nodes, &(struct node_info){"there", IPADDR4(OUTSIDE(2))});
	ATF_REQUIRE(node_addresses_set(cluster, nodes));
	remember(OUTSIDE(1), ADDR(1), 9443, true, NOW);
	remember(ADDR(1), OUTSIDE(1), 6443, true, NOW);
	ATF_CHECK_EQ(1, count(NULL, "'FromOwnNode':[{'Client'"));
	ATF_CHECK_EQ(1, count(NULL, "'Passing':1,"));
	ATF_CHECK_STREQ("harmless", verdict(closed));
	remember(ADDR(1), OUTSIDE(2), 6443, true, NOW);
	ATF_CHECK_EQ(1, count(closed, "IsolatedBy"));
	nodes_free(nodes);
	end();
}

/* The kernel's log is read every few seconds, and a Node can go meanwhile. */
TEST(last_flows_of_deleted_node_wait_for_no_pod)
{
	struct nodes *nodes = nodes_new("here");

	begin();
	nodes_put(nodes,
	    &(struct node_info){
		"there", IPADDR4(OUTSIDE(2)), .bridge = ADDR(9)});
	ATF_REQUIRE(node_addresses_set(cluster, nodes));
	ATF_REQUIRE(node_addresses_set(cluster, nodes));
	ATF_CHECK_EQ(0, flows->next_deleted);
	nodes_delete(nodes, "there");
	ATF_REQUIRE(node_addresses_set(cluster, nodes));
	remember(ADDR(9), ADDR(1), 80, true, NOW - 5);
	remember(ADDR(9), ADDR(1), 81, true, NOW + 1);
	ATF_CHECK_EQ(2, count(NULL, "'node there'"));
	ATF_CHECK_EQ(1, count(DENY, "'Waiting':0"));
	/* Another address, or the same one later, may be a new pod's. */
	remember(ADDR(8), ADDR(1), 82, true, NOW - 5);
	remember(ADDR(9), ADDR(1), 83, true, NOW + 5);
	ATF_CHECK_EQ(1, count(DENY, "'Waiting':2"));
	nodes_free(nodes);
	end();
}

/* Only a sender, or a TCP handshake, shows that the address has a new pod. */
TEST(next_pod_of_an_address_does_not_inherit_its_last_packets)
{
	static const struct {
		unsigned client, server;
		uint8_t protocol;
		int64_t after; /* seconds since the end of the pod with 1 */
		bool inherits;
	} rows[] = {{1, 2, IPPROTO_TCP, 2, false},
	    {2, 1, IPPROTO_TCP, 2, false}, {2, 1, IPPROTO_UDP, 9, false},
	    {1, 2, IPPROTO_UDP, 3, true}, {2, 1, IPPROTO_TCP, 3, true}};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		text = NULL;
		begin();
		put_pod("x", "web-1", "web", 0);
		flows_resolve(flows,
		    &(struct policy_denied){IPADDR4(ADDR(rows[i].client)),
			IPADDR4(ADDR(rows[i].server)), 0, 80, rows[i].protocol},
		    true, NOW + rows[i].after);
		put_pod("x", "next", "next", 1);
		flows_retry(flows, NOW + 30);
		ATF_CHECK_EQ_MSG(
		    rows[i].inherits, count(NULL, "'x/next'"), "row %zu", i);
		ATF_CHECK_EQ_MSG(
		    !rows[i].inherits, count(NULL, "'x/web'"), "row %zu", i);
		end();
	}
}

TEST(loss_names_pod_that_has_ended_since)
{
	begin();
	put_pod("x", "web-1", "web", 0);
	flows_count_lost(flows,
	    &(struct policy_denied){
		IPADDR4(ADDR(1)), IPADDR4(ADDR(2)), .ago = 1},
	    true, NOW);
	ATF_CHECK_EQ(1, count(NULL, "'By':'x/web"));
	end();
}

/* The answer names what each policy selects, and counts the other objects. */
TEST(answer_names_selected_workloads)
{
	static const char job[] =
	    POLICY("x", "{'podSelector': {'matchLabels': {'app': 'job'}}}");
	json_t *gone =
	    parsed("{'metadata': {'namespace': 'x', 'name': 'job'}}");

	begin();
	ATF_CHECK_EQ(1, count(DENY, "'Selects':{'x/p':['x/db','x/web']}"));
	ATF_CHECK_EQ(1, count(job, "'Selects':{'x/p':[]}"));
	put_pod("x", "job", "job", 4);
	remember(ADDR(4), ADDR(2), 80, true, NOW);
	pods_watch.remove(cluster, gone);
	json_decref(gone);
	ATF_CHECK_EQ(1, count(job, "'Selects':{'x/p':['x/job']}"));
	ATF_CHECK_EQ(1,
	    count("{'items': [{'kind': 'Service'}, " DENY "]}", "'LeftOut':1"));
	ATF_CHECK_EQ(
	    1, count("{'items': [{'items': []}, " DENY "]}", "'Error'"));
	ATF_CHECK_EQ(1, count("{'items': [" DENY ", " DENY "]}", "'Error'"));
	ATF_CHECK_STREQ("refused",
	    verdict(
		"{'apiVersion': 'networking.k8s.io/v1', 'kind': 'NetworkPolicyList', "
		"'items': [{'metadata': {'name': 'p', 'namespace': 'x'}, 'spec': {}}]}"));
	end();
}

#define WITH_PORT(port) \
	POLICY("x", "{'ingress': [{'ports': [{'port': " port "}]}]}")

TEST(wrong_file_is_an_error_and_no_refusal)
{
	begin();
	ATF_CHECK_EQ(1, count("{\n\n'a' 1}", "no JSON at line 3,"));
	ATF_CHECK_EQ(1, count(WITH_PORT("5432.0"), "each port"));
	ATF_CHECK_EQ(1, count(WITH_PORT("'5432'"), "each port"));
	ATF_CHECK_EQ(1, count(WITH_PORT("2, 'endPort': 1"), "each port"));
	ATF_CHECK_EQ(0, count(WITH_PORT("'sql'"), "'Error'"));
	ATF_CHECK_EQ(0, count(WITH_PORT("1, 'endPort': 65535"), "'Error'"));
	ATF_CHECK_EQ(1,
	    count(
		"{'apiVersion': 'policy.networking.k8s.io/v1beta1', "
		"'kind': 'ClusterNetworkPolicy', 'metadata': {'name': 'p'}, 'spec': {'egress': "
		"[{'protocols': [{'tcp': {'destinationPort': {'number': '1'}}}]}]}}",
		"each port"));
	end();
}

TEST(pods_of_workload_share_a_flow)
{
	begin();
	put_pod("x", "web-2", "web", 3);
	remember(ADDR(1), ADDR(2), 80, true, NOW);
	remember(ADDR(3), ADDR(2), 80, true, NOW);
	ATF_CHECK_EQ(1, count(NULL, "'Client'"));
	/* A job has ended, and the next pod has its address already. */
	put_pod("x", "job", "job", 4);
	put_pod("x", "job", "job", 0);
	put_pod("x", "next", "next", 4);
	remember(ADDR(4), ADDR(2), 80, true, NOW - 5);
	ATF_CHECK_EQ(1, count(NULL, "x/job"));
	ATF_CHECK_EQ(0, count(NULL, "x/next"));
	ATF_CHECK_EQ(2, count(POLICY("x", "{'podSelector': {}}"), "'Client'"));
	ATF_CHECK_EQ(1,
	    count(POLICY("x",
		      "{'podSelector': {}, 'ingress': [{'from': "
		      "[{'podSelector': {'matchLabels': {'app': 'job'}}}]}]}"),
		"'Client'"));
	end();
}

/* The runs of a CronJob are one workload, also without a lasting label. */
TEST(cron_job_is_one_workload)
{
	static const char *const jobs[] = {"backup-29808480", "backup-29808481",
	    "backup-2", "backup-29808480x"};

	begin();
	for (unsigned i = 0; i < 4; i++) {
		put(&pods_watch,
		    json_pack("{s:{s:s, s:s+, s:{s:s}}, s:{s:s}, s:{s:o}}",
			"metadata", "namespace", "x", "name", jobs[i], "-xkxxh",
			"labels", "job-name", jobs[i], "spec", "nodeName",
			"here", "status", "podIP",
			json_sprintf("10.32.0.%u", 10 + i)));
		remember(ADDR(10 + i), ADDR(2), 80, true, NOW);
	}
	ATF_CHECK_EQ(3, flows->n);
	ATF_CHECK_EQ(1, count(NULL, "'x/backup'"));
	ATF_CHECK_EQ(1, count(NULL, "'x/backup-2'"));
	ATF_CHECK_EQ(1, count(NULL, "'x/backup-29808480x'"));
	end();
}

#define BY_NEW_LABEL                                                 \
	POLICY("x",                                                  \
	    "{'podSelector': {'matchLabels': {'app': 'db'}}, "       \
	    "'ingress': [{'from': [{'podSelector': {'matchLabels': " \
	    "{'new': 'yes'}}}]}]}")
#define WITH_TEMPLATE(policy, name, labels)                                \
	"{'items': [" policy "], 'cronJobs': {'x/" name "': {'metadata': " \
	"{'namespace': 'x', 'labels': {" labels "}}}}}"

TEST(cron_job_is_tried_with_its_template)
{
	json_t *gone = parsed("{'metadata': {'namespace': 'x', 'name': 'p9'}}");

	begin();
	put_owned("Job/backup-29808480", "{'app': 'backup'}", 9);
	remember(ADDR(9), ADDR(2), 80, true, NOW);
	/* The running pod still has the old labels. */
	ATF_CHECK_STREQ("partly",
	    verdict(WITH_TEMPLATE(BY_NEW_LABEL, "backup", "'new': 'yes'")));
	pods_watch.remove(cluster, gone);
	json_decref(gone);
	ATF_CHECK_STREQ("refused", verdict(BY_NEW_LABEL));
	ATF_CHECK_STREQ("harmless",
	    verdict(WITH_TEMPLATE(BY_NEW_LABEL, "backup", "'new': 'yes'")));
	ATF_CHECK_STREQ("refused",
	    verdict(WITH_TEMPLATE(BY_NEW_LABEL, "other", "'new': 'yes'")));
	/* This one has never run. */
	ATF_CHECK_EQ(1,
	    count(WITH_TEMPLATE(BY_NEW_LABEL, "other", "'app': 'db'"),
		"'Selects':{'x/p':['x/db','x/other']}"));
	end();
}

TEST(refused_flow_says_which_side_refuses_it)
{
	begin();
	remember(ADDR(1), ADDR(2), 80, false, NOW);
	ATF_CHECK_EQ(0, count(NULL, "'Refusers'"));
	put(&policies_watch, parsed(DENY));
	ATF_CHECK_EQ(1, count(NULL, "'Refusers':{'Ingress':'NetworkPolicy'}"));
	end();
}

/* The file replaces a policy of its name, and adds to the others. */
TEST(file_replaces_policy_of_same_name)
{
	json_t *open = json_loads(
	    quoted(POLICY("x", "{'podSelector': {}, 'ingress': [{}]}")), 0,
	    NULL);

	begin();
	remember(ADDR(1), ADDR(2), 80, true, NOW);
	put(&policies_watch, json_incref(open));
	ATF_CHECK_EQ(1, count(POLICY("x", "{'podSelector': {}}"), "'Client'"));
	json_object_set_new(
	    json_object_get(open, "metadata"), "name", json_string("other"));
	put(&policies_watch, open);
	ATF_CHECK_EQ(0, count(POLICY("x", "{'podSelector': {}}"), "'Client'"));
	ATF_CHECK_EQ(1,
	    count(POLICY("y", "{'podSelector': {}}"), "'Namespaces':{'y':0}"));
	ATF_CHECK_EQ(1, count("{'items': []}", "'Error'"));
	ATF_CHECK_EQ(1, count("{'kind': 'Pod'}", "'Error'"));
	end();
}

static void
put_tiered(const char *tier, const char *action)
{
	put(&tiers_watch,
	    json_pack(
		"{s:{s:s}, s:{s:s, s:i, s:{s:{}}, s:[{s:s, s:[{s:{}}]}]}}",
		"metadata", "name", "all", "spec", "tier", tier, "priority", 1,
		"subject", "namespaces", "ingress", "action", action, "from",
		"namespaces"));
}

/* The file's policies are tried between the tiers of the cluster's. */
TEST(dry_run_respects_tiers)
{
	begin();
	remember(ADDR(1), ADDR(2), 80, true, NOW);
	ATF_CHECK_EQ(0, count(NULL, "DecidedBy"));
	put_tiered("Admin", "Pass");
	ATF_CHECK_EQ(0, count(NULL, "DecidedBy"));
	put_tiered("Admin", "Accept");
	ATF_CHECK_EQ(
	    1, count(NULL, "'Allowed':true,'DecidedBy':{'Ingress':'rule 1 of"));
	ATF_CHECK_EQ(0, count(POLICY("x", "{'podSelector': {}}"), "'Client'"));
	put_tiered("Baseline", "Deny");
	ATF_CHECK_EQ(1,
	    count(NULL, "'Allowed':false,'DecidedBy':{'Ingress':'rule 1 of"));
	put(&policies_watch,
	    json_loads(quoted(POLICY("x", "{'ingress': [{}]}")), 0, NULL));
	ATF_CHECK_EQ(1,
	    count(
		POLICY("x", "{'podSelector': {'matchLabels': {'app': 'web'}}}"),
		"rule 1 of ClusterNetworkPolicy all"));
	end();
}

#define TIERED(name, rest)                                                                     \
	"{'apiVersion': 'policy.networking.k8s.io/v1alpha2', 'kind': 'ClusterNetworkPolicy', " \
	"'metadata': {'name': '" name "'}, " rest "}"
#define DENYING(name, priority)                               \
	TIERED(name,                                          \
	    "'spec': {'tier': 'Admin', 'priority': " priority \
	    ", 'subject': {'namespaces': {}}, "               \
	    "'ingress': [{'action': 'Deny', 'from': [{'namespaces': {}}]}]}")

TEST(dry_run_honours_priorities)
{
	begin();
	remember(ADDR(1), ADDR(2), 80, true, NOW);
	ATF_CHECK_EQ(1,
	    count(
		DENYING("new", "2"), "['rule 1 of ClusterNetworkPolicy new']"));
	ATF_CHECK_EQ(1, count(DENYING("new", "2"), "'new':['x/db','x/web']"));
	put_tiered("Admin", "Accept");
	ATF_CHECK_STREQ("harmless", verdict(DENYING("new", "2")));
	ATF_CHECK_STREQ("refused", verdict(DENYING("new", "0")));
	ATF_CHECK_STREQ("refused", verdict(DENYING("all", "2")));
	ATF_CHECK_EQ(1, count(NULL, "'Allowed':true"));
	end();
}

TEST(dry_run_handles_deletions)
{
	static const char without_p[] = POLICY("x", "null, '$patch': 'delete'");
	static const char without_all[] = TIERED("all", "'$patch': 'delete'");
	json_t *deny = parsed(DENY);

	begin();
	remember(ADDR(1), ADDR(2), 80, true, NOW);
	put(&policies_watch, parsed(FROM("{'podSelector': {}}")));
	ATF_CHECK_STREQ("harmless", verdict(without_p));
	json_object_set_new(
	    json_object_get(deny, "metadata"), "name", json_string("deny"));
	put(&policies_watch, deny);
	ATF_CHECK_STREQ("refused", verdict(without_p));
	put_tiered("Admin", "Accept");
	ATF_CHECK_STREQ("harmless", verdict(without_p));
	ATF_CHECK_STREQ("harmless", verdict(without_all));
	put(&policies_watch, parsed(DENY));
	ATF_CHECK_STREQ("refused", verdict(without_all));
	end();
}

TEST(many_addresses_fold_into_ranges)
{
	begin();
	for (unsigned i = 0; i < 1000; i++) {
		remember(IP(192, 168, 0, 0) + i * 61, ADDR(1), 80, true, NOW);
		remember(IP(203, 0, 113, 0) + i % 200, ADDR(1), 80, true, NOW);
		remember(IP(198, 18, 0, 0) + i, ADDR(1), 80, true, NOW);
	}
	ATF_CHECK(flows->n <= 2 * (size_t)FLOWS_ADDRESSES_MAX);
	ATF_CHECK_STREQ("harmless",
	    verdict(FROM("{'ipBlock': {'cidr': '192.168.0.0/16'}}, "
			 "{'ipBlock': {'cidr': '203.0.113.0/24'}}, "
			 "{'ipBlock': {'cidr': '198.18.0.0/22'}}")));
	ATF_CHECK_STREQ("refused",
	    verdict(BLOCK("'0.0.0.0/0', 'except': ['192.168.0.0/16']")));
	/* Of a prefix, only the bounds and the last address are known. */
	ATF_CHECK_STREQ("partly",
	    verdict(BLOCK("'0.0.0.0/0', 'except': ['192.168.0.0/32']")));
	ATF_CHECK_STREQ("cannot tell",
	    verdict(BLOCK("'0.0.0.0/0', 'except': ['192.168.0.61/32']")));
	flows_expire(flows, NOW + FLOWS_KEEP_SECONDS);
	ATF_CHECK(flows->n > 0);
	flows_expire(flows, NOW + FLOWS_KEEP_SECONDS + 1);
	ATF_CHECK_EQ(0, flows->n);
	ATF_CHECK_EQ(0, flows->bytes);
	end();
}

/* Clients from all over the internet, with any port, are never private ones. */
TEST(public_clients_are_never_private)
{
	uint32_t addr = 1;

	begin();
	for (unsigned i = 0; i < 3000; i++) {
		addr = addr * 1664525 + 1013904223;
		if (zone_of(&flows->zones, ipaddr_from_ipv4(addr)) ==
		    ZONE_PUBLIC)
			remember(addr, ADDR(1),
			    i < 2000 ? 443 : 1024 + addr % 60000, true, NOW);
	}
	ATF_CHECK_EQ(FLOWS_GROUP_MAX, flows->n);
	ATF_CHECK(count(NULL, "'Except':['10.32.0.0/12','10.0.0.0/8'") > 0);
	ATF_CHECK_STREQ("harmless",
	    verdict(
		BLOCK("'0.0.0.0/0', 'except': ['10.0.0.0/8', '172.16.0.0/12', "
		      "'192.168.0.0/16', '169.254.169.254/32']")));
	ATF_CHECK(
	    strcmp("harmless",
		verdict(BLOCK("'0.0.0.0/0', 'except': ['8.0.0.0/8']"))) != 0);
	remember(IP(172, 16, 0, 1), ADDR(1), 443, true, NOW);
	ATF_CHECK_STREQ("refused",
	    verdict(BLOCK("'0.0.0.0/0', 'except': ['172.16.0.0/12']")));
	end();
}

TEST(many_ports_fold_into_ranges)
{
#define PORTS(list)                                                                         \
	POLICY("x",                                                                         \
	    "{'podSelector': {}, 'ingress': [{'ports': [{'port': 80}, {'port': 443}, " list \
	    "]}]}")
	begin();
	remember(ADDR(1), ADDR(2), 80, true, NOW);
	remember(ADDR(1), ADDR(2), 443, true, NOW);
	for (unsigned i = 0; i < 5000; i++)
		remember(ADDR(1), ADDR(2), 30000 + i * 7919 % 30000, true, NOW);
	ATF_CHECK_EQ(FLOWS_GROUP_MAX, flows->n);
	ATF_CHECK_STREQ(
	    "harmless", verdict(PORTS("{'port': 30000, 'endPort': 60000}")));
	ATF_CHECK_STREQ(
	    "partly", verdict(PORTS("{'port': 30001, 'endPort': 60000}")));
	ATF_CHECK_STREQ("cannot tell",
	    verdict(
		PORTS("{'port': 30000}, {'port': 30002, 'endPort': 60000}")));
	end();
}

/* Strangers knock at a port that admits only one block of addresses. */
TEST(refused_outsiders_keep_admitted_block)
{
	begin();
	for (unsigned i = 0; i < 100; i++)
		remember(OUTSIDE(256 + i), ADDR(1), 80, false, NOW);
	remember(OUTSIDE(1), ADDR(1), 80, false, NOW);
	remember(OUTSIDE(1), ADDR(1), 80, true, NOW);
	remember(OUTSIDE(1), ADDR(1), 80, false, NOW);
	ATF_CHECK_EQ(1, count(NULL, "'198.18.0.1'"));
	ATF_CHECK_STREQ("refused", verdict(DENY));
	ATF_CHECK_STREQ("harmless", verdict(BLOCK("'198.18.0.0/24'")));
	end();
}

/* A scan fills only the share of its own namespace, and has a name. */
TEST(scan_fills_only_own_namespace)
{
	char name[8];

	begin();
	put_pod("a", "scanner", "scanner", 3);
	put_pod("a", "quiet", "quiet", 4);
	put_pod("c", "far", "far", 5);
	remember(ADDR(1), ADDR(2), 80, true, NOW);
	for (unsigned i = 0; i < FLOWS_PER_NAMESPACE / FLOWS_GROUP_MAX; i++) {
		snprintf(name, sizeof(name), "w%u", i);
		put_pod("b", name, name, 10 + i);
		for (unsigned port = 1; port <= FLOWS_GROUP_MAX; port++)
			remember(ADDR(3), ADDR(10 + i), port, true, NOW);
	}
	ATF_CHECK_EQ(1 + FLOWS_PER_NAMESPACE, flows->n);
	remember(ADDR(4), ADDR(2), 80, false, NOW);
	ATF_CHECK_EQ(0, json_object_size(flows->losses));
	remember(ADDR(4), ADDR(5), 80, true, NOW);
	ATF_CHECK_STREQ("harmless", verdict(FROM("{'podSelector': {}}")));
	ATF_CHECK_EQ(1,
	    count(
		POLICY("a", "{}"), "'By':'a/scanner','Namespaces':['a','c']"));
	ATF_CHECK_EQ(1, count(POLICY("c", "{}"), "'By':'a/scanner'"));
	flows_lose(flows, 1, "", "", "", NOW);
	ATF_CHECK_STREQ("cannot tell", verdict(FROM("{'podSelector': {}}")));
	flows_expire(flows, NOW + FLOWS_KEEP_SECONDS + 1);
	ATF_CHECK_EQ(0, json_object_size(flows->losses));
	end();
}

/* Puts a pod whose labels have about this many bytes. */
static void
put_labelled(const char *name, unsigned n, size_t bytes)
{
	json_t *labels = json_object();
	char key[64];

	for (size_t i = 0; i < bytes / 64; i++) {
		snprintf(key, sizeof(key), "k%056zu", i);
		json_object_set_new(labels, key, json_string("v"));
	}
	put(&pods_watch,
	    json_pack("{s:{s:s, s:s, s:o}, s:{s:s}, s:{s:o}}", "metadata",
		"namespace", "x", "name", name, "labels", labels, "spec",
		"nodeName", "here", "status", "podIP",
		json_sprintf("10.32.0.%u", n)));
}

/* The answer says what was too large for the record, or for the answer. */
TEST(answer_names_what_was_too_large)
{
	begin();
	put_labelled("large", 3, 7000);
	put_labelled("too-large", 4, 9000);
	remember(ADDR(3), ADDR(2), 1, true, NOW);
	remember(ADDR(4), ADDR(2), 1, true, NOW);
	ATF_CHECK_EQ(1, count(NULL, "'Omitted':0,'Lost':1"));
	for (struct flow flow = *RB_ROOT(&flows->all);
	    (flow.end_port = ++flow.port) < FLOW_QUERY_BYTES_MAX / 6000;)
		flows_put(flows, &flow, false);
	ATF_CHECK_EQ(0, count(NULL, "'Omitted':0"));
	end();
}

TEST(saved_record_loads_unchanged)
{
	char *first, *second;
	size_t len, other;
	FILE *out;

	begin();
	remember(ADDR(1), ADDR(2), 80, true, NOW);
	for (unsigned i = 0; i < 20; i++)
		remember(ADDR(1), OUTSIDE(i), 443, i > 0, NOW - i);
	for (unsigned i = 0; i <= FLOWS_GROUP_MAX; i++)
		remember(ADDR(2), ADDR(1), 1000 + i, true, NOW);
	flows_lose(flows, 3, "x", "y", "x/web", NOW);
	ATF_REQUIRE((out = open_memstream(&first, &len)) != NULL);
	flows_save(flows, FLOW_SAVED, out);
	fclose(out);
	for (size_t cut = 0; cut <= len; cut += cut + 137 < len ? 137 : 1) {
		flows_free(flows);
		flows = flows_new(cluster, RANGE, NOW);
		ATF_REQUIRE_EQ(cut == len, flows_load(flows, first, cut));
	}
	ATF_REQUIRE((out = open_memstream(&second, &other)) != NULL);
	flows_save(flows, FLOW_SAVED, out);
	fclose(out);
	ATF_CHECK_STREQ(first, second);
	free(first);
	free(second);
	end();
}

static char *
whole_record(void)
{
	char *record;
	size_t len;
	FILE *out = open_memstream(&record, &len);

	flows_save(flows, FLOW_SAVED, out);
	fclose(out);
	return record;
}

/* Flows are folded, change their verdict and expire; losses grow. */
TEST(appended_records_load_as_the_whole_one)
{
	char *journal, *wanted, *loaded;
	size_t len;
	FILE *out = open_memstream(&journal, &len);
	int64_t at = NOW;

	begin();
	srandom(1);
	flows_save(flows, FLOW_SAVED, out);
	for (unsigned i = 0; i < 300; i++, at += 3600) {
		remember(ADDR(1), ADDR(2), 1000 + (unsigned)random() % 500,
		    true, at);
		remember(ADDR(2), ADDR(1), 2000 + i / 10, i % 10 > 5, at);
		flows_lose(flows, 1, "x", "y", "x/web", at);
		flows_expire(flows, at);
		flows_save(
		    flows, i % 20 == 19 ? FLOW_RENEWED : FLOW_CHANGED, out);
	}
	fclose(out);
	wanted = whole_record();
	flows_free(flows);
	flows = flows_new(cluster, RANGE, at);
	ATF_REQUIRE(flows_load(flows, journal, len));
	loaded = whole_record();
	/* A flow that was folded into another may stay beside that. */
	ATF_CHECK(strlen(loaded) < strlen(wanted) + 200);
	for (char *rest = wanted, *line; (line = strsep(&rest, "\n")) != NULL;)
		ATF_CHECK_MSG(strstr(loaded, line) != NULL, "%s", line);
	free(journal);
	free(wanted);
	free(loaded);
	end();
}

#define EGRESS_OF(app)                                               \
	TIERED("new",                                                \
	    "'spec': {'tier': 'Admin', 'priority': 0, "              \
	    "'subject': {'pods': {'namespaceSelector': {}, "         \
	    "'podSelector': {'matchLabels': {'app': '" app "'}}}}, " \
	    "'egress': [{'action': 'Deny', "                         \
	    "'to': [{'networks': ['192.0.2.0/24']}]}]}")

TEST(flow_that_only_a_name_could_allow_is_not_called_allowed)
{
	begin();
	remember(ADDR(1), OUTSIDE(1), 443, true, NOW);
	put(&tiers_watch,
	    parsed(
		"{'metadata': {'name': 'names'}, 'spec': {'tier': 'Admin', "
		"'priority': 1, 'subject': {'namespaces': {}}, 'egress': ["
		"{'action': 'Accept', 'to': [{'domainNames': ['a.test']}]}, "
		"{'action': 'Deny', 'to': [{'networks': ['0.0.0.0/0']}]}]}}"));
	ATF_CHECK_EQ(1, count(NULL, "'Allowed':false,'DependsOnNames':true"));
	/* Only a policy for the client leaves a trial in doubt. */
	ATF_CHECK_STREQ("harmless", verdict(EGRESS_OF("other")));
	ATF_CHECK_STREQ("cannot tell", verdict(EGRESS_OF("web")));
	end();
}

TEST(multicast_is_uncertain_only_if_some_pod_would_refuse_it)
{
	static const uint32_t groups[] = {
	    IP(239, 1, 2, 3), IP(10, 47, 255, 255), UINT32_MAX};

	begin();
	put_pod("y", "camera-1", "camera", 3);
	for (size_t i = 0; i < 3; i++)
		flows_resolve(flows,
		    &(struct policy_denied){ipaddr_from_ipv4(ADDR(3)),
			ipaddr_from_ipv4(groups[i]), 0, 5000, IPPROTO_UDP},
		    true, NOW);
	ATF_CHECK_EQ(3, count(NULL, "'Allowed':true,'Group':true}"));
	ATF_CHECK_EQ(1, count(DENY, "'Uncertain':3"));
	ATF_CHECK_STREQ("harmless", verdict(FROM("{'namespaceSelector': {}}")));
	put(&policies_watch, parsed(DENY));
	ATF_CHECK_EQ(3, count(NULL, "'Doubt':'some pods refuse"));
	ATF_CHECK_STREQ("harmless", verdict(DENY));
	end();
}

TEST(block_with_only_the_last_pod_of_a_workload_is_not_harmless)
{
	begin();
	put_pod("y", "job-1", "job", 3);
	put_pod("y", "job-2", "job", 4);
	remember(ADDR(3), ADDR(2), 80, true, NOW);
	remember(ADDR(4), ADDR(2), 80, true, NOW + 1);
	ATF_CHECK_EQ(1, count(NULL, "'Allowed':true"));
	ATF_CHECK_STREQ("partly", verdict(BLOCK("'10.32.0.4/32'")));
	ATF_CHECK_STREQ("harmless", verdict(BLOCK("'10.32.0.0/29'")));
	end();
}

TEST(flow_of_deleted_namespace_is_never_called_refused)
{
	json_t *pod =
	    parsed("{'metadata': {'namespace': 'y', 'name': 'job-1'}}");

	begin();
	put_pod("y", "job-1", "job", 3);
	remember(ADDR(3), ADDR(2), 80, true, NOW);
	ATF_CHECK_STREQ("refused", verdict(DENY));
	ATF_REQUIRE(pods_watch.remove(cluster, pod));
	ATF_CHECK_STREQ("cannot tell", verdict(DENY));
	ATF_CHECK_STREQ("harmless", verdict(FROM("{'namespaceSelector': {}}")));
	ATF_CHECK_EQ(1, count(NULL, "'Doubt':'its namespace was deleted'"));
	/* A namespace that only has no pods still counts. */
	put(&namespaces_watch, parsed("{'metadata': {'name': 'y'}}"));
	ATF_CHECK_STREQ("refused", verdict(DENY));
	json_decref(pod);
	end();
}

TEST(file_that_keeps_rules_for_deleted_namespace_is_harmless)
{
#define PREVIEWS "{'namespaceSelector': {'matchLabels': {'env': 'preview'}}}"
#define WITH_PREVIEWS(more)                                                   \
	POLICY("x",                                                           \
	    "{'podSelector': {}, 'ingress': [{'from': [" PREVIEWS "]}, " more \
	    "]}")
	json_t *pod =
	    parsed("{'metadata': {'namespace': 'y', 'name': 'job-1'}}");

	begin();
	put_pod("y", "job-1", "job", 3);
	remember(ADDR(3), ADDR(2), 80, true, NOW);
	put(&policies_watch, parsed(FROM(PREVIEWS)));
	ATF_REQUIRE(pods_watch.remove(cluster, pod));
	ATF_CHECK_STREQ("harmless", verdict(FROM(PREVIEWS)));
	ATF_CHECK_STREQ(
	    "harmless", verdict(WITH_PREVIEWS("{'ports': [{'port': 9090}]}")));
	ATF_CHECK_STREQ("harmless", verdict(EGRESS_OF("web")));
	/* A lost rule, a new isolation, and new rules in a tier. */
	ATF_CHECK_STREQ("cannot tell", verdict(DENY));
	ATF_CHECK_STREQ("cannot tell",
	    verdict(
		POLICY("y", "{'podSelector': {}, 'policyTypes': ['Egress']}")));
	ATF_CHECK_STREQ("cannot tell", verdict(DENYING("new", "1")));
	ATF_CHECK_STREQ("cannot tell", verdict(EGRESS_OF("job")));
	json_decref(pod);
	end();
}

TEST(cluster_policy_may_have_selected_a_deleted_namespace)
{
#define EGRESS_TIER(name, tier, labels, action)                          \
	TIERED(name,                                                     \
	    "'spec': {'tier': '" tier "', 'priority': 1, "               \
	    "'subject': {'namespaces': {'matchLabels': {" labels "}}}, " \
	    "'egress': [{'action': '" action                             \
	    "', 'to': [{'namespaces': {}}]}]}")
	json_t *pod =
	    parsed("{'metadata': {'namespace': 'y', 'name': 'job-1'}}");

	begin();
	put_pod("y", "job-1", "job", 3);
	remember(ADDR(3), ADDR(2), 80, true, NOW);
	put(&tiers_watch, parsed(EGRESS_TIER("rest", "Baseline", "", "Deny")));
	put(&tiers_watch,
	    parsed(EGRESS_TIER("ci", "Admin", "'env': 'ci'", "Accept")));
	ATF_REQUIRE(pods_watch.remove(cluster, pod));
	ATF_CHECK_STREQ(
	    "cannot tell", verdict(TIERED("ci", "'$patch': 'delete'")));
	ATF_CHECK_STREQ("cannot tell",
	    verdict(EGRESS_TIER("ci", "Admin", "'env': 'qa'", "Accept")));
	json_decref(pod);
	end();
}

TEST(file_of_format_4_opens)
{
	static const char older[] =
	    "{'Version':1,'Since':1799990000,'Lost':2,'LostAt':1799999000,'Ends':4}\n"
	    "[{'Address':'198.18.0.2','Name':'node here','Node':'here'},{}]\n"
	    "[{'Address':'198.18.0.9','Name':'198.18.0.9'},{}]\n"
	    "[{'Labels':{'app':'web'},'Name':'x/web','Namespace':'x'},"
	    "{'metadata':{'labels':{'app':'web'}},'spec':{'containers':[{'ports':[]}]}}]\n"
	    "[{'Name':'other addresses'},{}]\n"
	    "[1,2,0,0,6,80,1,1799999990,1799999995,'198.18.0.9','10.32.0.1']\n"
	    "[2,0,0,0,6,6443,1,1799999990,1799999995,'10.32.0.1','198.18.0.2']\n"
	    "[3,2,0,0,6,80,1,1799999990,1799999995,'198.18.0.77','10.32.0.1']\n{}\n";

	begin();
	ATF_REQUIRE(flows_load(flows, quoted(older), strlen(older)));
	ATF_CHECK_EQ(3,
	    count(NULL, "'FirstSecondsAgo':10,'SecondsAgo':5,'Passed':true"));
	ATF_CHECK_EQ(
	    1, count(NULL, "{'Name':'198.18.0.9','Address':'198.18.0.9'}"));
	ATF_CHECK_EQ(1, count(NULL, "{'Name':'other addresses'}"));
	ATF_CHECK_EQ(1, count(NULL, "'RecordedSeconds':10000"));
	ATF_CHECK_EQ(1, count(NULL, "'Lost':2,'LostSecondsAgo':1000"));
	json_object_clear(flows->losses);
	ATF_CHECK_STREQ(
	    "harmless", verdict(POLICY("x", "{'policyTypes': ['Egress']}")));
	ATF_CHECK_STREQ("harmless", verdict(BLOCK("'0.0.0.0/0'")));
	ATF_CHECK_STREQ("cannot tell", verdict(BLOCK("'198.18.0.0/15'")));
	/* The same pods go on with the same flow. */
	remember(OUTSIDE(9), ADDR(1), 80, true, NOW);
	ATF_CHECK_EQ(3, flows->n);
	end();
}

#define ZONE(name)                                 \
	"'topology.kubernetes.io/region':'north'," \
	"'topology.kubernetes.io/zone':'" name "'"

TEST(zone_is_no_part_of_a_workload)
{
	begin();
	put_owned("Job/import", "{'app':'import'," ZONE("a") "}", 3);
	put_owned("Job/import", "{'app':'import'," ZONE("b") "}", 4);
	put_owned("Job/one", "{'job-name':'one'," ZONE("a") "}", 5);
	put_owned("Job/two", "{'job-name':'two'," ZONE("a") "}", 6);
	for (unsigned n = 3; n <= 6; n++)
		remember(ADDR(n), ADDR(2), 5432, true, NOW);
	ATF_CHECK_EQ(3, flows->n);
	ATF_CHECK_EQ(1, count(NULL, "'Name':'x/import'"));
	ATF_CHECK_EQ(1, count(NULL, "'Name':'x/one'"));
	ATF_CHECK_EQ(1, count(NULL, "'Name':'x/two'"));
	ATF_CHECK_EQ(0, count(NULL, "topology"));
	/* A policy can still tell the zones apart. */
	ATF_CHECK_STREQ("partly",
	    verdict(FROM("{'podSelector': {'matchLabels': {" ZONE("a") "}}}")));
	end();
}

/* Loads a record of 0.11.0, in which this client talks to an address. */
static void
load_client(const char *kind, const char *name, const char *labels)
{
	char record[1024];

	snprintf(record, sizeof(record),
	    "{'Version':1,'Since':1799990000,'Ends':2}\n"
	    "[{'Kind':'%s','Labels':{%s},'Name':'x/%s','Namespace':'x'},"
	    "{'metadata':{'labels':{%s}},'spec':{'containers':[{'ports':[]}]}}]\n"
	    "[{'Name':'other addresses'},{}]\n"
	    "[0,1,0,0,6,80,1,1799999990,1799999995,'10.32.0.9','198.18.0.9',"
	    "80,80,0,'198.18.0.9','198.18.0.9']\n{}\n",
	    kind, labels, name, labels);
	ATF_REQUIRE(flows_load(flows, quoted(record), strlen(record)));
}

TEST(stored_workloads_lose_their_zones)
{
	static const char by_region[] = "topology.kubernetes.io/region=north";

	begin();
	load_client("Job", "import", "'app':'import'," ZONE("a"));
	load_client("Job", "import", "'app':'import'," ZONE("b"));
	load_client("Deployment", "shop", "'app':'other'," ZONE("a"));
	load_client("None", by_region, ZONE("a") ",'type':'debug'");
	load_client("Job", by_region, ZONE("a"));
	ATF_CHECK_EQ(4, flows->n);
	ATF_CHECK_EQ(0, count(NULL, "topology"));
	ATF_CHECK_EQ(
	    1, count(NULL, "'Labels':{'app':'import'},'Name':'x/import'"));
	ATF_CHECK_EQ(1, count(NULL, "'Name':'x/shop'"));
	ATF_CHECK_EQ(1, count(NULL, "'Name':'x/type=debug'"));
	ATF_CHECK_EQ(1,
	    count(NULL,
		"'Kind':'None','Labels':{},'Name':'x/pods without labels'"));
	/* A pod in a third zone goes on with the same flow. */
	put_owned("Job/import", "{'app':'import'," ZONE("c") "}", 3);
	remember(ADDR(3), OUTSIDE(9), 80, true, NOW);
	ATF_CHECK_EQ(4, flows->n);
	end();
}

TEST(dry_run_leaves_out_policies_of_other_apis)
{
	begin();
	ATF_CHECK_EQ(1,
	    count(
		"{'items': [{'apiVersion': 'projectcalico.org/v3', 'kind': 'NetworkPolicy'}, " DENY
		"]}",
		"'LeftOut':1"));
	ATF_CHECK_EQ(1,
	    count(
		"{'items': [{'apiVersion': 'crd.antrea.io/v1beta1', 'kind': 'ClusterNetworkPolicy'}, " DENY
		"]}",
		"'LeftOut':1"));
	end();
}

TEST(dry_run_refuses_policy_without_name_or_namespace)
{
#define TYPE "'apiVersion': 'networking.k8s.io/v1', 'kind': 'NetworkPolicy'"
	begin();
	ATF_CHECK_EQ(1,
	    count("{" TYPE ", 'metadata': {'name': 'p'}, 'spec': {}}",
		"needs a name"));
	ATF_CHECK_EQ(1,
	    count("{" TYPE ", 'metadata': {'namespace': 'x'}, 'spec': {}}",
		"needs a name"));
	end();
}

/* Loads a valid record in which "bad" replaces the text "good". */
static bool
loads_with(const char *good, const char *bad)
{
	static const char record[] =
	    "{\"Version\":1,\"Since\":1799990000,\"Lost\":0,\"LostAt\":0,\"Ends\":1,"
	    "\"Losses\":{\"k\":{\"Lost\":3,\"At\":1799999000,\"By\":\"b\",\"Namespaces\":[\"y\"]}}}\n"
	    "[{\"Name\":\"x/web\",\"Namespace\":\"x\"},{}]\n"
	    "[0,0,0,0,6,80,1,1799999990,1799999995,\"10.32.0.1\",\"10.32.0.2\",81,80,0,\"\",\"\"]\n{}\n";
	const char *at = strstr(record, good);
	char changed[2048];

	ATF_REQUIRE(at != NULL);
	snprintf(changed, sizeof(changed), "%.*s%s%s", (int)(at - record),
	    record, bad, at + strlen(good));
	flows_free(flows);
	ATF_REQUIRE((flows = flows_new(cluster, RANGE, NOW)) != NULL);
	return flows_load(flows, changed, strlen(changed));
}

TEST(record_with_value_out_of_range_is_damaged)
{
	static const char *const changes[][2] = {
	    {"\"Version\":1", "\"Version\":2"},
	    {"1799990000", "0"},
	    {"\"Lost\":0", "\"Lost\":-1"},
	    {"\"Ends\":1", "\"Ends\":-1"},
	    {"\"Lost\":3", "\"Lost\":-3"},
	    {"1799999000", "0"},
	    {"[0,0,", "[1,0,"},
	    {"[0,0,", "[0,-1,"},
	    {",81,", ",79,"},
	};
	char name[1100];

	begin();
	ATF_REQUIRE(loads_with("", ""));
	ATF_CHECK(json_object_get(flows->losses, "y ") != NULL);
	for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++)
		ATF_CHECK_MSG(!loads_with(changes[i][0], changes[i][1]), "%s",
		    changes[i][1]);
	snprintf(name, sizeof(name), "\"%01025d\"", 0);
	ATF_CHECK(!loads_with("\"b\"", name));
	/* A loss in an impossible namespace counts for all namespaces. */
	snprintf(name, sizeof(name), "\"%064d\"", 0);
	ATF_CHECK(loads_with("\"y\"", name));
	ATF_CHECK(json_object_get(flows->losses, " ") != NULL);
	end();
}

TEST(connection_of_pod_to_itself_is_no_flow)
{
	begin();
	remember(ADDR(1), ADDR(1), 80, true, NOW);
	ATF_CHECK_EQ(0, flows->n);
	end();
}

TEST(dry_run_waits_only_for_passed_connections_of_likely_pods)
{
	begin();
	remember(ADDR(7), ADDR(2), 80, false, NOW);
	ATF_CHECK_EQ(1, count(DENY, "'Waiting':0"));
	remember(ADDR(1), ADDR(8), 80, true, NOW);
	ATF_CHECK_EQ(1, count(DENY, "'Waiting':1"));
	/* The wait for this server has timed out once. */
	flows_retry(flows, NOW + FLOWS_WAIT_SECONDS);
	remember(ADDR(1), ADDR(8), 81, true, NOW);
	ATF_CHECK_EQ(1, count(DENY, "'Waiting':0"));
	end();
}

TEST(trial_names_the_refusals_that_the_file_opens)
{
	static const char from_web[] =
	    FROM("{'podSelector': {'matchLabels': {'app': 'web'}}}");

	begin();
	put_pod("x", "job-1", "job", 3);
	put_pod("x", "old-1", "old", 4);
	remember(ADDR(4), ADDR(2), 80, true, NOW);
	put(&policies_watch, parsed(DENY));
	remember(ADDR(1), ADDR(2), 80, false, NOW);
	remember(ADDR(3), ADDR(2), 80, false, NOW);
	ATF_CHECK_EQ(1, count(DENY, "'Opens':[]"));
	ATF_CHECK_EQ(1,
	    count(from_web,
		"'Opens':[{'Client':{'Kind':'None','Labels':{'app':'web'}"));
	ATF_CHECK_EQ(0, count(from_web, "{'app':'job'}"));
	/* This flow had passed before the policy came. */
	ATF_CHECK_EQ(1, count(FROM("{'podSelector': {}}"), "{'app':'old'}"));
	end();
}

TEST(flows_of_the_plugins_test_spoil_no_verdict)
{
	begin();
	put_pod("weave-test-01abef", "client-0", "client", 3);
	put_pod("weave-test-shop", "client-0", "client", 4);
	remember(ADDR(3), ADDR(2), 80, true, NOW);
	ATF_CHECK_EQ(0, count(NULL, "weave-test"));
	ATF_CHECK_STREQ("harmless", verdict(DENY));
	remember(ADDR(4), ADDR(2), 80, true, NOW);
	ATF_CHECK_STREQ("refused", verdict(DENY));
	end();
}
