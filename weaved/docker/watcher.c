/*
 * Finds the containers whose DNS names must be registered; see watcher.h. There
 * are three "questions", which are requests to Docker's API:
 *
 *   DOCKER_EVENTS   lasts while Docker runs; each event queues its container
 *   DOCKER_LIST     is asked once the events flow, and queues all containers
 *   DOCKER_INSPECT  describes one queued container, whose names
 *                   dns_register_container() then registers
 *
 * ask() makes the parent send the request. The parent passes back the socket
 * (watcher_handle_answer()), and Docker closes it after the answer
 * (request_ended()).
 *
 * A container moves from watcher.waiting to watcher.current in inspect_next(),
 * and stays there during both the inspection and the registration.
 * inspect_done() then frees it, or queues it again after a failure.
 */
#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/docker/dns_register.h"
#include "weaved/docker/watcher.h"

#define ANSWER_MAX (64u << 20) /* of one answer or event, bytes */
#define WAITING_MAX 65536 /* containers that wait to be inspected */
/*
 * Docker does not answer about a container while it has locked that container.
 * After this many seconds, we inspect the other containers first.
 */
#define INSPECT_SECONDS 2
#define RETRY_MS 1000 /* pause before a failed container is tried again */
#define TRIES_MAX 60 /* for one container */

struct container {
	TAILQ_ENTRY(container) entry;
	char id[DOCKER_ID_DIGITS + 1];
	unsigned tries;
};

/* What the HTTP status of Docker's answer says. */
enum answer_status {
	ANSWER_PENDING, /* the headers have not ended yet */
	ANSWER_OK,
	ANSWER_NOT_FOUND,
	ANSWER_FAILED /* any other status */
};

/* A request to Docker's API. Only one of each kind is pending at a time. */
struct question {
	bool asked; /* the request is pending */
	struct bufferevent *answer; /* NULL until the parent sends the socket */
	enum answer_status status;
};

static struct {
	struct question questions[DOCKER_QUESTIONS];
	TAILQ_HEAD(, container) waiting;
	size_t nwaiting;
	struct container *current; /* being inspected, or NULL */
	struct event *timer;
	struct log_limit limit;
} watcher;

static void inspect_next(evutil_socket_t, short, void *);

void
watcher_init(void)
{
	TAILQ_INIT(&watcher.waiting);
	watcher.timer = timer_new(child_base(), inspect_next, NULL);
}

static void
log_failure(const char *what, const char *why)
{
	uint32_t suppressed;

	if (log_limit_pass(&watcher.limit, proc_now(), &suppressed))
		log_rarely(LOGLEVEL_WARNING,
		    "containers may lack names: cannot %s: %s", what, why);
}

/* Does nothing if a question of this kind is pending. */
static void
ask(enum docker_question kind, const char *container)
{
	struct imsg_docker_ask message = {.question = kind};

	if (watcher.questions[kind].asked)
		return;
	watcher.questions[kind].asked = true;
	strlcpy(message.container, container, sizeof(message.container));
	child_send(IMSG_DOCKER_ASK, kind, &message, sizeof(message));
}

void
watcher_start(void)
{
	ask(DOCKER_EVENTS, "");
}

/* Queues a container for inspection. "tries" counts its failures so far. */
static void
enqueue(const char *id, unsigned tries)
{
	struct container *container;

	if (id == NULL || !docker_is_id(id, DOCKER_ID_DIGITS))
		return;
	if (watcher.nwaiting == WAITING_MAX ||
	    (container = calloc(1, sizeof(*container))) == NULL) {
		log_failure("keep up with Docker", "too many events");
		return;
	}
	strlcpy(container->id, id, sizeof(container->id));
	container->tries = tries;
	TAILQ_INSERT_TAIL(&watcher.waiting, container, entry);
	watcher.nwaiting++;
	if (!evtimer_pending(watcher.timer, NULL))
		event_after(watcher.timer, 0);
}

/*
 * Inspects the first waiting container. Sends no request after the event stream
 * has ended, because Docker is stopping then, and a new connection would make
 * systemd start it again.
 */
static void
inspect_next(evutil_socket_t fd, short what, void *arg)
{
	if (watcher.current != NULL ||
	    !watcher.questions[DOCKER_EVENTS].asked ||
	    (watcher.current = TAILQ_FIRST(&watcher.waiting)) == NULL)
		return;
	TAILQ_REMOVE(&watcher.waiting, watcher.current, entry);
	watcher.nwaiting--;
	ask(DOCKER_INSPECT, watcher.current->id);
}

/* Ends the inspection of watcher.current, and queues a retry if it failed. */
static void
inspect_done(const char *error)
{
	struct container *container = watcher.current;
	bool again = error != NULL && container->tries < TRIES_MAX;
	const struct container *next;
	bool next_has_failed;

	watcher.current = NULL;
	if (again)
		enqueue(container->id, container->tries + 1);
	else if (error != NULL)
		log_failure("register a container", error);
	/* Pause only if the next container has failed before, too. */
	next = TAILQ_FIRST(&watcher.waiting);
	next_has_failed = next != NULL && next->tries > 0;
	event_after(watcher.timer, again && next_has_failed ? RETRY_MS : 0);
	free(container);
}

/*
 * Replaces NUL by U+0001 first, because jansson refuses a key with NUL. One
 * image with such a label would make the list of all containers unreadable.
 */
static json_t *
parse_json(char *text, size_t len)
{
	static const char nul[] = "\\u0000";
	const size_t n = strlen(nul);

	for (size_t i = 0; i + n <= len; i++)
		if (text[i] == '\\' && memcmp(text + i, nul, n) == 0)
			text[i + n - 1] = '1';
	return json_loadb(text, len, JSON_DECODE_INT_AS_REAL, NULL);
}

/*
 * A network event names the container in its attributes. Exits of containers
 * need no event, because names are removed with their address.
 */
static void
handle_event(char *line, size_t len)
{
	json_t *event = parse_json(line, len);
	const char *type, *id, *container = NULL;

	if (json_unpack(event, "{sss{sss?{s?s}}}", "Type", &type, "Actor", "ID",
		&id, "Attributes", "container", &container) == 0)
		enqueue(strcmp(type, "network") == 0 ? container : id, 0);
	json_decref(event);
}

/*
 * Parses a complete answer into *root. Returns the error, or NULL. Leaves *root
 * unchanged for the event stream, and if an inspected container is gone.
 */
static const char *
parse_answer(const struct question *question, json_t **root)
{
	bool is_inspect = question == &watcher.questions[DOCKER_INSPECT];
	struct evbuffer *input;

	if (is_inspect && question->status == ANSWER_NOT_FOUND)
		return NULL;
	if (question->status != ANSWER_OK)
		return "Docker has refused the request";
	if (question == &watcher.questions[DOCKER_EVENTS])
		return NULL;
	input = bufferevent_get_input(question->answer);
	*root = parse_json(
	    (char *)evbuffer_pullup(input, -1), evbuffer_get_length(input));
	return *root == NULL ? "Docker's answer is not JSON" : NULL;
}

/*
 * Completes a request: registers the inspected container, or queues all listed
 * ones. "error" is NULL if Docker has closed the connection.
 */
static void
request_ended(struct question *question, const char *error)
{
	bool is_inspect = question == &watcher.questions[DOCKER_INSPECT];
	bool is_list = question == &watcher.questions[DOCKER_LIST];
	json_t *root = NULL, *item;
	size_t i;

	if (error == NULL)
		error = parse_answer(question, &root);
	if (question->answer != NULL)
		bufferevent_free(question->answer);
	*question = (struct question){0};
	if (is_inspect && error == NULL)
		dns_register_container(watcher.current->id, root, inspect_done);
	else if (is_inspect)
		inspect_done(error);
	else if (error != NULL)
		log_failure(
		    is_list ? "list them" : "follow Docker's events", error);
	else
		json_array_foreach(root, i, item) {
			enqueue(
			    json_string_value(json_object_get(item, "Id")), 0);
		}
	json_decref(root);
}

/* Removes the HTTP headers from the input, if they are complete. */
static enum answer_status
take_headers(struct evbuffer *input)
{
	static const char blank_line[] = "\r\n\r\n";
	char head[sizeof("HTTP/1.0 200")] = "";
	const char *code = head + strlen("HTTP/1.0");
	struct evbuffer_ptr end =
	    evbuffer_search(input, blank_line, strlen(blank_line), NULL);

	if (end.pos == -1)
		return ANSWER_PENDING;
	evbuffer_copyout(input, head, sizeof(head) - 1);
	evbuffer_drain(input, (size_t)end.pos + strlen(blank_line));
	if (strcmp(code, " 200") == 0)
		return ANSWER_OK;
	return strcmp(code, " 404") == 0 ? ANSWER_NOT_FOUND : ANSWER_FAILED;
}

/*
 * Reads the HTTP status, and the events as they come; other answers wait for
 * request_ended(). Lists the containers only after the event stream has
 * started, so that no container is missed.
 */
static void
answer_readable(struct bufferevent *answer, void *arg)
{
	struct evbuffer *input = bufferevent_get_input(answer);
	struct question *question = arg;
	bool is_events = question == &watcher.questions[DOCKER_EVENTS];
	char *line;
	size_t len;

	if (question->status == ANSWER_PENDING) {
		question->status = take_headers(input);
		if (is_events && question->status == ANSWER_OK)
			ask(DOCKER_LIST, "");
	}
	while (is_events && question->status == ANSWER_OK &&
	    (line = evbuffer_readln(input, &len, EVBUFFER_EOL_LF)) != NULL) {
		handle_event(line, len);
		free(line);
	}
	if (evbuffer_get_length(input) > ANSWER_MAX)
		request_ended(question, "Docker's answer is too long");
}

static void
answer_ended(struct bufferevent *answer, short what, void *arg)
{
	if (what & BEV_EVENT_EOF)
		request_ended(arg, NULL);
	else if (what & BEV_EVENT_TIMEOUT)
		request_ended(arg, "Docker does not answer");
	else
		request_ended(arg, strerror(errno));
}

static struct question *
question_of(const struct imsg *imsg)
{
	if (imsg->hdr.id >= DOCKER_QUESTIONS ||
	    !watcher.questions[imsg->hdr.id].asked ||
	    watcher.questions[imsg->hdr.id].answer != NULL)
		fatal_bug("the parent process sent an unexpected answer");
	return &watcher.questions[imsg->hdr.id];
}

void
watcher_handle_answer(void *arg, struct imsg *imsg)
{
	const struct timeval limit = {.tv_sec = INSPECT_SECONDS};
	struct question *question = question_of(imsg);

	question->answer = bufferevent_socket_new(
	    child_base(), imsg_take_fd(imsg), BEV_OPT_CLOSE_ON_FREE);
	if (question->answer == NULL)
		fatal("no memory for Docker's answer");
	bufferevent_setcb(
	    question->answer, answer_readable, NULL, answer_ended, question);
	if (imsg->hdr.id == DOCKER_INSPECT)
		bufferevent_set_timeouts(question->answer, &limit, NULL);
	bufferevent_enable(question->answer, EV_READ);
}

/*
 * Error 0 means that DNS names are turned off. The request then stays pending,
 * so that we never send another.
 */
void
watcher_handle_failed(void *arg, struct imsg *imsg)
{
	const struct imsg_docker_failed *message = imsg->data;

	if (message->error != 0)
		request_ended(question_of(imsg), strerror((int)message->error));
}
