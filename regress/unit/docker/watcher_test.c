/* What the watcher does with Docker's answers, which the test writes. */
#include <event2/bufferevent.h>
#include <jansson.h>

#include "regress/lib/fakes/call_log.h"
#include "regress/unit/clock_fixture.h"
#include "weaved/docker/watcher.h"

#define ID "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define STATUS(code) "HTTP/1.0 " #code " X\r\nServer: x\r\n\r\n"
#define EVENT "{\"Type\":\"container\",\"Actor\":{\"ID\":\"" ID "\"}}\n"

static struct bufferevent *answers[DOCKER_QUESTIONS], *newest;

FAKE(void, child_send, uint32_t type, uint32_t id, const void *data, size_t len)
{
	static const char *const names[] = {[DOCKER_EVENTS] = "events",
	    [DOCKER_LIST] = "list",
	    [DOCKER_INSPECT] = "inspect"};

	call("%s", names[id]);
	answers[id] = NULL;
}

struct bufferevent *__real_bufferevent_socket_new(
    struct event_base *, int, int);

FAKE(struct bufferevent *, bufferevent_socket_new, struct event_base *base,
    int fd, int options)
{
	newest = __real_bufferevent_socket_new(base, fd, options);
	evbuffer_unfreeze(bufferevent_get_input(newest), 0);
	return newest;
}

FAKE(void, dns_register_container, const char *id, const json_t *description,
    void (*done)(const char *))
{
	call("%s", description == NULL ? "gone" : "register");
	done(NULL);
}

static void
give(enum docker_question question, const char *text)
{
	if (answers[question] == NULL) {
		watcher_handle_answer(
		    NULL, &(struct imsg){{.id = question}, .fd = -1});
		answers[question] = newest;
	}
	evbuffer_add(
	    bufferevent_get_input(answers[question]), text, strlen(text));
	bufferevent_trigger(answers[question], EV_READ, 0);
}

/* Gives the rest of an answer, ends it, and lets the log's limit pass. */
static void
finish(enum docker_question question, const char *text, short how)
{
	give(question, text);
	errno = ECONNRESET;
	bufferevent_trigger_event(answers[question], how, 0);
	/* libevent frees the buffer in its loop. */
	event_base_loop(child_base(), EVLOOP_NONBLOCK);
	advance(1000);
}

static void
begin(void)
{
	watcher_init();
	watcher_start();
	CHECK_CALLS("events");
}

TEST(containers_are_listed_once_the_events_flow)
{
	begin();
	give(DOCKER_EVENTS, "HTTP/1.0 200 OK\r\n");
	CHECK_CALLS("");
	give(DOCKER_EVENTS, "\r\n");
	finish(DOCKER_LIST, STATUS(200) "[{\"Id\":\"" ID "\"}]", BEV_EVENT_EOF);
	finish(DOCKER_INSPECT, STATUS(200) "{}", BEV_EVENT_EOF);
	CHECK_CALLS("list; inspect; register");
	give(DOCKER_EVENTS, EVENT);
	advance(0);
	finish(DOCKER_INSPECT, STATUS(500) "{}", BEV_EVENT_EOF);
	finish(DOCKER_INSPECT, STATUS(404) "{}", BEV_EVENT_EOF);
	finish(DOCKER_EVENTS, "", BEV_EVENT_EOF);
	CHECK_CALLS("inspect; inspect; gone");
	CHECK_LOGGED("");
}

TEST(failed_request_is_logged_with_its_cause)
{
	static const struct {
		const char *answer;
		short end;
		const char *line;
	} cases[] = {
	    {STATUS(404), BEV_EVENT_EOF, "events: Docker has refused"},
	    {STATUS(500) EVENT, BEV_EVENT_TIMEOUT, "Docker does not answer"},
	    {"", BEV_EVENT_ERROR, "Connection reset"},
	};

	begin();
	for (size_t i = 0; i < LENGTH(cases); i++) {
		finish(DOCKER_EVENTS, cases[i].answer, cases[i].end);
		CHECK_LOGGED(cases[i].line);
		watcher_start();
		CHECK_CALLS("events");
	}
}
