/*
 * When a child is started again, and when it counts as silent. No process is
 * started or signalled.
 */
#include <sys/wait.h>

#include <signal.h>

#include "regress/unit/process_fixture.h"
#include "weaved/parent/resources/spawn.h"

#define PID 5000000 /* above the kernel's limit */
#define NEVER UINT64_MAX

static struct event_base *base;
static struct spawn *spawn;
static struct event *timer, *ping; /* of the restart, and of the pings */
static uint64_t now = 1000, delay;
static bool stops_daemon, reported_gone;

FAKE(uint64_t, proc_now, void)
{
	return now;
}

FAKE(pid_t, fork, void)
{
	return PID;
}

FAKE(int, kill, pid_t pid, int number)
{
	return refuses("kill") ? -1 : 0;
}

FAKE(int, waitid, idtype_t type, id_t id, siginfo_t *info, int options)
{
	if (refuses("waitid"))
		return -1;
	return 0;
}

FAKE(struct pipe *, pipe_new, struct event_base *given, int fd,
    const struct dispatch_entry *table, size_t entries,
    void (*ended)(void *, enum pipe_end), void *arg)
{
	close(fd);
	return NULL;
}

FAKE(int, event_after, struct event *event, uint64_t ms)
{
	if (event_get_events(event) & EV_PERSIST) {
		ping = event;
	} else {
		timer = event;
		delay = ms;
	}
	return 0;
}

static void
gone(struct spawn *child)
{
	reported_gone = true;
	if (stops_daemon)
		spawn_stop(child);
}

static void
setup(void)
{
	static const struct spawn_ops ops = {.gone = gone};

	log_init(log_keep, NULL);
	base = event_base_new();
	spawn = spawn_new(base, PROC_RESOLVER, &(struct spawn_conf){0}, &ops);
	ATF_REQUIRE_EQ(0, spawn_start(spawn));
}

static void
fire(struct event *event)
{
	event_get_callback(event)(-1, EV_TIMEOUT, spawn);
}

/* Lets the child exit after this time. Returns the delay of its restart. */
static uint64_t
exit_after(uint64_t ms)
{
	now += ms;
	delay = NEVER;
	ATF_REQUIRE(spawn_reap(spawn, PID, 0));
	if (delay != NEVER)
		fire(timer);
	return delay;
}

TEST(delay_doubles_until_a_child_has_run_for_a_while)
{
	setup();
	ATF_CHECK_EQ(0, exit_after(1));
	ATF_CHECK_EQ(100, exit_after(1));
	ATF_CHECK_EQ(200, exit_after(9999));
	ATF_CHECK_EQ(0, exit_after(10000));
	stops_daemon = true;
	ATF_CHECK_EQ(NEVER, exit_after(1));
}

TEST(exit_of_a_stopped_child_is_no_error)
{
	setup();
	spawn_stop(spawn);
	ATF_CHECK(exit_after(1) == NEVER && !reported_gone);
	spawn_start(spawn);
	/* It is wanted again before it has exited. */
	spawn_stop(spawn);
	spawn_start(spawn);
	ATF_CHECK_EQ(0, exit_after(1));
	ATF_CHECK(!logged("exited"));
}

TEST(resolver_gets_more_time_only_if_it_is_known_to_run)
{
	setup();
	for (int i = 0; i < 10; i++)
		fire(ping);
	ATF_CHECK_EQ(CAUSE_NONE, spawn_fault(spawn));
	refused_call = "waitid";
	fire(ping);
	ATF_CHECK_EQ(CAUSE_PROCESS_SILENT, spawn_fault(spawn));
}

TEST(denied_signal_is_logged)
{
	setup();
	spawn_kill(spawn);
	ATF_CHECK(!logged("cannot kill"));
	refused_call = "kill";
	spawn_kill(spawn);
	ATF_CHECK(logged("cannot kill the resolver process"));
}
