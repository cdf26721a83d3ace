/* The record of flows: its workloads, its limits, its file, and trials. */
#include <netinet/in.h>

#include <atf-c.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/flows/trial.h"

#define ADDR(n) (0x0a200000u + (n))
#define OUTSIDE(n) (0xc6120000u + (n))
#define NOW 1800000000
#define POLICY(namespace, spec)                                                  \
	"{'apiVersion': 'networking.k8s.io/v1', 'kind': 'NetworkPolicy', "       \
	"'metadata': {'name': 'p', 'namespace': '" namespace "'}, 'spec': " spec \
							     "}"

static struct cluster *cluster;
static struct flows *flows;
static char *text;

/* Returns a copy with double quotes for the single ones. */
static char *
quoted(const char *json)
{
	static char copy[1024];

	strlcpy(copy, json, sizeof(copy));
	for (char *quote = copy; (quote = strchr(quote, '\'')) != NULL;)
		*quote = '"';
	return copy;
}

static void
put(const struct watch_kind *kind, json_t *json)
{
	ATF_REQUIRE(kind->put(cluster, json) != WATCH_LEFT_OUT);
	json_decref(json);
}

/* "n" is 0 for a pod that has lost its address. */
static void
put_pod(const char *namespace, const char *name, const char *app, unsigned n)
{
	put(&pods_watch,
	    json_pack("{s:{s:s, s:s, s:{s:s, s:s}}, s:{s:s}, s:{s:s, s:o}}",
		"metadata", "namespace", namespace, "name", name, "labels",
		"app", app, "pod-template-hash", name, "spec", "nodeName",
		"here", "status", "phase", n == 0 ? "Succeeded" : "Running",
		"podIP", n == 0 ? json_null() : json_sprintf("10.32.0.%u", n)));
}

static void
pod_ends(const struct pod *pod)
{
	flows_pod_ends(flows, pod, NOW);
}

static void
begin(void)
{
	log_set_level(LOGLEVEL_ERROR);
	ATF_REQUIRE((cluster = cluster_new("here")) != NULL);
	ATF_REQUIRE((flows = flows_new(cluster, NOW - 100)) != NULL);
	cluster->unclaims = pod_ends;
	put_pod("x", "web-1", "web", 1);
	put_pod("x", "db-1", "db", 2);
}

static void
end(void)
{
	cluster->unclaims = NULL;
	flows_free(flows);
	cluster_free(cluster);
	free(text);
}

static void
note(uint32_t client, uint32_t server, unsigned port, bool passed, int64_t at)
{
	flows_note(flows,
	    &(struct policy_denied){ipaddr_from_ipv4(client),
		ipaddr_from_ipv4(server), 0, (uint16_t)port, IPPROTO_TCP},
	    passed, at);
}

/* Runs a trial, and returns how often the answer has this text. */
static size_t
count(const char *file, const char *wanted)
{
	size_t len, n = 0;
	FILE *out;

	free(text);
	ATF_REQUIRE((out = open_memstream(&text, &len)) != NULL);
	trial_run(flows, file != NULL ? quoted(file) : NULL,
	    file != NULL ? strlen(file) : 0, NOW, out);
	fclose(out);
	wanted = quoted(wanted);
	for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;)
		n += strstr(line, wanted) != NULL;
	return n;
}

ATF_TC_WITHOUT_HEAD(workloads);
ATF_TC_BODY(workloads, tc)
{
	begin();
	put_pod("x", "web-2", "web", 3);
	note(ADDR(1), ADDR(2), 80, true, NOW);
	note(ADDR(3), ADDR(2), 80, true, NOW);
	ATF_CHECK_EQ(1, count(NULL, "'Client'"));
	/* A job has ended, and the next pod has its address already. */
	put_pod("x", "job", "job", 4);
	put_pod("x", "job", "job", 0);
	put_pod("x", "next", "next", 4);
	note(ADDR(4), ADDR(2), 80, true, NOW - 5);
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
ATF_TC_WITHOUT_HEAD(cron_job);
ATF_TC_BODY(cron_job, tc)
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
		note(ADDR(10 + i), ADDR(2), 80, true, NOW);
	}
	ATF_CHECK_EQ(3, flows->n);
	ATF_CHECK_EQ(1, count(NULL, "'x/backup'"));
	ATF_CHECK_EQ(1, count(NULL, "'x/backup-2'"));
	ATF_CHECK_EQ(1, count(NULL, "'x/backup-29808480x'"));
	end();
}

/* The file replaces a policy of its name, and adds to the others. */
ATF_TC_WITHOUT_HEAD(present_policies);
ATF_TC_BODY(present_policies, tc)
{
	json_t *open = json_loads(
	    quoted(POLICY("x", "{'podSelector': {}, 'ingress': [{}]}")), 0,
	    NULL);

	begin();
	note(ADDR(1), ADDR(2), 80, true, NOW);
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
ATF_TC_WITHOUT_HEAD(tiers);
ATF_TC_BODY(tiers, tc)
{
	begin();
	note(ADDR(1), ADDR(2), 80, true, NOW);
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

ATF_TC_WITHOUT_HEAD(many_addresses);
ATF_TC_BODY(many_addresses, tc)
{
	begin();
	for (unsigned i = 0; i < 1000; i++)
		note(OUTSIDE(i), ADDR(1), 80, true, NOW);
	ATF_CHECK_EQ(FLOWS_ADDRESSES_MAX + 1, count(NULL, "'Client'"));
	ATF_CHECK_EQ(0, flows->lost);
	/* Nobody knows whether the other addresses are all in this block. */
	ATF_CHECK_EQ(1,
	    count(POLICY("x",
		      "{'podSelector': {}, 'ingress': [{'from': "
		      "[{'ipBlock': {'cidr': '198.18.0.0/15'}}]}]}"),
		"other addresses"));
	ATF_CHECK_EQ(0,
	    count(POLICY("x",
		      "{'podSelector': {}, 'ingress': [{'from': "
		      "[{'ipBlock': {'cidr': '0.0.0.0/0'}}]}]}"),
		"'Client'"));
	flows_expire(flows, NOW + FLOWS_KEEP_SECONDS);
	ATF_CHECK_EQ(FLOWS_ADDRESSES_MAX + 1, flows->n);
	flows_expire(flows, NOW + FLOWS_KEEP_SECONDS + 1);
	flows_expire(flows, NOW + FLOWS_KEEP_SECONDS + 1);
	ATF_CHECK_EQ(0, flows->n);
	ATF_CHECK_EQ(0, flows->bytes);
	end();
}

/* Strangers knock at a port that admits only one block of addresses. */
ATF_TC_WITHOUT_HEAD(refused_addresses);
ATF_TC_BODY(refused_addresses, tc)
{
	static const char deny[] = POLICY("x", "{'podSelector': {}}");

	begin();
	put(&policies_watch,
	    json_loads(quoted(POLICY("x",
			   "{'podSelector': {}, 'ingress': [{'from': "
			   "[{'ipBlock': {'cidr': '198.18.0.0/24'}}]}]}")),
		0, NULL));
	for (unsigned i = 0; i < 100; i++)
		note(OUTSIDE(256 + i), ADDR(1), 80, false, NOW);
	note(OUTSIDE(1), ADDR(1), 80, true, NOW);
	ATF_CHECK_EQ(1, count(deny, "'198.18.0.1'"));
	ATF_CHECK_EQ(0, count(deny, "other addresses"));
	for (unsigned i = 0; i < 100; i++)
		note(OUTSIDE(i), ADDR(1), 80, true, NOW);
	note(OUTSIDE(1000), ADDR(1), 80, false, NOW);
	ATF_CHECK_EQ(1, count(deny, "other addresses"));
	end();
}

/* The record keeps only the last of several pods, or of other addresses. */
ATF_TC_WITHOUT_HEAD(uncertain);
ATF_TC_BODY(uncertain, tc)
{
	static const char except[] = POLICY("x",
	    "{'podSelector': {}, 'ingress': [{'from': [{'ipBlock': "
	    "{'cidr': '0.0.0.0/0', 'except': ['198.18.0.17/32']}}]}]}");

	begin();
	put_pod("x", "db-2", "db", 3);
	note(ADDR(1), ADDR(2), 80, true, NOW);
	note(ADDR(1), ADDR(3), 80, true, NOW);
	ATF_CHECK_EQ(1,
	    count(POLICY("x",
		      "{'podSelector': {'matchLabels': "
		      "{'pod-template-hash': 'db-1'}}}"),
		"'Uncertain':1"));
	ATF_CHECK_EQ(1,
	    count(POLICY("x",
		      "{'podSelector': {'matchLabels': {'job-name': 'j'}}}"),
		"'Uncertain':0"));
	ATF_CHECK_EQ(1, count(except, "'Uncertain':0"));
	for (unsigned i = 0; i < 20; i++)
		note(OUTSIDE(i), ADDR(1), 80, true, NOW);
	ATF_CHECK_EQ(0, count(except, "'Client'"));
	ATF_CHECK_EQ(1, count(except, "'Uncertain':1"));
	/* A present policy admits the client to only one of the servers. */
	put(&policies_watch,
	    json_pack("{s:{s:s, s:s}, s:{s:{s:{s:s}}, s:[{}]}}", "metadata",
		"namespace", "x", "name", "last", "spec", "podSelector",
		"matchLabels", "pod-template-hash", "db-2", "ingress"));
	ATF_CHECK_EQ(
	    0, count(POLICY("x", "{'podSelector': {}}"), "'Uncertain':0"));
	end();
}

/* A scan fills only the share of its own namespace. */
ATF_TC_WITHOUT_HEAD(scan);
ATF_TC_BODY(scan, tc)
{
	begin();
	for (unsigned port = 1; port <= FLOWS_EACH_MAX; port++)
		note(ADDR(1), ADDR(2), port, false, NOW);
	ATF_CHECK_EQ(FLOWS_EACH_MAX / 2, flows->n);
	ATF_CHECK_EQ(0, flows->lost);
	for (unsigned i = 0; i < 5; i++) {
		const char name[] = {(char)('a' + i), '\0'};

		put_pod(name, name, name, 10 + i);
		for (unsigned port = 0; port <= FLOWS_EACH_MAX; port++)
			note(ADDR(10 + i), ADDR(2), port, true, NOW);
		if (i == 0)
			ATF_CHECK_EQ(1, flows->lost);
	}
	ATF_CHECK_EQ(FLOWS_MAX, flows->n);
	ATF_CHECK_EQ(0, count(POLICY("a", "{'podSelector': {}}"), "'Lost':0"));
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
ATF_TC_WITHOUT_HEAD(too_large);
ATF_TC_BODY(too_large, tc)
{
	begin();
	put_labelled("large", 3, 7000);
	put_labelled("too-large", 4, 9000);
	note(ADDR(3), ADDR(2), 1, true, NOW);
	note(ADDR(4), ADDR(2), 1, true, NOW);
	ATF_CHECK_EQ(1, count(NULL, "'Omitted':0,'Lost':1"));
	for (struct flow flow = *RB_ROOT(&flows->all);
	     flow.port++ < TRIAL_BYTES_MAX / 6000;)
		ATF_REQUIRE(flows_put(flows, &flow));
	ATF_CHECK_EQ(0, count(NULL, "'Omitted':0"));
	end();
}

ATF_TC_WITHOUT_HEAD(file);
ATF_TC_BODY(file, tc)
{
	char *first, *second;
	size_t len, other;
	FILE *out;

	begin();
	note(ADDR(1), ADDR(2), 80, true, NOW);
	for (unsigned i = 0; i < 20; i++)
		note(ADDR(1), OUTSIDE(i), 443, i > 0, NOW - i);
	flows_lose(flows, 3, NOW);
	ATF_REQUIRE((out = open_memstream(&first, &len)) != NULL);
	flows_save(flows, out);
	fclose(out);
	for (size_t cut = 0; cut <= len; cut += cut < len - 40 ? 37 : 1) {
		flows_free(flows);
		flows = flows_new(cluster, NOW);
		ATF_REQUIRE_EQ(cut == len, flows_load(flows, first, cut));
	}
	ATF_REQUIRE((out = open_memstream(&second, &other)) != NULL);
	flows_save(flows, out);
	fclose(out);
	ATF_CHECK_STREQ(first, second);
	free(first);
	free(second);
	end();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, workloads);
	ATF_TP_ADD_TC(tp, cron_job);
	ATF_TP_ADD_TC(tp, present_policies);
	ATF_TP_ADD_TC(tp, tiers);
	ATF_TP_ADD_TC(tp, many_addresses);
	ATF_TP_ADD_TC(tp, refused_addresses);
	ATF_TP_ADD_TC(tp, uncertain);
	ATF_TP_ADD_TC(tp, scan);
	ATF_TP_ADD_TC(tp, too_large);
	ATF_TP_ADD_TC(tp, file);
	return atf_no_error();
}
