/* A child's requests to the control process, whose part the test plays. */
#include "regress/unit/process_fixture.h"
#include "weaved/privsep/ctlpipe.h"

static const struct dispatch_entry *entry; /* all have the same handler */
static uint32_t last_id;
static bool is_broken, is_answered;

FAKE(struct pipe *, pipe_new, struct event_base *base, int fd,
    const struct dispatch_entry *table, size_t entries,
    void (*ended)(void *, enum pipe_end), void *arg)
{
	entry = table;
	return (void *)&entry;
}

FAKE(void, pipe_free, struct pipe *pipe)
{
}

FAKE(void, pipe_send, struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	last_id = id;
}

static void
on_ready(void)
{
}

static void
on_gone(enum pipe_end end)
{
	is_broken = end == PIPE_BROKEN;
}

static void
on_done(const char *error)
{
	is_answered = true;
}

static void
hello(void)
{
	DELIVER(entry->handler, CTL_HELLO, 0,
	    &(struct ctl_hello){.version = CTL_VERSION});
}

static void
start(void)
{
	static const struct ctlpipe_ops ops = {
	    "test", on_ready, on_gone, .done = on_done};

	if (entry == NULL)
		ctlpipe_init(&ops);
	is_broken = is_answered = false;
	ctlpipe_connect(9);
	ATF_CHECK(!ctlpipe_idle());
	hello();
	ATF_CHECK(ctlpipe_idle());
}

static void
answer(uint32_t id)
{
	DELIVER(entry->handler, CTL_END, id, &(struct ctl_end){.status = 0});
}

TEST(only_the_answer_to_the_waiting_request_is_valid)
{
	start();
	ctlpipe_query(CTL_SHOW, NULL, 0);
	ATF_CHECK(!ctlpipe_idle());
	answer(last_id);
	ATF_CHECK(is_answered && ctlpipe_idle());
	answer(0);
	ATF_CHECK(is_broken);
	start();
	ctlpipe_query(CTL_SHOW, NULL, 0);
	answer(last_id + 1);
	ATF_CHECK(is_broken && !is_answered);
	start();
	hello();
	ATF_CHECK(is_broken);
}
