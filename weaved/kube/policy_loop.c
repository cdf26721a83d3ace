#include <string.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/kube/api/watch_loop.h"
#include "weaved/kube/encryption_scope.h"
#include "weaved/kube/netcfgpipe.h"
#include "weaved/kube/nodes.h"
#include "weaved/kube/policy_loop.h"
#include "weaved/kube/policy/enforce.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/flows/recorder.h"

/*
 * While this many messages wait in the pipe to the netcfg process, the enforcer
 * sends no more.
 */
#define PENDING_MAX 1000

#define QUESTIONS_MAX 64 /* maximum number of pending requests */

struct questions {
	uint32_t ids[QUESTIONS_MAX];
	size_t n;
};

static struct {
	const struct nodes *nodes;
	bool nodes_changed;
	uint32_t denials; /* number of connections in the present answer */
	void (*warn)(struct reason *, struct reason *);
	struct event *timer;
	bool connected; /* netcfg is connected and has reported its ports */
	struct enforcer *enforcer; /* NULL if policies are off */
	struct policy_state netcfg; /* the state that netcfg last reported */
	struct pipe *service; /* pipe to the control process, or NULL */
	/*
	 * IDs of the requests for refused connections that netcfg is answering
	 */
	struct questions asked;
	struct questions waiting; /* IDs of requests not sent to netcfg yet */
	struct ctl_tiers tiers;
	bool has_tiers;
} policies;

static dispatch_handler handle_status, handle_explain, handle_pod,
    handle_denied;

static void policies_reconcile(void);
static void policies_check(void);
static finding_take send_finding;
static void policies_timer(evutil_socket_t, short, void *);
static struct watcher *list_watch(
    void *, const struct watch_kind *, void *, watch_listener *, void *);
static bool netcfg_send(void *, uint32_t, const void *, size_t);
static void pod_bound(void *, uint32_t, bool);
static void no_memory(void *);
static void service_ended(void *, enum pipe_end);
static void service_row(void *, uint32_t, const void *, size_t);
static void service_end(uint32_t, const struct reason *);
static void denied_ask(void);
static void denied_row(const struct policy_denied *);
static void denied_end(const struct reason *);
static void netcfg_gone(enum pipe_end);
static void netcfg_answer(uint32_t, const void *);
static void netcfg_drained(void);

static const struct enforcer_ops enforcer_ops = {
    .watch = list_watch,
    .send = netcfg_send,
    .bound = pod_bound,
    .no_memory = no_memory,
};

static const struct dispatch_entry service_table[] = {
    DISPATCH_EMPTY(IMSG_STATUS, handle_status),
    DISPATCH(IMSG_EXPLAIN, struct ctl_explain, handle_explain),
    DISPATCH(IMSG_POD, struct ctl_pod, handle_pod),
    DISPATCH_EMPTY(IMSG_DENIED, handle_denied),
    DISPATCH(IMSG_FLOWS, struct ctl_flows, recorder_handle_request),
    DISPATCH(IMSG_FLOWS_COPY, struct imsg_flows_copy, recorder_handle_copy),
};

static const struct netcfgpipe_ops netcfgpipe_ops = {
    .gone = netcfg_gone,
    .answer = netcfg_answer,
    .drained = netcfg_drained,
};

void
policies_init(void (*warn)(struct reason *, struct reason *))
{
	policies.warn = warn;
	child_at_ping(policies_check);
	policies.timer = timer_new(child_base(), policies_timer, NULL);
	netcfgpipe_init(&netcfgpipe_ops);
	recorder_init(&policies.service, policies_reconcile);
}

void
policies_start(
    const char *node, const struct settings *set, const struct nodes *nodes)
{
	policies.nodes = nodes;
	if ((policies.enforcer = enforcer_new(node, &enforcer_ops, NULL)) ==
	    NULL)
		no_memory(NULL);
	enforcer_cluster(policies.enforcer)->ip6map = set->ip6map;
	enforcer_cluster(policies.enforcer)->range = set->ipalloc_range;
	recorder_start(policies.enforcer, nodes);
	policies_nodes_changed();
}

/* This is called while libcurl runs, so it leaves the work to the timer. */
void
policies_nodes_changed(void)
{
	policies.nodes_changed = true;
	event_after(policies.timer, 0);
}

bool
policies_are_on(void)
{
	return policies.enforcer != NULL;
}

/* Does the work that is due, and sets the timer for the rest. */
static void
policies_reconcile(void)
{
	uint64_t now = proc_now(), next;

	if (policies.enforcer == NULL)
		return;
	if (policies.nodes_changed)
		enforcer_set_nodes(policies.enforcer, policies.nodes, now);
	policies.nodes_changed = false;
	next = enforcer_tick(policies.enforcer, now);
	event_del(policies.timer);
	if (next != UINT64_MAX &&
	    event_after(policies.timer, next <= now ? 1 : next - now) == -1)
		fatal("cannot set a timer");
}

static void
policies_timer(evutil_socket_t fd, short what, void *arg)
{
	policies_reconcile();
}

static void
no_memory(void *arg)
{
	fatalx("no memory for network policies");
}

static struct watcher *
list_watch(void *arg, const struct watch_kind *kind, void *store,
    watch_listener *on_event, void *event_arg)
{
	return watch_loop_new(
	    kind, store, on_event, event_arg, policies_reconcile);
}

static bool
netcfg_send(void *arg, uint32_t type, const void *data, size_t len)
{
	if (netcfgpipe_pending() >= PENDING_MAX)
		return false;
	netcfgpipe_send(type, data, len);
	return true;
}

static void
netcfg_gone(enum pipe_end end)
{
	policies.connected = false;
	recorder_connected(false);
	denied_end(REASON(POLICIES_READING));
	if (policies.enforcer != NULL)
		enforcer_disconnected(policies.enforcer);
	if (end == PIPE_BROKEN) {
		log_error("the process netcfg sent an invalid message");
		child_protocol_error(PROC_NETCFG);
	}
}

static void
netcfg_answer(uint32_t type, const void *data)
{
	if (type == POLICY_NODES_READY || type == POLICY_NODES_FAILED)
		encryption_scope_set_ready(type == POLICY_NODES_READY);
	if (policies.enforcer == NULL)
		return;
	if (type == POLICY_RESULT)
		enforcer_result(policies.enforcer, data, proc_now());
	else if (type == POLICY_PORT)
		enforcer_port(policies.enforcer, data, proc_now());
	else if (type == POLICY_STATE) {
		memcpy(&policies.netcfg, data, sizeof(policies.netcfg));
		if (policies.netcfg.tiered)
			enforcer_expect_tiers(policies.enforcer);
		if (!policies.connected) {
			enforcer_connected(policies.enforcer, proc_now());
			recorder_connected(true);
		}
		policies.connected = true;
	} else if (type == POLICY_DENIED)
		denied_row(data);
	else if (type == POLICY_DENIED_END)
		denied_end(REASON(NONE));
	else if (type == POLICY_FLOW_LOG || type == POLICY_FLOW_LOG_END)
		recorder_recv(type, data);
	policies_reconcile();
}

static void
netcfg_drained(void)
{
	if (policies.enforcer != NULL)
		enforcer_drained(policies.enforcer);
}

/*
 * Serves the requests that the control process sends on this pipe. Their sizes
 * and strings need no checks here, because the control process has checked
 * them.
 */
void
policies_serve(int fd)
{
	pipe_free(policies.service);
	policies.service = pipe_new(child_base(), fd, service_table,
	    sizeof(service_table) / sizeof(service_table[0]), service_ended,
	    NULL);
	if (policies.service == NULL)
		fatal("cannot use the pipe to the control process");
}

static void
service_ended(void *arg, enum pipe_end end)
{
	pipe_free(policies.service);
	policies.service = NULL;
	if (end == PIPE_BROKEN) {
		log_error("the control process sent an invalid question");
		child_protocol_error(PROC_CONTROL);
	}
}

static void
service_end(uint32_t id, const struct reason *why)
{
	if (policies.service != NULL)
		pipe_send(
		    policies.service, IMSG_END, id, -1, why, sizeof(*why));
}

/* "arg" points to the ID of the request that this row answers. */
static void
service_row(void *arg, uint32_t type, const void *row, size_t len)
{
	const uint32_t *id = arg;

	pipe_row(policies.service, *id, type, row, len);
}

static void
handle_status(void *arg, struct imsg *imsg)
{
	const struct policy_state *netcfg = &policies.netcfg;
	struct imsg_kube_status status = {{
	    .state = CTL_NETPOL_READING,
	    .closed = netcfg->closed,
	    .errors = netcfg->refused,
	    .restored = netcfg->restored,
	    .blocked = netcfg->blocked,
	}};
	uint32_t *state = &status.policies.state;

	policies_reconcile();
	if (policies.enforcer != NULL)
		enforcer_describe(policies.enforcer, netcfg, &status.policies);
	policies_check();
	status.has_tiers = policies.has_tiers;
	status.tiers = policies.tiers;
	encryption_scope_describe(&status.scope);
	finding_each(send_finding, NULL);
	if ((*state == CTL_NETPOL_ENFORCED || *state == CTL_NETPOL_INCOMPLETE ||
		*state == CTL_NETPOL_NO_ROOM) &&
	    netcfg->bypassed)
		*state = CTL_NETPOL_BYPASSED;
	pipe_send(
	    policies.service, IMSG_POLICIES, 0, -1, &status, sizeof(status));
}

static void
handle_explain(void *arg, struct imsg *imsg)
{
	struct reason why = {.cause = policies.enforcer == NULL
		? CAUSE_NO_KUBE
		: CAUSE_POLICIES_READING};

	if (!ctl_valid(CTL_EXPLAIN, imsg->data, imsg->len))
		child_protocol_error(PROC_CONTROL);
	else if (policies.enforcer != NULL &&
	    enforcer_synced(policies.enforcer))
		explain(enforcer_cluster(policies.enforcer), imsg->data,
		    service_row, &imsg->hdr.id, &why);
	service_end(imsg->hdr.id, &why);
}

static void
handle_pod(void *arg, struct imsg *imsg)
{
	if (!ctl_valid(CTL_POD, imsg->data, imsg->len)) {
		child_protocol_error(PROC_CONTROL);
		return;
	}
	if (policies.enforcer == NULL) {
		service_end(imsg->hdr.id, REASON(NO_KUBE));
		return;
	}
	enforcer_bind(policies.enforcer, imsg->hdr.id, imsg->data, proc_now());
	policies_reconcile();
}

static void
pod_bound(void *arg, uint32_t id, bool done)
{
	service_end(id, done ? REASON(NONE) : REASON(POLICIES_READING));
}

static void
handle_denied(void *arg, struct imsg *imsg)
{
	struct questions *waiting = &policies.waiting;

	if (!policies.connected || policies.enforcer == NULL ||
	    waiting->n == QUESTIONS_MAX) {
		service_end(imsg->hdr.id,
		    policies.enforcer == NULL ? REASON(NO_KUBE)
					      : REASON(POLICIES_READING));
		return;
	}
	waiting->ids[waiting->n++] = imsg->hdr.id;
	denied_ask();
}

/*
 * Asks netcfg which connections were refused. The answer goes to all clients
 * that are waiting for it.
 */
static void
denied_ask(void)
{
	if (policies.asked.n > 0 || policies.waiting.n == 0 ||
	    !policies.connected)
		return;
	policies.asked = policies.waiting;
	policies.denials = 0;
	policies.waiting.n = 0;
	netcfgpipe_send(POLICY_DENIED_ASK, NULL, 0);
}

static void
denied_row(const struct policy_denied *denied)
{
	for (size_t i = 0; i < policies.asked.n && policies.service != NULL;
	    i++)
		explain_denial(enforcer_cluster(policies.enforcer), denied,
		    policies.denials, service_row, &policies.asked.ids[i]);
	policies.denials++;
}

static void
denied_end(const struct reason *why)
{
	for (size_t i = 0; i < policies.asked.n; i++)
		service_end(policies.asked.ids[i], why);
	policies.asked.n = 0;
	if (policies.connected) {
		denied_ask();
		return;
	}
	for (size_t i = 0; i < policies.waiting.n; i++)
		service_end(policies.waiting.ids[i], why);
	policies.waiting.n = 0;
}

static void
policies_check(void)
{
	static struct finding_slot slot;
	struct reason forbidden = {0}, unsupported = {0};
	struct reason stuck = {0}, ignored = {0}, unknown = {0};

	if (policies.enforcer != NULL) {
		policies.has_tiers = enforcer_describe_tiers(policies.enforcer,
		    &policies.tiers, &forbidden, &unsupported);
		enforcer_warn(policies.enforcer, &stuck, &ignored, &unknown);
	}
	policies.warn(&stuck, &ignored);
	finding_add(&slot, &stuck);
	finding_add(&slot, &ignored);
	finding_add(&slot, &unknown);
	finding_add(&slot, &unsupported);
	finding_add(&slot, &forbidden);
	finding_commit(&slot);
}

static void
send_finding(void *arg, const struct reason *why)
{
	pipe_send(policies.service, IMSG_FINDING, 0, -1, why, sizeof(*why));
}
