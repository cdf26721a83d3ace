/* When a failed write of our own Node is repeated. */
#include "regress/unit/clock_fixture.h"
#include "weaved/kube/own_node.h"

static const struct api_ops *patch;
static struct nodes *nodes;

FAKE(struct api_call *, api_start, struct api *api, const char *method,
    const char *path, const char *type, const char *body, unsigned seconds,
    const struct api_ops *ops, void *arg, char error[API_ERROR_MAX])
{
	patch = ops;
	return (struct api_call *)&patch;
}

FAKE(bool, nodes_own_available_or_unknown, const struct nodes *all)
{
	return false;
}

static void
reconcile(void)
{
}

TEST(retry_after_can_only_delay_next_write)
{
	const uint64_t now = fake_clock.now;

	nodes = nodes_new("own");
	own_node_start(NULL, nodes, "own", reconcile);
	own_node_write(now);
	patch->done(NULL, 429, 1, "too many requests");
	ATF_CHECK_EQ(now + 15000, own_node_due());
	own_node_write(now);
	patch->done(NULL, 429, 60, "too many requests");
	ATF_CHECK_EQ(now + 60000, own_node_due());
	nodes_free(nodes);
}
