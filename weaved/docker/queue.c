#include <string.h>

#include "common/log.h"
#include "weaved/child.h"
#include "weaved/ctlpipe.h"
#include "weaved/docker/queue.h"

#define EXPIRE_MS 1000 /* interval for looking at the deadlines */

static void send_next(void);
static void expire(evutil_socket_t, short, void *);
static void take_row(uint32_t, const void *, size_t);
static void finish(const char *);
static void control_gone(enum pipe_end);

static struct {
	TAILQ_HEAD(, request) waiting;
	struct request *sent;
	struct event *timer;
} queue;

void
queue_init(void)
{
	static const struct ctlpipe_ops ops = {
	    "weaved docker", send_next, control_gone, take_row, finish};

	TAILQ_INIT(&queue.waiting);
	queue.timer = timer_new(child_base(), expire, NULL);
	ctlpipe_init(&ops);
}

static void
send_next(void)
{
	struct request *request = TAILQ_FIRST(&queue.waiting);
	uint64_t now = proc_now();

	if (request == NULL)
		return;
	if (!evtimer_pending(queue.timer, NULL))
		event_after(queue.timer, EXPIRE_MS);
	if (!ctlpipe_idle())
		return;
	TAILQ_REMOVE(&queue.waiting, request, entry);
	queue.sent = request;
	if (request->type == CTL_IP_ALLOCATE || request->type == CTL_IP_CLAIM ||
	    request->type == CTL_IP_RELEASE)
		request->data.ip.wait = request->deadline > now
		    ? (uint32_t)(request->deadline - now)
		    : 1;
	ctlpipe_ask(request->type, &request->data, request->len);
}

static void
expire(evutil_socket_t fd, short what, void *arg)
{
	struct request *request = TAILQ_FIRST(&queue.waiting);

	while (request != NULL) {
		if (request->deadline > proc_now()) {
			request = TAILQ_NEXT(request, entry);
			continue;
		}
		TAILQ_REMOVE(&queue.waiting, request, entry);
		request->done(
		    request, "weaved is busy or starting; see weavectl status");
		request = TAILQ_FIRST(&queue.waiting);
	}
	send_next();
}

static void
take_row(uint32_t type, const void *row, size_t len)
{
	struct request *request = queue.sent;
	const struct ctl_ip_answer *answer = row;
	const struct ctl_address *address = row;

	if (type == CTL_IPAM)
		memcpy(&request->ipam, row, sizeof(request->ipam));
	else if (type == CTL_IP_ANSWER)
		request->address.addr = answer->addr;
	else if (type == CTL_ADDRESS &&
	    address->addr == request->address.addr &&
	    docker_is_owner(address->id))
		request->address = *address;
}

static void
finish(const char *error)
{
	struct request *request = queue.sent;

	queue.sent = NULL;
	if (request != NULL)
		request->done(request, error);
	send_next();
}

static void
control_gone(enum pipe_end end)
{
	if (end == PIPE_BROKEN)
		child_distrust(PROC_CONTROL);
	finish("weaved's control process was restarted; try again");
}

void
queue_send(struct request *request, uint32_t type, size_t len,
    void (*done)(struct request *, const char *))
{
	request->type = type;
	request->len = len;
	request->done = done;
	TAILQ_INSERT_TAIL(&queue.waiting, request, entry);
	send_next();
}

void
queue_look_up(struct request *request, uint32_t addr,
    void (*done)(struct request *, const char *))
{
	request->address = (struct ctl_address){.addr = addr};
	request->data.show = (struct ctl_show){
	    .parts = CTL_SHOW_IPAM | (addr != 0 ? CTL_SHOW_ADDRESSES : 0)};
	queue_send(request, CTL_SHOW, sizeof(struct ctl_show), done);
}
