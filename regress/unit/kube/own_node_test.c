/* When our own Node is written, and with which annotations. */
#include "regress/lib/fakes/call_log.h"
#include "regress/unit/clock_fixture.h"
#include "weaved/kube/own_node.h"

static const struct api_ops *patch;
static char written[1024];
static struct node_info node, *own; /* "own" is NULL until the watch has it */
static bool available, settled = true, policies, covers_first;
static uint32_t scope;
static const char *identity = "", *exempt = "";

FAKE(struct api_call *, api_start, struct api *api, const char *method,
    const char *path, const char *type, const char *body, unsigned seconds,
    const struct api_ops *ops, void *arg, char error[API_ERROR_MAX])
{
	patch = ops;
	strlcpy(written, body, sizeof(written));
	strlcpy(error, "no server", API_ERROR_MAX);
	return query("start") == -1 ? NULL : (struct api_call *)&patch;
}

FAKE(bool, nodes_own_available_or_unknown, const struct nodes *all)
{
	return available;
}

FAKE(const struct node_info *, nodes_own, const struct nodes *all)
{
	return own;
}

FAKE(bool, policies_are_on, void)
{
	return policies;
}

FAKE(const char *, host_ranges_identity, void)
{
	return identity;
}

FAKE(bool, encryption_scope_is_settled, void)
{
	return settled;
}

FAKE(uint32_t, encryption_scope_to_publish, void)
{
	return scope;
}

FAKE(bool, encryption_scope_covers_first, void)
{
	return covers_first;
}

FAKE(const char *, encryption_scope_exempt_ports, void)
{
	return exempt;
}

static void
reconcile(void)
{
}

TEST(retry_after_can_only_delay_next_write)
{
	const uint64_t now = fake_clock.now;

	own_node_start(NULL, NULL, "own", reconcile);
	own_node_write(now);
	patch->done(NULL, 429, 1, "too many requests");
	ATF_CHECK_EQ(now + 15000, own_node_due());
	own_node_write(now);
	patch->done(NULL, 429, 60, "too many requests");
	ATF_CHECK_EQ(now + 60000, own_node_due());
}

static bool
is_due(void)
{
	return own_node_due() != UINT64_MAX;
}

static void
begin_up_to_date(void)
{
	own_node_start(NULL, NULL, "own", reconcile);
	own = &node;
	available = true;
	ATF_CHECK(!is_due() && !own_node_begin(fake_clock.now));
}

/* Expects that a write is due, and that it has this text. */
static void
check_write(const char *part)
{
	ATF_CHECK_MSG(is_due(), "%s", part);
	own_node_write(fake_clock.now);
	CHECK_HAS(written, part);
	patch->done(NULL, 200, 0, NULL);
}

TEST(attempt_waits_for_netcfg_the_interval_and_the_last_answer)
{
	own_node_start(NULL, NULL, "own", reconcile);
	own_node_changed();
	settled = false;
	ATF_CHECK(!own_node_begin(0));
	settled = true;
	ATF_CHECK(own_node_begin(0) && !own_node_begin(14999));
	fail_one_call("start", 0, 0);
	own_node_write(0);
	CHECK_LOGGED("no server");
	ATF_CHECK(own_node_begin(15000));
	own_node_write(15000);
	CHECK_LOGGED("");
	ATF_CHECK(strstr(written, "metadata") == NULL);
	ATF_CHECK(!own_node_begin(UINT32_MAX));
}

TEST(needed_bridge_is_written_once_and_again_after_its_removal)
{
	begin_up_to_date();
	own_node_set_bridge(POD(1));
	ATF_CHECK(!is_due());
	settings.scope = SCOPE_POD_TO_NODE;
	ATF_CHECK(is_due());
	settings.scope = SCOPE_POD_TO_POD;
	policies = true;
	own = NULL;
	ATF_CHECK(!is_due());
	own = &node;
	own_node_write(fake_clock.now);
	patch->done(NULL, 500, 0, "failed");
	check_write(NODE_BRIDGE_ANNOTATION "\":\"10.32.0.1\"}");
	own_node_changed();
	ATF_CHECK(!is_due());

	node.bridge = POD(1);
	own_node_changed();
	node.bridge = 0;
	ATF_CHECK(is_due());
	node.bridge = POD(1);
	own_node_set_bridge(0);
	check_write(NODE_BRIDGE_ANNOTATION "\":\"\"}");
}

TEST(identity_and_each_part_of_the_scope_are_published)
{
	begin_up_to_date();
	identity = "key";
	check_write("{\"" NODE_HOST_ANNOTATION "\":\"key\"}");
	strlcpy(node.host, identity, sizeof(node.host));
	scope = SCOPE_NODE_TO_NODE;
	check_write("{\"" NODE_SCOPE_ANNOTATION "\":\"node-to-node\"");
	node.scope = scope;
	covers_first = true;
	check_write(NODE_COVERS_ANNOTATION "\":\"" NODE_COVERS_FIRST);
	node.covers_first = true;
	exempt = "22";
	check_write(NODE_EXEMPT_ANNOTATION "\":\"22\"");
}

TEST(only_a_published_scope_is_repaired_within_a_second)
{
	begin_up_to_date();
	own_node_write(fake_clock.now);
	own_node_changed();
	scope = SCOPE_POD_TO_NODE;
	ATF_CHECK_EQ(fake_clock.now + 15000, own_node_due());
	node.scope = SCOPE_NODE_TO_NODE;
	own_node_changed();
	ATF_CHECK_EQ(fake_clock.now + 15000, own_node_due());
	node.scope = scope;
	own_node_changed();
	node.scope = SCOPE_POD_TO_POD;
	ATF_CHECK_EQ(fake_clock.now + 1000, own_node_due());
}
