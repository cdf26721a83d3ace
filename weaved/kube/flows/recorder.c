#include <sys/param.h>

#include <event2/buffer.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/log.h"
#include "weaved/kube/flows/replicas.h"
#include "weaved/privsep/child.h"
#include "weaved/kube/netcfgpipe.h"
#include "weaved/kube/policy/scope.h"
#include "weaved/kube/flows/flow_query.h"
#include "weaved/kube/flows/recorder.h"

#define READ_MS 10000 /* interval for reading the kernel's table */
/*
 * The kernel remembers a connection for a minute, also across a restart of
 * weaved.
 */
#define SAVE_SECONDS 30
#define QUESTIONS_MAX 4

struct question {
	uint32_t id;
	char *file; /* policies for a dry run, or NULL */
	size_t len;
	bool asked; /* netcfg was polled after this request arrived */
};

static struct {
	struct pipe *const *control;
	void (*reconcile)(void);
	struct enforcer *enforcer;
	const struct nodes *nodes;
	struct flows *flows; /* NULL while the setting is off */
	struct replicas *replicas; /* likewise */
	struct evbuffer *saved; /* the parent's file; NULL until it has come */
	struct event *timer;
	bool connected;
	bool asking; /* netcfg's answer is pending */
	bool stopped; /* netcfg knows that the setting is off */
	bool saving;
	int64_t saved_at;
	bool intact; /* the file has all that we have sent, so we may append */
	struct log_problem unsaved;
	struct question questions[QUESTIONS_MAX];
	size_t nquestions;
	/* the file that is being received */
	struct question next;
	uint32_t token;
	bool stale; /* no part has come since the last tick */
} recorder;

static void loaded(struct evbuffer *);
static void saved(const char *);
static void save(int64_t);
static replicas_send send_copy;
static void begin(struct cluster *);
static void pod_ends(const struct pod *);
static void follow_setting(void);
static bool knows_pods(void);
static void ask(void);
static void tick(evutil_socket_t, short, void *);
static void answer(struct question *, const char *);
static void answer_all(const char *);
static const char *take_part(const struct ctl_flows *);

void
recorder_init(struct pipe *const *control, void (*reconcile)(void))
{
	recorder.reconcile = reconcile;
	recorder.control = control;
	recorder.timer = timer_new(child_base(), tick, NULL);
	child_on_file(STATE_FILE_FLOWS, loaded, saved);
}

void
recorder_start(struct enforcer *enforcer, const struct nodes *nodes)
{
	recorder.nodes = nodes;
	recorder.enforcer = enforcer;
	enforcer_cluster(enforcer)->wants_all = child_settings()->flows;
}

static void
loaded(struct evbuffer *file)
{
	if ((recorder.saved = evbuffer_new()) == NULL ||
	    evbuffer_add_buffer(recorder.saved, file) == -1)
		fatalx("no memory for the record of flows");
	event_after(recorder.timer, 0);
}

static void
saved(const char *error)
{
	recorder.saving = false;
	if (error == NULL) {
		log_solved(&recorder.unsaved);
		return;
	}
	log_problem(
	    &recorder.unsaved, "cannot save the record of flows: %s", error);
	recorder.intact = false;
}

/* Has the parent save what is new, or an empty file if there is no record. */
static void
save(int64_t now)
{
	char *text = NULL;
	size_t len = 0;
	FILE *file = open_memstream(&text, &len);
	bool anew;

	if (file == NULL)
		return;
	anew = recorder.flows == NULL ||
	    replicas_save(recorder.replicas, !recorder.intact, now, file);
	recorder.intact = fclose(file) == 0;
	if (recorder.intact && (anew || len > 0)) {
		if (!anew)
			child_send(IMSG_FILE_APPEND, STATE_FILE_FLOWS, NULL, 0);
		child_save(STATE_FILE_FLOWS, (const uint8_t *)text, len);
		recorder.saving = true;
		recorder.saved_at = now;
	}
	free(text);
}

static void
pod_ends(const struct pod *pod)
{
	flows_pod_ends(recorder.flows, pod, time(NULL));
}

_Static_assert(
    sizeof(((struct imsg_flows_copy *)0)->data) == REPLICAS_MESSAGE_MAX,
    "a message fits");

static void
send_copy(void *arg, const char *node, const uint8_t *data, size_t len)
{
	struct imsg_flows_copy message = {.len = (uint32_t)len};
	struct pipe *control = *recorder.control;

	strlcpy(message.node, node, sizeof(message.node));
	memcpy(message.data, data, len);
	if (control != NULL && pipe_pending(control) < IMSG_QUEUE_MAX / 4)
		pipe_send(
		    control, IMSG_FLOWS_COPY, 0, -1, &message, sizeof(message));
}

void
recorder_handle_copy(void *arg, struct imsg *imsg)
{
	struct imsg_flows_copy *message = imsg->data;

	message->node[sizeof(message->node) - 1] = '\0';
	if (recorder.replicas != NULL && message->len <= sizeof(message->data))
		replicas_recv(recorder.replicas, message->node, message->data,
		    message->len, time(NULL));
}

/* Makes the record, from the saved one if there is any. */
static void
begin(struct cluster *cluster)
{
	const struct subnet range = child_settings()->ipalloc_range;
	const size_t len = evbuffer_get_length(recorder.saved);
	const char *text = (const char *)evbuffer_pullup(recorder.saved, -1);
	struct flows *flows = flows_new(cluster, range, time(NULL));

	if (flows != NULL && len > 0 && !flows_load(flows, text, len)) {
		log_warn(
		    "the saved record of flows is damaged, so a new one begins");
		flows_free(flows);
		flows = flows_new(cluster, range, time(NULL));
	}
	if ((recorder.flows = flows) == NULL ||
	    (recorder.replicas = replicas_new(
		 flows, recorder.nodes, send_copy, NULL)) == NULL)
		fatalx("no memory for the record of flows");
	if (flows->id == 0)
		flows->id = 1 + randombytes_uniform(UINT32_MAX);
	recorder.intact = false;
	replicas_load(recorder.replicas, text, len);
}

/* Applies the setting "flows". Turning it off deletes the record. */
static void
follow_setting(void)
{
	struct cluster *cluster = enforcer_cluster(recorder.enforcer);
	const size_t len = evbuffer_get_length(recorder.saved);
	const bool on = child_settings()->flows;

	if (!on && !recorder.saving && (recorder.flows != NULL || len > 0)) {
		replicas_free(recorder.replicas);
		flows_free(recorder.flows);
		recorder.replicas = NULL;
		recorder.flows = NULL;
		save(time(NULL));
	}
	if (on && recorder.flows == NULL)
		begin(cluster);
	evbuffer_drain(recorder.saved, len);
	cluster->unclaims = recorder.flows != NULL ? pod_ends : NULL;
	if (cluster->wants_all != on) {
		cluster->wants_all = on;
		recorder.reconcile();
	}
}

static bool
knows_pods(void)
{
	return enforcer_synced(recorder.enforcer) &&
	    !enforcer_cluster(recorder.enforcer)->only_ours;
}

static void
ask(void)
{
	if (!recorder.connected || recorder.asking)
		return;
	if (recorder.flows == NULL) {
		if (!recorder.stopped)
			netcfgpipe_send(POLICY_FLOW_LOG_STOP, NULL, 0);
		recorder.stopped = true;
		return;
	}
	if (!knows_pods())
		return;
	netcfgpipe_send(POLICY_FLOW_LOG_REQUEST, NULL, 0);
	recorder.asking = true;
	recorder.stopped = false;
	for (size_t i = 0; i < recorder.nquestions; i++)
		recorder.questions[i].asked = true;
}

static void
tick(evutil_socket_t fd, short what, void *arg)
{
	const int64_t now = time(NULL);

	if (recorder.enforcer == NULL || recorder.saved == NULL)
		return;
	follow_setting();
	/* Begin to record as soon as the pods are known. */
	event_after(recorder.timer,
	    recorder.flows == NULL || knows_pods() ? READ_MS : READ_MS / 50);
	ask();
	if (recorder.stale) {
		free(recorder.next.file);
		recorder.next = (struct question){0};
	}
	recorder.stale = true;
	if (recorder.flows != NULL && !recorder.saving &&
	    llabs(now - recorder.saved_at) >= SAVE_SECONDS)
		save(now);
}

void
recorder_connected(bool connected)
{
	recorder.connected = connected;
	recorder.asking = recorder.stopped = false;
	if (connected)
		event_after(recorder.timer, 0);
	else
		answer_all("a part of weaved has restarted; try again");
}

void
recorder_recv(uint32_t type, const void *data)
{
	const struct policy_flow_log_end *end = data;
	const struct policy_flow_log *logged = data;
	const int64_t now = time(NULL);
	size_t n = 0;

	if (type == POLICY_FLOW_LOG) {
		for (size_t i = 0; recorder.flows != NULL && i < logged->n; i++)
			if (logged->kind == POLICY_FLOW_LOG_LOST)
				flows_count_lost(
				    recorder.flows, &logged->list[i], now);
			else
				flows_resolve(recorder.flows, &logged->list[i],
				    logged->kind == POLICY_FLOW_LOG_PASSED,
				    now);
		return;
	}
	recorder.asking = false;
	if (recorder.flows == NULL || !end->recording) {
		if (recorder.flows != NULL)
			flows_lose(recorder.flows, 1, "", "", "", now);
		answer_all("the kernel has no table for the record of flows");
		return;
	}
	flows_lose(recorder.flows, MIN(end->lost, UINT32_MAX), "", "", "", now);
	flows_retry(recorder.flows, now);
	replicas_adopt(recorder.replicas, now);
	replicas_tick(recorder.replicas, now);
	for (size_t i = 0; i < recorder.nquestions; i++)
		if (recorder.questions[i].asked)
			answer(&recorder.questions[i], NULL);
		else
			recorder.questions[n++] = recorder.questions[i];
	if ((recorder.nquestions = n) > 0)
		ask();
}

static void
answer(struct question *question, const char *error)
{
	struct pipe *control = *recorder.control;
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);
	bool good = out != NULL;

	if (control != NULL && pipe_pending(control) > IMSG_QUEUE_MAX / 4)
		error = "weaved is busy with another request; try again";
	if (good && error != NULL)
		flow_query_fail(error, out);
	else if (good)
		flow_query_run(recorder.flows, question->file, question->len,
		    time(NULL), out);
	good = good && fclose(out) == 0;
	for (size_t at = 0; good && at < len;
	    at += sizeof(struct ctl_flows_text) - 1) {
		struct ctl_flows_text row = {""};

		memcpy(
		    row.text, text + at, MIN(len - at, sizeof(row.text) - 1));
		pipe_row(
		    control, question->id, CTL_FLOWS_TEXT, &row, sizeof(row));
	}
	if (control != NULL)
		pipe_send(control, IMSG_END, question->id, -1,
		    good ? REASON(NONE) : REASON(NO_MEMORY),
		    sizeof(struct reason));
	free(text);
	free(question->file);
}

static void
answer_all(const char *error)
{
	while (recorder.nquestions > 0)
		answer(&recorder.questions[--recorder.nquestions], error);
}

/* Appends a part of the dry run's file. Returns NULL, or an error message. */
static const char *
take_part(const struct ctl_flows *request)
{
	struct question *next = &recorder.next;

	if (request->offset == 0) {
		if (next->file == NULL &&
		    (next->file = malloc(CTL_FLOWS_FILE_MAX)) == NULL)
			return "no memory";
		next->len = 0;
		recorder.token = request->token;
	}
	if (next->file == NULL || request->token != recorder.token ||
	    request->offset != next->len)
		return "another file is being tried; try again";
	if (request->len > sizeof(request->data) ||
	    next->len + request->len > CTL_FLOWS_FILE_MAX)
		return "the file is larger than 1 MiB";
	memcpy(next->file + next->len, request->data, request->len);
	next->len += request->len;
	recorder.stale = false;
	return NULL;
}

void
recorder_handle_request(void *arg, struct imsg *imsg)
{
	const struct ctl_flows *request = imsg->data;
	struct question question = {imsg->hdr.id};
	const char *error = NULL;

	if (recorder.enforcer != NULL && recorder.saved != NULL)
		follow_setting();
	if (recorder.enforcer == NULL || !child_settings()->flows)
		error =
		    "no flows are recorded; that needs the settings flows and expect-npc";
	else if (recorder.flows == NULL || !recorder.connected || !knows_pods())
		error =
		    "weaved is still reading the cluster's pods and policies; try again";
	else if (recorder.nquestions == QUESTIONS_MAX)
		error = "weaved is busy with other questions; try again";
	else if (request->action != CTL_FLOWS_LIST)
		error = take_part(request);
	if (error != NULL) {
		answer(&question, error);
		return;
	}
	if (request->action == CTL_FLOWS_PART) {
		pipe_send(*recorder.control, IMSG_END, question.id, -1,
		    REASON(NONE), sizeof(struct reason));
		return;
	}
	if (request->action != CTL_FLOWS_LIST) {
		question.file = recorder.next.file;
		question.len = recorder.next.len;
		recorder.next = (struct question){0};
	}
	recorder.questions[recorder.nquestions++] = question;
	ask();
}
