/* Which announcements of pods' addresses a node believes, and for how long. */
#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/kube/policy/announced.h"

#define ADDR(n) ((n) == 0 ? 0 : 0x0a200000u + (n))
#define EARLIER "2030-01-01T00:00:00Z"
#define LATER "2030-01-01T00:00:01Z"

static struct cluster *cluster;

/* "n" is 0 for a pod without an address. */
static const struct pod *
put_pod(const char *name, const char *node, const char *created, unsigned n)
{
	json_t *json = json_pack("{s:{s:s, s:s, s:s}, s:{s:s}, s:{s:o}}",
	    "metadata", "namespace", "x", "name", name, "creationTimestamp",
	    created, "spec", "nodeName", node, "status", "podIP",
	    n == 0 ? json_null() : json_sprintf("10.32.0.%u", n));

	if (cluster == NULL)
		cluster = cluster_new("here");
	ATF_REQUIRE(pods_watch.put(cluster, json) != WATCH_LEFT_OUT);
	json_decref(json);
	return cluster_pod(cluster, "x", name);
}

/* Returns what the pod's node would announce now. */
static struct pod_address
about(const struct pod *pod, unsigned n)
{
	struct pod_address said = {ADDR(n), 0, pod->addr, pod->created, "x"};

	strlcpy(said.name, pod->name, sizeof(said.name));
	strlcpy(said.node, intern_string(pod->node), sizeof(said.node));
	return said;
}

static void
take(struct pod_address said)
{
	ATF_REQUIRE(announced_take(cluster, &said));
}

static const struct pod *
owner(unsigned n)
{
	return cluster_pod_at(cluster, ADDR(n));
}

TEST(only_the_pods_own_node_is_believed)
{
	const struct pod *pod = put_pod("a", "there", EARLIER, 0);
	struct pod_address said = about(pod, 1);

	strlcpy(said.node, "other", sizeof(said.node));
	take(said);
	ATF_CHECK(owner(1) == NULL);
	take(about(put_pod("b", "here", EARLIER, 0), 2));
	ATF_CHECK(owner(2) == NULL);
	take(about(pod, 1));
	ATF_CHECK(owner(1) == pod);
	cluster_free(cluster);
}

TEST(api_server_has_the_last_word)
{
	const struct pod *pod = put_pod("a", "there", EARLIER, 0);
	const struct pod_address late = about(pod, 1);

	take(late);
	put_pod("a", "there", EARLIER, 2);
	take(late);
	ATF_CHECK(owner(1) == NULL && owner(2) == pod);
	cluster_free(cluster);
}

/* After a reboot, the API server still lists the addresses from before. */
TEST(restarted_pod_takes_an_address_that_another_is_listed_with)
{
	const struct pod *pod = put_pod("a", "there", EARLIER, 1);
	const struct pod *stale = put_pod("b", "there", LATER, 2);
	struct pod_address said = about(pod, 2);

	take(said);
	ATF_CHECK(owner(1) == NULL && owner(2) == pod);
	said.gone = 1;
	take(said);
	ATF_CHECK(owner(2) == stale);
	cluster_free(cluster);
}

TEST(address_passes_to_the_pod_announced_last)
{
	const struct pod *older = put_pod("a", "there", EARLIER, 0);
	const struct pod *newer = put_pod("b", "there", LATER, 0);

	take(about(newer, 1));
	take(about(older, 1));
	ATF_CHECK(owner(1) == older && pod_addr(newer) == 0);
	cluster_free(cluster);
}

TEST(announcement_waits_for_its_pod_and_no_other_of_that_name)
{
	const struct pod *pod = put_pod("a", "there", LATER, 0);
	const struct pod_address said = about(pod, 1);

	put_pod("a", "there", EARLIER, 0);
	take(said);
	put_pod("a", "", LATER, 0);
	ATF_CHECK(owner(1) == NULL);
	put_pod("a", "there", LATER, 0);
	ATF_CHECK(owner(1) == pod);
	put_pod("a", "there", EARLIER, 0);
	ATF_CHECK(owner(1) == NULL);
	cluster_free(cluster);
}

TEST(waiting_announcement_can_be_withdrawn_or_outdated)
{
	struct pod_address said = about(put_pod("a", "there", EARLIER, 0), 1);

	strlcpy(said.name, "b", sizeof(said.name));
	take(said);
	put_pod("b", "there", EARLIER, 2);
	ATF_CHECK(owner(1) == NULL);
	strlcpy(said.name, "c", sizeof(said.name));
	take(said);
	said.gone = 1;
	take(said);
	put_pod("c", "there", EARLIER, 0);
	ATF_CHECK(owner(1) == NULL);
	cluster_free(cluster);
}

TEST(oldest_waiting_announcement_gives_way)
{
	struct pod_address said = about(put_pod("a", "there", EARLIER, 0), 1);

	for (unsigned i = 1; i <= ANNOUNCED_EARLY_MAX + 1; i++) {
		snprintf(said.name, sizeof(said.name), "p%u", i);
		said.addr = ADDR(i);
		take(said);
	}
	ATF_CHECK_EQ(0, pod_addr(put_pod("p1", "there", EARLIER, 0)));
	ATF_CHECK_EQ(ADDR(2), pod_addr(put_pod("p2", "there", EARLIER, 0)));
	cluster_free(cluster);
}

TEST(node_announces_its_own_listed_pods)
{
	struct ctl_pod bound = {ADDR(1), 0, "x", "a"};
	struct pod_address said;

	put_pod("a", "there", EARLIER, 0);
	ATF_REQUIRE(cluster_bind(cluster, "x", "a", ADDR(1), false));
	ATF_CHECK(!announced_describe(cluster, &bound, &said));
	put_pod("a", "here", LATER, 7);
	ATF_REQUIRE(announced_describe(cluster, &bound, &said));
	ATF_CHECK(said.addr == ADDR(1) && said.listed == ADDR(7) && !said.gone);
	bound.gone = 1;
	ATF_REQUIRE(cluster_bind(cluster, "x", "a", ADDR(1), true));
	ATF_REQUIRE(announced_describe(cluster, &bound, &said));
	ATF_CHECK(said.addr == ADDR(1) && said.gone);
	cluster_free(cluster);
}

/* A StatefulSet's next pod has the same name, and may be on another node. */
TEST(namesake_on_another_node_does_not_get_our_address)
{
	put_pod("b", "here", EARLIER, 0);
	ATF_REQUIRE(cluster_bind(cluster, "x", "a", ADDR(1), false));
	ATF_CHECK_EQ(ADDR(2), pod_addr(put_pod("a", "there", LATER, 2)));
	ATF_CHECK(owner(1) == NULL);
	cluster_free(cluster);
}

TEST(announcement_is_not_for_namesake_in_another_namespace)
{
	struct pod_address said = about(put_pod("a", "there", EARLIER, 0), 1);

	strlcpy(said.namespace, "y", sizeof(said.namespace));
	strlcpy(said.name, "b", sizeof(said.name));
	take(said);
	put_pod("b", "there", EARLIER, 0);
	ATF_CHECK(owner(1) == NULL);
	cluster_free(cluster);
}

TEST(address_of_pod_that_has_none_is_announced_as_gone)
{
	const struct ctl_pod bound = {ADDR(1), 0, "x", "a"};
	struct pod_address said;

	put_pod("a", "here", EARLIER, 0);
	ATF_REQUIRE(announced_describe(cluster, &bound, &said));
	ATF_CHECK(said.addr == ADDR(1) && said.gone);
	cluster_free(cluster);
}
