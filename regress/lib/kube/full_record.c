#include <netinet/in.h>

#include <atf-c.h>

#include "common/clock.h"
#include "regress/lib/kube/full_record.h"
#include "weaved/kube/flows/flow_query.h"

static void
put(struct cluster *cluster, const struct watch_kind *kind, json_t *object)
{
	ATF_REQUIRE(kind->put(cluster, object) != WATCH_LEFT_OUT);
	json_decref(object);
}

/* Four namespaces have 64 workloads each, and each workload has a policy. */
double
full_record_try_ms(void)
{
	static const char file[] =
	    "{\"apiVersion\": \"networking.k8s.io/v1\", \"kind\": \"NetworkPolicy\", "
	    "\"metadata\": {\"namespace\": \"a\", \"name\": \"new\"}, "
	    "\"spec\": {\"podSelector\": {}, \"policyTypes\": [\"Egress\"]}}";
	struct cluster *cluster = cluster_new("here");
	struct flows *flows = flows_new(cluster, (struct subnet){0}, 1);
	FILE *out = tmpfile();
	double took;

	for (unsigned i = 0; i < 256; i++) {
		const char namespace[] = {(char)('a' + i / 64), '\0'};
		json_t *name = json_sprintf("w%u", i);

		put(cluster, &pods_watch,
		    json_pack("{s:{s:s, s:O, s:{s:O}}, s:{s:s}, s:{s:o}}",
			"metadata", "namespace", namespace, "name", name,
			"labels", "app", name, "spec", "nodeName", "here",
			"status", "podIP", json_sprintf("10.32.1.%u", i)));
		put(cluster, &policies_watch,
		    json_pack("{s:{s:s, s:O}, s:{s:{s:{s:o}}, s:[{}]}}",
			"metadata", "namespace", namespace, "name", name,
			"spec", "podSelector", "matchLabels", "app", name,
			"ingress"));
	}
	for (uint32_t i = 0; i < FLOWS_MAX; i++)
		flows_resolve(flows,
		    &(struct policy_denied){
			ipaddr_from_ipv4(0x0a200100 + i / 64),
			ipaddr_from_ipv4(
			    0x0a200100 + (i / 64 + 1 + i % 64) % 256),
			0, 80, IPPROTO_TCP},
		    true, 1);
	ATF_REQUIRE_EQ(FLOWS_MAX, flows->n);
	took = (double)clock_ms(CLOCK_MONOTONIC);
	flow_query_run(flows, file, sizeof(file) - 1, 1, out);
	took = (double)clock_ms(CLOCK_MONOTONIC) - took;
	fclose(out);
	flows_free(flows);
	cluster_free(cluster);
	return took;
}
