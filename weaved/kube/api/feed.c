#include <sys/queue.h>

#include <sodium.h>
#include <stdlib.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/kube/api/feed.h"

struct feed {
	TAILQ_ENTRY(feed) entry;
	struct watcher *watcher;
	struct api_call *call; /* request in progress, or NULL */
	struct event *timer;
	void (*settle)(void);
};

static struct api *server;
static TAILQ_HEAD(, feed) feeds = TAILQ_HEAD_INITIALIZER(feeds);

static void feed_get(void *, const char *, unsigned);
static void feed_cancel(void *);
static void feed_data(void *, const void *, size_t);
static void feed_done(void *, unsigned, unsigned, const char *);
static void feed_timer(evutil_socket_t, short, void *);

void
feeds_init(struct api *api)
{
	server = api;
}

struct watcher *
feed_new(const struct watch_kind *kind, void *store, watch_listener *news,
    void *arg, void (*settle)(void))
{
	static const struct watcher_ops ops = {
	    feed_get, feed_cancel, feed_random};
	struct feed *feed = calloc(1, sizeof(*feed));

	if (feed == NULL ||
	    (feed->watcher = watcher_new(kind, store, &ops, feed)) == NULL)
		fatalx("cannot watch %s: out of memory", kind->plural);
	watcher_listen(feed->watcher, news, arg);
	feed->timer = timer_new(child_base(), feed_timer, feed);
	feed->settle = settle;
	TAILQ_INSERT_TAIL(&feeds, feed, entry);
	event_active(feed->timer, EV_TIMEOUT, 0);
	return feed->watcher;
}

void
feeds_wake(void)
{
	struct feed *feed;

	TAILQ_FOREACH(feed, &feeds, entry)
		event_active(feed->timer, EV_TIMEOUT, 0);
}

void
feeds_warn(struct reason *stuck, struct reason *ignored)
{
	struct feed *feed;

	TAILQ_FOREACH(feed, &feeds, entry)
		watcher_warn(feed->watcher, stuck, ignored);
}

uint32_t
feed_random(void *arg, uint32_t bound)
{
	return bound == 0 ? 0 : randombytes_uniform(bound);
}

static void
feed_get(void *arg, const char *path, unsigned seconds)
{
	static const struct api_ops ops = {feed_data, feed_done};
	char error[API_ERROR_MAX];
	struct feed *feed = arg;

	feed->call = api_start(
	    server, "GET", path, NULL, NULL, seconds, &ops, feed, error);
	if (feed->call == NULL)
		watcher_done(feed->watcher, 0, error, proc_now());
}

static void
feed_cancel(void *arg)
{
	struct feed *feed = arg;

	if (feed->call != NULL)
		api_cancel(server, feed->call);
	feed->call = NULL;
	event_active(feed->timer, EV_TIMEOUT, 0);
}

/*
 * The data may make a new request necessary, but libcurl cannot start one
 * before this callback returns. So the timer does that.
 */
static void
feed_data(void *arg, const void *data, size_t len)
{
	struct feed *feed = arg;

	watcher_data(feed->watcher, data, len, proc_now());
	event_active(feed->timer, EV_TIMEOUT, 0);
}

static void
feed_done(void *arg, unsigned status, unsigned wait, const char *error)
{
	struct feed *feed = arg;
	uint64_t now = proc_now();

	feed->call = NULL;
	watcher_hold(feed->watcher, now + wait * UINT64_C(1000));
	watcher_done(feed->watcher, status, error, now);
	event_active(feed->timer, EV_TIMEOUT, 0);
}

static void
feed_timer(evutil_socket_t fd, short what, void *arg)
{
	uint64_t now = proc_now(), next;
	struct feed *feed = arg;

	if (!api_ready(server))
		return;
	if ((next = watcher_tick(feed->watcher, now)) != UINT64_MAX &&
	    event_after(feed->timer, next <= now ? 1 : next - now) == -1)
		fatal("cannot set a timer");
	feed->settle();
}
