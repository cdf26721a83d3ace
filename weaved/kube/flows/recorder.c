#include <sys/param.h>

#include <event2/buffer.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/kube/netcfgpipe.h"
#include "weaved/kube/policy/scope.h"
#include "weaved/kube/flows/trial.h"
#include "weaved/kube/flows/recorder.h"

#define READ_MS 10000 /* interval for reading the kernel's table */
/* The kernel remembers a connection for a minute, also over a restart. */
#define SAVE_SOON_SECONDS 30
#define SAVE_SECONDS 3600 /* if only times have changed */
#define QUESTIONS_MAX 4

struct question {
	uint32_t id;
	char *file; /* the policies to try, or NULL */
	size_t len;
	bool asked; /* netcfg was asked after this question had come */
};

static struct {
	struct pipe *const *control;
	void (*settle)(void);
	struct enforcer *enforcer;
	struct flows *flows; /* NULL while the setting is off */
	struct evbuffer *saved; /* the parent's file; NULL until it has come */
	struct event *timer;
	bool connected;
	bool asking; /* netcfg's answer is on its way */
	bool stopped; /* netcfg knows that the setting is off */
	bool saving;
	int64_t saved_at;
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
static void pod_ends(const struct pod *);
static void follow_setting(void);
static bool knows_pods(void);
static void ask(void);
static void tick(evutil_socket_t, short, void *);
static void answer(struct question *, const char *);
static void answer_all(const char *);
static const char *take_part(const struct ctl_flows *);

void
recorder_init(struct pipe *const *control, void (*settle)(void))
{
	recorder.settle = settle;
	recorder.control = control;
	recorder.timer = timer_new(child_base(), tick, NULL);
	child_on_file(STATE_FILE_FLOWS, loaded, saved);
}

void
recorder_start(struct enforcer *enforcer)
{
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
	if (error != NULL)
		log_problem(&recorder.unsaved,
		    "cannot save the record of flows: %s", error);
	else
		log_solved(&recorder.unsaved);
}

/* Without a record, saves an empty file. */
static void
save(int64_t now)
{
	char *text = NULL;
	size_t len = 0;
	FILE *file = open_memstream(&text, &len);

	if (file == NULL)
		return;
	if (recorder.flows != NULL) {
		flows_save(recorder.flows, file);
		recorder.flows->changed = false;
	}
	if (fclose(file) == 0) {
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

/* Turning the setting off deletes the record. */
static void
follow_setting(void)
{
	struct cluster *cluster = enforcer_cluster(recorder.enforcer);
	const size_t len = evbuffer_get_length(recorder.saved);
	const struct subnet range = child_settings()->ipalloc_range;
	const bool on = child_settings()->flows;

	if (!on && !recorder.saving && (recorder.flows != NULL || len > 0)) {
		flows_free(recorder.flows);
		recorder.flows = NULL;
		save(time(NULL));
	}
	if (on && recorder.flows == NULL) {
		recorder.flows = flows_new(cluster, range, time(NULL));
		if (recorder.flows != NULL && len > 0 &&
		    !flows_load(recorder.flows,
			(const char *)evbuffer_pullup(recorder.saved, -1),
			len)) {
			log_warn(
			    "the saved record of flows is damaged, so a new one begins");
			flows_free(recorder.flows);
			recorder.flows = flows_new(cluster, range, time(NULL));
		}
		if (recorder.flows == NULL)
			fatalx("no memory for the record of flows");
	}
	evbuffer_drain(recorder.saved, len);
	cluster->unclaims = recorder.flows != NULL ? pod_ends : NULL;
	if (cluster->wants_all != on) {
		cluster->wants_all = on;
		recorder.settle();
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
			netcfgpipe_send(POLICY_SEEN_STOP, NULL, 0);
		recorder.stopped = true;
		return;
	}
	if (!knows_pods())
		return;
	netcfgpipe_send(POLICY_SEEN_ASK, NULL, 0);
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
	if (recorder.flows == NULL || recorder.saving ||
	    llabs(now - recorder.saved_at) <
		(recorder.flows->changed ? SAVE_SOON_SECONDS : SAVE_SECONDS))
		return;
	flows_expire(recorder.flows, now);
	if (recorder.flows->changed || recorder.flows->n > 0)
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
recorder_hear(uint32_t type, const void *data)
{
	const struct policy_seen_end *end = data;
	const struct policy_seen *seen = data;
	const int64_t now = time(NULL);
	size_t n = 0;

	if (type == POLICY_SEEN) {
		for (size_t i = 0; recorder.flows != NULL && i < seen->n; i++)
			if (seen->kind == POLICY_SEEN_LOST)
				flows_note_lost(
				    recorder.flows, &seen->list[i], now);
			else
				flows_note(recorder.flows, &seen->list[i],
				    seen->kind == POLICY_SEEN_PASSED, now);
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
		error = "weaved is busy with another answer; try again";
	if (good && error != NULL)
		trial_fail(error, out);
	else if (good)
		trial_run(recorder.flows, question->file, question->len,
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

/* Returns NULL, or what is wrong. */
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
