/* What each child gets when it is ready, and what its reports cause. */
#include <sys/socket.h>
#include <sys/wait.h>

#include <errno.h>

#include "regress/unit/spy_fixture.h"
#include "weaved/parent/detach.h"
#include "weaved/parent/keys/known_hosts.h"
#include "weaved/parent/keys/members.h"
#include "weaved/parent/keys/passwords.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/state/files.h"

#define BIT(proc) (1u << PROC_##proc)

static struct spawn {
	const struct spawn_ops *ops;
	bool ready;
	unsigned pipes; /* a bit for each process to which it has got one */
	unsigned errors, configured;
} children[PROC_MAX];
static struct conf conf;
static unsigned sent[IMSG_TYPE_MAX];
static size_t nsaved; /* neighbours of the previous daemon */

SPY_AS(struct pipe *, spawn_pipe, spawn->ready ? (void *)spawn : NULL, NULL,
    struct spawn *spawn);
SPY_AS(bool, spawn_was_ready, spawn->ready, false, const struct spawn *spawn);
SPY_AS(bool, spawn_running, false, false, const struct spawn *spawn);
SPY(spawn_stop, struct spawn *spawn);
SPY(spawn_kill, struct spawn *spawn);
SPY(spawn_start_or_retry, struct spawn *spawn);
SPY_AS(int, socketpair, (pair[0] = pair[1] = -1, 0), -1, int family, int type,
    int protocol, int pair[2]);
SPY_AS(pid_t, waitpid, 0, -1, pid_t pid, int *status, int options);
SPY_AS(int, detach_notify_systemd, 0, -1, void);
SPY_AS(int, descriptors_renew_tap, 0, -1, struct descriptors *fds,
    const struct conf *given, char error[CONF_ERROR_MAX]);
SPY_OK(files_load, struct spawn *child, enum state_file which);
SPY(files_setup_engine, struct spawn *engine);
SPY(parent_configure_engine, void);
SPY(parent_send_netcfg, void);
SPY(parent_handle_status, void *arg, struct imsg *imsg);
SPY(parent_keep_status_log, void);
SPY(exposed_notify_kube, void);
SPY(passwords_announce, void);
SPY(known_hosts_announce, void);
SPY(known_hosts_remove, uint64_t name, bool verified,
    void (*done)(void *, uint32_t), void *arg);
SPY_AS(int, state_remove_neighbours, 0, -1, const struct state *state);
SPY_AS(size_t, state_load_neighbours,
    (memset(list, 0, nsaved * sizeof(*list)), nsaved), 0,
    const struct state *state, const char *key, struct endpoint *list,
    size_t max);
SPY_AS(int, state_save_neighbours, 0, (errno = EIO, -1),
    const struct state *state, const char *key, const struct endpoint *list,
    size_t n);

FAKE(struct spawn *, spawn_new, struct event_base *base, enum proc_id proc,
    const struct spawn_conf *given, const struct spawn_ops *ops)
{
	children[proc].ops = ops;
	return &children[proc];
}

FAKE(void, spawn_send, struct spawn *spawn, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	sent[type]++;
	if (type == IMSG_PIPE)
		spawn->pipes |= 1u << ((const struct imsg_pipe *)data)->proc;
}

FAKE(void, spawn_protocol_error, struct spawn *spawn)
{
	spawn->errors++;
}

FAKE(void, parent_configure, enum proc_id proc)
{
	children[proc].configured++;
}

static void
setup(void)
{
	static const struct parent_options options = {.foreground = true};

	log_init(log_keep, NULL);
	parent.options = &options;
	parent.conf = &conf;
	parent.base = event_base_new();
	parent.fds.dns_tcp = -1;
	TAILQ_INIT(&parent.targets);
	parent_make_children();
}

static void
ready(enum proc_id proc)
{
	children[proc].ready = true;
	children[proc].ops->ready(&children[proc]);
}

TEST(pipe_is_made_when_both_ends_are_ready_and_may_work)
{
	setup();
	ready(PROC_NETCFG);
	ready(PROC_CONTROL);
	ATF_CHECK_EQ(0, sent[IMSG_PIPE]);
	parent_host_ready();
	ATF_CHECK_EQ(BIT(NETCFG), children[PROC_CONTROL].pipes);
	ready(PROC_ENGINE);
	ready(PROC_HEALTH);
	ATF_CHECK_EQ(BIT(CONTROL), children[PROC_ENGINE].pipes);
	ATF_CHECK_EQ(BIT(NETCFG), children[PROC_HEALTH].pipes);
	/* A restarted child gets new pipes, but none to an absent one. */
	children[PROC_CONTROL].pipes = 0;
	ready(PROC_CONTROL);
	ATF_CHECK_EQ(BIT(NETCFG) | BIT(ENGINE), children[PROC_CONTROL].pipes);
	children[PROC_NETCFG].ready = false;
	children[PROC_HEALTH].pipes = 0;
	ready(PROC_HEALTH);
	ATF_CHECK_EQ(0, children[PROC_HEALTH].pipes);
	/* Engine and netcfg are configured later, when they may act. */
	for (int i = PROC_ENGINE; i < PROC_MAX; i++)
		ATF_CHECK_EQ(i == PROC_CONTROL || i == PROC_HEALTH ? 2 : 0,
		    children[i].configured);
}

/* Returns true if the log has these words after a start. */
static bool
start_logs(const char *words)
{
	parent.started = parent.engine_started = false;
	parent.host_ready = true;
	ready(PROC_NETCFG);
	ready(PROC_CONTROL);
	ready(PROC_RESOLVER);
	ready(PROC_ENGINE);
	ATF_CHECK(parent.started);
	return logged(words);
}

TEST(new_engine_gets_the_open_descriptors_and_the_previous_neighbours)
{
	setup();
	memset(parent.fds.lanes, -1, sizeof(parent.fds.lanes));
	parent.fds.nlanes = 1;
	parent.fds.lanes[0][LANE_DF] = STDERR_FILENO;
	nsaved = 2;
	ATF_CHECK(!start_logs("cannot notify systemd"));
	ATF_CHECK_EQ(1, sent[IMSG_SOCKETS_LANE]);
	ATF_CHECK_EQ(2, sent[IMSG_REDIAL]);
	/* The count of the previous daemon outlives a restart of the engine. */
	nsaved = 0;
	failing = "detach_notify_systemd";
	ATF_CHECK(start_logs("cannot notify systemd"));
	ATF_CHECK_EQ(2, parent.nprevious);
}

TEST(kube_gets_its_files)
{
	setup();
	ready(PROC_KUBE);
	ATF_CHECK(calls("files_load") == 2 && !logged("cannot read"));
	strlcpy(conf.set.host_ranges, "kubernetes", CTL_TEXT_MAX);
	failing = "files_load";
	ready(PROC_KUBE);
	ATF_CHECK(calls("files_load") == 3 && logged("DNS answers"));
	ready(PROC_KUBE);
	ATF_CHECK(logged("record of flows"));
}

TEST(health_runs_as_the_settings_say)
{
	setup();
	parent_apply_health();
	ATF_CHECK_EQ(1, calls("spawn_kill"));
	conf.set.health_check = true;
	conf.set.ipalloc_range.len = 12;
	parent_apply_health();
	ATF_CHECK(
	    calls("spawn_kill") == 0 && calls("spawn_start_or_retry") == 1);
}

static void
report(enum proc_id from, uint32_t type, void *data)
{
	dispatch_by(children[from].ops->table, &children[from], type, data);
}

TEST(child_can_blame_only_one_with_which_it_has_a_pipe)
{
	static const enum proc_id cases[][3] = {
	    /* reporter, blamed, restarted */
	    {PROC_ENGINE, PROC_CONTROL, PROC_CONTROL},
	    {PROC_CONTROL, PROC_ENGINE, PROC_ENGINE},
	    {PROC_ENGINE, PROC_NETCFG, PROC_ENGINE},
	    {PROC_NETCFG, PROC_ENGINE, PROC_NETCFG},
	    {PROC_CONTROL, PROC_RESOLVER, PROC_CONTROL}};

	setup();
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		children[cases[i][2]].errors = 0;
		report(cases[i][0], IMSG_PROTOCOL_ERROR,
		    &(struct imsg_pipe){cases[i][1]});
		ATF_CHECK_EQ_MSG(
		    1, children[cases[i][2]].errors, "case %zu", i);
	}
}

TEST(engine_can_remove_only_as_many_keys_as_nodes_were_deleted)
{
	setup();
	parent.nodes_gone = 1;
	for (uint64_t peer = 1; peer <= 2; peer++)
		report(PROC_ENGINE, IMSG_IPAM_REMOVED, &peer);
	ATF_CHECK_EQ(1, calls("known_hosts_remove"));
}

static unsigned
saves_at_stop(void)
{
	parent.stopping = false;
	parent_stop();
	return calls("state_save_neighbours");
}

TEST(neighbours_are_saved_unless_the_operator_has_removed_one)
{
	setup();
	ATF_CHECK_EQ(0, saves_at_stop());
	parent.nneighbours = 1;
	ATF_CHECK(saves_at_stop() == 1 && !logged("cannot save"));
	failing = "state_save_neighbours";
	ATF_CHECK(saves_at_stop() == 1 && logged("cannot save"));
	parent.discard_neighbours = true;
	ATF_CHECK_EQ(0, saves_at_stop());
}
