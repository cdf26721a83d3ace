/*
 * The control process around its clients: its pipes, what it relays, and when
 * it accepts. The test plays the clients' layer and the other processes.
 */
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <errno.h>
#include <setjmp.h>

#include "regress/unit/spy_fixture.h"
#include "weaved/control/clients.h"
#include "weaved/shared/pod_address.h"

#define OPAQUE ((void *)&now)

/* The last pipes to the parent and to a server. */
static struct pipe {
	const struct dispatch_entry *table;
	void *arg;
} to_parent, to_server;
static const struct clients_ops *ops;
static event_callback_fn on_client, on_timer;
static uint64_t now = 1000, deadline = UINT64_MAX, timeout;
static enum proc_id blamed;
static bool listens;
static size_t backlog;
static jmp_buf running;

SPY_AS(uint64_t, proc_now, now, 0, void);
SPY_AS(struct clients *, clients_new, (ops = given, OPAQUE), NULL,
    const struct clients_ops *given, void *arg);
SPY_AS(
    uint64_t, clients_tick, deadline, 0, struct clients *clients, uint64_t at);
SPY_AS(bool, clients_full, false, true, const struct clients *clients);
SPY(clients_set_process, struct clients *clients, int fd, enum clients_who who,
    uint64_t at);
SPY(clients_server_gone, struct clients *clients, enum clients_server server,
    uint64_t at);
SPY(child_send, uint32_t type, uint32_t id, const void *data, size_t len);
SPY(pipe_free, struct pipe *pipe);
SPY(pipe_send, struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len);
SPY_AS(size_t, pipe_pending, backlog, 0, const struct pipe *pipe);
SPY_AS(int, imsg_take_fd, eventfd(0, 0), -1, struct imsg *imsg);
SPY_AS(struct event *, timer_new, (on_timer = call, NULL), NULL,
    struct event_base *base, event_callback_fn call, void *arg);
SPY_AS(struct event *, watch_new, (on_client = call, OPAQUE), NULL,
    struct event_base *base, int fd, short what, event_callback_fn call,
    void *arg);
SPY_AS(
    int, event_after, (timeout = ms, 0), -1, struct event *event, uint64_t ms);
SPY_AS(int, event_add, (listens = true, 0), -1, struct event *event,
    const struct timeval *after);

FAKE(int, event_del, struct event *event)
{
	if (event == OPAQUE)
		listens = false;
	else
		timeout = 0;
	return 0;
}

FAKE(int, accept4, int fd, struct sockaddr *name, socklen_t *len, int flags)
{
	errno = EMFILE;
	return -1;
}

FAKE(void, child_init, enum proc_id proc, const struct dispatch_entry *table,
    size_t entries, void *arg)
{
	to_parent = (struct pipe){table, arg};
}

FAKE(void, child_run, void)
{
	longjmp(running, 1);
}

FAKE(void, child_protocol_error, enum proc_id proc)
{
	blamed = proc;
}

FAKE(struct pipe *, pipe_new, struct event_base *base, int fd,
    const struct dispatch_entry *table, size_t entries,
    void (*ended)(void *, enum pipe_end), void *arg)
{
	to_server = (struct pipe){table, arg};
	return spy_record("pipe_new") ? &to_server : NULL;
}

static void
start(void)
{
	log_init(log_keep, NULL);
	if (setjmp(running) == 0)
		control_main();
}

static void
give_pipe(uint32_t proc)
{
	dispatch_by(to_parent.table, to_parent.arg, IMSG_PIPE,
	    &(struct imsg_pipe){proc});
}

TEST(pipe_leads_to_a_client_or_to_a_server)
{
	start();
	give_pipe(PROC_DNS);
	ATF_CHECK(calls("clients_set_process") == 1 && calls("pipe_new") == 0);
	give_pipe(PROC_ENGINE);
	ATF_CHECK(calls("clients_set_process") == 0 && calls("pipe_new") == 1);
	ops->protocol_error(NULL, CLIENTS_DNS);
	ATF_CHECK_EQ(PROC_DNS, blamed);
	CHECK_FATAL("unexpected pipe", give_pipe(UINT32_MAX));
	failing = "pipe_new";
	CHECK_FATAL("cannot use the pipe", give_pipe(PROC_ENGINE));
}

static bool
ask_engine(uint32_t type)
{
	return ops->ask(NULL, CLIENTS_ENGINE, type, 1, NULL, 0);
}

TEST(busy_engine_gets_only_cancellations_and_the_parent_each_removal)
{
	start();
	give_pipe(PROC_ENGINE);
	ATF_CHECK(ask_engine(IMSG_SHOW) && calls("child_send") == 0);
	ATF_CHECK(ask_engine(IMSG_REMOVAL) && calls("child_send") == 1);
	backlog = IMSG_QUEUE_MAX / 2;
	ATF_CHECK(!ask_engine(IMSG_SHOW));
	ATF_CHECK(ask_engine(IMSG_ENGINE_CANCEL));
}

TEST(invalid_address_of_a_pod_ends_the_pipe_of_its_sender)
{
	start();
	give_pipe(PROC_ENGINE);
	dispatch_by(to_server.table, to_server.arg, IMSG_POD_ADDRESS,
	    &(struct pod_address){POD(1)});
	ATF_CHECK(ask_engine(IMSG_SHOW));
	dispatch_by(to_server.table, to_server.arg, IMSG_POD_ADDRESS,
	    &(struct pod_address){0});
	ATF_CHECK(blamed == PROC_ENGINE && !ask_engine(IMSG_SHOW));
}

TEST(accepting_pauses_without_a_free_slot_or_descriptor)
{
	start();
	dispatch_by(to_parent.table, to_parent.arg, IMSG_SOCKETS_CONTROL, NULL);
	ATF_CHECK(listens && timeout == 0);
	failing = "clients_full";
	on_timer(-1, 0, NULL);
	ATF_CHECK(!listens);
	failing = "";
	on_client(-1, EV_READ, NULL);
	ATF_CHECK(!listens && timeout == 1000);
	/* The earlier deadline of a client still counts. */
	deadline = now + 300;
	on_timer(-1, 0, NULL);
	ATF_CHECK(!listens && timeout == 300);
	deadline = UINT64_MAX;
	now += 1001;
	on_timer(-1, 0, NULL);
	ATF_CHECK(listens && timeout == 0);
}
