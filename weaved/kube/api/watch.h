/*
 * Keeps the caller's list of the cluster's objects of one kind up to date:
 * reads the API server's list in pages, then watches for changes from that
 * list's resource version. After a failure, tries again with increasing delays,
 * and reads the whole list again if necessary. Apart from the caller's list, at
 * most one object is held in memory. This code does no I/O: the
 * caller passes in data and time (milliseconds), and requests go through
 * watcher_ops.
 */
#ifndef KUBE_API_WATCH_H
#define KUBE_API_WATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "common/cause.h"

/*
 * A watch that is silent for this long is restarted, to check that the server
 * still answers, ms. The server need not send bookmarks.
 */
#define WATCH_QUIET_MS 120000
/*
 * A watch that is silent for this long is probed, ms. The server usually sends
 * a bookmark each minute, so this causes one probe a minute.
 */
#define WATCH_PROBE_MS 35000
#define WATCH_SECONDS 300 /* shortest watch that we request, s */
/* How long a starting server may report a kind as missing or forbidden, ms. */
#define WATCH_ABSENT_MS 5000
#define WATCH_ERROR_MAX 256

enum watch_result {
	WATCH_SAME,
	WATCH_CHANGED,
	/* stored, but a part of it is invalid or exceeds a limit */
	WATCH_PARTLY,
	/* the object is invalid, or a limit has been reached */
	WATCH_LEFT_OUT
};

/*
 * A kind of objects, and what is done with them. The functions get the pointer
 * "store" that was given to watcher_new().
 */
struct watch_kind {
	const char *path; /* path of the list, such as "/api/v1/nodes" */
	/*
	 * The same objects in an older version of the API, or NULL. They are
	 * read there while the server answers 404 for "path". Only for an
	 * optional kind.
	 */
	const char *older_path;
	const char *only; /* name of the only object to read, or NULL */
	const char *plural; /* name of the objects, such as "nodes" */
	const char *const
	    *fields; /* what put() reads; see json_filter_begin() */
	const char *left_out; /* effect of omitting an object, for users */
	/*
	 * If objects were left out and others have been deleted since, read the
	 * list again at the end of the watch. Do not set this for long lists,
	 * because each host would read them every few minutes.
	 */
	bool refill;
	/*
	 * The list counts as empty if the server does not have the kind, or has
	 * never let us read it. An answer without "items" also means that the
	 * kind is missing, except after a valid list or watcher_expect().
	 */
	bool optional;
	/*
	 * Network policies rest on the list. So status 403 never empties it,
	 * and only a server that reaches its etcd may answer a probe.
	 */
	bool vital;
	/* Never watch; only list, and again after watcher_list_again(). */
	bool on_demand;
	size_t max; /* most objects that we support in the whole list */
	unsigned page_size; /* number of objects to ask for at a time */
	/*
	 * Called before and after a complete list. end() deletes all objects
	 * that put() has not accepted since begin().
	 */
	void (*begin)(void *store);
	void (*end)(void *store);
	enum watch_result (*put)(void *store, const json_t *object);
	/* Returns false if the object is invalid. */
	bool (*remove)(void *store, const json_t *object);
	/* If not NULL, called after an object was left out and removed. */
	void (*skipped)(void *store, const json_t *object);
};

struct watcher_ops {
	/*
	 * Starts a GET that may take this many seconds. watcher_data() delivers
	 * the answer and watcher_done() its end. There is only one GET at a
	 * time.
	 */
	void (*get)(void *arg, const char *path, unsigned seconds);
	/* Ends the GET, if there is one. watcher_tick() must follow soon. */
	void (*cancel)(void *arg);
	uint32_t (*random)(void *arg, uint32_t bound);
	/*
	 * Like get() and cancel(), for a second GET, whose answer goes to
	 * watcher_probe_data() and watcher_probe_done().
	 */
	void (*probe)(void *arg, const char *path, unsigned seconds);
	void (*cancel_probe)(void *arg);
	/* Ends the first GET, and lets the second one take its place. */
	void (*promote_probe)(void *arg);
};

enum watch_event {
	WATCH_LISTED, /* a list has been read completely */
	WATCH_PUT, /* an object was added, changed or left out */
	WATCH_DELETED /* an object was deleted */
};

typedef void watch_listener(void *arg, enum watch_event event, uint64_t now);

struct watcher;

/*
 * "kind" and "store" still belong to the caller. Returns NULL if there is no
 * memory.
 */
struct watcher *watcher_new(const struct watch_kind *kind, void *store,
    const struct watcher_ops *ops, void *arg);
void watcher_free(struct watcher *watcher);
/*
 * Call this before the first request if an optional list has had objects. Then
 * it counts as empty only after WATCH_ABSENT_MS, as if we had read it before.
 */
void watcher_expect(struct watcher *watcher);
/* While "defined" is true, an optional kind never counts as missing. */
void watcher_set_defined(struct watcher *watcher, bool defined);
/* Sets the listener for watch events, or removes it if NULL. */
void watcher_listen(struct watcher *watcher, watch_listener *event, void *arg);
/*
 * Does what is due. Returns the time of the next call, or UINT64_MAX if there
 * is nothing to do before the next answer.
 */
uint64_t watcher_tick(struct watcher *watcher, uint64_t now);
/*
 * Call this with each part of the API server's answer, and with no data when a
 * successful answer begins. If it is malformed, the watcher calls
 * ops->cancel().
 */
void watcher_data(
    struct watcher *watcher, const void *data, size_t len, uint64_t now);
/*
 * If the server refused the request and named the earliest time for the next
 * one, call this before watcher_done().
 */
void watcher_hold(struct watcher *watcher, uint64_t until);
/*
 * Call this when the request has ended. "status" is the HTTP status, or 0 if
 * the API server has not answered. "error" is NULL or says what failed.
 */
void watcher_done(
    struct watcher *watcher, unsigned status, const char *error, uint64_t now);
/* Like watcher_data() and watcher_done(), for ops->probe(). */
void watcher_probe_data(
    struct watcher *watcher, const void *data, size_t len, uint64_t now);
void watcher_probe_done(struct watcher *watcher, unsigned status, uint64_t now);
/* Asks the server for any changes that the watch has missed until now. */
void watcher_refresh(struct watcher *watcher);
/*
 * Returns when the last watcher_refresh() is complete, or UINT64_MAX while the
 * server has not answered.
 */
uint64_t watcher_fresh_at(const struct watcher *watcher);
/* For a kind with "on_demand": reads the list again, at most once a second. */
void watcher_list_again(struct watcher *watcher);
/* Returns true while the list is being read, or waits for that. */
bool watcher_must_list(const struct watcher *watcher);
/*
 * Reads only the pods of this node from now on, or all objects if it is NULL. A
 * change makes the watcher read the list again.
 */
void watcher_select(struct watcher *watcher, const char *node);
/* Returns true if the last complete list had only the pods of one node. */
bool watcher_has_one_node(const struct watcher *watcher);
/* Returns true once the list has been read. */
bool watcher_synced(const struct watcher *watcher);
/*
 * Returns true if the list has all objects of the server, so that an object
 * which is not in the list no longer exists.
 */
bool watcher_complete(const struct watcher *watcher);
/*
 * Returns when the server last sent a complete list, a change or a bookmark, or
 * began or ended a watch as planned, ms. Changes since then may be missing. If
 * the server has sent none of these yet, returns when watcher_tick() was first
 * called.
 */
uint64_t watcher_last_rx(const struct watcher *watcher);
/* Returns true if an optional list is empty because we may not read it. */
bool watcher_forbidden(const struct watcher *watcher);
/*
 * Returns true if the last attempt failed, unless merely our resource version
 * had expired.
 */
bool watcher_stuck(const struct watcher *watcher);
/*
 * Warns if the watcher is stuck, and if it has left out an object. Does not
 * replace a warning that has a cause already.
 */
void watcher_warn(const struct watcher *watcher, struct reason *stuck,
    struct reason *ignored);

#endif
