/* How a parent answers the health checks of its supervisor. */
#include <sys/socket.h>

#include "regress/unit/parent/parent_fixture.h"
#include "weaved/parent/runtimes/kubernetes.h"
#include "weaved/parent/supervisor/supervisor.h"

static uint64_t now = 1000;
static int pair[2];

SPY_AS(uint64_t, proc_now, now, 0, void);
SPY_AS(enum cause, spawn_fault, CAUSE_NONE, CAUSE_PROCESS_DYING,
    const struct spawn *spawn);
SPY_AS(
    bool, kubernetes_awaits_membership, false, true, const struct conf *given);

/* Returns the answer, or 0 if there is none. */
static char
answer(void)
{
	char byte = 0;

	if (parent.base == NULL) {
		ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
		parent.base = event_base_new();
		parent.started = true;
		supervised_watch(pair[0]);
	}
	send(pair[1], &(char){SUPERVISOR_WORKS}, 1, 0);
	event_base_loop(parent.base, EVLOOP_ONCE);
	recv(pair[1], &byte, 1, MSG_DONTWAIT);
	return byte;
}

TEST(daemon_works_when_most_neighbours_are_back)
{
	ATF_CHECK_EQ(SUPERVISOR_WORKS, answer());
	parent.nprevious = 4;
	ATF_CHECK_EQ(0, answer());
	parent.had_session = true;
	ATF_CHECK_EQ(SUPERVISOR_CONNECTS, answer());
	parent.had_session = false;
	parent.nneighbours = 2;
	ATF_CHECK_EQ(SUPERVISOR_CONNECTS, answer());
	parent.nneighbours = 3;
	ATF_CHECK_EQ(SUPERVISOR_WORKS, answer());
}

TEST(daemon_with_a_fault_or_without_the_api_server_is_silent)
{
	conf.set.ipalloc_range.len = 12;
	failing = "spawn_fault";
	ATF_CHECK_EQ(0, answer());
	failing = "kubernetes_awaits_membership";
	ATF_CHECK_EQ(SUPERVISOR_WORKS, answer());
	now += 61000;
	ATF_CHECK_EQ(0, answer());
	failing = "";
	ATF_CHECK_EQ(SUPERVISOR_WORKS, answer());
}
