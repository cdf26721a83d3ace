/*
 * The parent's requests to netcfg: for this host's addresses, and for scans of
 * the addresses in use. The test plays netcfg, the engine and control.
 */
#include <sys/stat.h>

#include <stdio.h>
#include <string.h>

#include "regress/unit/parent/engine_fixture.h"
#include "regress/unit/parent/parent_fixture.h"
#include "weaved/ipc/health.h"

#define ADDR(n) (0x0a200000u + (n)) /* in ipalloc-range */
#define OUTSIDE 0x0a630001u
#define ADDRESS(a) (&(struct ctl_expose){.addr = (a), .len = 12})
/* the first field of the last message of this type */
#define WORD(type) ((uint32_t)sent[type].data[0])

REAL(fopen);

FAKE(FILE *, fopen, const char *path, const char *mode)
{
	return __real_fopen(
	    strstr(path, "/resolv.conf") != NULL ? "resolv.conf" : path, mode);
}

static void
setup(void)
{
	conf.set.ipalloc_range = (struct subnet){ADDR(0), 12};
	conf.set.kubernetes = true;
	open_state();
	ATF_REQUIRE(parent_start_exchanges() && parent_start_esp());
	activate_engine();
	exposed_load();
}

static void
answer(uint32_t id, uint32_t cause)
{
	DELIVER(parent_handle_netcfg_answer, 0, id, &(struct reason){cause});
}

/* The operator exposes an address, and netcfg confirms that. */
static void
expose(uint32_t addr)
{
	DELIVER(parent_handle_expose, IMSG_EXPOSE, 1, ADDRESS(addr));
	answer(1, CAUSE_NONE);
}

static void
scanned(bool complete)
{
	DELIVER(parent_handle_netcfg_scanned, 0, 0,
	    &(struct imsg_scanned){complete});
}

static void
scan(uint32_t id)
{
	parent_handle_ipam_scan(
	    parent.procs[PROC_ENGINE], &(struct imsg){.hdr.id = id});
}

static void
in_use(void)
{
	DELIVER(parent_handle_in_use, 0, 0,
	    (&(struct imsg_in_use){"pod", ADDR(7), 12}));
}

TEST(invalid_address_is_a_protocol_error)
{
	setup();
	DELIVER(parent_handle_expose, IMSG_EXPOSE, 1, ADDRESS(0x7f000001));
	ATF_CHECK_EQ(1, killed.count);
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_EXPOSE].count);
}

TEST(answer_must_be_valid_and_for_the_oldest_request)
{
	struct reason unterminated = {CAUSE_NONE};

	setup();
	memset(unterminated.detail, 'a', sizeof(unterminated.detail));
	DELIVER(parent_handle_expose, IMSG_EXPOSE, 1, ADDRESS(ADDR(1)));
	answer(2, CAUSE_NONE);
	DELIVER(parent_handle_netcfg_answer, 0, 1, &unterminated);
	ATF_CHECK_EQ(2, killed.count);
	ATF_CHECK_EQ(0, sent[IMSG_END].count);
}

TEST(requests_beyond_the_limits_are_not_sent)
{
	setup();
	for (uint32_t id = 1; id <= CLIENTS_MAX + 1; id++)
		DELIVER(parent_handle_hide, IMSG_HIDE, id, ADDRESS(ADDR(1)));
	ATF_CHECK_EQ(CLIENTS_MAX, sent[IMSG_NETCFG_HIDE].count);
	ATF_CHECK_EQ(CLIENTS_MAX + 1, sent[IMSG_END].id);
	ATF_CHECK_EQ(CAUSE_NETCFG_BUSY, WORD(IMSG_END));
	/* There is still room for the parent's own requests. */
	for (uint32_t i = 1; i <= CTL_EXPOSE_MAX + 2; i++)
		parent_request_netcfg(IMSG_EXPOSE, ADDRESS(ADDR(i)));
	ATF_CHECK_EQ(CTL_EXPOSE_MAX + 1, sent[IMSG_NETCFG_EXPOSE].count);
}

TEST(only_the_same_own_request_is_not_repeated)
{
	setup();
	DELIVER(parent_handle_expose, IMSG_EXPOSE, 1, ADDRESS(ADDR(1)));
	parent_request_netcfg(IMSG_EXPOSE, ADDRESS(ADDR(1)));
	parent_request_netcfg(IMSG_EXPOSE, ADDRESS(ADDR(1)));
	ATF_CHECK_EQ(2, sent[IMSG_NETCFG_EXPOSE].count);
	parent_request_netcfg(IMSG_EXPOSE, ADDRESS(ADDR(2)));
	ATF_CHECK_EQ(3, sent[IMSG_NETCFG_EXPOSE].count);
	parent_request_netcfg(IMSG_HIDE, ADDRESS(ADDR(1)));
	ATF_CHECK_EQ(1, sent[IMSG_NETCFG_HIDE].count);
}

TEST(failed_erasure_keeps_the_state)
{
	struct stat st;

	setup();
	parent_handle_erase(
	    NULL, &(struct imsg){.hdr = {.type = IMSG_ERASE, .id = 1}});
	answer(1, CAUSE_DENIED);
	ATF_CHECK_EQ(CAUSE_DENIED, WORD(IMSG_END));
	ATF_CHECK_EQ(0, stat("state", &st));
}

TEST(end_of_netcfg_fails_clients_and_repeats_own_removals)
{
	setup();
	expose(ADDR(1));
	expose(ADDR(4));
	DELIVER(parent_handle_expose, IMSG_EXPOSE, 5, ADDRESS(ADDR(2)));
	parent_request_netcfg(IMSG_EXPOSE, ADDRESS(ADDR(3)));
	spawn_stop(parent.procs[PROC_NETCFG]);
	parent_netcfg_gone();
	ATF_CHECK_EQ(5, sent[IMSG_END].id);
	ATF_CHECK_EQ(CAUSE_NETCFG_ENDED, WORD(IMSG_END));
	restart_child(PROC_NETCFG);
	exposed_configured();
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_HIDE].count);

	DELIVER(parent_handle_ipam_hide, 0, 0, &(uint32_t){ADDR(1)});
	spawn_stop(parent.procs[PROC_NETCFG]);
	parent_netcfg_gone();
	ATF_CHECK_EQ(1, sent[IMSG_NETCFG_HIDE].count);
	restart_child(PROC_NETCFG);
	exposed_configured();
	ATF_CHECK_EQ(2, sent[IMSG_NETCFG_HIDE].count);
	ATF_CHECK_EQ(ADDR(1), WORD(IMSG_NETCFG_HIDE));
}

TEST(lost_share_hides_only_unconfigured_addresses_in_the_range)
{
	conf.set.expose = *ADDRESS(ADDR(1));
	setup();
	expose(ADDR(2));
	expose(OUTSIDE);
	spawn_stop(parent.procs[PROC_NETCFG]);
	exposed_lost();
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_HIDE].count);
	restart_child(PROC_NETCFG);
	exposed_configured();
	ATF_CHECK_EQ(1, sent[IMSG_NETCFG_HIDE].count);
	ATF_CHECK_EQ(ADDR(2), WORD(IMSG_NETCFG_HIDE));
}

TEST(engine_can_hide_only_an_exposed_address)
{
	setup();
	expose(ADDR(2));
	DELIVER(parent_handle_ipam_hide, 0, 0, &(uint32_t){ADDR(3)});
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_HIDE].count);
	DELIVER(parent_handle_ipam_hide, 0, 0, &(uint32_t){ADDR(2)});
	ATF_CHECK_EQ(1, sent[IMSG_NETCFG_HIDE].count);
}

TEST(assigned_address_stays_hidden_if_the_operator_hid_it)
{
	setup();
	DELIVER(parent_handle_ipam_host, 0, 0, ADDRESS(ADDR(1)));
	answer(0, CAUSE_NONE);
	DELIVER(parent_handle_hide, IMSG_HIDE, 1, ADDRESS(ADDR(1)));
	answer(1, CAUSE_NONE);
	DELIVER(parent_handle_ipam_host, 0, 0, ADDRESS(ADDR(1)));
	ATF_CHECK_EQ(1, sent[IMSG_NETCFG_EXPOSE].count);
}

TEST(address_that_would_hide_the_name_server_is_refused)
{
	struct reason why;

	setup();
	atf_utils_create_file("resolv.conf", "nameserver 10.32.0.53\n");
	DELIVER(parent_handle_expose, IMSG_EXPOSE, 1, ADDRESS(ADDR(1)));
	ATF_CHECK_EQ(CAUSE_EXPOSE_NAME_SERVER, WORD(IMSG_END));
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_EXPOSE].count);
	conf.set.ip6map.only = true;
	ATF_CHECK(!exposed_shadows_name_server(ADDRESS(ADDR(1)), &why));
	conf.set.ip6map.only = false;
	expose(OUTSIDE);
	ATF_CHECK(exposed_shadows_name_server(ADDRESS(ADDR(1)), &why));
	/* The host itself may be the server; the route then exists. */
	expose(ADDR(53));
	ATF_CHECK(!exposed_shadows_name_server(ADDRESS(ADDR(1)), &why));
	ATF_CHECK_EQ(0, killed.count);
}

TEST(unrequested_or_endless_scan_is_a_protocol_error)
{
	setup();
	in_use();
	scanned(true);
	ATF_CHECK_EQ(2, killed.count);
	scan(1);
	for (size_t i = 0; i <= IN_USE_MAX; i++)
		in_use();
	ATF_CHECK_EQ(3, killed.count);
	scanned(true);
	ATF_CHECK_EQ(IN_USE_MAX, sent[IMSG_IN_USE].count);
}

TEST(scan_is_queued_while_netcfg_is_busy)
{
	setup();
	scan(1);
	scan(2);
	in_use_netcfg_ready();
	ATF_CHECK_EQ(1, sent[IMSG_NETCFG_SCAN].count);
	scanned(true);
	ATF_CHECK_EQ(1, sent[IMSG_IN_USE_END].id);
	ATF_CHECK_EQ(2, sent[IMSG_NETCFG_SCAN].count);
	scanned(true);
	ATF_CHECK_EQ(2, sent[IMSG_IN_USE_END].id);
}

TEST(only_a_complete_scan_reaches_the_engine)
{
	setup();
	scan(1);
	in_use();
	scanned(false);
	ATF_CHECK_EQ(0, sent[IMSG_IN_USE].count + sent[IMSG_IN_USE_END].count);
	ATF_CHECK_EQ(0, killed.count);
}

TEST(engine_gets_no_scan_before_its_configuration)
{
	conf.set.ipalloc_range = (struct subnet){ADDR(0), 12};
	scan(1);
	ATF_REQUIRE_EQ(1, sent[IMSG_NETCFG_SCAN].count);
	in_use();
	scanned(true);
	ATF_CHECK_EQ(0, sent[IMSG_IN_USE].count + sent[IMSG_IN_USE_END].count);
	ATF_CHECK_EQ(0, killed.count);
}

TEST(new_engine_waits_for_the_last_scan)
{
	setup();
	scan(1);
	in_use_scan_for_new_engine();
	in_use();
	scanned(true);
	/* The engine still waits, so a new netcfg has to scan again. */
	in_use_netcfg_gone();
	in_use_netcfg_ready();
	ATF_CHECK_EQ(3, sent[IMSG_NETCFG_SCAN].count);
}

TEST(health_check_gets_only_addresses_of_pods)
{
	setup();
	spawn_send_values(parent.procs[PROC_NETCFG]);
	handler_arg = parent.procs[PROC_ENGINE];
	DELIVER(parent_relay, IMSG_IPAM_SPARE, 0,
	    &(struct imsg_spare){{ADDR(1), 0}});
	DELIVER(parent_relay, IMSG_IPAM_SPARE, 0,
	    &(struct imsg_spare){{ADDR(2), OUTSIDE}});
	ATF_CHECK_EQ(1, killed.count);
	ATF_CHECK_EQ(ADDR(1), WORD(IMSG_IPAM_SPARE));
}

/* Starts a node that had this address in a smaller range, and gets ADDR(1). */
static void
change_range(uint32_t old)
{
	const struct ctl_expose saved = {old, 16, .origin = CTL_ORIGIN_IPAM};
	static struct imsg_netcfg_findings none;

	setup();
	ATF_REQUIRE_EQ(0, state_save_exposed(parent.state, &saved, 1));
	exposed_load();
	parent_handle_findings(handler_arg,
	    &(struct imsg){.data = &none, .len = IMSG_FINDINGS_LEN(0)});
	DELIVER(parent_handle_ipam_host, 0, 0, ADDRESS(ADDR(1)));
}

TEST(old_address_is_removed_once_the_bridge_has_the_new_one)
{
	change_range(OUTSIDE);
	answer(0, CAUSE_NO_MEMORY);
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_HIDE].count);
	DELIVER(parent_handle_ipam_host, 0, 0, ADDRESS(ADDR(1)));
	answer(0, CAUSE_NONE);
	ATF_CHECK_EQ(OUTSIDE, WORD(IMSG_NETCFG_HIDE));
}

TEST(old_address_that_is_assigned_again_stays)
{
	change_range(ADDR(1));
	answer(0, CAUSE_NONE);
	ATF_CHECK_EQ(ADDR(1), WORD(IMSG_NETCFG_EXPOSE));
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_HIDE].count);
}

TEST(end_of_netcfg_during_a_range_change_keeps_the_new_address)
{
	change_range(OUTSIDE);
	answer(0, CAUSE_NONE);
	ATF_REQUIRE_EQ(OUTSIDE, WORD(IMSG_NETCFG_HIDE));
	spawn_stop(parent.procs[PROC_NETCFG]);
	parent_netcfg_gone();
	restart_child(PROC_NETCFG);
	exposed_configured();
	ATF_CHECK_EQ_MSG(OUTSIDE, WORD(IMSG_NETCFG_HIDE), "hides %x",
	    WORD(IMSG_NETCFG_HIDE));
}

TEST(new_netcfg_gets_no_contested_address_that_the_file_still_has)
{
	setup();
	expose(ADDR(2));
	ATF_REQUIRE_EQ(0, mkdir("state/exposed.new", 0700));
	DELIVER(parent_handle_ipam_hide, 0, 0, &(uint32_t){ADDR(2)});
	answer(0, CAUSE_NONE);
	ATF_CHECK(atf_utils_compare_file("state/exposed", "10.32.0.2/12\n"));
	exposed_send(parent.procs[PROC_NETCFG]);
	ATF_CHECK_EQ(0, sent[IMSG_NETCFG_ADDRESS].count);
}
