/*
 * Each write is a PUT of the whole Event. For Events, that also creates the
 * object, so it does not matter whether the server has let it expire.
 */
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/kube/api/outage.h"
#include "weaved/kube/events/event_table.h"
#include "weaved/kube/events/event_writer.h"
#include "weaved/privsep/child.h"

#define REQUEST_SECONDS 10
#define PAUSE_SECONDS 10 /* of all writes, after the server has failed */
#define HTTP_UNAUTHORIZED 401
#define HTTP_NOT_FOUND 404
#define HTTP_TOO_MANY_REQUESTS 429
#define HTTP_SERVER_ERROR 500

static struct {
	struct api *api;
	struct event *timer;
	bool busy;
	uint64_t paused_until; /* ms */
} writer;

static void
write_after(uint64_t ms)
{
	if (event_after(writer.timer, ms) == -1)
		fatal("cannot set a timer");
}

/* The server answers with the Event, which is not needed. */
static void
put_data(void *arg, const void *data, size_t len)
{
}

/* Pods outlive the beginning of their namespace's deletion. */
static bool
namespace_is_gone(unsigned status, const char *error)
{
	return status == HTTP_NOT_FOUND ||
	    strstr(error, "because it is being terminated") != NULL;
}

static void
put_done(void *arg, unsigned status, unsigned wait, const char *error)
{
	const bool retry = status == 0 || status == HTTP_UNAUTHORIZED ||
	    status == HTTP_TOO_MANY_REQUESTS || status >= HTTP_SERVER_ERROR;

	writer.busy = false;
	event_table_done(retry, proc_now());
	if (retry)
		writer.paused_until =
		    proc_now() + UINT64_C(1000) * MAX(wait, PAUSE_SECONDS);
	if (error != NULL && !outage_is_on() &&
	    !namespace_is_gone(status, error))
		log_rarely(LOGLEVEL_WARNING,
		    "cannot write an Event about a refused connection: %s",
		    error);
	write_after(0);
}

static void
put(const json_t *event)
{
	static const struct api_ops ops = {put_data, put_done};
	const json_t *metadata = json_object_get(event, "metadata");
	char path[2 * NODE_NAME_MAX + 32], error[API_ERROR_MAX] = "no memory";
	char *body = json_dumps(event, JSON_COMPACT);

	snprintf(path, sizeof(path), "/api/v1/namespaces/%s/events/%s",
	    json_string_value(json_object_get(metadata, "namespace")),
	    json_string_value(json_object_get(metadata, "name")));
	writer.busy = body != NULL &&
	    api_start(writer.api, "PUT", path, "application/json", body,
		REQUEST_SECONDS, &ops, NULL, error) != NULL;
	free(body);
	if (!writer.busy)
		put_done(NULL, 0, 0, error);
}

static void
write_next(evutil_socket_t fd, short what, void *arg)
{
	const struct moment moment = {
	    proc_now(), (int64_t)clock_ms(CLOCK_REALTIME)};
	uint64_t due = writer.paused_until;
	const json_t *event;

	if (writer.busy || !child_settings()->policy_events)
		return;
	if (due <= moment.now &&
	    (event = event_table_next(moment, &due)) != NULL)
		put(event);
	else if (due != UINT64_MAX)
		write_after(due - moment.now);
}

static void
take_refusal(const struct cluster *cluster, const struct policy_denied *denied,
    const struct evaluation *evaluation, int64_t at)
{
	struct refusal refusal = {cluster, .evaluation = evaluation};

	if (!child_settings()->policy_events)
		return;
	refusal.ends[EGRESS] = explain_conn_end(cluster, denied->client);
	refusal.ends[INGRESS] = explain_conn_end(cluster, denied->server);
	event_table_add(&refusal, denied->packets, at, proc_now());
	write_after(0);
}

void
event_writer_init(struct api *api)
{
	writer.api = api;
	writer.timer = timer_new(child_base(), write_next, NULL);
	denials_set_listener(take_refusal);
}
