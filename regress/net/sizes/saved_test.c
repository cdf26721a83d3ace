/*
 * A node starts with prepared records of flows and refusals, which would
 * otherwise take days or hundreds of nodes. The other nodes run no daemon.
 */
#include <time.h>

#include "regress/lib/kube/kube_net.h"
#include "regress/net/sizes/sizes_fixture.h"

#define EIGHT_DAYS (8 * 86400LL)
#define COPY_BYTES (12 * 1024 * 1024 / 256)

static struct kubeapi *api;
static struct host *node;
static long long now;

static const char *
address_of(int i)
{
	static char address[32];

	snprintf(address, sizeof(address), "10.79.%d.%d", i / 250, 1 + i % 250);
	return address;
}

static void
set_nodes(int from, int to, bool exist)
{
	char name[16];

	for (int i = from; i < to; i++) {
		snprintf(name, sizeof(name), "n%d", i);
		kubeapi_node(api, name, exist ? address_of(i) : NULL);
	}
}

static void
prepare(int other_nodes)
{
	const struct kube_net it = kube_net_new(1);

	api = it.api;
	node = &it.net->hosts[1];
	now = time(NULL);
	set_nodes(0, other_nodes, true);
	objects_add(kubeapi_objects(api), "namespaces",
	    json_pack("{s:{s:s}}", "metadata", "name", "shop"));
	host_option(node, "expect-npc", "yes");
	host_option(node, "flows", "yes");
}

static FILE *
create_state(const char *name)
{
	char path[256];
	FILE *file;

	net_run(node->ns, "mkdir -p -m 700 %s/state", node->directory);
	snprintf(path, sizeof(path), "%s/state/%s", node->directory, name);
	ATF_REQUIRE((file = fopen(path, "we")) != NULL);
	return file;
}

/* Writes a record with one flow, from the workload web<i> to the node n<i>. */
static void
write_record(FILE *file, int i, long long age)
{
	fprintf(file,
	    "{\"Version\":1,\"Since\":%lld,\"Ends\":2,\"Id\":1,\"Losses\":{}}\n"
	    "[{\"Kind\":\"StatefulSet\",\"Labels\":{},\"Name\":\"shop/web%d\",\"Namespace\":\"shop\"},{\"metadata\":{}}]\n"
	    "[{\"Address\":\"%s\",\"Name\":\"node n%d\",\"Node\":\"n%d\"},{}]\n"
	    "[0,1,0,0,6,80,1,%lld,%lld,\"10.32.0.9\",\"%s\",80,80,0,\"\",\"\"]\n"
	    "{}\n",
	    now - 2 * EIGHT_DAYS, i, address_of(i), i, i, now - age, now - age,
	    address_of(i));
}

static long
count_flows(const char *pattern)
{
	return count_printed(node, "policy flows", pattern);
}

static void
check_young_flow(struct host *host)
{
	NET_WAIT(count_flows("shop/web0") == 1);
	ATF_CHECK_EQ(0, count_flows("shop/web1"));
}

TEST(flows_are_kept_for_eight_days)
{
	FILE *file;

	prepare(2);
	file = create_state("flows");
	write_record(file, 0, EIGHT_DAYS - 3600);
	write_record(file, 1, EIGHT_DAYS + 60);
	ATF_REQUIRE(fclose(file) == 0);
	host_start(node);
	check_twice(node, check_young_flow);
}

static void
write_refusal(FILE *file, int i, long long age)
{
	fprintf(file,
	    "[%lld,\"10.32.0.%d\",\"10.32.0.9\",6,80,1,\"shop/web%d\",\"shop/db\",1,2,[]]\n",
	    (now - age) * 1000, 10 + i, i);
}

static void
check_young_refusal(struct host *host)
{
	NET_WAIT(says(host, "policy denied --since 30d", "shop/web0"));
	CHECK_LACKS(printed, "shop/web1");
}

TEST(refusals_are_kept_for_eight_days)
{
	FILE *file;

	prepare(0);
	file = create_state("refusals");
	fprintf(file, "[%lld]\n", (now - 2 * EIGHT_DAYS) * 1000);
	write_refusal(file, 0, EIGHT_DAYS - 3600);
	write_refusal(file, 1, EIGHT_DAYS + 60);
	ATF_REQUIRE(fclose(file) == 0);
	host_start(node);
	check_twice(node, check_young_refusal);
}

/* The node has a flow to each of 33 nodes. */
static void
start_with_33_nodes(void)
{
	FILE *file;

	prepare(33);
	file = create_state("flows");
	for (int i = 0; i < 33; i++)
		write_record(file, i, 60);
	ATF_REQUIRE(fclose(file) == 0);
	host_start(node);
	NET_WAIT(count_flows("node n[0-9]") == 33);
}

static void
check_named(struct host *host)
{
	NET_WAIT(count_printed(host, "peer targets", "10\\.79\\.") == 1);
	NET_WAIT(count_flows("node n[0-9]") == 33);
}

static void
check_merged(struct host *host)
{
	NET_WAIT(count_flows("deleted nodes 10\\.79\\.") == 33);
}

TEST(flows_of_more_than_32_deleted_nodes_are_merged)
{
	start_with_33_nodes();
	set_nodes(0, 32, false);
	check_named(node);
	set_nodes(32, 33, false);
	check_twice(node, check_merged);
}

TEST(nodes_that_are_deleted_while_the_daemon_is_down_count_too)
{
	start_with_33_nodes();
	host_stop(node);
	set_nodes(0, 32, false);
	host_start(node);
	check_named(node);
	host_stop(node);
	set_nodes(32, 33, false);
	host_start(node);
	check_twice(node, check_merged);
}

/* Writes a copy for each of 257 nodes. Spaces give each copy this size. */
static void
write_copies(size_t size)
{
	FILE *file = create_state("flows");

	write_record(file, 1000, 60);
	for (int i = 0; i < 257; i++) {
		char *text;
		size_t len;
		FILE *copy = open_memstream(&text, &len);

		ATF_REQUIRE(copy != NULL);
		write_record(copy, i, 60);
		ATF_REQUIRE(fclose(copy) == 0);
		fprintf(file, "[\"n%d\",1,%lld,%zu,0]\n%*s", i, now, size,
		    (int)size, text);
		free(text);
	}
	ATF_REQUIRE(fclose(file) == 0);
}

/* Returns how many copies of this size the daemon has written back. */
static long
count_kept_copies(size_t size)
{
	char command[256];
	long n;

	write_copies(size);
	host_start(node);
	snprintf(command, sizeof(command),
	    "grep -c '^.\"n[0-9]*\",.*,%zu,0]$' %s/state/flows", size,
	    node->directory);
	NET_WAIT((n = number_printed(node, command)) < 257);
	require_intact(node);
	host_stop(node);
	return n;
}

static void
check_adopted(struct host *host)
{
	NET_WAIT(count_flows("shop/web[0-9]") == 1 + 256);
}

TEST(node_keeps_256_copies_of_12_mib)
{
	prepare(257);
	ATF_CHECK_EQ(256, count_kept_copies(1024));
	ATF_CHECK_EQ(255, count_kept_copies(COPY_BYTES + 1));
	ATF_CHECK_EQ(256, count_kept_copies(COPY_BYTES));
	host_start(node);
	NET_WAIT(count_flows("shop/web[0-9]") == 1);
	set_nodes(0, 257, false);
	check_twice(node, check_adopted);
}
