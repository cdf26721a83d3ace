#include <sys/wait.h>

#include <netinet/in.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/lib/test.h"
#include "weaved/kube/policy/denials.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/tiers.h"

#define ADDR(n) (0x0a200000u + (n))

static struct cluster *cluster;
static uint64_t now = 1000000;
static unsigned lines, listed;
static uint32_t covered; /* seconds */

static void
count_line(void *arg, enum log_level level, const char *line)
{
	lines += strncmp(line, "refused 10.", 11) == 0;
}

static void
count_row(void *arg, uint32_t type, const void *row, size_t len)
{
	listed += type == CTL_DENIAL;
	if (type == CTL_DENIED_PERIOD)
		covered = ((const struct ctl_denied_period *)row)->seconds;
}

static void
put(const struct watch_kind *kind, json_t *object)
{
	ATF_REQUIRE(kind->put(cluster, object) != WATCH_LEFT_OUT);
	json_decref(object);
}

/* The pod with the address n has a namespace of its own. */
static void
put_pod(unsigned n)
{
	put(&pods_watch,
	    json_pack("{s:{s:o, s:s}, s:{s:s}, s:{s:s, s:o}}", "metadata",
		"namespace", json_sprintf("n%u", n), "name", "p", "spec",
		"nodeName", "here", "status", "phase", "Running", "podIP",
		json_sprintf("10.32.0.%u", n)));
}

static void
isolate(unsigned n)
{
	put(&policies_watch,
	    json_pack("{s:{s:o, s:s}, s:{s:{}}}", "metadata", "namespace",
		json_sprintf("n%u", n), "name", "p", "spec", "podSelector"));
}

/* The kernel has refused so many packets to that pod in all. */
static void
refuse(unsigned n, uint64_t packets)
{
	denials_take(cluster,
	    &(struct policy_denied){ipaddr_from_ipv4(ADDR(999)),
		ipaddr_from_ipv4(ADDR(n)), 0, 80, IPPROTO_TCP, 0, packets},
	    ++now);
}

static uint64_t
counted(const char *namespace)
{
	struct ctl_denial_count rows[CTL_DENIAL_COUNTS_MAX];

	denials_get_counters(rows);
	for (size_t i = 0; i < CTL_DENIAL_COUNTS_MAX; i++)
		if (strcmp(rows[i].namespace, namespace) == 0)
			return rows[i].packets[1];
	return 0;
}

TEST(refusal_that_the_policies_allow_is_not_reported)
{
	log_init(count_line, NULL);
	cluster = cluster_new("here");
	put_pod(1);
	refuse(1, 5);
	denials_list(now, SIZE_MAX, count_row, NULL);
	ATF_CHECK(lines == 0 && listed == 0 && counted("n1") == 0);
	isolate(1);
	refuse(1, 7);
	denials_list(now, SIZE_MAX, count_row, NULL);
	ATF_CHECK(lines == 1 && listed == 1 && counted("n1") == 2);
}

TEST(new_namespaces_replace_the_quietest_ones)
{
	log_set_level(LOGLEVEL_ERROR);
	cluster = cluster_new("here");
	for (unsigned n = 1; n <= CTL_DENIAL_COUNTS_MAX + 2; n++) {
		put_pod(n);
		isolate(n);
		refuse(n, n <= CTL_DENIAL_COUNTS_MAX ? 40 : 1);
		refuse(1, 40 + n);
	}
	ATF_CHECK(counted("n111") == 1 && counted("n112") == 1);
	ATF_CHECK(counted("n1") > 40 && counted("n2") == 0);
}

/* Makes a cluster whose only pod has the address 1, and is isolated. */
static void
begin(void)
{
	log_init(count_line, NULL);
	cluster = cluster_new("here");
	put_pod(1);
	isolate(1);
}

/* The kernel has refused one packet from that client to the pod of begin(). */
static void
refuse_packet(unsigned client, uint16_t port, uint8_t protocol)
{
	denials_take(cluster,
	    &(struct policy_denied){ipaddr_from_ipv4(ADDR(client)),
		ipaddr_from_ipv4(ADDR(1)), 0, port, protocol, 0, 1},
	    ++now);
}

static unsigned
count_listed(void)
{
	listed = 0;
	denials_list(now, SIZE_MAX, count_row, NULL);
	return listed;
}

TEST(tcp_and_udp_are_separate_connections)
{
	begin();
	refuse_packet(9, 53, IPPROTO_TCP);
	refuse_packet(9, 53, IPPROTO_UDP);
	ATF_CHECK_EQ(2, count_listed());
}

TEST(counter_that_restarts_adds_all_its_packets)
{
	begin();
	refuse(1, 7);
	refuse(1, 3);
	ATF_CHECK_EQ(10, counted("n1"));
}

TEST(connection_is_listed_for_eight_days)
{
	begin();
	refuse(1, 1);
	now += 8 * 86400000;
	ATF_CHECK_EQ(1, count_listed());
	now++;
	ATF_CHECK_EQ(0, count_listed());
}

TEST(log_has_at_most_100_lines_in_a_period)
{
	begin();
	for (unsigned client = 2; client < 150; client++)
		refuse_packet(client, 80, IPPROTO_TCP);
	ATF_CHECK_EQ(100, lines);
	now += 10000;
	refuse_packet(150, 80, IPPROTO_TCP);
	ATF_CHECK_EQ(101, lines);
}

/* Puts a pod into the namespace that begin() has isolated. */
static void
put_named(const char *name, const char *phase, const char *address)
{
	put(&pods_watch,
	    json_pack("{s:{s:s, s:s}, s:{s:s}, s:{s:s, s:s}}", "metadata",
		"namespace", "n1", "name", name, "spec", "nodeName", "here",
		"status", "phase", phase, "podIP", address));
}

TEST(other_pods_at_the_same_addresses_get_their_own_record)
{
	begin();
	refuse(1, 1);
	put_named("p", "Succeeded", "10.32.0.1");
	put_named("successor", "Running", "10.32.0.1");
	refuse(1, 2);
	refuse(1, 3);
	ATF_CHECK_EQ(2, count_listed());
	refuse(1, 4);
	ATF_CHECK(count_listed() == 2 && lines == 2 && counted("n1") == 4);
	put_named("client", "Running", "10.32.3.231");
	refuse(1, 5);
	ATF_CHECK_EQ(3, count_listed());
}

static void
find_port(void *arg, uint32_t type, const void *row, size_t len)
{
	listed += type == CTL_DENIAL &&
	    ((const struct ctl_denial *)row)->port == *(const uint16_t *)arg;
}

static bool
lists_port(uint16_t port)
{
	listed = 0;
	denials_list(now, SIZE_MAX, find_port, &port);
	return listed > 0;
}

/* The clients 2 to 4 knock at the port of their number; client 9 scans. */
TEST(scanner_replaces_its_own_idle_records_in_a_full_table)
{
	uint16_t port = 1000;

	begin();
	for (uint16_t client = 2; client <= 4; client++)
		refuse_packet(client, client, IPPROTO_TCP);
	while (port < 1000 + 4096 - 3)
		refuse_packet(9, port++, IPPROTO_TCP);
	refuse_packet(9, port++, IPPROTO_TCP);
	ATF_CHECK(!lists_port(2) && lists_port(1000));
	now += UINT64_C(1000) * POLICY_DENIED_SECONDS;
	refuse_packet(9, port, IPPROTO_TCP);
	ATF_CHECK(lists_port(3) && !lists_port(1000));
	/* A client with few records replaces the oldest of all. */
	refuse_packet(4, 5, IPPROTO_TCP);
	ATF_CHECK(!lists_port(3) && lists_port(4));
}

TEST(period_begins_after_what_the_list_lacks)
{
	begin();
	denials_parse("", 0, (struct moment){now, 1});
	now += 100000;
	refuse_packet(9, 1, IPPROTO_TCP);
	now += 50000;
	refuse_packet(9, 2, IPPROTO_TCP);
	ATF_CHECK(count_listed() == 2 && covered == 150);
	/* The answer has room for one connection and its policy. */
	denials_list(now, 2, count_row, NULL);
	ATF_CHECK(listed == 3 && covered == 50);
	/* The kernel has only summed a packet up. */
	refuse_packet(9, 0, 0);
	now += 7000;
	ATF_CHECK(count_listed() == 2 && covered == 7);
}

/* The daemon starts again, with what it has saved. */
static void
restart(void)
{
	const struct moment moment = {now, INT64_C(1800000000000)};
	char *text;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	denials_print(0, moment, out);
	fclose(out);
	denials_parse("[0]\n", 4, moment); /* forgets the nodes */
	denials_parse(text, len, moment);
	free(text);
}

static void
see_nodes(unsigned n)
{
	struct nodes *nodes = nodes_new("here");

	for (unsigned i = 1; i <= n; i++) {
		json_t *node = json_pack("{s:{s:o}, s:{s:[{s:s, s:o}]}}",
		    "metadata", "name", json_sprintf("node%u", i), "status",
		    "addresses", "type", "InternalIP", "address",
		    json_sprintf("192.0.2.%u", i));

		nodes_watch.put(nodes, node);
		json_decref(node);
	}
	ATF_REQUIRE(node_addresses_set(cluster, nodes));
	ATF_REQUIRE(tiers_set_nodes(cluster, nodes));
	denials_check_nodes(cluster, now);
	tiers_set_nodes(cluster, NULL);
	nodes_free(nodes);
}

TEST(period_begins_anew_if_a_node_went_while_no_daemon_ran)
{
	begin();
	see_nodes(3);
	now += 50000;
	restart();
	see_nodes(3);
	ATF_CHECK(count_listed() == 0 && covered == 50);
	restart();
	see_nodes(2);
	ATF_CHECK(count_listed() == 0 && covered == 0);
}

static void
print_row(void *out, uint32_t type, const void *row, size_t len)
{
	fwrite(row, len, 1, out);
}

/* Writes the answer to CTL_DENIED to this file. */
static void
list_into(const char *path)
{
	FILE *out = fopen(path, "w");

	denials_list(now, SIZE_MAX, print_row, out);
	fclose(out);
}

/* The second daemon runs after a reboot, so its clock begins anew. */
TEST(saved_record_gives_the_same_answer)
{
	const int64_t wall = INT64_C(1800000000000);
	char text[1024];
	FILE *file;

	if (fork() == 0) {
		begin();
		denials_parse("", 0, (struct moment){now, wall - 900000});
		now += 1000;
		refuse(1, 5);
		now += 899000 - 1;
		file = fopen("saved", "w");
		denials_print(0, (struct moment){now, wall}, file);
		fclose(file);
		list_into("before");
		exit(0);
	}
	wait(NULL);
	ATF_REQUIRE((file = fopen("saved", "r")) != NULL);
	now = 5000;
	denials_parse(text, fread(text, 1, sizeof(text), file),
	    (struct moment){now, wall});
	fclose(file);
	list_into("after");
	ATF_CHECK_EQ(0, system("cmp before after"));
	ATF_CHECK(count_listed() == 1 && covered == 900);
	denials_parse("[0]\n[1,\"damaged\n", 16, (struct moment){now, wall});
	ATF_CHECK(count_listed() == 1 && covered == 0);
}
