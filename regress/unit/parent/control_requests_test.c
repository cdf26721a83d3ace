/* The parent's list of targets, as clients and kube change it. */
#include <errno.h>

#include "regress/unit/parent/parent_fixture.h"

#define HOST "192.0.2.1"

static size_t nsaved;

SPY_AS(int, state_save_targets, (nsaved = n, 0), (errno = EIO, -1),
    const struct state *state, const char *const *targets, size_t n);

/* Returns the cause in the answer. */
static uint32_t
ask(dispatch_handler *handler, const char *address)
{
	struct ctl_target target;

	strlcpy(target.address, address, sizeof(target.address));
	DELIVER(handler, 0, 1, &target);
	ATF_CHECK_EQ(1, take(&sent[IMSG_END]));
	return LAST_SENT(IMSG_END, reason)->cause;
}

TEST(invalid_address_is_refused)
{
	ATF_CHECK_EQ(CAUSE_CONFIGURATION, ask(parent_handle_connect, "a b"));
	ATF_CHECK_EQ(CAUSE_CONFIGURATION, ask(parent_handle_forget, "a b"));
	ATF_CHECK_EQ(CAUSE_NODE_ADDRESS, ask(parent_handle_node_add, "a b"));
	ATF_CHECK_EQ(CAUSE_NODE_ADDRESS, ask(parent_handle_node_add, "name"));
	ATF_CHECK(TAILQ_EMPTY(&parent.targets));
}

TEST(request_that_cannot_be_saved_changes_nothing)
{
	failing = "state_save_targets";
	ATF_CHECK_EQ(CAUSE_UNCHANGED, ask(parent_handle_connect, HOST));
	ATF_CHECK(TAILQ_EMPTY(&parent.targets));
	failing = "";
	ATF_CHECK_EQ(CAUSE_NONE, ask(parent_handle_connect, HOST));
	failing = "state_save_targets";
	/* The target is on disk already. */
	ATF_CHECK_EQ(CAUSE_NONE, ask(parent_handle_connect, HOST));
	ATF_CHECK_EQ(CAUSE_UNCHANGED, ask(parent_handle_forget, HOST));
	failing = "";
	ATF_CHECK_EQ(CAUSE_NONE, ask(parent_handle_forget, HOST));
	ATF_CHECK(TAILQ_EMPTY(&parent.targets));
}

TEST(only_targets_that_a_client_has_added_are_saved)
{
	ask(parent_handle_node_add, "192.0.2.2");
	ask(parent_handle_node_add, "192.0.2.3");
	ask(parent_handle_connect, HOST);
	ATF_CHECK_EQ(1, nsaved);
	ask(parent_handle_node_remove, "192.0.2.2");
	ATF_CHECK(targets_find(&parent.targets, "192.0.2.2") == NULL);
}

TEST(target_beyond_the_limit_is_refused)
{
	char text[16];

	for (int i = 0; i < CONF_PEERS_MAX; i++) {
		snprintf(text, sizeof(text), "host%d", i);
		targets_add(&parent.targets, text);
	}
	ATF_CHECK_EQ(CAUSE_TARGETS, ask(parent_handle_connect, HOST));
	ATF_CHECK_EQ(CAUSE_TARGETS, ask(parent_handle_node_add, HOST));
}
