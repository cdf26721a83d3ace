/*
 * A watcher (watch.h) has at most one request running, apart from a probe
 * (watch_probe.c). In WATCH_WAITING it has none, and at "retry_at"
 * watcher_get() starts the first of these that applies:
 *
 *   request  state           if
 *   page     WATCH_LISTING   "version" is empty, or "next_page" is set
 *   check    WATCH_LISTING   "must_check_version" is set
 *   watch    WATCH_WATCHING  otherwise
 *
 * watcher_forget_position() clears "version" and "next_page", so that the whole
 * list is read again. watcher_data() passes a page or check to list_take(), and
 * a watch's events to event_take(). Each request ends in WATCH_WAITING, except
 * that watcher_tick() replaces a silent watch directly. Failures are handled
 * by:
 *
 *   watcher_fail()    retry after a growing delay
 *   watcher_reject()  the same, but read the whole list again
 *
 * An optional kind is "absent" if the server answers 404, or 403 although it
 * has never let us read a kind that is not vital. watcher_handle_absent() then
 * empties the list and sets "absent_status". If "kind_exists" is set, it does
 * so only WATCH_ABSENT_MS after "absent_since", and with "defined" never.
 *
 * A kind with an "older_path" is absent only if both paths answer 404, one
 * after the other. They share their resource versions, so a watch can go on at
 * the other path. After each steady watch, the newer path is tried again.
 *
 * An object that cannot be stored whole is "omitted". A list collects such
 * objects in "omitting", which replaces "omitted" after the last page. If an
 * omitted object may fit later, the list is read again: at the end of the watch
 * with "refill_due", or immediately by clearing "version".
 */
#include <sys/param.h>

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/kube/api/outage.h"
#include "weaved/kube/api/watch_internal.h"

#define BACKOFF_MS 1000
#define BACKOFF_MAX_MS 30000
/* maximum backoff if the server is unreachable; retries cost it nothing */
#define BACKOFF_UNREACHABLE_MS 4000
#define RELIST_MS 180000 /* after this long without the server, list again */
/* Lists that are repeated within this time wait longer and longer, ms. */
#define LIST_BACKOFF_RESET_MS 120000
#define PAGE_RETRIES 10 /* failures of one page, until the list begins again */
#define STEADY_MS 10000 /* a watch that lasts this long has worked */
/* Time limit for a page, s. The server itself gives up after 60 s. */
#define PAGE_SECONDS 65
#define LATE_SECONDS 30 /* how long after its end a watch is given up */
/* A list with this many times the objects that we can store may be endless. */
#define ENDLESS_FACTOR 4

static void watcher_get(struct watcher *, uint64_t);
static bool watcher_handle_absent(struct watcher *, unsigned, uint64_t);
static void request_version(struct watcher *);
static void request_watch(struct watcher *, uint64_t);
static void request_page(struct watcher *);

static const char err_no_list[] = "the API server's answer is not a list";
/* Only compared by address; users never see this text. */
static const char err_other_kind[] = "another kind of object";
static const char err_bad_event[] = "the API server sent a malformed change";
static const char err_version_back[] =
    "the API server's version has gone back, as after a restore of etcd";
static const char err_throttled[] = "the API server has too many requests";
static const char err_discarded[] =
    "the API server has discarded changes that weaved still needs";

struct watcher *
watcher_new(const struct watch_kind *kind, void *store,
    const struct watcher_ops *ops, void *arg)
{
	struct watcher *watcher = calloc(1, sizeof(*watcher));

	if (watcher == NULL)
		return NULL;
	watcher->kind = kind;
	watcher->path = kind->path;
	watcher->store = store;
	watcher->ops = ops;
	watcher->arg = arg;
	if (kind->only != NULL)
		snprintf(watcher->selector, sizeof(watcher->selector),
		    "fieldSelector=metadata.name%%3D%s&", kind->only);
	return watcher;
}

void
watcher_free(struct watcher *watcher)
{
	if (watcher == NULL)
		return;
	json_filter_free(&watcher->filter);
	free(watcher);
}

void
watcher_expect(struct watcher *watcher)
{
	watcher->kind_exists = true;
}

void
watcher_set_defined(struct watcher *watcher, bool defined)
{
	watcher->defined = defined;
	if (!defined || watcher->absent_status == 0)
		return;
	watcher->absent_status = 0;
	/* With no request to end, this only asks for a tick. */
	if (watcher->state == WATCH_WAITING) {
		watcher->retry_at = 0;
		watcher->ops->cancel(watcher->arg);
	}
}

void
watcher_listen(struct watcher *watcher, watch_listener *on_event, void *arg)
{
	watcher->on_event = on_event;
	watcher->event_arg = arg;
}

static void
watcher_notify(struct watcher *watcher, enum watch_event event, uint64_t now)
{
	if (watcher->on_event != NULL)
		watcher->on_event(watcher->event_arg, event, now);
}

bool
watcher_complete(const struct watcher *watcher)
{
	return watcher->synced && watcher->omitted.first[0] == '\0';
}

bool
watcher_synced(const struct watcher *watcher)
{
	return watcher->synced;
}

bool
watcher_forbidden(const struct watcher *watcher)
{
	return watcher->absent_status == HTTP_FORBIDDEN;
}

bool
watcher_stuck(const struct watcher *watcher)
{
	return watcher->error[0] != '\0' && !watcher->expired;
}

void
watcher_warn(
    const struct watcher *watcher, struct reason *stuck, struct reason *ignored)
{
	const struct watch_kind *kind = watcher->kind;

	if (stuck->cause == CAUSE_NONE && watcher_stuck(watcher))
		reason_set(
		    stuck, CAUSE_WATCH_STUCK, kind->plural, watcher->error);
	if (ignored->cause == CAUSE_NONE && watcher->omitted.first[0] != '\0')
		reason_set(ignored, CAUSE_OBJECT_IGNORED, kind->plural,
		    watcher->omitted.first,
		    watcher->omitted.partly
			? "network policies may refuse connections that they "
			  "should allow"
			: kind->left_out);
}

/* Makes the next request read the whole list again, from its first page. */
static void
watcher_forget_position(struct watcher *watcher)
{
	watcher->version[0] = '\0';
	watcher->next_page[0] = '\0';
	watcher->page_failures = 0;
	watcher->unpaged = false;
}

/* Valid node names need no URL escaping; any other name selects all objects. */
void
watcher_select(struct watcher *watcher, const char *node)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyz0123456789.-";
	bool select = node != NULL && node[strspn(node, plain)] == '\0';
	bool selected_before = watcher->selector[0] != '\0';

	if (select == selected_before)
		return;
	watcher->selector[0] = '\0';
	watcher_forget_position(watcher);
	if (select)
		snprintf(watcher->selector, sizeof(watcher->selector),
		    "fieldSelector=spec.nodeName%%3D%s&", node);
	watcher->ops->cancel(watcher->arg);
	if (watcher->state != WATCH_WAITING)
		watcher->retry_at = 0;
	watcher->state = WATCH_WAITING;
}

bool
watcher_has_one_node(const struct watcher *watcher)
{
	return watcher->listed_one_node;
}

uint64_t
watcher_last_rx(const struct watcher *watcher)
{
	return watcher->last_rx;
}

bool
watcher_must_list(const struct watcher *watcher)
{
	const bool reads_page =
	    watcher->state == WATCH_LISTING && !watcher->must_check_version;

	return reads_page || watcher->version[0] == '\0' ||
	    watcher->next_page[0] != '\0';
}

void
watcher_list_again(struct watcher *watcher)
{
	watcher->refill_due = true;
	/* With no request to end, this only asks for a tick. */
	if (watcher->state == WATCH_WAITING)
		watcher->ops->cancel(watcher->arg);
}

uint64_t
watcher_tick(struct watcher *watcher, uint64_t now)
{
	uint64_t probe_at;

	if (watcher->kind->on_demand && !watcher_must_list(watcher)) {
		if (!watcher->refill_due)
			return UINT64_MAX;
		watcher_forget_position(watcher);
		watcher->retry_at = watcher->last_rx + BACKOFF_MS;
	}
	if (watcher->last_rx == 0)
		watcher->last_rx = now;
	if (watcher->state != WATCH_LISTING && watcher->retry_at <= now) {
		if (watcher->state == WATCH_WATCHING) {
			watcher->ops->cancel(watcher->arg);
			watcher->must_check_version = true;
		}
		watcher_get(watcher, now);
	}
	probe_at = watch_probe_tick(watcher, now);
	/* watcher_get() may have failed at once and set a new time. */
	return watcher->state == WATCH_LISTING
	    ? probe_at
	    : MIN(watcher->retry_at, probe_at);
}

/*
 * Starts the next request: the next page if the list is incomplete, else a
 * check of the server's version if that is due, else the watch.
 */
static void
watcher_get(struct watcher *watcher, uint64_t now)
{
	const bool must_list = watcher_must_list(watcher);

	if (must_list)
		watcher->must_check_version = false;
	json_filter_begin(&watcher->filter, watcher->kind->fields,
	    must_list || watcher->must_check_version);
	watcher->page_complete = false;
	watcher->watch_began = 0;
	if (must_list)
		request_page(watcher);
	else if (watcher->must_check_version)
		request_version(watcher);
	else
		request_watch(watcher, now);
}

/* Requests a list of one item, whose envelope has the server's version. */
static void
request_version(struct watcher *watcher)
{
	char path[PATH_SIZE];

	watcher->state = WATCH_LISTING;
	watcher->objects_read = 0;
	snprintf(path, sizeof(path), "%s?%slimit=1", watcher->path,
	    watcher->kind->only != NULL ? watcher->selector : "");
	watcher->ops->get(watcher->arg, path, PAGE_SECONDS);
}

static void
request_watch(struct watcher *watcher, uint64_t now)
{
	char path[PATH_SIZE];
	unsigned seconds;

	watcher->state = WATCH_WATCHING;
	watcher->retry_at = now + WATCH_QUIET_MS;
	watch_probe_on_request(watcher, now);
	seconds =
	    WATCH_SECONDS + watcher->ops->random(watcher->arg, WATCH_SECONDS);
	snprintf(path, sizeof(path),
	    "%s?%swatch=1&allowWatchBookmarks=true"
	    "&timeoutSeconds=%u&resourceVersion=%s",
	    watcher->path, watcher->selector, seconds, watcher->version);
	watcher->ops->get(watcher->arg, path, seconds + LATE_SECONDS);
}

static void
request_page(struct watcher *watcher)
{
	char path[PATH_SIZE];
	const char *start = "";

	watcher->ops->cancel_probe(watcher->arg);
	watcher->state = WATCH_LISTING;
	if (watcher->next_page[0] == '\0') {
		watcher->kind->begin(watcher->store);
		watcher->omitting = (struct omission){0};
		watcher->refill_due = false;
		watcher->objects_read = 0;
	}
	/*
	 * With version 0 the server answers from its cache, which has an index
	 * by node; otherwise it may read every object from etcd. But the cache
	 * does not paginate, and may be older than what we have already.
	 */
	if (watcher->next_page[0] != '\0')
		start = "&continue=";
	else if (watcher->selector[0] != '\0' &&
	    (!watcher->synced || watcher->kind->on_demand))
		start = "&resourceVersion=0";
	snprintf(path, sizeof(path), "%s?%slimit=%u%s%s", watcher->path,
	    watcher->selector, watcher->unpaged ? 0 : watcher->kind->page_size,
	    start, watcher->next_page);
	watcher->ops->get(watcher->arg, path, PAGE_SECONDS);
}

/*
 * Plans the next attempt after a delay. Half of the delay is random, so that
 * the hosts do not all retry at the same time.
 */
static void
watcher_fail(struct watcher *watcher, const char *error, uint64_t max_backoff,
    uint64_t now)
{
	uint32_t half;

	watch_probe_on_failure(watcher, now);
	strlcpy(watcher->error, error, sizeof(watcher->error));
	watcher->expired = error == err_discarded || error == err_version_back;
	watcher->backoff =
	    watcher->backoff == 0 ? BACKOFF_MS : watcher->backoff * 2;
	if (watcher->backoff > max_backoff)
		watcher->backoff = max_backoff;
	half = (uint32_t)watcher->backoff / 2;
	watcher->retry_at = now + half;
	if (watcher->retry_at < watcher->not_before)
		watcher->retry_at = watcher->not_before;
	watcher->retry_at += watcher->ops->random(watcher->arg, half);
	watcher->state = WATCH_WAITING;
	if (error[0] == '\0' || outage_is_on() ||
	    !log_is_due(now, "%s: %s", watcher->kind->plural, error))
		return;
	/* This is routine after a restart of the server, or a fail-over. */
	if (error == err_discarded)
		log_info("reading the %s again, because %s",
		    watcher->kind->plural, error);
	else
		log_warn("cannot read the %s: %s; trying again in %u s",
		    watcher->kind->plural, watcher->error,
		    (unsigned)((watcher->retry_at - now + 999) / 1000));
}

/*
 * Ends the request, and schedules a new read of the whole list. Lists are
 * expensive, so the delay grows even if requests succeed between two calls.
 */
static void
watcher_reject(struct watcher *watcher, const char *error, uint64_t now)
{
	const bool again = now - watcher->rejected_at < LIST_BACKOFF_RESET_MS;

	watcher->ops->cancel(watcher->arg);
	watcher_forget_position(watcher);
	watcher->backoff = again ? watcher->list_backoff : 0;
	watcher_fail(watcher, error, BACKOFF_MAX_MS, now);
	watcher->list_backoff = watcher->backoff;
	watcher->rejected_at = now;
}

void
watcher_expire(struct watcher *watcher, uint64_t now)
{
	watcher_reject(watcher, err_discarded, now);
}

/*
 * Notes that the server has answered: restarts the idle timer, clears the
 * error.
 */
static void
watcher_note_rx(struct watcher *watcher, uint64_t now)
{
	watcher->last_rx = now;
	watcher->retry_at = now + WATCH_QUIET_MS;
	watcher->error[0] = '\0';
}

static void
object_name(const json_t *object, char text[OBJECT_NAME_SIZE])
{
	const json_t *meta = json_object_get(object, "metadata");
	const char *namespace =
	    json_string_value(json_object_get(meta, "namespace"));
	const char *name = json_string_value(json_object_get(meta, "name"));

	snprintf(text, OBJECT_NAME_SIZE, "%.63s%s%.253s",
	    namespace == NULL ? "" : namespace, namespace == NULL ? "" : "/",
	    name == NULL || name[0] == '\0' ? "one of them" : name);
}

/*
 * Call this when an object has been stored or deleted during a watch. If it is
 * the one that was left out, the list may be complete again. If others were
 * left out too, only a new read of the list can show that.
 */
static void
watcher_update_omitted(struct watcher *watcher, const json_t *object)
{
	char name[OBJECT_NAME_SIZE];

	if (watcher->omitted.first[0] == '\0')
		return;
	object_name(object, name);
	if (strcmp(name, watcher->omitted.first) != 0)
		return;
	if (watcher->omitted.more)
		watcher->refill_due = true;
	else if (watcher->kind->refill)
		watcher->version[0] = '\0';
	else
		watcher->omitted.first[0] = '\0';
}

/* Names the first object, but prefers one that is left out whole. */
static void
omission_add(struct omission *omitted, const char *name, bool partly)
{
	const bool is_first =
	    omitted->first[0] == '\0' || strcmp(name, omitted->first) == 0;

	omitted->more |= !is_first;
	if (is_first || (omitted->partly && !partly)) {
		strlcpy(omitted->first, name, sizeof(omitted->first));
		omitted->partly = partly;
	}
}

/*
 * Puts an object that the API server has sent into the caller's list. An object
 * that is left out is removed from there, because its old version may allow too
 * much. Returns true if the list has changed, or if the object was left out.
 */
static bool
watcher_put(struct watcher *watcher, const json_t *object)
{
	const struct watch_kind *kind = watcher->kind;
	bool listing = watcher->state == WATCH_LISTING;
	struct omission *omitted =
	    listing ? &watcher->omitting : &watcher->omitted;
	enum watch_result result = watcher->filter.damaged
	    ? WATCH_LEFT_OUT
	    : kind->put(watcher->store, object);
	struct reason stuck = {0}, ignored = {0};
	char name[OBJECT_NAME_SIZE], text[CAUSE_TEXT_MAX];

	if (result == WATCH_SAME || result == WATCH_CHANGED) {
		if (!listing)
			watcher_update_omitted(watcher, object);
		return result == WATCH_CHANGED;
	}
	if (result == WATCH_LEFT_OUT) {
		kind->remove(watcher->store, object);
		if (kind->skipped != NULL)
			kind->skipped(watcher->store, object);
	}
	object_name(object, name);
	omission_add(omitted, name, result == WATCH_PARTLY);
	if (listing && watcher->omitted.first[0] == '\0')
		watcher->omitted = *omitted;
	watcher_warn(watcher, &stuck, &ignored);
	log_problem(&watcher->problem, "%s", reason_text(&ignored, text));
	return true;
}

static bool
is_ascii_alnum(char c)
{
	return isascii((unsigned char)c) && isalnum((unsigned char)c);
}

/*
 * Stores the resource version, which is opaque to clients. Returns false unless
 * it has only letters and digits, because it becomes part of a URL.
 */
static bool
version_take(struct watcher *watcher, const json_t *object)
{
	const char *text = json_string_value(json_object_get(
	    json_object_get(object, "metadata"), "resourceVersion"));

	if (text == NULL || text[0] == '\0' || strlen(text) >= VERSION_MAX)
		return false;
	for (const char *c = text; *c != '\0'; c++)
		if (!is_ascii_alnum(*c))
			return false;
	strlcpy(watcher->version, text, sizeof(watcher->version));
	return true;
}

/* Returns NULL if the watch can continue from our version, or else why not. */
static const char *
version_check(struct watcher *watcher, const json_t *list)
{
	const char *text = json_string_value(json_object_get(
	    json_object_get(list, "metadata"), "resourceVersion"));

	if (text == NULL)
		return err_no_list;
	watcher->page_complete = true;
	return strverscmp(text, watcher->version) < 0 ? err_version_back : NULL;
}

/*
 * Stores the token that requests the next page of the list, escaped for use in
 * a URL. After the last page, the token is empty. Returns false if it is too
 * long.
 */
static bool
continue_take(struct watcher *watcher, const json_t *list)
{
	const char *text = json_string_value(
	    json_object_get(json_object_get(list, "metadata"), "continue"));
	size_t len = 0;

	watcher->next_page[0] = '\0';
	for (; text != NULL && *text != '\0'; text++) {
		if (len + sizeof("%XX") > sizeof(watcher->next_page)) {
			watcher->next_page[0] = '\0';
			return false;
		}
		len += (size_t)snprintf(watcher->next_page + len,
		    sizeof(watcher->next_page) - len,
		    is_ascii_alnum(*text) ? "%c" : "%%%02X",
		    (unsigned char)*text);
	}
	return true;
}

/*
 * Handles an item of a page, or the page's envelope. Accepts null for an empty
 * list of items, because some API servers send that. Returns NULL, or the
 * reason why the list cannot be used.
 */
static const char *
list_take(
    struct watcher *watcher, enum json_filter_result part, const json_t *json)
{
	const json_t *items = json_object_get(json, "items");

	if (json == NULL || watcher->page_complete)
		return err_no_list;
	if (++watcher->objects_read > ENDLESS_FACTOR * watcher->kind->max)
		return "the API server's list is far longer than weaved supports";
	if (part == JSON_FILTER_ITEM) {
		if (!watcher->must_check_version)
			watcher_put(watcher, json);
		return NULL;
	}
	if (watcher->must_check_version)
		return version_check(watcher, json);
	if (watcher->kind->optional && !watcher->kind_exists &&
	    !watcher->defined && json_is_object(json) && items == NULL)
		return err_other_kind;
	watcher->page_complete =
	    (json_is_array(items) || json_is_null(items)) &&
	    version_take(watcher, json) && continue_take(watcher, json);
	return watcher->page_complete ? NULL : err_no_list;
}

/* Completes the caller's list after the last page. */
static void
list_complete(struct watcher *watcher, uint64_t now)
{
	watcher->kind->end(watcher->store);
	/* Without a watch, nothing would end the warning about an omission. */
	watcher->omitted =
	    watcher->kind->on_demand ? (struct omission){0} : watcher->omitting;
	watcher_note_rx(watcher, now);
	watcher->unpaged = false;
	watcher->synced = true;
	watcher->listed_one_node = watcher->selector[0] != '\0';
	watcher_notify(watcher, WATCH_LISTED, now);
}

/* Handles the end of a page or of a version check. */
static void
list_done(struct watcher *watcher, uint64_t now)
{
	if (!watcher->page_complete) {
		watcher_reject(watcher, err_no_list, now);
		return;
	}
	watcher->state = WATCH_WAITING;
	if (watcher->must_check_version)
		watcher->must_check_version = false;
	else {
		watcher->backoff = watcher->page_failures = 0;
		if (watcher->next_page[0] == '\0')
			list_complete(watcher, now);
	}
	watcher->retry_at = now;
}

/*
 * Applies one event of a watch to the caller's list. Returns NULL, or the
 * reason why the watch cannot go on.
 */
static const char *
event_take(struct watcher *watcher, const json_t *event, uint64_t now)
{
	const char *type = json_string_value(json_object_get(event, "type"));
	const json_t *object = json_object_get(event, "object");

	if (type == NULL || !json_is_object(object))
		return err_bad_event;
	if (strcmp(type, "ERROR") == 0) {
		const json_int_t code =
		    json_integer_value(json_object_get(object, "code"));

		if (code == HTTP_GONE)
			return err_discarded;
		if (code == HTTP_TOO_MANY_REQUESTS)
			return err_throttled;
		return "the API server reported an error instead of a change";
	}
	if (!version_take(watcher, object))
		return "the API server sent a change without a resourceVersion";
	if (strcmp(type, "BOOKMARK") != 0)
		watch_probe_on_change(watcher, now);
	if (strcmp(type, "DELETED") == 0) {
		if (!watcher_complete(watcher) && watcher->kind->refill)
			watcher->refill_due = true;
		watcher_update_omitted(watcher, object);
		if (watcher->kind->remove(watcher->store, object))
			watcher_notify(watcher, WATCH_DELETED, now);
	} else if (strcmp(type, "ADDED") == 0 ||
	    strcmp(type, "MODIFIED") == 0) {
		if (watcher_put(watcher, object))
			watcher_notify(watcher, WATCH_PUT, now);
	}
	watcher->backoff = 0;
	return NULL; /* A BOOKMARK changes only the version. */
}

/*
 * Parses a part of an answer, and handles each object that it completes.
 * Returns NULL, or the reason why the answer cannot be used.
 */
static const char *
objects_take(
    struct watcher *watcher, const char *next, size_t len, uint64_t now)
{
	const bool listing = watcher->state == WATCH_LISTING;
	const char *end = next + len, *error;
	enum json_filter_result part;
	json_t *json;

	/* An event may clear the version, which ends the watch. */
	while (listing || watcher->version[0] != '\0') {
		part = json_filter_read(&watcher->filter, &next, end, &json);
		if (part == JSON_FILTER_MORE)
			break;
		if (part == JSON_FILTER_ENDLESS)
			error =
			    "the API server sent an object larger than 64 MiB";
		else if (listing)
			error = list_take(watcher, part, json);
		else
			error = event_take(watcher, json, now);
		json_decref(json);
		if (error != NULL)
			return error;
		if (!listing)
			watcher_note_rx(watcher, now);
	}
	return NULL;
}

void
watcher_data(
    struct watcher *watcher, const void *data, size_t len, uint64_t now)
{
	bool listing = watcher->state == WATCH_LISTING;
	const char *error;

	if (watcher->state == WATCH_WAITING)
		return;
	if (!listing)
		watch_probe_on_data(watcher, now);
	if (!listing && watcher->watch_began == 0) {
		watcher->watch_began = now;
		watcher_note_rx(watcher, now);
	}
	error = objects_take(watcher, data, len, now);
	if (error == err_throttled) {
		watcher->ops->cancel(watcher->arg);
		watcher_fail(watcher, error, BACKOFF_MAX_MS, now);
	} else if (error == err_other_kind) {
		watcher->ops->cancel(watcher->arg);
		watcher_handle_absent(watcher, HTTP_NOT_FOUND, now);
	} else if (error != NULL)
		watcher_reject(watcher, error, now);
	else if (!listing && watcher->version[0] == '\0')
		/* watcher_update_omitted() wants the list read again. */
		watcher->retry_at = now;
}

void
watcher_hold(struct watcher *watcher, uint64_t until)
{
	watcher->not_before = MAX(watcher->not_before, until);
}

/*
 * Call this after the HTTP status 404. Returns true if the request is repeated
 * immediately at the kind's older path.
 */
static bool
watcher_try_older_path(struct watcher *watcher, uint64_t now)
{
	const struct watch_kind *kind = watcher->kind;

	if (kind->older_path == NULL || watcher->path == kind->older_path) {
		watcher->path = kind->path;
		return false;
	}
	watcher->path = kind->older_path;
	watcher->state = WATCH_WAITING;
	watcher->retry_at = MAX(now, watcher->not_before);
	return true;
}

/*
 * Handles the HTTP status 404 or 403 for an optional kind, whose list then
 * counts as empty. Such an answer is the only sign that objects were deleted
 * together with their kind while we were not watching. Returns true if it has
 * planned the next request.
 */
static bool
watcher_handle_absent(struct watcher *watcher, unsigned status, uint64_t now)
{
	const bool never_permitted = status == HTTP_FORBIDDEN &&
	    !watcher->kind->vital &&
	    (!watcher->synced || !watcher->kind_exists);
	const bool absent = watcher->kind->optional && !watcher->defined &&
	    (status == HTTP_NOT_FOUND || never_permitted);

	if (status == HTTP_NOT_FOUND && watcher_try_older_path(watcher, now))
		return true;
	if (!absent) {
		watcher->absent_since = 0;
		if (status == HTTP_OK)
			watcher->absent_status = 0;
		return false;
	}
	watcher_forget_position(watcher);
	if (watcher->absent_since == 0)
		watcher->absent_since = now;
	/* The server may only be starting, so do not believe it yet. */
	if (watcher->kind_exists &&
	    now - watcher->absent_since < WATCH_ABSENT_MS)
		return false;
	watcher->absent_status = status;
	watcher->kind_exists = false;
	/* A list without objects deletes all stored ones. */
	watcher->kind->begin(watcher->store);
	watcher->kind->end(watcher->store);
	watcher->omitted = (struct omission){0};
	watcher->synced = true;
	watcher->last_rx = now;
	/* Ask again later. The empty text means that this is no error. */
	watcher_fail(watcher, "", BACKOFF_MAX_MS, now);
	watcher_notify(watcher, WATCH_LISTED, now);
	return true;
}

/* Handles the normal end of a watch. After a short one, delays the next one. */
static void
watch_done(struct watcher *watcher, bool steady, uint64_t now)
{
	if (json_filter_is_inside(&watcher->filter)) {
		watcher_reject(watcher, err_bad_event, now);
		return;
	}
	if (watcher->refill_due)
		watcher->version[0] = '\0';
	if (steady)
		watcher->path = watcher->kind->path;
	watcher_note_rx(watcher, now);
	watcher->state = WATCH_WAITING;
	if (steady || watcher->probe.promoted)
		watcher->retry_at = now;
	else
		watcher->retry_at = now + BACKOFF_MS +
		    watcher->ops->random(watcher->arg, BACKOFF_MS);
}

/*
 * Handles a failure after the first page. Repeats only that page if the failure
 * may be temporary. A list expires when etcd is compacted, usually every five
 * minutes, so a slower one can succeed only in one piece.
 */
static void
later_page_failed(
    struct watcher *watcher, unsigned status, const char *error, uint64_t now)
{
	const bool temporary = status == 0 || status >= HTTP_SERVER_ERROR;

	if (status == HTTP_GONE) {
		watcher_expire(watcher, now);
		watcher->unpaged = true;
	} else if (temporary && watcher->page_failures++ < PAGE_RETRIES)
		watcher_fail(watcher, error,
		    status == 0 ? BACKOFF_UNREACHABLE_MS : BACKOFF_MAX_MS, now);
	else
		watcher_reject(watcher, error, now);
}

/* Backs off after a failure. "status" is 0 if there is no HTTP status. */
static void
request_failed(
    struct watcher *watcher, unsigned status, const char *error, uint64_t now)
{
	const bool page_failed =
	    watcher->state == WATCH_LISTING && !watcher->must_check_version;
	const bool unreachable = status == 0 && watcher->filter.seen == 0;

	/*
	 * After a long outage, list again: a restored server's version may have
	 * overtaken ours, which hides the restore.
	 */
	if (page_failed || now - watcher->last_rx > RELIST_MS)
		watcher_forget_position(watcher);
	watcher->must_check_version = true;
	watcher_fail(watcher, error,
	    unreachable ? BACKOFF_UNREACHABLE_MS : BACKOFF_MAX_MS, now);
}

/*
 * Plans the next request. The first case that applies decides:
 *
 *   1. The watcher has cancelled the request itself: nothing is left to do.
 *   2. An optional kind is not found: try its older path, or empty its list.
 *   3. Success: go on with the next page or the next watch.
 *   4. The server throttles us: back off, and repeat the same request.
 *   5. A page other than the first has failed: see later_page_failed().
 *   6. A watch gets 410 Gone: list again.
 *   7. Any other failure: back off. Then list again if a page has failed or the
 *      outage is long; otherwise check the version and resume the watch.
 */
void
watcher_done(
    struct watcher *watcher, unsigned status, const char *error, uint64_t now)
{
	bool listing = watcher->state == WATCH_LISTING;
	bool steady = watcher->watch_began != 0 &&
	    now - watcher->watch_began >= STEADY_MS;
	char text[WATCH_ERROR_MAX];

	if (watcher->state == WATCH_WAITING)
		return;
	if (steady)
		watcher->backoff = 0;
	if (watcher_handle_absent(watcher, status, now))
		return;
	if (status == HTTP_OK && error == NULL) {
		watcher->kind_exists = true;
		if (listing)
			list_done(watcher, now);
		else
			watch_done(watcher, steady, now);
		return;
	}
	if (error == NULL) {
		snprintf(
		    text, sizeof(text), "the API server answered %u", status);
		error = text;
	}
	if (status == HTTP_TOO_MANY_REQUESTS)
		watcher_fail(watcher, error, BACKOFF_MAX_MS, now);
	else if (watcher->next_page[0] != '\0')
		later_page_failed(watcher, status, error, now);
	else if (status == HTTP_GONE && !listing)
		watcher_expire(watcher, now);
	else
		request_failed(watcher, status, error, now);
}
