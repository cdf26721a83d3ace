/*
 * Finds out whether a silent watch has missed changes. Its server may hang, or
 * be dead behind a proxy, while other API servers work.
 *
 * A "probe" is a second watch from the same version, which lasts one second and
 * has no bookmarks. The server answers it from its cache. The outcomes are:
 *
 *   the watch sends a change it works, so the probe is cancelled
 *   the probe stays empty    no change is missing
 *   the probe sends data     it is "promoted", and replaces the watch
 *   the probe is unanswered  the next one may reach another server
 *
 * So a working watch is never given up for a request that a busy server may
 * refuse.
 *
 * A server that has lost its etcd still accepts watches and sends bookmarks, so
 * these confirm nothing. watch_loop.c keeps probes away from such a server.
 */
#include <sys/param.h>

#include "weaved/kube/api/watch_internal.h"

/* Pauses between unanswered probes after watcher_refresh(), ms. */
#define URGENT_FIRST_MS 1500
#define URGENT_GROWTH_MS UINT64_C(500)
#define RETRY_MS 10000 /* that pause at other times */
#define TIMEOUT_SECONDS 60 /* longer than all these pauses */
/*
 * The server does not say when it has sent all past changes. It gets this long
 * after its first sign of life, and a slow server up to SETTLE_MAX_MS.
 */
#define SETTLE_MS 100
#define SETTLE_MAX_MS 1000

static bool
is_urgent(const struct watch_probe *probe)
{
	return probe->fresh_at == UINT64_MAX;
}

static uint64_t
retry_pause(const struct watch_probe *probe)
{
	if (!is_urgent(probe))
		return RETRY_MS;
	return MIN(
	    URGENT_FIRST_MS + probe->tries * URGENT_GROWTH_MS, WATCH_PROBE_MS);
}

void
watcher_refresh(struct watcher *watcher)
{
	watcher->probe.fresh_at = UINT64_MAX;
	watcher->probe.due = watcher->probe.tries = 0;
	watcher->ops->cancel_probe(watcher->arg);
}

uint64_t
watcher_fresh_at(const struct watcher *watcher)
{
	return watcher->absent_status != 0 ? 0 : watcher->probe.fresh_at;
}

uint64_t
watch_probe_tick(struct watcher *watcher, uint64_t now)
{
	struct watch_probe *probe = &watcher->probe;
	const uint64_t due = MAX(probe->due, watcher->not_before);
	char path[PATH_SIZE];

	if (watcher_must_list(watcher) ||
	    (watcher->state != WATCH_WATCHING && !is_urgent(probe)))
		return UINT64_MAX;
	if (now < due)
		return due;
	probe->began = now;
	probe->due = now + retry_pause(probe);
	probe->tries++;
	snprintf(path, sizeof(path),
	    "%s?%swatch=1&timeoutSeconds=1&resourceVersion=%s", watcher->path,
	    watcher->selector, watcher->version);
	watcher->ops->cancel_probe(watcher->arg);
	watcher->ops->probe(watcher->arg, path, TIMEOUT_SECONDS);
	return probe->due;
}

void
watch_probe_on_request(struct watcher *watcher, uint64_t now)
{
	watcher->probe.promoted = false;
	if (!is_urgent(&watcher->probe))
		watcher->probe.due = now + RETRY_MS;
}

void
watch_probe_on_data(struct watcher *watcher, uint64_t now)
{
	struct watch_probe *probe = &watcher->probe;

	if (probe->promoted)
		watch_probe_on_change(watcher, now);
	else if (!is_urgent(probe))
		probe->due = now + WATCH_PROBE_MS;
}

void
watch_probe_on_change(struct watcher *watcher, uint64_t now)
{
	struct watch_probe *probe = &watcher->probe;

	watcher->ops->cancel_probe(watcher->arg);
	probe->due = now + WATCH_PROBE_MS;
	if (is_urgent(probe))
		probe->fresh_at = now + SETTLE_MS;
	else if (probe->promoted && now < probe->fresh_at)
		probe->fresh_at = MAX(probe->fresh_at, now + SETTLE_MS);
}

/* The server may accept a watch, and then send an error as its first event. */
void
watch_probe_on_failure(struct watcher *watcher, uint64_t now)
{
	struct watch_probe *probe = &watcher->probe;

	probe->promoted = false;
	if (now >= probe->fresh_at)
		return;
	probe->fresh_at = UINT64_MAX;
	probe->due = MIN(probe->due, now + retry_pause(probe));
}

void
watcher_probe_data(
    struct watcher *watcher, const void *data, size_t len, uint64_t now)
{
	struct watch_probe *probe = &watcher->probe;
	const bool watch_is_unanswered =
	    watcher->state == WATCH_WATCHING && watcher->watch_began == 0;

	if (watcher_must_list(watcher))
		return;
	probe->due = now + WATCH_PROBE_MS;
	if (is_urgent(probe))
		probe->fresh_at =
		    now + MIN(SETTLE_MS + now - probe->began, SETTLE_MAX_MS);
	if (len == 0 && !watch_is_unanswered)
		return;
	watcher->ops->promote_probe(watcher->arg);
	probe->promoted = true;
	watcher->state = WATCH_WATCHING;
	watcher->watch_began = 0;
	json_filter_begin(&watcher->filter, watcher->kind->fields, false);
	watcher_data(watcher, data, len, now);
}

void
watcher_probe_done(struct watcher *watcher, unsigned status, uint64_t now)
{
	if (status == HTTP_GONE)
		watcher_expire(watcher, now);
}
