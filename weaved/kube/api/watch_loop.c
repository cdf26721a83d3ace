#include <sys/queue.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/kube/api/watch_internal.h"
#include "weaved/kube/api/watch_loop.h"

/* A server answers this small list only after it has asked its etcd. */
#define ETCD_CHECK \
	"/api/v1/namespaces?fieldSelector=metadata.name%3Ddefault&limit=1"

struct request {
	struct loop *loop;
	struct api_call *call; /* NULL unless it is in progress */
};

struct loop {
	TAILQ_ENTRY(loop) entry;
	struct watcher *watcher;
	struct request requests[2];
	struct request *main, *probe; /* each is one of "requests" */
	/* for a vital kind: its probes' connection, and the next probe */
	struct api_channel *channel;
	char probe_path[PATH_SIZE];
	unsigned probe_seconds;
	struct event *timer;
	void (*reconcile)(void);
};

static struct api *server;
static TAILQ_HEAD(, loop) loops = TAILQ_HEAD_INITIALIZER(loops);

static void watch_loop_get(void *, const char *, unsigned);
static void watch_loop_cancel(void *);
static void watch_loop_probe(void *, const char *, unsigned);
static void watch_loop_cancel_probe(void *);
static void watch_loop_promote_probe(void *);
static void watch_loop_data(void *, const void *, size_t);
static void watch_loop_done(void *, unsigned, unsigned, const char *);
static void watch_loop_timer(evutil_socket_t, short, void *);

static const struct api_ops watch_ops = {watch_loop_data, watch_loop_done};

void
watch_loops_init(struct api *api)
{
	server = api;
}

struct watcher *
watch_loop_new(const struct watch_kind *kind, void *store,
    watch_listener *on_event, void *arg, void (*reconcile)(void))
{
	static const struct watcher_ops ops = {watch_loop_get,
	    watch_loop_cancel, watch_loop_random, watch_loop_probe,
	    watch_loop_cancel_probe, watch_loop_promote_probe};
	struct loop *loop = calloc(1, sizeof(*loop));

	if (loop == NULL ||
	    (loop->watcher = watcher_new(kind, store, &ops, loop)) == NULL ||
	    (kind->vital && (loop->channel = api_channel_new(server)) == NULL))
		fatalx("cannot watch %s: out of memory", kind->plural);
	watcher_listen(loop->watcher, on_event, arg);
	loop->timer = timer_new(child_base(), watch_loop_timer, loop);
	loop->reconcile = reconcile;
	loop->main = &loop->requests[0];
	loop->probe = &loop->requests[1];
	loop->main->loop = loop->probe->loop = loop;
	TAILQ_INSERT_TAIL(&loops, loop, entry);
	event_active(loop->timer, EV_TIMEOUT, 0);
	return loop->watcher;
}

void
watch_loops_wake(void)
{
	struct loop *loop;

	TAILQ_FOREACH(loop, &loops, entry)
		event_active(loop->timer, EV_TIMEOUT, 0);
}

void
watch_loops_warn(struct reason *stuck, struct reason *ignored)
{
	struct loop *loop;

	TAILQ_FOREACH(loop, &loops, entry)
		watcher_warn(loop->watcher, stuck, ignored);
}

uint32_t
watch_loop_random(void *arg, uint32_t bound)
{
	return bound == 0 ? 0 : randombytes_uniform(bound);
}

static void
request_start(struct request *request, struct api_channel *channel,
    const char *path, unsigned seconds, const struct api_ops *ops)
{
	char error[API_ERROR_MAX];

	request->call =
	    api_get(server, channel, path, seconds, ops, request, error);
	if (request->call == NULL)
		ops->done(request, 0, 0, error);
}

static void
request_cancel(struct request *request)
{
	if (request->call != NULL)
		api_cancel(server, request->call);
	request->call = NULL;
	event_active(request->loop->timer, EV_TIMEOUT, 0);
}

static void
watch_loop_get(void *arg, const char *path, unsigned seconds)
{
	struct loop *loop = arg;

	request_start(loop->main, NULL, path, seconds, &watch_ops);
}

static void
watch_loop_cancel(void *arg)
{
	struct loop *loop = arg;

	request_cancel(loop->main);
}

static void
etcd_check_data(void *arg, const void *data, size_t len)
{
}

/* After a failure, the watcher repeats its probe as if it had no answer. */
static void
etcd_check_done(void *arg, unsigned status, unsigned wait, const char *error)
{
	struct request *request = arg;
	struct loop *loop = request->loop;

	if (error != NULL)
		watch_loop_done(request, 0, wait, error);
	else
		request_start(request, loop->channel, loop->probe_path,
		    loop->probe_seconds, &watch_ops);
}

/* The probe of a vital kind follows ETCD_CHECK on the same connection. */
static void
watch_loop_probe(void *arg, const char *path, unsigned seconds)
{
	static const struct api_ops check = {etcd_check_data, etcd_check_done};
	struct loop *loop = arg;

	if (loop->channel == NULL) {
		request_start(loop->probe, NULL, path, seconds, &watch_ops);
		return;
	}
	strlcpy(loop->probe_path, path, sizeof(loop->probe_path));
	loop->probe_seconds = seconds;
	request_start(loop->probe, loop->channel, ETCD_CHECK, seconds, &check);
}

static void
watch_loop_cancel_probe(void *arg)
{
	struct loop *loop = arg;

	request_cancel(loop->probe);
}

static void
watch_loop_promote_probe(void *arg)
{
	struct loop *loop = arg;
	struct request *old = loop->main;

	request_cancel(old);
	loop->main = loop->probe;
	loop->probe = old;
}

/*
 * The data may make a new request necessary, but libcurl cannot start one
 * before this callback returns. So the timer does that.
 */
static void
watch_loop_data(void *arg, const void *data, size_t len)
{
	struct request *request = arg;
	struct loop *loop = request->loop;

	if (request == loop->probe)
		watcher_probe_data(loop->watcher, data, len, proc_now());
	else
		watcher_data(loop->watcher, data, len, proc_now());
	event_active(loop->timer, EV_TIMEOUT, 0);
}

static void
watch_loop_done(void *arg, unsigned status, unsigned wait, const char *error)
{
	struct request *request = arg;
	struct loop *loop = request->loop;
	uint64_t now = proc_now();

	request->call = NULL;
	watcher_hold(loop->watcher, now + wait * UINT64_C(1000));
	if (request == loop->probe)
		watcher_probe_done(loop->watcher, status, now);
	else
		watcher_done(loop->watcher, status, error, now);
	event_active(loop->timer, EV_TIMEOUT, 0);
}

static void
watch_loop_timer(evutil_socket_t fd, short what, void *arg)
{
	uint64_t now = proc_now(), next;
	struct loop *loop = arg;

	if (!api_ready(server))
		return;
	if ((next = watcher_tick(loop->watcher, now)) != UINT64_MAX &&
	    event_after(loop->timer, next <= now ? 1 : next - now) == -1)
		fatal("cannot set a timer");
	loop->reconcile();
}
