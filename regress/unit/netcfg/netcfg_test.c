/*
 * Which of its modules the netcfg process calls, and when. All functions that
 * reach the kernel are fakes, so no socket is opened.
 */
#include <fcntl.h>
#include <setjmp.h>

#include "common/docker.h"
#include "regress/lib/fakes/call_log.h"
#include "regress/unit/clock_fixture.h"
#include "regress/unit/netcfg/pipe_fixture.h"
#include "weaved/netcfg/foreign/foreign_rules.h"
#include "weaved/netcfg/limits.h"

/* Returns true only if the test has set "happening" to its name. */
#define HAPPENS(name) RETURNS(bool, name, strcmp(happening, #name) == 0)

#define DEBOUNCE_MS 50
#define FINDINGS_MS 2000
#define LINKS_FD 100
#define NFT_FD 101
#define SCAN "foreign_rules_accept"

static jmp_buf jump;
static bool may_exit;
static const struct dispatch_entry *table;
static size_t entries;
static void (*configure)(const struct imsg_conf *);
static event_callback_fn links_changed, rules_changed, ipsec_changed;
static int ipsec_fd;
static const char *happening = "";
static unsigned changed_tables;
static bool reports_lost;
static struct imsg_conf conf = {.set.bridge = "weave"};
static struct ctl_expose address = {POD(1), 12};
static struct reason answer; /* to the parent's last request */
static unsigned findings_lists, moves;

/* clang-format off */
IGNORED(conntrack_open) IGNORED(domains_poll) IGNORED(fastlinks_configure)
IGNORED(fastlinks_erase) IGNORED(fastlinks_init) IGNORED(guard_configure)
IGNORED(guard_erase) IGNORED(guard_init) IGNORED(guard_problem)
IGNORED(guard_restore) IGNORED(guard_update) IGNORED(health_configure)
IGNORED(health_describe) IGNORED(health_overrule) IGNORED(legacy_open)
IGNORED(limits_open) IGNORED(links_configure) IGNORED(links_count_ports)
IGNORED(multicast_configure) IGNORED(multicast_erase) IGNORED(multicast_update)
IGNORED(old_range_retire) IGNORED(requests_stop) IGNORED(scope_configure)
IGNORED(scope_erase) IGNORED(scope_init) IGNORED(scope_links_changed)
IGNORED(scope_restore) IGNORED(uplinks_report) IGNORED(ruleset_sync_problem)
IGNORED(ruleset_sync_ports_changed) IGNORED(ruleset_sync_start)
IGNORED(ruleset_sync_stop)

RECORDED(domain_set_socket) RECORDED(endpoints_handle)
RECORDED(fastlinks_flushed) RECORDED(foreign_rules_accept)
RECORDED(limits_read) RECORDED(links_check) RECORDED(links_erase)
RECORDED(links_expose) RECORDED(links_hide) RECORDED(links_repair)
RECORDED(links_restore_routes)
RECORDED(links_setup) RECORDED(rules_remove) RECORDED(underlay_report_changes)
RECORDED(ruleset_sync_external_change) RECORDED(xfrm_close)

HAPPENS(fastlinks_setup) HAPPENS(foreign_rules_remove_weave)
HAPPENS(health_tick) HAPPENS(legacy_remove_weave) HAPPENS(legacy_scan)
HAPPENS(links_drain) HAPPENS(nft_can_own) HAPPENS(xfrm_read_flush)

RETURNS(bool, links_open, true) RETURNS(bool, nft_open, true)
RETURNS(bool, rules_exist, true) RETURNS(int, links_fd, LINKS_FD)
RETURNS(bool, requests_init, true)
RETURNS(int, nft_fd, NFT_FD) RETURNS(int, xfrm_watch, ipsec_fd)
    /* clang-format on */

    void __real_exit(int);

FAKE(void, exit, int status)
{
	if (may_exit)
		longjmp(jump, 1);
	__real_exit(status);
}

FAKE(void, child_init, enum proc_id proc, const struct dispatch_entry *list,
    size_t n, void *arg)
{
	table = list;
	entries = n;
}

FAKE(void, child_at_conf, void (*callback)(const struct imsg_conf *))
{
	configure = callback;
}

FAKE(void, child_run, void)
{
	longjmp(jump, 1);
}

FAKE(void, child_send, uint32_t type, uint32_t id, const struct reason *why,
    size_t len)
{
	if (type == IMSG_END)
		answer = *why;
	findings_lists += type == IMSG_FINDING && why->cause == CAUSE_NONE;
	moves += type == IMSG_FINDING && why->cause == CAUSE_MOVED;
}

FAKE(struct event *, watch_new, struct event_base *base, int fd, short what,
    event_callback_fn callback, void *arg)
{
	if (fd == ipsec_fd) {
		ipsec_changed = callback;
		return event_new(base, fd, what, callback, arg);
	}
	*(fd == LINKS_FD ? &links_changed : &rules_changed) = callback;
	return NULL;
}

FAKE(bool, rules_apply, const void *rules, struct reason *why)
{
	reason_set(why, CAUSE_NO_NFTABLES);
	return call("rules_apply") == 0;
}

FAKE(void, foreign_rules_scan, const struct foreign_needs *needs,
    struct reason found[FOREIGN_KINDS])
{
	memset(found, 0, FOREIGN_KINDS * sizeof(*found));
}

FAKE(unsigned, nft_external_changes, const char *const *tables, size_t n,
    bool *lost)
{
	*lost = reports_lost;
	return changed_tables;
}

FAKE(void, ruleset_sync_block_pod, uint32_t addr, struct reason *why)
{
	call("block");
}

FAKE(void, ruleset_sync_unblock_pod, uint32_t addr, struct reason *why)
{
	call("unblock");
}

static void
from_parent(uint32_t type, void *data)
{
	for (size_t i = 0; i < entries; i++)
		if (table[i].type == type)
			table[i].handler(NULL,
			    &(struct imsg){{.type = type}, data, .fd = -1});
}

static void
start(void)
{
	ipsec_fd = open(".", O_RDONLY);
	if (setjmp(jump) == 0)
		netcfg_main();
	/* The clock has room for four timers. Drop that for REREAD_MS. */
	fake_clock.timers[0] = fake_clock.timers[1];
	fake_clock.timers[1].event = NULL;
	from_parent(IMSG_PIPE, &(struct imsg_pipe){.proc = PROC_CONTROL});
}

static void
apply(void)
{
	forget_calls();
	configure(&conf);
	from_parent(IMSG_NETCFG_END, NULL);
}

static void
start_in_force(void)
{
	start();
	apply();
	advance(FINDINGS_MS);
	forget_calls();
}

static bool
exits_at(uint32_t type, void *data)
{
	may_exit = true;
	if (setjmp(jump) == 0) {
		from_parent(type, data);
		may_exit = false;
		return false;
	}
	may_exit = false;
	return true;
}

TEST(message_out_of_order_or_invalid_is_fatal)
{
	start();
	ATF_CHECK(exits_at(IMSG_NETCFG_END, NULL));
	ATF_CHECK(exits_at(IMSG_NETCFG_ADDRESS, &address));
	configure(&conf);
	ATF_CHECK(!exits_at(IMSG_NETCFG_ADDRESS, &address));
	ATF_CHECK(exits_at(IMSG_NETCFG_ADDRESS, &(struct ctl_expose){0}));
	ATF_CHECK(
	    exits_at(IMSG_NETCFG_LOCAL, &(struct imsg_owned_ranges){.on = 2}));
}

TEST(failed_step_ends_the_configuration)
{
	start();
	fail_calls("links_check", 0);
	apply();
	CHECK_CALLS("domain_set_socket; links_check; " SCAN);
	ATF_CHECK_EQ(1, findings_lists);
	fail_calls("links_setup", 0);
	conf.set.expect_npc = conf.set.kubernetes = true;
	apply();
	CHECK_CALLS("links_check; rules_apply; links_setup; " SCAN);
	fail_calls(NULL, 0);
	apply();
	CHECK_CALLS("links_check; rules_apply; links_setup; rules_apply; "
		    "underlay_report_changes; " SCAN);
	ATF_CHECK(findings_lists == 1 && moves == 0);
	happening = "legacy_remove_weave";
	apply();
	ATF_CHECK_EQ(1, moves);
}

TEST(nothing_is_changed_or_repaired_unless_the_configuration_is_in_force)
{
	struct ctl_endpoint endpoint = {""};

	conf.set.docker = true;
	start_in_force();
	play(IMSG_ENDPOINT, &endpoint, sizeof(endpoint));
	CHECK_CALLS("endpoints_handle");
	changed_tables = 1;
	links_changed(-1, EV_READ, NULL);
	rules_changed(-1, EV_READ, NULL);
	from_parent(IMSG_NETCFG_ERASE, NULL);
	CHECK_CALLS("links_erase; rules_remove");

	/* The repair of links has a check of its own. */
	happening = "links_drain";
	links_changed(-1, EV_READ, NULL);
	advance(LIMITS_POLL_MS);
	CHECK_CALLS("links_repair");
	links_changed(-1, EV_READ, NULL);
	rules_changed(-1, EV_READ, NULL);
	for (size_t i = 0; i < LENGTH(fake_clock.timers); i++)
		ATF_CHECK(!evtimer_pending(fake_clock.timers[i].event, NULL));
	play(IMSG_ENDPOINT, &endpoint, sizeof(endpoint));
	from_parent(IMSG_NETCFG_LOCAL, &(struct imsg_owned_ranges){0});
	from_parent(IMSG_NETCFG_EXPOSE, &address);
	from_parent(IMSG_NETCFG_HIDE, &address);
	from_parent(IMSG_NETCFG_ERASE, NULL);
	ATF_CHECK_EQ(CAUSE_NO_BRIDGE, answer.cause);
	CHECK_CALLS("");
}

TEST(rules_follow_only_a_change_of_links_that_has_succeeded)
{
	start_in_force();
	from_parent(IMSG_NETCFG_HIDE, &address);
	ATF_CHECK_EQ(CAUSE_NONE, answer.cause);
	from_parent(IMSG_NETCFG_LOCAL, &(struct imsg_owned_ranges){0});
	CHECK_CALLS("links_hide; rules_apply; rules_apply");
	fail_calls("rules_apply", 0);
	from_parent(IMSG_NETCFG_HIDE, &address);
	ATF_CHECK_EQ(CAUSE_NO_NFTABLES, answer.cause);

	/* Ranges that come with a configuration wait for its end. */
	configure(&conf);
	forget_calls();
	from_parent(IMSG_NETCFG_LOCAL, &(struct imsg_owned_ranges){0});
	fail_calls("links_", 0);
	from_parent(IMSG_NETCFG_EXPOSE, &address);
	from_parent(IMSG_NETCFG_HIDE, &address);
	from_parent(IMSG_NETCFG_ERASE, NULL);
	CHECK_CALLS("links_expose; links_hide; links_erase");
}

TEST(further_changes_do_not_postpone_a_repair)
{
	start_in_force();
	changed_tables = 1;
	for (int i = 0; i < 2; i++) {
		links_changed(-1, EV_READ, NULL);
		rules_changed(-1, EV_READ, NULL);
		CHECK_CALLS("");
		advance(DEBOUNCE_MS / 2);
	}
	CHECK_HAS(calls.made, "rules_apply");
	ATF_CHECK(strstr(calls.made, "underlay") == NULL);
	CHECK_CALLED("links_repair");
	CHECK_LOGGED("another program changed table");
	advance(FINDINGS_MS - DEBOUNCE_MS);
	CHECK_CALLS(SCAN);

	happening = "links_drain";
	links_changed(-1, EV_READ, NULL);
	advance(DEBOUNCE_MS);
	CHECK_CALLS("links_repair; underlay_report_changes");
}

TEST(policies_are_checked_if_their_table_may_have_changed)
{
	start_in_force();
	rules_changed(-1, EV_READ, NULL);
	CHECK_CALLS("");
	changed_tables = 1 << 3;
	rules_changed(-1, EV_READ, NULL);
	advance(DEBOUNCE_MS);
	CHECK_CALLS("ruleset_sync_external_change");
	changed_tables = 0;
	reports_lost = true;
	rules_changed(-1, EV_READ, NULL);
	advance(DEBOUNCE_MS);
	CHECK_CALLS("ruleset_sync_external_change; rules_apply");
}

TEST(new_result_of_the_health_check_causes_a_scan)
{
	start_in_force();
	happening = "health_tick";
	advance(LIMITS_POLL_MS);
	advance(FINDINGS_MS);
	CHECK_CALLS("limits_read; links_restore_routes; " SCAN);
}

TEST(ipsec_is_watched_until_the_fast_path_is_off)
{
	start_in_force();
	ipsec_changed(ipsec_fd, EV_READ, NULL);
	happening = "xfrm_read_flush";
	CHECK_CALLS("");
	ipsec_changed(ipsec_fd, EV_READ, NULL);
	CHECK_CALLS("fastlinks_flushed");
	ATF_CHECK(fcntl(ipsec_fd, F_GETFD) != -1);
	conf.set.fast_path = CONF_FAST_NO;
	apply();
	apply();
	ATF_CHECK(fcntl(ipsec_fd, F_GETFD) == -1);
}

TEST(requests_about_pods_take_effect_immediately)
{
	struct ctl_attached failed = {"no address"}, attached = {""};
	struct ctl_pod_close closing = {POD(7)};

	start();
	play(IMSG_POD_CLOSE, &closing, sizeof(closing));
	closing.open = 1;
	play(IMSG_POD_CLOSE, &closing, sizeof(closing));
	CHECK_CALLS("block; unblock");
	/* The first list of findings waits for the configuration. */
	play(IMSG_ATTACHED, &failed, sizeof(failed));
	ATF_CHECK_EQ(0, findings_lists);
	apply();
	play(IMSG_ATTACHED, &attached, sizeof(attached));
	ATF_CHECK_EQ(2, findings_lists);
}
