/*
 * The life of a request for a page (a "view"):
 *
 *  1. answers_query() replies from the cache, or queues a struct waiter.
 *  2. answers_ask_next() asks for the view's rows when the pipe is idle, and
 *     sets state.asked.
 *  3. control_row() collects the rows in state.report.
 *  4. control_done() prints the page, or an error. If the page shows refusals,
 *     it first asks for these, which repeats step 3.
 *  5. answers_complete() caches that text, sends it to the view's waiters,
 *     clears state.asked, and goes on at step 2.
 *
 * answers_tick() fails the waiters that reach their deadline before step 5.
 */
#include <sys/queue.h>

#include <event2/event.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/ctl.h"
#include "common/log.h"
#include "common/output/report.h"
#include "common/output/text.h"
#include "weaved/privsep/child.h"
#include "weaved/privsep/ctlpipe.h"
#include "weaved/http/answers.h"
#include "weaved/http/page.h"

/*
 * interval of answers_tick() while a request waits, or while an answer is kept
 * for further requests
 */
#define TICK_MS 500

#define TEXT "text/plain; charset=utf-8"

/* A request that waits for the engine's data. */
struct waiter {
	TAILQ_ENTRY(waiter) entry;
	struct evhttp_request *request;
	uint64_t deadline;
};
TAILQ_HEAD(waiters, waiter);

struct answer {
	struct evbuffer *body; /* text of the page, or NULL if none is kept */
	const char *content_type;
	int status;
	uint64_t until; /* time until which the answer may be sent again, ms */
	struct waiters waiters;
};

static struct {
	bool was_connected; /* to the control process, at any time */
	struct event *timer;
	struct answer answers[VIEWS];
	/*
	 * index of the view whose rows the engine is sending, or VIEWS if none
	 */
	size_t asked;
	struct report report;
	const char *row_error; /* why report_add() refused a row, or NULL */
	bool asked_denials; /* the present request is CTL_DENIED */
} state;

static void control_ready(void);
static void control_gone(enum pipe_end);
static void control_row(uint32_t, const void *, size_t);
static void control_done(const char *);
static void answers_ask_next(void);
static void answers_print(size_t);
static void answers_fail(size_t, const char *);
static void answers_uncache(struct answer *);
static void answers_serve(size_t);
static void answers_tick(evutil_socket_t, short, void *);
static void answers_start_timer(void);

static const struct ctlpipe_ops ctlpipe_ops = {
    .software = "weaved http",
    .ready = control_ready,
    .gone = control_gone,
    .row = control_row,
    .done = control_done,
};

void
answers_init(void)
{
	ctlpipe_init(&ctlpipe_ops);
	for (size_t i = 0; i < VIEWS; i++)
		TAILQ_INIT(&state.answers[i].waiters);
	state.asked = VIEWS;
	state.timer = timer_new(child_base(), answers_tick, NULL);
}

static void
control_ready(void)
{
	state.was_connected = true;
	answers_ask_next();
}

/*
 * If the control process has ended, the parent restarts it and gives this
 * process a new pipe to it. If the control process has sent a malformed
 * message, this process cannot report that to the parent, so it exits. The
 * parent then restarts this process and gives it a new pipe.
 */
static void
control_gone(enum pipe_end end)
{
	if (end == PIPE_BROKEN)
		fatalx("the control process %s", pipe_fault());
	if (state.asked != VIEWS)
		answers_fail(state.asked,
		    "weaved's control process restarts, try again");
}

static void
control_row(uint32_t type, const void *row, size_t len)
{
	if (state.row_error == NULL)
		state.row_error = report_add(&state.report, type, row, len);
}

/*
 * Answers with the page, or else with the most telling error: a fault in the
 * report explains a failure better than "error" does.
 */
static void
control_done(const char *error)
{
	/* The page itself says that the refusals are unknown. */
	if (state.asked_denials) {
		if (error != NULL)
			state.report.rows[CTL_DENIED_PERIOD].count = 0;
		answers_print(state.asked);
		return;
	}
	if (error != NULL && report_fault(&state.report) != NULL)
		error = report_fault(&state.report);
	if (error == NULL)
		error = state.row_error;
	if (error == NULL && !state.report.has_status)
		error = "weaved did not send its status";
	if (error != NULL)
		answers_fail(state.asked, error);
	else if (views[state.asked].denials &&
	    state.report.rows[CTL_NETPOL].count > 0 &&
	    report_fault(&state.report) == NULL) {
		state.asked_denials = true;
		ctlpipe_query(CTL_DENIED, NULL, 0);
	} else
		answers_print(state.asked);
}

static void
answers_free_text(const void *data, size_t len, void *text)
{
	free(text);
}

/*
 * Ends the request for view i: caches its answer, sends it to the waiting
 * clients, and asks for the next view. Takes over the buffer "text".
 */
static void
answers_complete(
    size_t i, int status, const char *content_type, char *text, size_t len)
{
	struct answer *answer = &state.answers[i];

	answers_uncache(answer);
	if ((answer->body = evbuffer_new()) == NULL ||
	    evbuffer_add_reference(
		answer->body, text, len, answers_free_text, text) == -1)
		fatal("no memory for an answer");
	answer->status = status;
	answer->content_type = content_type;
	answer->until = proc_now() + views[i].cache_ms;
	report_free(&state.report);
	state.row_error = NULL;
	state.asked_denials = false;
	state.asked = VIEWS;
	answers_serve(i);
	answers_ask_next();
}

static void
answers_print(size_t i)
{
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);
	int status;

	if (out == NULL)
		fatal("no memory for an answer");
	state.report.now = time(NULL);
	report_sort(&state.report);
	status = view_print(&views[i], &state.report, out);
	if (fclose(out) != 0)
		fatal("no memory for an answer");
	answers_complete(i, status, views[i].content_type, text, len);
}

static void
answers_fail(size_t i, const char *why)
{
	char clean[TEXT_CLEAN_MAX], *text;
	int len = asprintf(&text, "%s\n", text_clean(why, clean));

	if (len == -1)
		fatal("no memory for an answer");
	answers_complete(i, HTTP_SERVUNAVAIL, TEXT, text, (size_t)len);
}

static void
answers_uncache(struct answer *answer)
{
	if (answer->body != NULL)
		evbuffer_free(answer->body);
	answer->body = NULL;
}

/*
 * Sets Content-Length here and leaves the body out of a reply to HEAD, because
 * libevent would do neither.
 */
static void
answers_send(struct evhttp_request *request, const char *type, int status,
    struct evbuffer *body)
{
	struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
	struct evbuffer *out = evhttp_request_get_output_buffer(request);
	char length[24];

	snprintf(length, sizeof(length), "%zu", evbuffer_get_length(body));
	evhttp_add_header(headers, "Content-Type", type);
	evhttp_add_header(headers, "Content-Length", length);
	evhttp_add_header(headers, "Cache-Control", "no-store");
	evhttp_add_header(headers, "X-Content-Type-Options", "nosniff");
	evhttp_add_header(headers, "Content-Security-Policy", page_policy());
	evhttp_add_header(headers, "Referrer-Policy", "no-referrer");
	/*
	 * Allow one request per connection, so that each connection has one
	 * deadline.
	 */
	evhttp_add_header(headers, "Connection", "close");
	if (evhttp_request_get_command(request) != EVHTTP_REQ_HEAD &&
	    evbuffer_add_buffer_reference(out, body) == -1)
		fatal("no memory for an answer");
	evhttp_send_reply(request, status, NULL, NULL);
}

static void
answers_serve(size_t i)
{
	struct answer *answer = &state.answers[i];
	struct waiter *waiter;

	while ((waiter = TAILQ_FIRST(&answer->waiters)) != NULL) {
		TAILQ_REMOVE(&answer->waiters, waiter, entry);
		answers_send(waiter->request, answer->content_type,
		    answer->status, answer->body);
		free(waiter);
	}
}

/*
 * Asks the engine for the next view that a client waits for. Views are served
 * round-robin, so that none starves the others.
 */
static void
answers_ask_next(void)
{
	static size_t last;

	for (size_t n = 0; n < VIEWS && ctlpipe_idle(); n++) {
		struct ctl_show show;

		last = (last + 1) % VIEWS;
		if (TAILQ_EMPTY(&state.answers[last].waiters))
			continue;
		state.asked = last;
		show.parts = views[last].parts;
		ctlpipe_query(CTL_SHOW, &show, sizeof(show));
	}
	answers_start_timer();
}

void
answers_query(const struct view *view, struct evhttp_request *request)
{
	size_t i = (size_t)(view - views);
	struct answer *answer = &state.answers[i];
	struct waiter *waiter;

	if (answer->body != NULL && proc_now() < answer->until) {
		answers_send(request, answer->content_type, answer->status,
		    answer->body);
		return;
	}
	if ((waiter = calloc(1, sizeof(*waiter))) == NULL)
		fatal("no memory for a request");
	waiter->request = request;
	waiter->deadline = proc_now() + ANSWERS_MS;
	TAILQ_INSERT_TAIL(&answer->waiters, waiter, entry);
	answers_ask_next();
}

void
answers_forget(const struct evhttp_request *request)
{
	struct waiter *waiter, *next;

	for (size_t i = 0; i < VIEWS; i++)
		TAILQ_FOREACH_SAFE(
		    waiter, &state.answers[i].waiters, entry, next) {
			if (waiter->request != request)
				continue;
			TAILQ_REMOVE(&state.answers[i].waiters, waiter, entry);
			free(waiter);
		}
}

void
answers_links(struct evhttp_request *request)
{
	struct evbuffer *body = evbuffer_new();

	if (body == NULL)
		fatal("no memory for an answer");
	evbuffer_add_printf(body, "<!DOCTYPE html>\n<title>weaved</title>\n");
	for (size_t i = 0; i < VIEWS; i++)
		if (views[i].metrics)
			evbuffer_add_printf(body, "<p><a href=\"%s\">%s</a>\n",
			    views[i].path + 1, views[i].path);
	answers_send(request, "text/html; charset=utf-8", HTTP_OK, body);
	evbuffer_free(body);
}

void
answers_reply(struct evhttp_request *request, int status, const char *fmt, ...)
{
	struct evbuffer *body = evbuffer_new();
	va_list ap;

	if (body == NULL)
		fatal("no memory for an answer");
	va_start(ap, fmt);
	evbuffer_add_vprintf(body, fmt, ap);
	va_end(ap);
	evbuffer_add(body, "\n", 1);
	answers_send(request, TEXT, status, body);
	evbuffer_free(body);
}

/*
 * Expires cached answers, and fails HTTP requests that have timed out. A
 * request to the engine stays pending even if no client waits for it any more:
 * answers_ask_next() sends the next one only after the engine has answered.
 */
static void
answers_tick(evutil_socket_t fd, short what, void *arg)
{
	uint64_t now = proc_now();
	struct waiter *waiter;

	for (size_t i = 0; i < VIEWS; i++) {
		struct answer *answer = &state.answers[i];

		if (answer->body != NULL && now >= answer->until)
			answers_uncache(answer);
		while ((waiter = TAILQ_FIRST(&answer->waiters)) != NULL &&
		    now >= waiter->deadline) {
			TAILQ_REMOVE(&answer->waiters, waiter, entry);
			answers_reply(waiter->request, HTTP_SERVUNAVAIL, "%s",
			    state.was_connected
				? "weaved's control process does not answer"
				: "weaved is starting");
			free(waiter);
		}
	}
	answers_start_timer();
}

static void
answers_start_timer(void)
{
	bool needed = false;

	for (size_t i = 0; i < VIEWS; i++)
		needed = needed || state.answers[i].body != NULL ||
		    !TAILQ_EMPTY(&state.answers[i].waiters);
	if (needed && !event_pending(state.timer, EV_TIMEOUT, NULL))
		event_after(state.timer, TICK_MS);
}
