/* The table that "host-ranges: kubernetes" makes from the nodes. */
#include <event2/event.h>
#include <stdio.h>
#include <string.h>

#include "regress/unit/child_fixture.h"
#include "weaved/kube/host_ranges.h"
#include "weaved/privsep/child_files.h"

#define KEY "EAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
#define ZERO "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

static struct event_base *base;
static char saved[512];

FAKE(struct event_base *, child_base, void)
{
	return base;
}

FAKE(void, child_save, enum state_file which, const uint8_t *data, size_t len)
{
	snprintf(saved, sizeof(saved), "%.*s", (int)len, (const char *)data);
}

static void
reconcile(void)
{
	ATF_CHECK(saved[0] != '\0' && !host_ranges_pending());
}

TEST(invalid_annotation_leaves_range_without_owner)
{
	static const char *const annotations[] = {"00:00:00:00:00:02 " KEY,
	    "00:00:00:00:00:00 " KEY, "00:00:00:00:00:02 " ZERO,
	    "00:00:00:00:00:02 EAAA"};
	static const struct imsg_conf conf = {.peer_id = 1};
	struct nodes *nodes = nodes_new("own");

	ATF_REQUIRE(nodes != NULL && (base = event_base_new()) != NULL);
	for (unsigned i = 0; i < sizeof(annotations) / sizeof(annotations[0]);
	    i++) {
		struct node_info info = {
		    .cidrs = {ipnet_from_ipv4(POD(i << 8), 24)}};

		snprintf(info.name, sizeof(info.name), "n%u", i);
		strlcpy(info.host, annotations[i], sizeof(info.host));
		nodes_put(nodes, &info);
	}
	nodes_end(nodes);
	host_ranges_start(&conf, nodes, reconcile);
	ATF_CHECK(host_ranges_pending());
	host_ranges_update();
	event_base_loop(base, EVLOOP_ONCE);
	ATF_CHECK_STREQ(
	    "10.32.0.0/24 00:00:00:00:00:02 " KEY " # n0\n"
	    "10.32.1.0/24 # n1\n10.32.2.0/24 # n2\n10.32.3.0/24 # n3\n",
	    saved);
}
