/* The list of this host's addresses on the bridge. The test plays netcfg. */
#include <errno.h>

#include "regress/unit/parent/parent_fixture.h"

#define OLD 0x0a400001 /* from a previous range */
#define BY_HAND 0x0a500001

static struct netcfg_request request; /* the parent's last one */

SPY(parent_watch_host, bool exposed);
SPY_AS(int, state_save_exposed, 0, (errno = EIO, -1), const struct state *state,
    const struct ctl_expose *list, size_t n);

FAKE(int, state_load_exposed, const struct state *state,
    struct ctl_expose *list, size_t *n)
{
	list[0] = (struct ctl_expose){OLD, 16, .origin = CTL_ORIGIN_IPAM};
	list[1] = (struct ctl_expose){BY_HAND, 24};
	*n = 2;
	return 0;
}

FAKE(void, parent_request_netcfg, uint32_t type,
    const struct ctl_expose *address)
{
	spy_record(type == IMSG_HIDE ? "hide" : "expose");
	request = (struct netcfg_request){0, type, *address};
}

static void
setup(void)
{
	conf.set.kubernetes = true;
	conf.set.ipalloc_range = (struct subnet){POD(0), 12};
	exposed_load();
}

static void
assign(uint32_t addr)
{
	DELIVER(parent_handle_ipam_host, 0, 0, &(struct ctl_expose){addr, 12});
}

/* Answers the last request, and returns the last cause that a client got. */
static uint32_t
answer(uint32_t cause)
{
	const struct netcfg_request last = request;

	exposed_answered(&last, &(struct reason){cause});
	return LAST_SENT(IMSG_END, reason)->cause;
}

TEST(old_address_is_removed_once_the_bridge_has_the_new_one)
{
	setup();
	exposed_handle_old_range(false);
	assign(POD(1));
	answer(CAUSE_NO_MEMORY);
	ATF_CHECK(logged("cannot change") && calls("hide") == 0);
	failing = "spawn_pipe";
	answer(CAUSE_NONE);
	ATF_CHECK(logged("uses the address 10.32.0.1") && calls("hide") == 0);
	failing = "";
	calls("expose");
	assign(POD(1));
	ATF_CHECK_EQ(0, calls("expose"));
	ATF_CHECK(calls("hide") == 1 && request.address.addr == OLD);
	answer(CAUSE_NONE);
	ATF_CHECK(logged("removed address 10.64.0.1"));
}

TEST(old_address_that_is_assigned_again_stays)
{
	conf.set.kubernetes = true;
	conf.set.ipalloc_range = (struct subnet){OLD - 1, 12};
	exposed_load();
	exposed_handle_old_range(false);
	assign(OLD);
	answer(CAUSE_NONE);
	ATF_CHECK(calls("expose") == 1 && calls("hide") == 0);
}

TEST(each_change_is_saved_and_a_failure_reported)
{
	setup();
	exposed_configured();
	failing = "state_save_exposed";
	parent.host_ready = true;
	request = (struct netcfg_request){1, IMSG_EXPOSE, {BY_HAND, 24}};
	exposed_prepare(&request);
	ATF_CHECK_EQ(1, take(&sent[IMSG_NETCFG_EXPOSE]));
	request.address.no_masquerade = 1;
	exposed_prepare(&request);
	ATF_CHECK_EQ(0, take(&sent[IMSG_NETCFG_EXPOSE]));
	ATF_CHECK_EQ(CAUSE_UNCHANGED, LAST_SENT(IMSG_END, reason)->cause);
	request = (struct netcfg_request){1, IMSG_HIDE, {BY_HAND, 24}};
	ATF_CHECK_EQ(CAUSE_NOT_SAVED, answer(CAUSE_NONE));
	ATF_CHECK_EQ(CAUSE_NO_MEMORY, answer(CAUSE_NO_MEMORY));
}

TEST(operator_can_remove_all_addresses_for_good)
{
	setup();
	assign(POD(1));
	answer(CAUSE_NONE);
	request = (struct netcfg_request){1, IMSG_HIDE};
	answer(CAUSE_NONE);
	calls("expose");
	assign(POD(1));
	exposed_send(NULL);
	ATF_CHECK_EQ(0, calls("expose") + take(&sent[IMSG_NETCFG_ADDRESS]));
}

TEST(node_without_ipam_is_ready_with_its_bridge)
{
	parent.host_ready = true;
	exposed_notify_kube();
	ATF_CHECK_EQ(1, take(&sent[IMSG_KUBE_EXPOSED]));
}
