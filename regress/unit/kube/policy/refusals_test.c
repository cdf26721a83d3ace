#include <netinet/in.h>

#include <stdio.h>
#include <string.h>

#include "common/log.h"
#include "regress/lib/test.h"
#include "weaved/kube/policy/refusals.h"

#define ADDR(n) (0x0a200000u + (n))

static struct cluster *cluster;
static uint64_t now = 1000000;
static unsigned lines, listed;

static void
count_line(void *arg, enum log_level level, const char *line)
{
	lines += strncmp(line, "refused 10.", 11) == 0;
}

static void
count_row(void *arg, uint32_t type, const void *row, size_t len)
{
	listed += type == CTL_DENIAL;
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
	refusals_take(cluster,
	    &(struct policy_denied){ipaddr_from_ipv4(ADDR(999)),
		ipaddr_from_ipv4(ADDR(n)), 0, 80, IPPROTO_TCP, 0, packets},
	    ++now);
}

static uint64_t
counted(const char *namespace)
{
	struct ctl_refused rows[CTL_REFUSED_MAX];

	refusals_get_counters(rows);
	for (size_t i = 0; i < CTL_REFUSED_MAX; i++)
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
	refusals_list(now, count_row, NULL);
	ATF_CHECK(lines == 0 && listed == 0 && counted("n1") == 0);
	isolate(1);
	refuse(1, 7);
	refusals_list(now, count_row, NULL);
	ATF_CHECK(lines == 1 && listed == 1 && counted("n1") == 2);
}

TEST(new_namespaces_replace_the_quietest_ones)
{
	log_set_level(LOGLEVEL_ERROR);
	cluster = cluster_new("here");
	for (unsigned n = 1; n <= CTL_REFUSED_MAX + 2; n++) {
		put_pod(n);
		isolate(n);
		refuse(n, n <= CTL_REFUSED_MAX ? 40 : 1);
		refuse(1, 40 + n);
	}
	ATF_CHECK(counted("n111") == 1 && counted("n112") == 1);
	ATF_CHECK(counted("n1") > 40 && counted("n2") == 0);
}
