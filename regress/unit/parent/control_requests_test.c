/* The parent's list of targets, as clients and kube change it. */
#include <errno.h>

#include "regress/unit/parent/state/gate_fixture.h"

#define HOST "192.0.2.1"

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
}

TEST(request_that_cannot_be_saved_changes_nothing)
{
	open_state();
	sync_error = EIO;
	ATF_CHECK_EQ(CAUSE_UNCHANGED, ask(parent_handle_connect, HOST));
	ATF_CHECK(!atf_utils_file_exists("state/targets"));
	sync_error = 0;
	ATF_CHECK_EQ(CAUSE_NONE, ask(parent_handle_connect, HOST));
	sync_error = EIO;
	/* The target is on disk already. */
	ATF_CHECK_EQ(CAUSE_NONE, ask(parent_handle_connect, HOST));
	ATF_CHECK_EQ(CAUSE_UNCHANGED, ask(parent_handle_forget, HOST));
	sync_error = 0;
	ATF_CHECK_EQ(CAUSE_NONE, ask(parent_handle_forget, HOST));
	ATF_CHECK(!atf_utils_grep_file(HOST, "state/targets"));
}

TEST(only_targets_that_a_client_has_added_are_saved)
{
	open_state();
	ask(parent_handle_node_add, "192.0.2.2");
	ask(parent_handle_node_add, "192.0.2.3");
	ask(parent_handle_connect, HOST);
	ATF_CHECK(atf_utils_compare_file("state/targets", HOST "\n"));
}

TEST(target_beyond_the_limit_is_refused)
{
	char text[32];

	for (int i = 0; i < CONF_PEERS_MAX; i++) {
		snprintf(
		    text, sizeof(text), "10.0.%d.%d", i / 250, i % 250 + 1);
		ATF_REQUIRE_EQ(CAUSE_NONE, ask(parent_handle_node_add, text));
	}
	ATF_CHECK_EQ(CAUSE_TARGETS, ask(parent_handle_connect, HOST));
	ATF_CHECK_EQ(CAUSE_TARGETS, ask(parent_handle_node_add, HOST));
}
