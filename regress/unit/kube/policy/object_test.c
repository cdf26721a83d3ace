/* What is read from the API server's objects: names, ports and workloads. */
#include "regress/lib/test.h"
#include "weaved/kube/policy/cluster.h"

static struct cluster *cluster;

/* Puts the pod "x/a" with these further fields, and releases them. */
static const struct pod *
put_pod(json_t *more)
{
	json_t *pod = json_pack(
	    "{s:{s:s, s:s}}", "metadata", "namespace", "x", "name", "a");

	if (cluster == NULL)
		ATF_REQUIRE((cluster = cluster_new("here")) != NULL);
	ATF_REQUIRE_EQ(0, json_object_update_recursive(pod, more));
	ATF_REQUIRE(pods_watch.put(cluster, pod) != WATCH_LEFT_OUT);
	json_decref(pod);
	json_decref(more);
	return cluster_pod(cluster, "x", "a");
}

static size_t
ports_of_init_container(const char *restart_policy)
{
	const struct pod *pod =
	    put_pod(json_pack("{s:{s:[{s:s*, s:[{s:s, s:i}]}]}}", "spec",
		"initContainers", "restartPolicy", restart_policy, "ports",
		"name", "http", "containerPort", 80));

	return pod->ports->nparts;
}

TEST(init_container_has_named_ports_only_if_it_keeps_running)
{
	ATF_CHECK_EQ(0, ports_of_init_container(NULL));
	ATF_CHECK_EQ(0, ports_of_init_container("Never"));
	ATF_CHECK_EQ(1, ports_of_init_container("Always"));
	cluster_free(cluster);
}

TEST(replica_set_with_hash_of_rollout_belongs_to_it)
{
	const struct pod *pod =
	    put_pod(json_pack("{s:{s:{s:s}, s:[{s:s, s:s, s:b}]}}", "metadata",
		"labels", "rollouts-pod-template-hash", "h1", "ownerReferences",
		"kind", "ReplicaSet", "name", "shop-h1", "controller", true));

	ATF_CHECK_STREQ("Rollout/shop", intern_string(pod->owner));
	cluster_free(cluster);
}

TEST(workload_of_generated_name_has_no_final_dash)
{
	const struct pod *pod = put_pod(
	    json_pack("{s:{s:s}}", "metadata", "generateName", "runner-"));

	ATF_CHECK_STREQ("Pod/runner", intern_string(pod->owner));
	cluster_free(cluster);
}

/* Returns an object with that many labels. */
static json_t *
labelled(unsigned n)
{
	json_t *labels = json_object();
	char key[16];

	for (unsigned i = 0; i < n; i++) {
		snprintf(key, sizeof(key), "l%u", i);
		json_object_set_new(labels, key, json_string("v"));
	}
	return labels;
}

static enum watch_result
put_with(const struct watch_kind *kind, json_t *labels, json_t *spec)
{
	json_t *object = json_pack("{s:{s:s, s:s, s:o?}, s:o?}", "metadata",
	    "name", "b", "namespace", "b", "labels", labels, "spec", spec);
	const enum watch_result result = kind->put(cluster, object);

	json_decref(object);
	return result;
}

static json_t *
named_ports(unsigned n)
{
	json_t *ports = json_array();

	for (unsigned i = 1; i <= n; i++)
		json_array_append_new(ports,
		    json_pack("{s:s, s:i}", "name", "p", "containerPort", i));
	return json_pack("{s:[{s:o}]}", "containers", "ports", ports);
}

TEST(object_with_a_part_beyond_a_limit_is_reported)
{
	put_pod(json_object());
	for (unsigned over = 0; over < 2; over++) {
		const enum watch_result wanted =
		    over ? WATCH_PARTLY : WATCH_CHANGED;

		ATF_CHECK_EQ(
		    wanted, put_with(&pods_watch, labelled(512 + over), NULL));
		ATF_CHECK_EQ(wanted,
		    put_with(&pods_watch, NULL, named_ports(256 + over)));
		ATF_CHECK_EQ(wanted,
		    put_with(&namespaces_watch, labelled(512 + over), NULL));
		ATF_CHECK_EQ(wanted,
		    put_with(&policies_watch, NULL,
			json_pack("{s:{s:o}}", "podSelector", "matchLabels",
			    labelled(512 + over))));
		ATF_CHECK_EQ(wanted,
		    put_with(&policies_watch, NULL,
			json_pack("{s:[{s:[{s:{s:o}}]}]}", "ingress", "from",
			    "podSelector", "matchLabels",
			    labelled(512 + over))));
	}
	cluster_free(cluster);
}

TEST(object_without_namespace_is_left_out)
{
	const struct watch_kind *const kinds[] = {&pods_watch, &policies_watch};
	json_t *object = json_pack("{s:{s:s}}", "metadata", "name", "a");

	put_pod(json_object());
	for (size_t i = 0; i < 2; i++) {
		ATF_CHECK_EQ(WATCH_LEFT_OUT, kinds[i]->put(cluster, object));
		ATF_CHECK(!kinds[i]->remove(cluster, object));
	}
	policies_watch.skipped(cluster, object);
	ATF_CHECK_EQ(1, cluster->nnamespaces);
	json_decref(object);
	cluster_free(cluster);
}
