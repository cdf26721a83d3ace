/*
 * Which work the kube process starts, and when. The API server, the control
 * process and the modules that talk to them are fakes.
 */
#include <setjmp.h>

#include "regress/lib/fakes/call_log.h"
#include "regress/unit/clock_fixture.h"
#include "weaved/kube/membership.h"
#include "weaved/privsep/ctlpipe.h"

#define NODE 0xc0000201

static jmp_buf started;
static const struct dispatch_entry *table;
static size_t entries;
static void (*configure)(const struct imsg_conf *);
static const struct ctlpipe_ops *control;
static const struct membership_ops *membership;
static bool asking, map_busy, choice;
static uint64_t ports_due = UINT64_MAX;

/* clang-format off */
IGNORED(config_map_init) IGNORED(encryption_scope_init)
IGNORED(encryption_scope_send) IGNORED(local_pods_begin)
IGNORED(membership_takeover_done) IGNORED(node_health_update)
IGNORED(own_node_changed) IGNORED(own_node_start) IGNORED(policies_init)
IGNORED(tcp_probe_round) IGNORED(watch_loops_init) IGNORED(sync_targets_choose)

RECORDED(encryption_scope_nodes_changed) RECORDED(policies_connect_learner)
RECORDED(uninstall_watch)

RETURNS(void *, api_new, &started) RETURNS(void *, watch_loop_new, &started)
RETURNS(void *, node_health_start, &started) RETURNS(bool, api_ready, true)
RETURNS(bool, api_is_unresolved, false) RETURNS(bool, watcher_synced, true)
RETURNS(bool, watcher_complete, true) RETURNS(bool, nodes_listed, true)
RETURNS(bool, ctlpipe_idle, !asking) RETURNS(bool, config_map_is_busy, map_busy)
RETURNS(bool, nodes_have_choice, choice)
RETURNS(uint64_t, own_node_due, UINT64_MAX)
RETURNS(uint64_t, local_pods_due, ports_due)
RETURNS(uint64_t, membership_tick, (call("tick"), UINT64_MAX))
    /* clang-format on */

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
	longjmp(started, 1);
}

FAKE(void, child_send, uint32_t type, uint32_t id, const void *data, size_t len)
{
	if (type == IMSG_KUBE_MEMBER)
		call("member");
}

FAKE(void, api_set_server, void *api, const char *host, uint16_t port)
{
	call("server %s %u", host, port);
}

FAKE(void *, membership_new, struct nodes *nodes, uint64_t peer,
    const char *node, const struct membership_ops *ops, void *arg)
{
	membership = ops;
	return &membership;
}

FAKE(size_t, nodes_addrs, const struct nodes *nodes, struct ipaddr *addrs,
    size_t max)
{
	addrs[0] = ipaddr_from_ipv4(NODE);
	addrs[1] = ipaddr_from_ipv4(NODE + 1);
	return 2;
}

FAKE(bool, nodes_update_rolled_back, struct nodes *nodes, const char *name,
    const char *version)
{
	call("%s runs %s", name, version);
	return strcmp(version, "0.6") == 0;
}

FAKE(void, ctlpipe_init, const struct ctlpipe_ops *ops)
{
	control = ops;
}

FAKE(void, ctlpipe_query, uint32_t type, const void *data, size_t len)
{
	const struct ctl_target *target = data;

	asking = true;
	if (type == CTL_SHOW || type == CTL_GUARD)
		call("%s", type == CTL_SHOW ? "show" : "ports");
	else if (type == CTL_RMPEER)
		call("take over");
	else
		call("%c%s", type == CTL_CONNECT ? '+' : '-', target->address);
}

static void
begin(const char *server)
{
	struct imsg_conf conf = {.set = settings};

	strlcpy(
	    conf.set.kubernetes_api, server, sizeof(conf.set.kubernetes_api));
	if (setjmp(started) == 0)
		kube_main();
	configure(&conf);
}

static void
done(const char *error)
{
	asking = false;
	control->done(error);
}

static void
give_target(uint32_t type, const char *address)
{
	struct ctl_target target;

	strlcpy(target.address, address, sizeof(target.address));
	control->row(type, &target, sizeof(target));
}

/* The daemon has both nodes as targets. */
static void
begin_in_sync(void)
{
	map_busy = true;
	begin("api:443");
	give_target(CTL_TARGET, "192.0.2.1");
	give_target(CTL_TARGET, "192.0.2.2");
	done(NULL);
	CHECK_CALLS("server api 443; show");
}

TEST(membership_runs_while_its_request_is_not_pending)
{
	begin("[2001:db8::1]:6443");
	CHECK_CALLS("server 2001:db8::1 6443; tick; show");
	map_busy = true;
	control->ready();
	CHECK_CALLS("");
}

TEST(host_ranges_replace_membership_and_are_reported_once)
{
	settings.host_ranges[0] = '/';
	settings.scope = SCOPE_POD_TO_NODE;
	begin("api:443");
	control->ready();
	CHECK_CALLS("server api 443; uninstall_watch; member; show");
	for (size_t i = 0; i < entries; i++)
		if (table[i].type == IMSG_PIPE)
			table[i].handler(NULL,
			    &(struct imsg){
				.data =
				    &(struct imsg_pipe){.proc = PROC_LEARNER},
				.fd = -1});
	CHECK_CALLS("policies_connect_learner");
}

TEST(failed_listing_is_repeated_and_targets_of_the_operator_stay)
{
	map_busy = true;
	begin("api:443");
	done("not yet");
	forget_calls();
	advance(1000);
	give_target(CTL_TARGET, "192.0.2.1");
	give_target(CTL_TARGET, "192.0.2.9");
	give_target(CTL_TARGET, "2001:DB8::1");
	give_target(CTL_TARGET, "host");
	give_target(CTL_STATUS, "192.0.2.8");
	done(NULL);
	/* This row does not belong to the listing. */
	give_target(CTL_TARGET, "192.0.2.7");
	done(NULL);
	done(NULL);
	CHECK_CALLS("show; -192.0.2.9; +192.0.2.2");
	CHECK_LOGGED("");
}

TEST(first_refusal_is_logged_and_all_are_repeated_later)
{
	map_busy = true;
	begin("api:443");
	done(NULL);
	done("full");
	CHECK_LOGGED("cannot connect to the node at 192.0.2.1: full");
	done("full");
	advance(29999);
	CHECK_LOGGED("");
	CHECK_CALLS("server api 443; show; +192.0.2.1; +192.0.2.2");
	advance(1);
	done(NULL);
	done(NULL);
	done(NULL);
	CHECK_CALLS("show; +192.0.2.1; +192.0.2.2");
	ATF_CHECK_MSG(calls.logged[0] != '\0', "the end is logged, too");
}

TEST(takeover_and_listing_of_ports_start_when_due)
{
	ports_due = fake_clock.now + 500;
	begin_in_sync();
	advance(500);
	CHECK_CALLS("ports");
	ports_due = UINT64_MAX;
	membership->take(NULL, 7);
	done("failed");
	done(NULL);
	CHECK_CALLS("take over");
}

TEST(version_of_a_connected_node_can_change_the_scope)
{
	static const struct ctl_connection connection = {.nickname = "n"};

	begin_in_sync();
	choice = true;
	advance(60000);
	control->row(CTL_CONNECTION, &connection, sizeof(connection));
	control->row(CTL_SOFTWARE, &(struct ctl_software){.version = "0.7"}, 0);
	control->row(CTL_STATUS, &(struct ctl_software){.version = "0.6"}, 0);
	CHECK_CALLS("show; n runs 0.7");
	control->row(CTL_SOFTWARE, &(struct ctl_software){.version = "0.6"}, 0);
	CHECK_CALLS("n runs 0.6; encryption_scope_nodes_changed");
}
