/*
 * A child process that has died, or that an attacker controls, must neither
 * keep the parent busy nor fill its log.
 */
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/lib/test.h"
#include "weaved/parent/kubernetes.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/resources/files.h"
#include "weaved/privsep/child.h"

#define FLOOD 1000

static void count(void *, enum log_level, const char *);
static void gone(struct spawn *);
static struct spawn *child(void);
static void reap(struct spawn *);

static struct event_base *base;
static unsigned lines, enough, syncs;
static time_t ahead; /* offset added to the real clock, s */
static bool stopped; /* the clock advances only when "ahead" grows */

int
clock_gettime(clockid_t clock, struct timespec *ts)
{
	int result = (int)syscall(SYS_clock_gettime, clock, ts);

	if (stopped)
		*ts = (struct timespec){.tv_sec = 1000000};
	ts->tv_sec += ahead;
	return result;
}

/* Simulates a slow disk: every other call takes a second. */
int
fsync(int fd)
{
	ahead += ++syncs % 2;
	return 0;
}

static void
count(void *arg, enum log_level level, const char *line)
{
	if (++lines == enough)
		event_base_loopbreak(base);
}

static void
gone(struct spawn *spawn)
{
}

static struct spawn *
child(void)
{
	static const struct spawn_conf conf;
	static const struct spawn_ops ops = {.gone = gone};
	static struct spawn *spawn;

	log_init(count, NULL);
	ATF_REQUIRE((base = event_base_new()) != NULL);
	spawn = spawn_new(base, PROC_CONTROL, &conf, &ops);
	ATF_REQUIRE(spawn != NULL);
	return spawn;
}

static void
reap(struct spawn *spawn)
{
	int status;
	pid_t pid = wait(&status);

	ATF_REQUIRE(pid > 0);
	ATF_REQUIRE(spawn_reap(spawn, pid, status));
}

/*
 * If a child cannot be started, for example because no descriptor is free, the
 * start is tried again after a pause.
 */
TEST(failed_start_is_retried)
{
	struct rlimit limit, none;
	struct spawn *spawn = child();
	uint64_t begun = proc_now();

	ATF_REQUIRE(getrlimit(RLIMIT_NOFILE, &limit) == 0);
	none = limit;
	none.rlim_cur = 0;
	ATF_REQUIRE(setrlimit(RLIMIT_NOFILE, &none) == 0);
	ATF_REQUIRE(spawn_reap(spawn, 0, 0));
	lines = 0;
	enough = 3;
	event_base_dispatch(base);
	ATF_REQUIRE(setrlimit(RLIMIT_NOFILE, &limit) == 0);
	ATF_CHECK_EQ(enough, lines);
	/* attempts: at once, after 100 ms, and after another 200 ms */
	ATF_CHECK(proc_now() - begun >= 250);
}

/*
 * If one child reports another child's misbehaviour again and again, only the
 * first report is logged.
 */
TEST(protocol_error_counts_once)
{
	struct spawn *spawn = child();

	ATF_REQUIRE(spawn_start(spawn) == 0);
	for (int i = 0; i < FLOOD; i++)
		spawn_protocol_error(spawn);
	ATF_CHECK_EQ(1, lines);
	reap(spawn);
	lines = 0;
	for (int i = 0; i < FLOOD; i++)
		spawn_protocol_error(spawn);
	ATF_CHECK_EQ(0, lines);
}

/*
 * The log lines of a child are limited, because an attacker who controls it
 * could fill the disk.
 */
TEST(log_lines_of_child_are_limited)
{
	uint8_t data[sizeof(uint32_t) + 1] = {LOGLEVEL_ERROR, 0, 0, 0, 'x'};
	struct imsg imsg = {.data = data, .len = sizeof(data)};
	struct spawn *spawn = child();

	/*
	 * Stop the clock. Otherwise a slow machine would take longer for this
	 * test, and more lines would be allowed in that time.
	 */
	stopped = true;
	/* In a large mesh, a child may log this many lines at its start. */
	for (int i = 0; i < FLOOD; i++)
		spawn_handle_log(spawn, &imsg);
	ATF_CHECK_EQ(FLOOD, lines);
	for (int s = 0; s < 3600; s++, ahead++)
		for (int i = 0; i < FLOOD; i++)
			spawn_handle_log(spawn, &imsg);
	ATF_CHECK_MSG(lines < 25000, "%u", lines);
	/* After a pause, the child may log as much as before. */
	ahead += 600;
	lines = 0;
	for (int i = 0; i < FLOOD; i++)
		spawn_handle_log(spawn, &imsg);
	/* One more line says how many lines were dropped. */
	ATF_CHECK_EQ(FLOOD + 1, lines);
}

static struct spawn *
engine(void)
{
	static char directory[] = "state";
	static struct conf conf = {.state_directory = directory};
	char error[CONF_ERROR_MAX];
	struct spawn *spawn = child();

	parent.conf = &conf;
	parent.base = base;
	/* The parent ends the engine of a removed peer; this one never runs. */
	parent.procs[PROC_ENGINE] = parent.procs[PROC_KUBE] =
	    parent.procs[PROC_NETCFG] = child();
	parent.state = state_open(directory, error);
	ATF_REQUIRE(parent.state != NULL);
	ATF_REQUIRE(state_save_file(parent.state, STATE_FILE_IPAM,
			(const uint8_t *)"x", 1) == 0);
	ATF_REQUIRE(spawn_start(spawn) == 0);
	files_load(spawn, STATE_FILE_IPAM);
	syncs = 0;
	return spawn;
}

/*
 * If the engine reports again and again that the saved IPAM state is damaged,
 * only two lines are logged.
 */
TEST(repeated_damage_is_logged_twice)
{
	struct spawn *spawn = engine();
	struct imsg imsg = {0};

	for (int i = 0; i < FLOOD; i++)
		files_handle_damaged(spawn, &imsg);
	/*
	 * The first line says that the saved state is damaged. An engine may
	 * report this only once. So its second report is invalid, and the
	 * second line says that the engine sent an invalid message.
	 */
	ATF_CHECK_EQ(2, lines);
	reap(spawn);
}

/* A child can save only the files that the parent has sent to it. */
TEST(child_saves_only_its_files)
{
	struct spawn *spawn = engine();
	struct imsg imsg = {.hdr.id = STATE_FILE_NAMES};

	files_handle(spawn, &imsg);
	imsg.hdr.id = STATE_FILES;
	files_handle(spawn, &imsg);
	event_base_loop(base, EVLOOP_NONBLOCK);
	ATF_CHECK_EQ(0, syncs);
	ATF_CHECK_EQ(1, lines);
	reap(spawn);
}

/*
 * When the kube process reports that this peer was removed from the cluster's
 * list of peers, the parent discards IPAM's saved state. If the kube process
 * repeats the report, the parent keeps the state that the engine has saved
 * since then.
 */
TEST(repeated_removal_keeps_new_state)
{
	struct imsg_kube_member message = {.missing = 1, .list = "abc"};
	struct spawn *spawn = engine();
	struct imsg imsg = {.hdr.id = STATE_FILE_IPAM};

	parent.conf->set.ipalloc_range.len = 12;
	state_keep_list_uid(parent.state, "abc");
	kubernetes_handle_member(&message);
	ATF_CHECK(access("state/ipam.damaged", F_OK) == 0);
	files_setup_engine(spawn);
	kubernetes_handle_member(&message);
	ATF_REQUIRE(access("state/ipam", F_OK) == -1);
	files_handle(spawn, &imsg);
	event_base_loop(base, EVLOOP_NONBLOCK);
	ATF_CHECK(access("state/ipam", F_OK) == 0);
	spawn_kill(spawn);
	reap(spawn);
}

/*
 * If the cluster's list of peers was deleted and created again, and this peer
 * is in the new list, the daemon saves the UID of the new list.
 */
TEST(new_list_uid_is_saved)
{
	struct imsg_kube_member message = {.nodes = 3, .list = "abc"};
	struct spawn *spawn = engine();
	char list[KUBE_LIST_UID_MAX + 1];

	kubernetes_handle_member(&message);
	strlcpy(message.list, "def", sizeof(message.list));
	kubernetes_handle_member(&message);
	state_load_list_uid(parent.state, list, sizeof(list));
	ATF_CHECK_STREQ("def", list);
	spawn_kill(spawn);
	reap(spawn);
}

/*
 * The kube process reports again and again that this peer was removed from the
 * cluster's list of peers. Each time, the parent tries to discard IPAM's saved
 * state. That must not fill the log, whether the parent succeeds or not.
 */
TEST(repeated_removal_is_bounded)
{
	struct imsg_kube_member message = {.missing = 1, .list = "abc"};
	struct spawn *spawn = engine();

	parent.conf->set.ipalloc_range.len = 12;
	state_keep_list_uid(parent.state, "abc");
	for (int i = 0; i < FLOOD; i++)
		kubernetes_handle_member(&message);
	ATF_CHECK_EQ(1, lines);
	ATF_REQUIRE_EQ(0, mkdir("state/ipam", 0700));
	ATF_REQUIRE_EQ(0, unlink("state/ipam.damaged"));
	ATF_REQUIRE_EQ(0, mkdir("state/ipam.damaged", 0700));
	ATF_REQUIRE_EQ(0, mkdir("state/ipam.damaged/full", 0700));
	lines = 0;
	for (int i = 0; i < FLOOD; i++)
		kubernetes_handle_member(&message);
	ATF_CHECK(lines > 0 && lines < 10); /* at most one warning a second */
	spawn_kill(spawn);
	reap(spawn);
}

/* Starts the child, and kills it after this many seconds. */
static void
live(struct spawn *spawn, time_t seconds, void (*end)(struct spawn *))
{
	ATF_REQUIRE(spawn_start(spawn) == 0);
	ahead += seconds;
	end(spawn);
	reap(spawn);
}

/* Only early deaths in a row count, and only until a child lives longer. */
TEST(only_early_deaths_in_a_row_are_a_fault)
{
	struct spawn *spawn = child();

	for (int i = 0; i < 8; i++) {
		live(spawn, i < 4 ? 0 : 200, i < 4 ? spawn_renew : spawn_kill);
		ATF_CHECK_EQ(CAUSE_NONE, spawn_fault(spawn));
	}
	live(spawn, 30, spawn_kill);
	live(spawn, 30, spawn_kill);
	ATF_REQUIRE(spawn_start(spawn) == 0);
	ahead += 40;
	ATF_CHECK_EQ(CAUSE_PROCESS_DYING, spawn_fault(spawn));
	ahead += 100;
	ATF_CHECK_EQ(CAUSE_NONE, spawn_fault(spawn));
	spawn_kill(spawn);
	reap(spawn);
}
