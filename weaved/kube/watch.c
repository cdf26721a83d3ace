#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "weaved/kube/watch.h"

#define BACKOFF_MS 1000
#define BACKOFF_MAX_MS 30000
#define VERSION_MAX 64 /* size of a resource version with NUL, bytes */
/* size of the URL-escaped token that requests a list's next page, bytes */
#define CONTINUE_MAX 4096
#define PATH_MAX_LEN (CONTINUE_MAX + 256)
#define GET_SECONDS 30 /* time limit for one page of a list, s */
#define HTTP_OK 200
#define HTTP_GONE 410

enum watcher_state {
	WATCH_WAITING, /* waits until the time in the field retry_at */
	WATCH_LISTING,
	WATCH_WATCHING
};

struct watcher {
	const struct watch_kind *kind;
	void *store;
	const struct watcher_ops *ops;
	void *arg;
	enum watcher_state state;
	bool synced; /* a complete list has been read at least once */
	/* the server has objects that this process has not stored */
	bool incomplete;
	bool freed; /* an object was deleted while the list was incomplete */
	/* the list that is being read has objects that we do not store */
	bool page_incomplete;
	uint64_t retry_at;
	uint64_t heard; /* see watcher_heard(), or 0 before the first tick */
	uint64_t hold; /* the server allows no request before this time */
	/* last delay after a failure, ms, or 0 after a success */
	uint64_t backoff;
	unsigned page; /* number of objects to ask for at a time */
	/*
	 * number of objects read so far from the current list, plus 1 for each
	 * page, because even empty pages could follow each other for ever; if
	 * this gets too high, we stop reading the list
	 */
	size_t listed;
	/* resource version to watch from; if empty, the list must be read */
	char version[VERSION_MAX];
	/* token of the next page, or empty for the first one */
	char next[CONTINUE_MAX];
	char *buf;
	size_t len;
	size_t room;
	struct log_limit limit;
	char error[WATCH_ERROR_MAX];
};

static void watcher_get(struct watcher *);
static void watcher_fail(struct watcher *, const char *, uint64_t);
static void watcher_refuse(struct watcher *, const char *, uint64_t);
static void watcher_succeed(struct watcher *, uint64_t);
static bool watcher_append(struct watcher *, const char *, size_t);
static bool watcher_put(struct watcher *, const json_t *);
static bool version_take(struct watcher *, const json_t *);
static bool continue_take(struct watcher *, const json_t *);
static void list_done(struct watcher *, uint64_t);
static void list_too_big(struct watcher *, uint64_t);
static const char *event_handle(struct watcher *, const char *, size_t);
static const char *event_object(struct watcher *, const char *, const json_t *);
static size_t events_split(struct watcher *, uint64_t);

struct watcher *
watcher_new(const struct watch_kind *kind, void *store,
    const struct watcher_ops *ops, void *arg)
{
	struct watcher *watcher = calloc(1, sizeof(*watcher));

	if (watcher == NULL)
		return NULL;
	watcher->kind = kind;
	watcher->store = store;
	watcher->ops = ops;
	watcher->arg = arg;
	watcher->page = kind->page;
	return watcher;
}

void
watcher_free(struct watcher *watcher)
{
	if (watcher == NULL)
		return;
	free(watcher->buf);
	free(watcher);
}

bool
watcher_complete(const struct watcher *watcher)
{
	return watcher->synced && !watcher->incomplete;
}

bool
watcher_synced(const struct watcher *watcher)
{
	return watcher->synced;
}

const char *
watcher_error(const struct watcher *watcher)
{
	return watcher->error;
}

uint64_t
watcher_heard(const struct watcher *watcher)
{
	return watcher->heard;
}

uint64_t
watcher_tick(struct watcher *watcher, uint64_t now)
{
	if (watcher->heard == 0)
		watcher->heard = now;
	if (watcher->state == WATCH_WAITING && watcher->retry_at <= now)
		watcher_get(watcher);
	/* watcher_get() may have failed at once and set a new time. */
	return watcher->state == WATCH_WAITING ? watcher->retry_at : UINT64_MAX;
}

static void
watcher_get(struct watcher *watcher)
{
	char path[PATH_MAX_LEN];
	unsigned seconds;

	watcher->len = 0;
	if (watcher->version[0] != '\0' && watcher->next[0] == '\0') {
		watcher->state = WATCH_WATCHING;
		seconds = WATCH_SECONDS +
		    watcher->ops->random(watcher->arg, WATCH_SECONDS);
		snprintf(path, sizeof(path),
		    "%s?watch=1&allowWatchBookmarks=true"
		    "&timeoutSeconds=%u&resourceVersion=%s",
		    watcher->kind->path, seconds, watcher->version);
		watcher->ops->get(watcher->arg, path, seconds + GET_SECONDS);
		return;
	}
	watcher->state = WATCH_LISTING;
	if (watcher->next[0] == '\0') {
		watcher->kind->begin(watcher->store);
		watcher->page_incomplete = watcher->freed = false;
		watcher->listed = 0;
	}
	snprintf(path, sizeof(path), "%s?limit=%u%s%s", watcher->kind->path,
	    watcher->page,
	    watcher->next[0] == '\0' ? "" : "&continue=", watcher->next);
	watcher->ops->get(watcher->arg, path, GET_SECONDS);
}

/*
 * Plans the next attempt after a delay. Half of the delay is random, so that
 * the hosts do not all retry at the same time.
 */
static void
watcher_fail(struct watcher *watcher, const char *error, uint64_t now)
{
	uint32_t half, suppressed;

	strlcpy(watcher->error, error, sizeof(watcher->error));
	watcher->backoff =
	    watcher->backoff == 0 ? BACKOFF_MS : watcher->backoff * 2;
	if (watcher->backoff > BACKOFF_MAX_MS)
		watcher->backoff = BACKOFF_MAX_MS;
	half = (uint32_t)watcher->backoff / 2;
	watcher->retry_at = now + half;
	if (watcher->retry_at < watcher->hold)
		watcher->retry_at = watcher->hold;
	watcher->retry_at += watcher->ops->random(watcher->arg, half);
	watcher->state = WATCH_WAITING;
	if (log_limit_pass(&watcher->limit, now, &suppressed))
		log_warn("cannot read the %s: %s; trying again in %u s",
		    watcher->kind->plural, watcher->error,
		    (unsigned)((watcher->retry_at - now + 999) / 1000));
}

/* The answer cannot be used, so the whole list is read again. */
static void
watcher_refuse(struct watcher *watcher, const char *error, uint64_t now)
{
	watcher->ops->cancel(watcher->arg);
	watcher->version[0] = watcher->next[0] = '\0';
	watcher_fail(watcher, error, now);
}

static void
watcher_succeed(struct watcher *watcher, uint64_t now)
{
	watcher->heard = now;
	watcher->error[0] = '\0';
	watcher->backoff = 0;
}

static bool
watcher_append(struct watcher *watcher, const char *data, size_t len)
{
	size_t max =
	    watcher->state == WATCH_LISTING ? WATCH_PAGE_MAX : WATCH_LINE_MAX;

	if (len > max - watcher->len ||
	    !ARRAY_RESERVE(
		watcher->buf, watcher->room, watcher->len + len, max))
		return false;
	memcpy(watcher->buf + watcher->len, data, len);
	watcher->len += len;
	return true;
}

/*
 * Puts an object that the API server has sent into the caller's list. Returns
 * true if that has changed the list, or if the object was left out.
 */
static bool
watcher_put(struct watcher *watcher, const json_t *object)
{
	const struct watch_kind *kind = watcher->kind;
	enum watch_result result = kind->put(watcher->store, object);
	const json_t *meta = json_object_get(object, "metadata");
	const char *in = json_string_value(json_object_get(meta, "namespace"));
	const char *name = json_string_value(json_object_get(meta, "name"));

	if (result != WATCH_LEFT_OUT)
		return result == WATCH_CHANGED;
	if (!watcher->incomplete)
		log_warn("the list of %s is incomplete, because %.63s%s%.253s "
			 "is invalid or there are too many; %s",
		    kind->plural, in == NULL ? "" : in, in == NULL ? "" : "/",
		    name == NULL ? "one of them" : name, kind->left_out);
	watcher->incomplete = watcher->page_incomplete = true;
	return true;
}

/*
 * Stores the resource version, a text that only the API server understands.
 * Accepts only letters and digits, because the text becomes part of a URL.
 */
static bool
version_take(struct watcher *watcher, const json_t *object)
{
	const char *text = json_string_value(json_object_get(
	    json_object_get(object, "metadata"), "resourceVersion"));

	if (text == NULL || text[0] == '\0' || strlen(text) >= VERSION_MAX)
		return false;
	for (const char *c = text; *c != '\0'; c++)
		if (!isascii((unsigned char)*c) || !isalnum((unsigned char)*c))
			return false;
	strlcpy(watcher->version, text, sizeof(watcher->version));
	return true;
}

/*
 * Stores the token that requests the next page of the list, escaped for use in
 * a URL. After the last page, the token is empty.
 */
static bool
continue_take(struct watcher *watcher, const json_t *list)
{
	const char *text = json_string_value(
	    json_object_get(json_object_get(list, "metadata"), "continue"));
	size_t len = 0;

	watcher->next[0] = '\0';
	for (; text != NULL && *text != '\0'; text++) {
		if (len + 4 > sizeof(watcher->next)) {
			watcher->next[0] = '\0';
			return false;
		}
		len += (size_t)snprintf(watcher->next + len,
		    sizeof(watcher->next) - len,
		    isascii((unsigned char)*text) &&
			    isalnum((unsigned char)*text)
			? "%c"
			: "%%%02X",
		    (unsigned char)*text);
	}
	return true;
}

/*
 * Accepts null for an empty list of items, because some API servers send that.
 */
static void
list_done(struct watcher *watcher, uint64_t now)
{
	json_t *list = json_loadb(
	    watcher->len == 0 ? "" : watcher->buf, watcher->len, 0, NULL);
	const json_t *items = json_object_get(list, "items");
	bool good = (json_is_array(items) || json_is_null(items)) &&
	    version_take(watcher, list) && continue_take(watcher, list);

	for (size_t i = 0; good && i < json_array_size(items); i++)
		watcher_put(watcher, json_array_get(items, i));
	watcher->listed += json_array_size(items) + 1;
	json_decref(list);
	/* A list this long may be endless. */
	if (!good || watcher->listed > 4 * watcher->kind->max) {
		watcher->version[0] = watcher->next[0] = '\0';
		watcher_fail(watcher,
		    good ? "the API server's list is far longer than weaved "
			   "supports"
			 : "the API server's answer is not a list",
		    now);
		return;
	}
	if (watcher->next[0] == '\0') {
		watcher->kind->end(watcher->store);
		watcher->incomplete = watcher->page_incomplete;
		watcher_succeed(watcher, now);
		watcher->synced = true;
		if (watcher->ops->synced != NULL)
			watcher->ops->synced(watcher->arg);
	}
	watcher->state = WATCH_WAITING;
	watcher->retry_at = now;
}

/*
 * Call this if a page of the list is too long. From now on, the watcher asks
 * for half as many objects on a page, but at least for one.
 */
static void
list_too_big(struct watcher *watcher, uint64_t now)
{
	unsigned fewer = watcher->page / 2;

	watcher_refuse(watcher,
	    fewer == 0
		? "an object in the API server's list is larger than 4 MiB"
		: "a page of the API server's list is larger than 4 "
		  "MiB",
	    now);
	if (fewer == 0)
		return;
	watcher->page = fewer;
	watcher->backoff = 0;
	watcher->retry_at = now;
}

/* Returns NULL, or the reason why the watch cannot go on. */
static const char *
event_object(struct watcher *watcher, const char *type, const json_t *object)
{
	if (strcmp(type, "ERROR") == 0)
		return json_integer_value(json_object_get(object, "code")) ==
			HTTP_GONE
		    ? "the API server has discarded changes that weaved "
		      "still needs"
		    : "the API server reported an error instead of a change";
	if (!version_take(watcher, object))
		return "the API server sent a change without a resourceVersion";
	if (strcmp(type, "DELETED") == 0) {
		watcher->freed |= watcher->incomplete && watcher->kind->refill;
		if (watcher->kind->remove(watcher->store, object) &&
		    watcher->ops->changed != NULL)
			watcher->ops->changed(watcher->arg, true);
	} else if ((strcmp(type, "ADDED") == 0 ||
		       strcmp(type, "MODIFIED") == 0) &&
	    watcher_put(watcher, object) && watcher->ops->changed != NULL)
		watcher->ops->changed(watcher->arg, false);
	return NULL; /* A BOOKMARK changes only the version. */
}

static const char *
event_handle(struct watcher *watcher, const char *line, size_t len)
{
	json_t *event = json_loadb(line, len, 0, NULL);
	const char *type = json_string_value(json_object_get(event, "type"));
	const json_t *object = json_object_get(event, "object");
	const char *error = "the API server sent a malformed change";

	if (type != NULL && json_is_object(object))
		error = event_object(watcher, type, object);
	json_decref(event);
	return error;
}

/* Handles all complete lines. Returns how many bytes they had. */
static size_t
events_split(struct watcher *watcher, uint64_t now)
{
	size_t done = 0;
	const char *end;

	while ((end = memchr(watcher->buf + done, '\n', watcher->len - done)) !=
	    NULL) {
		size_t len = (size_t)(end - watcher->buf) - done;
		const char *error =
		    event_handle(watcher, watcher->buf + done, len);

		if (error != NULL) {
			watcher_refuse(watcher, error, now);
			return watcher->len;
		}
		watcher_succeed(watcher, now);
		done += len + 1;
	}
	return done;
}

void
watcher_data(
    struct watcher *watcher, const void *data, size_t len, uint64_t now)
{
	size_t done;

	if (watcher->state == WATCH_WAITING)
		return;
	if (!watcher_append(watcher, data, len)) {
		if (watcher->state == WATCH_LISTING)
			list_too_big(watcher, now);
		else
			watcher_refuse(watcher,
			    "the API server sent a change larger than 2 "
			    "MiB",
			    now);
		return;
	}
	if (watcher->state != WATCH_WATCHING || memchr(data, '\n', len) == NULL)
		return;
	done = events_split(watcher, now);
	memmove(watcher->buf, watcher->buf + done, watcher->len - done);
	watcher->len -= done;
}

void
watcher_hold(struct watcher *watcher, uint64_t until)
{
	watcher->hold = until;
}

void
watcher_done(
    struct watcher *watcher, unsigned status, const char *error, uint64_t now)
{
	char text[WATCH_ERROR_MAX];

	if (watcher->state == WATCH_WAITING)
		return;
	if (status == HTTP_OK && error == NULL) {
		if (watcher->state == WATCH_LISTING) {
			list_done(watcher, now);
			return;
		}
		/*
		 * The watch ended because its time was up. That is normal,
		 * unless the last event is incomplete or no event has come
		 * since the last failure.
		 */
		if (watcher->backoff == 0 && watcher->len == 0) {
			if (watcher->freed)
				watcher->version[0] = '\0';
			watcher->heard = now;
			watcher->state = WATCH_WAITING;
			watcher->retry_at = now + BACKOFF_MS +
			    watcher->ops->random(watcher->arg, BACKOFF_MS);
			return;
		}
		watcher->version[0] = '\0';
		error = "the API server sent a malformed change";
	}
	if (status == HTTP_GONE)
		watcher->version[0] = watcher->next[0] = '\0';
	if (error == NULL) {
		snprintf(
		    text, sizeof(text), "the API server answered %u", status);
		error = text;
	}
	if (watcher->state == WATCH_LISTING)
		watcher->version[0] = watcher->next[0] = '\0';
	watcher_fail(watcher, error, now);
}
