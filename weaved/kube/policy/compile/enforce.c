/*
 * The enforcer's phases; enforcer_tick() advances them:
 *
 *  1. Read the "lists": pods, namespaces and NetworkPolicies.
 *  2. When they are read and netcfg is connected, read the "tiers": the
 *     ClusterNetworkPolicies. Once these are read, "synced" is set for good.
 *  3. Send "changes" (weaved/ipc/policy.h), one at a time:
 *
 *       idle        serial is 0, and due is UINT64_MAX
 *       scheduled   an event has set "due"; enforcer_send_change() runs then
 *       in flight   "serial" is set until enforcer_result(). Further events
 *                   only set "due".
 *
 * A change has only the differences, except after compiler_restart(): when
 * netcfg connects, after it has refused a change, and at resend_at.
 *
 * A "wait" is the plugin's request to report when a pod's rules are in force
 * (enforcer_bind()). It succeeds with the first change that is compiled while
 * the pod is released (new_pods.h) or gone, and fails after ENFORCE_BIND_MS.
 */
#include <sys/param.h>
#include <sys/queue.h>

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/log.h"
#include "weaved/kube/policy/announced.h"
#include "weaved/kube/policy/compile/compile.h"
#include "weaved/kube/policy/compile/enforce.h"
#include "weaved/kube/policy/new_pods.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/pod_ports.h"
#include "weaved/kube/policy/pod_watch.h"
#include "weaved/kube/policy/tiers.h"

/* ms until we try a refused change again; doubles with each further refusal */
#define RETRY_MS 1000
#define RETRY_MAX_MS 60000
#define LOOKUP_MS 1000 /* until we ask for an attached pod that is unknown */
/* index of the watcher of cluster policies, which is started last */
#define TIERS_WATCHER ENFORCER_LISTS

/* A message that is queued because the pipe is full. */
struct message {
	TAILQ_ENTRY(message) entry;
	uint32_t type;
	size_t len;
	uint8_t data[];
};

/* A request to report when a pod's policies are in force. */
struct wait {
	TAILQ_ENTRY(wait) entry;
	uint32_t id;
	struct ctl_pod pod;
	/*
	 * serial of the change that contains the pod's policies, or 0 if that
	 * change has not been made yet
	 */
	uint32_t serial;
	uint64_t until; /* when to stop waiting, ms */
	uint64_t lookup_at; /* see LOOKUP_MS; UINT64_MAX once that is over */
	bool announced; /* the other nodes have been told */
};

struct enforcer {
	const struct enforcer_ops *ops;
	void *arg;
	struct cluster *cluster;
	struct compiler *compiler;
	/* one for each list, and a last one for cluster policies ("tiers") */
	struct watcher *watchers[ENFORCER_LISTS + 1];
	size_t nwatchers;
	struct watcher *lookup; /* for new_pods_lookup; NULL until needed */
	struct new_pods new_pods;
	bool holds_tiers, tiers_defined; /* see enforcer_hold_tiers() */
	bool expects_tiers; /* see enforcer_expect_tiers() */
	TAILQ_HEAD(, message) out; /* not sent to netcfg yet */
	TAILQ_HEAD(, wait) waits; /* oldest first */
	struct pod_watch pod_watch;
	size_t nnodes; /* number of nodes in the cluster */
	bool synced; /* see enforcer_synced() */
	bool connected; /* netcfg is connected */
	uint32_t serial; /* serial of the change that netcfg applies, or 0 */
	uint64_t sent_at; /* when that change was sent, ms */
	/* that change takes too long, or netcfg has ended since the last one */
	bool unconfirmed;
	uint64_t due; /* when to send changes, ms, or UINT64_MAX if none */
	uint64_t backoff; /* delay after a refused change, ms, or 0 */
	size_t isolated; /* isolated pods of our node, after the last change */
	/* when policies last changed in the kernel, seconds since 1970, or 0 */
	uint64_t applied_at;
	/* last contact with the API server, seconds since 1970; 0 if current */
	uint64_t outdated_since;
	uint64_t outdated_since_ms; /* the same as a time of proc_now() */
	struct log_problem kernel_refusal;
	/* the namespaces whose rules do not fit; see compiler_refused() */
	char no_room_names[CTL_TEXT_MAX];
	uint64_t resend_at; /* of the next whole change, ms, or UINT64_MAX */
	struct log_problem no_room;
};

static watch_listener enforcer_event;
static void enforcer_send(void *, uint32_t, const void *, size_t);
static void enforcer_abandon_change(struct enforcer *);
static bool wait_ready(const struct enforcer *, const struct wait *);
static void wait_end(struct enforcer *, struct wait *, bool);
static uint64_t update_pod_watch(struct enforcer *, uint64_t);
static void change_applied(struct enforcer *, uint32_t);
static void change_refused(struct enforcer *, int, uint64_t);

static const struct watch_kind *const kinds[ENFORCER_LISTS] = {
    [ENFORCER_PODS] = &pods_watch,
    [ENFORCER_NAMESPACES] = &namespaces_watch,
    [ENFORCER_POLICIES] = &policies_watch,
};

struct enforcer *
enforcer_new(const char *node, const struct enforcer_ops *ops, void *arg)
{
	struct enforcer *enforcer = calloc(1, sizeof(*enforcer));

	if (enforcer == NULL)
		return NULL;
	enforcer->ops = ops;
	enforcer->arg = arg;
	enforcer->due = enforcer->resend_at = UINT64_MAX;
	TAILQ_INIT(&enforcer->out);
	TAILQ_INIT(&enforcer->waits);
	enforcer->cluster = cluster_new(node);
	if (enforcer->cluster != NULL)
		enforcer->compiler =
		    compiler_new(enforcer->cluster, enforcer_send, enforcer);
	if (enforcer->compiler == NULL) {
		enforcer_free(enforcer);
		return NULL;
	}
	for (enum enforcer_list i = 0; i < ENFORCER_LISTS; i++)
		enforcer->watchers[i] = ops->watch(
		    arg, kinds[i], enforcer->cluster, enforcer_event, enforcer);
	enforcer->nwatchers = ENFORCER_LISTS;
	update_pod_watch(enforcer, 0);
	return enforcer;
}

void
enforcer_free(struct enforcer *enforcer)
{
	if (enforcer == NULL)
		return;
	enforcer_abandon_change(enforcer);
	while (!TAILQ_EMPTY(&enforcer->waits))
		wait_end(enforcer, TAILQ_FIRST(&enforcer->waits), false);
	compiler_free(enforcer->compiler);
	cluster_free(enforcer->cluster);
	free(enforcer);
}

/* Listens to the watchers, and schedules a change unless one is scheduled. */
static void
enforcer_event(void *arg, enum watch_event event, uint64_t now)
{
	struct enforcer *enforcer = arg;

	if (enforcer->due == UINT64_MAX)
		enforcer->due = now + ENFORCE_GATHER_MS;
}

/* Returns true if the lists are read, with all pods that are needed. */
static bool
lists_synced(const struct enforcer *enforcer)
{
	for (size_t i = 0; i < ENFORCER_LISTS; i++)
		if (!watcher_synced(enforcer->watchers[i]))
			return false;
	return !pod_watch_is_incomplete(enforcer->cluster);
}

static bool
watches_tiers(const struct enforcer *enforcer)
{
	return enforcer->nwatchers > TIERS_WATCHER;
}

/*
 * Starts the watcher of cluster policies, once. A server that is starting
 * refuses every request, so ask only when it has sent the other lists. Its
 * first answer can then be trusted, and a cluster without such policies need
 * not wait for a retry.
 */
static void
enforcer_watch_tiers(struct enforcer *enforcer)
{
	struct watcher *watcher;

	if (watches_tiers(enforcer) || !enforcer->connected ||
	    enforcer->holds_tiers || !lists_synced(enforcer))
		return;
	watcher = enforcer->ops->watch(enforcer->arg, &tiers_watch,
	    enforcer->cluster, enforcer_event, enforcer);
	enforcer->watchers[enforcer->nwatchers++] = watcher;
	if (enforcer->expects_tiers)
		watcher_expect(watcher);
	watcher_set_defined(watcher, enforcer->tiers_defined);
}

void
enforcer_expect_tiers(struct enforcer *enforcer)
{
	enforcer->expects_tiers = true;
}

bool
enforcer_has_lists(const struct enforcer *enforcer)
{
	return lists_synced(enforcer);
}

void
enforcer_hold_tiers(struct enforcer *enforcer, bool hold, bool defined)
{
	enforcer->holds_tiers = hold;
	enforcer->tiers_defined = defined;
	if (watches_tiers(enforcer))
		watcher_set_defined(enforcer->watchers[TIERS_WATCHER], defined);
}

bool
enforcer_synced(const struct enforcer *enforcer)
{
	return enforcer->synced;
}

/*
 * Chooses which pods to watch. Returns when to call again. The size of the
 * cluster counts only after the first rules, which need all relevant pods.
 */
static uint64_t
update_pod_watch(struct enforcer *enforcer, uint64_t now)
{
	return pod_watch_tick(&enforcer->pod_watch, enforcer->cluster,
	    enforcer->watchers[ENFORCER_PODS],
	    enforcer->synced ? enforcer->nnodes : 0, now);
}

/*
 * Sets "synced" once all relevant pods and nodes have been read. The first
 * rules wait for that, because they replace the rules of an earlier process,
 * under which our pods have open connections.
 */
static void
update_synced(struct enforcer *enforcer)
{
	if (watches_tiers(enforcer) && lists_synced(enforcer) &&
	    watcher_synced(enforcer->watchers[TIERS_WATCHER]) &&
	    !tiers_await_nodes(enforcer->cluster))
		enforcer->synced = enforcer->cluster->delays_new_pods = true;
}

struct cluster *
enforcer_cluster(const struct enforcer *enforcer)
{
	return enforcer->cluster;
}

/*
 * Sends a message to netcfg. If that is impossible now, because too many
 * messages are waiting, stores this one for enforcer_drained() to send.
 */
static void
enforcer_send(void *arg, uint32_t type, const void *data, size_t len)
{
	struct enforcer *enforcer = arg;
	struct message *message;

	if (TAILQ_EMPTY(&enforcer->out) &&
	    enforcer->ops->send(enforcer->arg, type, data, len))
		return;
	if ((message = malloc(sizeof(*message) + len)) == NULL) {
		enforcer->ops->no_memory(enforcer->arg);
		return;
	}
	message->type = type;
	message->len = len;
	if (len > 0)
		memcpy(message->data, data, len);
	TAILQ_INSERT_TAIL(&enforcer->out, message, entry);
}

void
enforcer_drained(struct enforcer *enforcer)
{
	struct message *message;

	while ((message = TAILQ_FIRST(&enforcer->out)) != NULL &&
	    enforcer->ops->send(
		enforcer->arg, message->type, message->data, message->len)) {
		TAILQ_REMOVE(&enforcer->out, message, entry);
		free(message);
	}
}

/* Forgets the messages that have not been sent, and the change in flight. */
static void
enforcer_abandon_change(struct enforcer *enforcer)
{
	struct message *message;

	while ((message = TAILQ_FIRST(&enforcer->out)) != NULL) {
		TAILQ_REMOVE(&enforcer->out, message, entry);
		free(message);
	}
	enforcer->serial = 0;
}

void
enforcer_connected(struct enforcer *enforcer, uint64_t now)
{
	enforcer_abandon_change(enforcer);
	compiler_restart(enforcer->compiler);
	pod_ports_sweep(enforcer->cluster);
	enforcer->connected = true;
	enforcer->due = now;
}

void
enforcer_resend(struct enforcer *enforcer, uint64_t now)
{
	enforcer->resend_at = now;
}

void
enforcer_disconnected(struct enforcer *enforcer)
{
	enforcer_abandon_change(enforcer);
	compiler_restart(enforcer->compiler);
	pod_ports_mark_stale(enforcer->cluster);
	enforcer->connected = false;
	enforcer->unconfirmed = true;
}

/*
 * Makes the next change due immediately, unless a change that the kernel
 * refused waits for its retry, which sends all rules again.
 */
static void
enforcer_schedule_now(struct enforcer *enforcer, uint64_t now)
{
	if (enforcer->backoff == 0 || enforcer->due == UINT64_MAX)
		enforcer->due = now;
}

void
enforcer_port(
    struct enforcer *enforcer, const struct policy_port *port, uint64_t now)
{
	if (!pod_ports_put(enforcer->cluster, port))
		enforcer->ops->no_memory(enforcer->arg);
	enforcer_schedule_now(enforcer, now);
}

void
enforcer_result(
    struct enforcer *enforcer, const struct policy_result *result, uint64_t now)
{
	/* Ignore a result that is not for the change in flight. */
	if (result->serial != enforcer->serial || enforcer->serial == 0)
		return;
	enforcer->serial = 0;
	if (result->error == 0)
		change_applied(enforcer, result->serial);
	else
		change_refused(enforcer, (int)result->error, now);
}

/* Ends the waits for this change, whose rules are now in force. */
static void
change_applied(struct enforcer *enforcer, uint32_t serial)
{
	struct wait *wait, *next;

	TAILQ_FOREACH_SAFE(wait, &enforcer->waits, entry, next)
		if (wait->serial == serial)
			wait_end(enforcer, wait, true);
	if (enforcer->applied_at == 0)
		log_info("network policies are in force and isolate %zu "
			 "pods of this host",
		    enforcer->isolated);
	enforcer->backoff = 0;
	enforcer->unconfirmed = false;
	enforcer->applied_at = (uint64_t)time(NULL);
	log_solved(&enforcer->kernel_refusal);
}

/* Schedules a change with all rules, after a growing delay. */
static void
change_refused(struct enforcer *enforcer, int error, uint64_t now)
{
	enforcer->backoff =
	    enforcer->backoff == 0 ? RETRY_MS : enforcer->backoff * 2;
	if (enforcer->backoff > RETRY_MAX_MS)
		enforcer->backoff = RETRY_MAX_MS;
	log_problem(&enforcer->kernel_refusal,
	    "the kernel refused new rules for network policies: %s; the "
	    "previous rules stay in force until weaved has tried again",
	    strerror(error));
	compiler_restart(enforcer->compiler);
	enforcer->due = now + enforcer->backoff;
}

/*
 * Records and logs the namespaces whose rules did not fit in the last change.
 */
static void
enforcer_note_no_room(struct enforcer *enforcer, uint64_t now)
{
	compiler_refused(enforcer->compiler, enforcer->no_room_names,
	    sizeof(enforcer->no_room_names));
	if (enforcer->no_room_names[0] == '\0') {
		log_solved(&enforcer->no_room);
		enforcer->resend_at = UINT64_MAX;
		return;
	}
	log_problem(&enforcer->no_room,
	    "the network policies of these namespaces need too much room, so "
	    "their isolated pods on this node can have no connections: %s",
	    enforcer->no_room_names);
	if (enforcer->resend_at == UINT64_MAX)
		enforcer->resend_at = now + ENFORCE_AGAIN_MS;
}

/*
 * Compiles and sends a change, and makes the pods that it covers wait for its
 * result. If nothing has changed, their policies are already in force.
 */
static void
enforcer_send_change(struct enforcer *enforcer, uint64_t now)
{
	struct wait *wait, *next;
	bool failed;

	enforcer->due = UINT64_MAX;
	enforcer->sent_at = now;
	enforcer->serial = compiler_run(enforcer->compiler, &failed);
	if (failed)
		enforcer->ops->no_memory(enforcer->arg);
	enforcer->isolated = compiler_isolated(enforcer->compiler);
	enforcer_note_no_room(enforcer, now);
	TAILQ_FOREACH_SAFE(wait, &enforcer->waits, entry, next) {
		if (!wait_ready(enforcer, wait))
			continue;
		wait->serial = enforcer->serial;
		if (wait->serial == 0)
			wait_end(enforcer, wait, true);
	}
}

static bool
all_lists_stuck(const struct enforcer *enforcer)
{
	for (size_t i = 0; i < ENFORCER_LISTS; i++)
		if (!watcher_stuck(enforcer->watchers[i]))
			return false;
	return true;
}

void
enforcer_bind(struct enforcer *enforcer, uint32_t id, const struct ctl_pod *pod,
    uint64_t now)
{
	struct wait *wait = calloc(1, sizeof(*wait));

	enforcer->cluster->api_is_away = all_lists_stuck(enforcer);
	if (wait == NULL ||
	    !cluster_bind(enforcer->cluster, pod->namespace, pod->name,
		pod->addr, pod->gone != 0)) {
		free(wait);
		enforcer->ops->no_memory(enforcer->arg);
		return;
	}
	wait->id = id;
	wait->pod = *pod;
	wait->until = now + ENFORCE_BIND_MS;
	wait->lookup_at = now + LOOKUP_MS;
	TAILQ_INSERT_TAIL(&enforcer->waits, wait, entry);
	enforcer_schedule_now(enforcer, now);
}

/*
 * Skips ENFORCE_GATHER_MS, because the pod may send its first packet in a few
 * milliseconds.
 */
void
enforcer_announced(
    struct enforcer *enforcer, const struct pod_address *pod, uint64_t now)
{
	if (!announced_take(enforcer->cluster, pod))
		enforcer->ops->no_memory(enforcer->arg);
	if (enforcer->cluster->changed != NULL)
		enforcer_schedule_now(enforcer, now);
}

bool
enforcer_learned(
    struct enforcer *enforcer, const struct learned *learned, uint64_t now)
{
	if (!compiler_note_answer(enforcer->compiler, learned))
		return false;
	enforcer_schedule_now(enforcer, now);
	return true;
}

/*
 * Returns true if the pod need not wait any longer: either the API server has
 * reported the pod, so that the compiled rules include the pod's rules, or the
 * pod has lost its address and needs no rules. Call this right after
 * compiler_run().
 */
static bool
wait_ready(const struct enforcer *enforcer, const struct wait *wait)
{
	const struct cluster *cluster = enforcer->cluster;
	const struct pod *pod =
	    cluster_pod(cluster, wait->pod.namespace, wait->pod.name);

	return wait->pod.gone ||
	    (!pod_watch_is_incomplete(cluster) && pod != NULL &&
		!new_pods_has(cluster, pod));
}

/*
 * Announces the pod's address to the other nodes as soon as the API server has
 * listed the pod, without waiting for netcfg.
 */
static void
wait_announce(const struct enforcer *enforcer, struct wait *wait)
{
	struct pod_address pod;

	if (wait->announced || enforcer->ops->announce == NULL ||
	    !announced_describe(enforcer->cluster, &wait->pod, &pod))
		return;
	wait->announced = true;
	enforcer->ops->announce(enforcer->arg, &pod);
}

/*
 * The kubelet knows the pod. If we do not, our server may hang, or a long list
 * may hold up the watcher of pods.
 */
static void
wait_look_up(struct enforcer *enforcer, struct wait *wait, uint64_t now)
{
	struct cluster *cluster = enforcer->cluster;

	wait->lookup_at = UINT64_MAX;
	if (!enforcer->synced ||
	    !cluster_awaits_pod(cluster, wait->pod.namespace, wait->pod.name))
		return;
	new_pods_want_round(&enforcer->new_pods, now);
	if (enforcer->lookup == NULL)
		enforcer->lookup = enforcer->ops->watch(enforcer->arg,
		    &new_pods_lookup, cluster, enforcer_event, enforcer);
	watcher_select(enforcer->lookup, intern_string(cluster->node));
	watcher_list_again(enforcer->lookup);
}

/* Answers and frees a wait. "done" is true if the rules are in force. */
static void
wait_end(struct enforcer *enforcer, struct wait *wait, bool done)
{
	enforcer->ops->bind_done(enforcer->arg, wait->id, done);
	TAILQ_REMOVE(&enforcer->waits, wait, entry);
	free(wait);
}

/* Ends a wait that took too long. Warns if the API server lacks the pod. */
static void
wait_expire(struct enforcer *enforcer, struct wait *wait)
{
	const char *pod = cluster_mark_unlisted(
	    enforcer->cluster, wait->pod.namespace, wait->pod.name);
	char text[CAUSE_TEXT_MAX];
	struct reason why;

	if (pod != NULL && enforcer_synced(enforcer) &&
	    !cluster_is_full(enforcer->cluster)) {
		reason_set(&why, CAUSE_POD_UNKNOWN, pod);
		log_warn("%s", reason_text(&why, text));
	}
	wait_end(enforcer, wait, false);
}

/*
 * If a watch fails, or the API server has been silent about one of the lists
 * for too long, records since when. Returns when to call this again, or
 * UINT64_MAX if that is not necessary before the next event.
 */
static uint64_t
enforcer_update_outdated(struct enforcer *enforcer, uint64_t now)
{
	uint64_t last_rx = now;
	bool stuck = false;

	for (size_t i = 0; i < enforcer->nwatchers; i++) {
		const struct watcher *watcher = enforcer->watchers[i];

		if (watcher_last_rx(watcher) != 0 &&
		    watcher_last_rx(watcher) < last_rx)
			last_rx = watcher_last_rx(watcher);
		stuck |= watcher_stuck(watcher);
	}
	if (!stuck && now - last_rx < ENFORCE_SILENT_MS) {
		enforcer->outdated_since = 0;
		return last_rx + ENFORCE_SILENT_MS;
	}
	if (enforcer->outdated_since == 0 ||
	    enforcer->outdated_since_ms != last_rx)
		enforcer->outdated_since =
		    (uint64_t)time(NULL) - (now - last_rx) / 1000;
	enforcer->outdated_since_ms = last_rx;
	return UINT64_MAX;
}

/* Does what is due for waits. Returns the next deadline, or UINT64_MAX. */
static uint64_t
waits_tick(struct enforcer *enforcer, uint64_t now)
{
	struct wait *wait;
	uint64_t deadline;

	while ((wait = TAILQ_FIRST(&enforcer->waits)) != NULL &&
	    wait->until <= now)
		wait_expire(enforcer, wait);
	deadline = wait != NULL ? wait->until : UINT64_MAX;
	TAILQ_FOREACH(wait, &enforcer->waits, entry) {
		wait_announce(enforcer, wait);
		if (wait->lookup_at <= now)
			wait_look_up(enforcer, wait, now);
		deadline = MIN(deadline, wait->lookup_at);
	}
	return deadline;
}

/* Returns when to call again, or UINT64_MAX. */
static uint64_t
release_new_pods(struct enforcer *enforcer, uint64_t now)
{
	const uint32_t before = enforcer->cluster->released;
	const uint64_t next = new_pods_tick(&enforcer->new_pods,
	    enforcer->cluster, enforcer->watchers, enforcer->nwatchers, now);

	if (enforcer->cluster->released != before)
		enforcer_schedule_now(enforcer, now);
	return next;
}

/* Sends a change if one is due. Returns when to call again, or UINT64_MAX. */
static uint64_t
changes_tick(struct enforcer *enforcer, uint64_t now)
{
	if (enforcer->serial != 0 &&
	    now - enforcer->sent_at >= ENFORCE_CONFIRM_MS)
		enforcer->unconfirmed = true;
	/*
	 * While no rules can be sent, forget which addresses have changed,
	 * because netcfg will first get all rules.
	 */
	if (!enforcer->connected || !enforcer_synced(enforcer)) {
		cluster_clear_dirty(enforcer->cluster);
		return UINT64_MAX;
	}
	/* The next change waits for the result of the one in flight. */
	if (enforcer->serial != 0)
		return UINT64_MAX;
	if (enforcer->resend_at <= now) {
		enforcer->resend_at = UINT64_MAX;
		compiler_restart(enforcer->compiler);
		enforcer->due = now;
	}
	if (enforcer->due <= now)
		enforcer_send_change(enforcer, now);
	return MIN(enforcer->resend_at, enforcer->due);
}

uint64_t
enforcer_tick(struct enforcer *enforcer, uint64_t now)
{
	uint64_t pod_watch_at, waits_at, release_at, outdated_at, change_at;

	pod_watch_at = update_pod_watch(enforcer, now);
	update_synced(enforcer);
	waits_at = waits_tick(enforcer, now);
	release_at = release_new_pods(enforcer, now);
	enforcer_watch_tiers(enforcer);
	outdated_at = enforcer_update_outdated(enforcer, now);
	change_at = changes_tick(enforcer, now);
	return MIN(MIN(pod_watch_at, MIN(waits_at, release_at)),
	    MIN(outdated_at, change_at));
}

void
enforcer_set_nodes(
    struct enforcer *enforcer, const struct nodes *nodes, uint64_t now)
{
	enforcer->nnodes = nodes_count(nodes);
	if (!node_addresses_set(enforcer->cluster, nodes) ||
	    !tiers_set_nodes(
		enforcer->cluster, nodes_listed(nodes) ? nodes : NULL))
		enforcer->ops->no_memory(enforcer->arg);
	if (enforcer->cluster->changed != NULL ||
	    enforcer->cluster->tiers_changed)
		enforcer_event(enforcer, WATCH_PUT, now);
}

/*
 * Reports rules as refused not only if netcfg has refused our last change, but
 * also if it cannot restore rules that another program has removed.
 */
void
enforcer_describe(const struct enforcer *enforcer,
    const struct policy_state *netcfg, struct ctl_netpol *policies)
{
	const struct cluster *cluster = enforcer->cluster;
	bool refused = enforcer->backoff != 0 ||
	    (netcfg->refused > 0 && !netcfg->enforced);
	bool complete =
	    !pod_watch_is_incomplete(cluster) && !tiers_await_nodes(cluster);

	for (size_t i = 0; i < enforcer->nwatchers; i++)
		complete &= watcher_complete(enforcer->watchers[i]);
	if (refused)
		policies->state = CTL_NETPOL_REFUSED;
	else if (enforcer->applied_at == 0)
		policies->state = CTL_NETPOL_READING;
	else if (enforcer->unconfirmed)
		policies->state = CTL_NETPOL_UNCONFIRMED;
	else if (!complete)
		policies->state = CTL_NETPOL_INCOMPLETE;
	else if (enforcer->no_room_names[0] != '\0')
		policies->state = CTL_NETPOL_NO_ROOM;
	else
		policies->state = CTL_NETPOL_ENFORCED;
	policies->isolated = (uint32_t)enforcer->isolated;
	policies->policies = (uint32_t)cluster->npolicies;
	policies->pods = (uint32_t)cluster->npods;
	policies->namespaces = (uint32_t)cluster->nnamespaces;
	policies->changed = enforcer->applied_at;
	strlcpy(policies->refused, enforcer->no_room_names,
	    sizeof(policies->refused));
	policies->outdated_since = enforcer->outdated_since;
}

void
enforcer_warn(const struct enforcer *enforcer, struct reason *stuck,
    struct reason *ignored, struct reason *unknown)
{
	const struct cluster *cluster = enforcer->cluster;
	const char *pod = cluster_unlisted_pod(cluster);

	for (size_t i = enforcer->nwatchers; i-- > 0;)
		watcher_warn(enforcer->watchers[i], stuck, ignored);
	if (ignored->cause == CAUSE_NONE && cluster->unread_node[0] != '\0')
		reason_set(ignored, CAUSE_OBJECT_IGNORED, "nodes' labels",
		    cluster->unread_node,
		    "cluster policies may refuse connections to that node");
	/* A pod that found no room is listed, and "ignored" tells of it. */
	if (pod != NULL && enforcer->applied_at != 0 &&
	    !cluster_is_full(cluster))
		reason_set(unknown, CAUSE_POD_UNKNOWN, pod);
}

bool
enforcer_describe_tiers(const struct enforcer *enforcer,
    struct ctl_tiers *tiers, struct reason *unsupported)
{
	const struct cluster *cluster = enforcer->cluster;
	const char *name = tiers_unsupported(cluster);

	if (!enforcer_synced(enforcer))
		return false;
	if (name != NULL)
		reason_set(unsupported, CAUSE_TIERS_UNSUPPORTED, name);
	*tiers = (struct ctl_tiers){
	    (uint32_t)cluster->ntiered[0], (uint32_t)cluster->ntiered[1]};
	return true;
}
