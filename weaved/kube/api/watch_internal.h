/* Declarations that the files watch*.c share. */
#ifndef KUBE_API_WATCH_INTERNAL_H
#define KUBE_API_WATCH_INTERNAL_H

#include "common/log.h"
#include "weaved/kube/api/json_filter.h"
#include "weaved/kube/api/watch.h"

#define OBJECT_NAME_SIZE 320 /* size of "NAMESPACE/NAME" with NUL, bytes */
#define VERSION_MAX 64 /* size of a resource version with NUL, bytes */
/* size of the URL-escaped token that requests a list's next page, bytes */
#define CONTINUE_MAX 4096
#define SELECTOR_MAX 320 /* size of the part of a URL that names a node */
#define PATH_SIZE (CONTINUE_MAX + 512)
#define HTTP_OK 200
#define HTTP_FORBIDDEN 403
#define HTTP_NOT_FOUND 404
#define HTTP_GONE 410
#define HTTP_TOO_MANY_REQUESTS 429
#define HTTP_SERVER_ERROR 500

enum watcher_state {
	WATCH_WAITING, /* waits until the time in the field retry_at */
	WATCH_LISTING,
	WATCH_WATCHING
};

/* The objects of the server that this process has not stored. */
struct omission {
	char first[OBJECT_NAME_SIZE]; /* empty if there are none */
	bool partly; /* that one is stored, except for a part */
	bool more; /* further objects were left out */
};

struct watch_probe {
	uint64_t due; /* when to start the next probe */
	uint64_t began; /* when the last one started */
	unsigned tries; /* probes since watcher_refresh() */
	bool promoted; /* the present watch began as a probe */
	uint64_t fresh_at; /* see watcher_fresh_at() */
};

struct watcher {
	const struct watch_kind *kind;
	void *store;
	const struct watcher_ops *ops;
	void *arg;
	watch_listener *on_event;
	void *event_arg;
	enum watcher_state state;
	const char *path; /* the kind's "path" or "older_path" */
	bool synced; /* a complete list has been read at least once */
	struct omission omitted; /* objects missing from the caller's list */
	struct omission omitting; /* the same for the list being read */
	/* list again when the watch ends; omitted objects may fit now */
	bool refill_due;
	bool expired; /* the last failure was only an outdated version */
	/*
	 * The watch broke or was silent, so etcd may have been restored from a
	 * backup. The server would accept a watch from a version in its future,
	 * and send nothing. So first request a list of one item, to learn the
	 * server's version.
	 */
	bool must_check_version;
	/* when the server accepted the present watch, or 0 */
	uint64_t watch_began;
	/* HTTP status because of which the list counts as empty, or 0 */
	unsigned absent_status;
	/*
	 * The kind is known to exist, because a request has succeeded or
	 * watcher_expect() was called.
	 */
	bool kind_exists;
	bool defined; /* see watcher_set_defined() */
	/* when the server first answered with such a status, or 0 */
	uint64_t absent_since;
	/* time of the next request; while watching, the idle timeout */
	uint64_t retry_at;
	/* see watcher_last_rx(), or 0 before the first tick */
	uint64_t last_rx;
	uint64_t not_before; /* the server allows no request before this time */
	/* last delay after a failure, ms, or 0 after a success */
	uint64_t backoff;
	uint64_t rejected_at; /* time of the last watcher_reject() */
	uint64_t list_backoff; /* "backoff" after that call */
	unsigned page_failures; /* in a row, without those by throttling */
	/* the list has expired between two pages, so request it in one piece */
	bool unpaged;
	/*
	 * number of objects read so far from the current list, plus 1 for each
	 * page, because even empty pages could follow each other for ever; if
	 * this gets too high, we stop reading the list
	 */
	size_t objects_read;
	/* resource version to watch from; if empty, the list must be read */
	char version[VERSION_MAX];
	/* token of the next page, or empty for the first one */
	char next_page[CONTINUE_MAX];
	char selector[SELECTOR_MAX]; /* empty if all objects are wanted */
	/* the last complete list was read with a selector */
	bool listed_one_node;
	struct json_filter filter;
	bool page_complete; /* the present page of the list is complete */
	struct watch_probe probe;
	struct log_problem problem; /* about objects that were left out */
	char error[WATCH_ERROR_MAX];
};

/* In watch.c. Lists again, because the server has discarded our version. */
void watcher_expire(struct watcher *watcher, uint64_t now);

/* In watch_probe.c. Starts a probe if one is due; returns when the next is. */
uint64_t watch_probe_tick(struct watcher *watcher, uint64_t now);
/* Call these when a watch is requested, sends data or a change, or fails. */
void watch_probe_on_request(struct watcher *watcher, uint64_t now);
void watch_probe_on_data(struct watcher *watcher, uint64_t now);
void watch_probe_on_change(struct watcher *watcher, uint64_t now);
void watch_probe_on_failure(struct watcher *watcher, uint64_t now);

#endif
