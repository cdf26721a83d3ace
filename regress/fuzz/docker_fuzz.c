/*
 * What Docker sends to the docker process. An input that begins with "/" is a
 * call to the driver on each line: the path, a space, and the body. Any other
 * input has Docker's events, a list and a description, divided by "|". That
 * list is then also the answer to the questions of two calls.
 *
 * Each call gets one answer, which is JSON. The process makes no request that
 * would make the control process or the parent distrust it.
 */
#include <sys/socket.h>

#include <event2/buffer.h>
#include <event2/http.h>
#include <event2/http_struct.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/control/permissions.h"
#include "weaved/docker/dockerd.h"
#include "weaved/docker/driver.h"
#include "weaved/docker/holders.h"
#include "weaved/docker/orphans.h"
#include "weaved/docker/queue.h"
#include "weaved/docker/watcher.h"
#include "weaved/privsep/ctlpipe.h"

#define INPUT_MAX 65536 /* fits into a socket's buffer */
#define TURNS (INPUT_MAX / 4096 + 4) /* of the event loop, to read an input */
#define ASKED_MAX 32
#define ANSWERS_MAX \
	64 /* for one input; failed questions are repeated for ever */
#define RANGE 0x0a200000
#define OWNER DOCKER_OWNER_PREFIX "1"

static struct {
	struct event_base *base;
	const struct dispatch_entry *from_control;
	uint32_t request; /* the type of the one that waits, or 0 */
	uint32_t id; /* of that request */
	uint32_t asked[ASKED_MAX]; /* the kinds of unanswered questions */
	size_t nasked;
	int events; /* Docker's end of their socket */
	bool stopped; /* a question would make systemd start Docker again */
	bool calling;
	unsigned replies;
} fake;

struct event_base *
__wrap_child_base(void)
{
	return fake.base;
}

uint64_t
__wrap_proc_now(void)
{
	return 1;
}

/* No pause takes time, but a search for the asker waits for its answers. */
int
__wrap_event_after(struct event *event, uint64_t ms)
{
	return event_add(
	    event, &(struct timeval){.tv_sec = fake.calling ? 60 : 0});
}

void
__wrap_child_send(uint32_t type, uint32_t id, const void *data, size_t len)
{
	const struct imsg_docker_ask *ask = data;

	if (type != IMSG_DOCKER_ASK)
		return;
	if (fake.stopped || fake.nasked == ASKED_MAX ||
	    (ask->question == DOCKER_INSPECT &&
		!docker_is_id(ask->container, DOCKER_ID_DIGITS)))
		abort();
	fake.asked[fake.nasked++] = ask->question;
}

const struct settings *
__wrap_child_settings(void)
{
	static const struct settings settings = {.dns.port = 53};

	return &settings;
}

void
__wrap_child_protocol_error(enum proc_id proc)
{
	abort();
}

struct pipe *
__wrap_pipe_new(struct event_base *base, int fd,
    const struct dispatch_entry *table, size_t entries,
    void (*ended)(void *, enum pipe_end), void *arg)
{
	fake.from_control = table;
	return (struct pipe *)&fake;
}

void
__wrap_pipe_send(struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	if (type == CTL_HELLO)
		return;
	if (fake.request != 0 || !ctl_valid(type, data, len) ||
	    (request_find(type, CLIENTS_DOCKER)->who & CLIENTS_DOCKER) == 0 ||
	    (type == CTL_ENDPOINT && !docker_endpoint_ok(data)))
		abort();
	fake.request = type;
	fake.id = id;
}

/* Sends a message of the control process. */
static void
reply(uint32_t type, void *data, size_t len)
{
	const struct dispatch_entry *entry = fake.from_control;

	while (entry->type != type)
		entry++;
	entry->handler(
	    NULL, &(struct imsg){{type, .id = fake.id}, data, len, -1});
}

/* Docker's containers have the odd addresses of the default subnet. */
static void
show_addresses(void)
{
	struct ctl_ipam ipam = {.range_addr = RANGE,
	    .range_len = 12,
	    .subnet_addr = RANGE,
	    .subnet_len = 24};
	struct ctl_address row = {OWNER};

	reply(CTL_IPAM, &ipam, sizeof(ipam));
	for (row.addr = RANGE + 1; row.addr < RANGE + 256; row.addr += 2)
		reply(CTL_ADDRESS, &row, sizeof(row));
}

void
evhttp_send_reply(struct evhttp_request *http, int code, const char *reason,
    struct evbuffer *unused)
{
	struct evbuffer *output = http->output_buffer;
	json_t *root = json_loadb((char *)evbuffer_pullup(output, -1),
	    evbuffer_get_length(output), 0, NULL);

	if (!json_is_object(root))
		abort();
	json_decref(root);
	fake.replies++;
}

/* Grants all requests. Returns false if there was none. */
static bool
grant(void)
{
	const bool any = fake.request != 0;

	while (fake.request != 0) {
		if (fake.request == CTL_SHOW)
			show_addresses();
		fake.request = 0;
		reply(CTL_END, &(struct ctl_end){0}, sizeof(struct ctl_end));
	}
	return any;
}

/* Gives the text as the answer to the oldest question. */
static void
answer(const char *text)
{
	const uint32_t kind = fake.asked[0];
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == -1 ||
	    (text != NULL && write(pair[0], text, strlen(text)) == -1))
		abort();
	memmove(fake.asked, fake.asked + 1, --fake.nasked * sizeof(kind));
	dockerd_handle_answer(NULL, &(struct imsg){.fd = pair[1]});
	if (kind == DOCKER_EVENTS && text != NULL)
		fake.events = pair[0];
	else
		close(pair[0]);
}

/*
 * Runs the process until it has nothing to do, or for this many answers. The
 * texts are the answers by the kind of question.
 */
static void
run(const char *const texts[DOCKER_QUESTIONS], size_t answers)
{
	for (int idle = 0; idle < TURNS; idle++) {
		event_base_loop(fake.base, EVLOOP_NONBLOCK | EVLOOP_ONCE);
		if (fake.nasked > 0 && answers > 0) {
			answer(texts[fake.asked[0]]);
			answers--;
		} else if (!grant())
			continue;
		idle = 0;
	}
}

static void
call(char *line, const char *list)
{
	const char *const texts[DOCKER_QUESTIONS] = {[DOCKER_LIST_ALL] = list,
	    [DOCKER_NETWORKS] = list,
	    [DOCKER_INSPECT] = list};
	struct evhttp_request *http = evhttp_request_new(NULL, NULL);

	if ((http->uri_elems = evhttp_uri_parse(strsep(&line, " "))) != NULL) {
		evbuffer_add_printf(
		    http->input_buffer, "%s", line == NULL ? "" : line);
		fake.replies = 0;
		fake.calling = true;
		driver_call(http, NULL);
		run(texts, SIZE_MAX);
		fake.calling = false;
		if (fake.replies != 1)
			abort();
	}
	evhttp_request_free(http);
}

/* After the events have ended, the watcher must ask nothing more. */
static void
watch(const char *events, const char *list, const char *description)
{
	const char *const texts[DOCKER_QUESTIONS] = {[DOCKER_EVENTS] = events,
	    [DOCKER_LIST] = list,
	    [DOCKER_LIST_ALL] = list,
	    [DOCKER_INSPECT] = description};

	watcher_start(true);
	run(texts, ANSWERS_MAX);
	close(fake.events);
	run(texts, 0);
	fake.stopped = true;
	run(texts, SIZE_MAX);
	fake.stopped = false;
}

static void
quiet(void *arg, enum log_level level, const char *line)
{
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text =
	    strndup((const char *)data, size < INPUT_MAX ? size : INPUT_MAX);
	char *rest = text;

	if (fake.base == NULL) {
		fake.base = event_base_new();
		log_init(quiet, NULL);
		queue_init();
		holders_init();
		watcher_init();
		orphans_remove();
		ctlpipe_connect(-1);
		reply(CTL_HELLO, &(struct ctl_hello){CTL_VERSION},
		    sizeof(struct ctl_hello));
		grant();
	}
	if (*text == '/')
		while (rest != NULL)
			call(strsep(&rest, "\n"), NULL);
	else {
		char pool[] = "/IpamDriver.RequestPool {}";
		char address[] =
		    "/IpamDriver.RequestAddress "
		    "{\"PoolID\":\"weave-10.32.0.0/24-10.32.0.0/24\"}";
		const char *events = strsep(&rest, "|");
		const char *list = strsep(&rest, "|");

		watch(events, list, rest);
		call(pool, list);
		call(address, list);
	}
	free(text);
	return 0;
}
