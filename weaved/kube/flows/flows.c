/*
 * The record of flows (flows.h): a tree of ends, which flows share by
 * reference, and a tree of flows. A "group" is all flows with the same ends and
 * traits. They differ only in their ports and addresses, and are adjacent in
 * the tree. There are three ways to merge a flow, called "like", into a stored
 * one:
 *
 *   renew  take over only its times and its last connection
 *   widen  also extend the ranges of ports and addresses to cover it
 *   fold   widen a flow by its successor in the group, and delete the successor
 */
#include <sys/param.h>

#include <limits.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/flows/flows.h"
#include "weaved/kube/flows/workload.h"

#define END_BYTES_MAX 8192 /* longest text of an end, bytes */
#define ENDS_BYTES_MAX (8u << 20) /* total length of these texts, bytes */
/* most pairs of namespaces whose losses are counted separately */
#define LOSSES_MAX 1024
#define PORT_DISTANCE_MAX 256 /* the most that ports add to distance() */

static int end_compare(const struct end *, const struct end *);
static int flow_compare(const struct flow *, const struct flow *);

RB_GENERATE(end_tree, end, entry, end_compare)
RB_GENERATE(flow_tree, flow, entry, flow_compare)

static int
end_compare(const struct end *a, const struct end *b)
{
	return a->key == b->key ? 0 : strcmp(a->key, b->key);
}

static int
group_compare(const struct flow *a, const struct flow *b)
{
	int order;

	if ((order = end_compare(a->ends[EGRESS], b->ends[EGRESS])) != 0 ||
	    (order = end_compare(a->ends[INGRESS], b->ends[INGRESS])) != 0)
		return order;
	return memcmp(&a->is, &b->is, sizeof(a->is));
}

/* Sorts by group, then by the lowest port, then by the lowest address. */
static int
flow_compare(const struct flow *a, const struct flow *b)
{
	int order;

	if ((order = group_compare(a, b)) != 0 ||
	    (order = a->port - b->port) != 0)
		return order;
	return ipaddr_compare(a->addr_range.low, b->addr_range.low);
}

struct flows *
flows_new(struct cluster *cluster, struct subnet range, int64_t now)
{
	struct flows *flows = calloc(1, sizeof(*flows));

	if (flows == NULL || (flows->used = json_object()) == NULL ||
	    (flows->unlisted = json_object()) == NULL ||
	    (flows->losses = json_object()) == NULL ||
	    (flows->new_losses = json_object()) == NULL) {
		flows_free(flows);
		return NULL;
	}
	flows->cluster = cluster;
	flows->since = now;
	zones_init(&flows->zones, range, &cluster->ip6map);
	return flows;
}

void
flows_free(struct flows *flows)
{
	if (flows == NULL)
		return;
	while (!RB_EMPTY(&flows->all))
		flows_remove(flows, RB_ROOT(&flows->all));
	for (size_t i = 0; i < FLOWS_ENDED_MAX; i++)
		flows_unref_end(flows, flows->ended[i].end);
	for (size_t i = 0; i < MIN(flows->next_deleted, FLOWS_DELETED_MAX); i++)
		intern_unref(
		    flows->cluster->interns, flows->deleted[i].node.node);
	json_decref(flows->used);
	json_decref(flows->unlisted);
	json_decref(flows->losses);
	json_decref(flows->new_losses);
	free(flows->waiting);
	free(flows);
}

/* Returns NULL if the object's text is too long. */
static char *
dump_limited(const json_t *object)
{
	char *text = json_dumps(object, JSON_COMPACT | JSON_SORT_KEYS);

	if (text == NULL || strlen(text) <= END_BYTES_MAX)
		return text;
	free(text);
	return NULL;
}

/*
 * The key begins with the name, so that the ends of a namespace sort together.
 */
static char *
end_key(const json_t *shown)
{
	const char *kind = workload_owner_kind(shown);
	json_t *key =
	    json_pack("[O?, s?, O?, O?, O?]", json_object_get(shown, "Name"),
		kind, kind == NULL ? json_object_get(shown, "Labels") : NULL,
		json_object_get(shown, "Namespace"),
		json_object_get(shown, "Address"));
	char *text = dump_limited(key);

	json_decref(key);
	return text;
}

static size_t
end_size(const struct end *end)
{
	return strlen(end->shown) + strlen(end->pod);
}

static void
end_clear(struct end *end)
{
	free(end->key);
	free(end->shown);
	free(end->pod);
}

/* Reduces the end's labels to those that it shares with the known end. */
static void
keep_shared_labels(struct end *end, json_t *shown, const struct end *known)
{
	json_t *before = json_loads(known->shown, 0, NULL);

	workload_keep_shared(shown, before);
	json_decref(before);
	free(end->shown);
	end->shown = dump_limited(shown);
}

static enum end_kind
end_kind_of(const json_t *shown)
{
	if (json_is_string(json_object_get(shown, "Namespace")))
		return END_WORKLOAD;
	if (json_object_get(shown, "Node") != NULL)
		return END_NODE;
	return END_ADDRESSES;
}

/* Returns true if all texts of a new end exist, and the record has room. */
static bool
end_fits(const struct flows *flows, const struct end *fresh)
{
	return fresh->key != NULL && fresh->shown != NULL &&
	    fresh->pod != NULL &&
	    flows->bytes + end_size(fresh) <= ENDS_BYTES_MAX;
}

/* Gives a known end the texts of "fresh", and frees its old texts. */
static void
end_update(struct flows *flows, struct end *end, const struct end *fresh)
{
	if (strcmp(end->shown, fresh->shown) != 0) {
		end->changed = true;
		flows->changes++;
	}
	flows->bytes += end_size(fresh) - end_size(end);
	end_clear(end);
	end->key = fresh->key;
	end->shown = fresh->shown;
	end->pod = fresh->pod;
}

/* Stores "fresh" and takes over its texts. Returns NULL if memory runs out. */
static struct end *
end_add(struct flows *flows, struct end *fresh)
{
	struct end *end = malloc(sizeof(*end));

	if (end == NULL) {
		end_clear(fresh);
		return NULL;
	}
	*end = *fresh;
	flows->bytes += end_size(end);
	RB_INSERT(end_tree, &flows->ends, end);
	return end;
}

/*
 * A known end is updated: it gets the new pod, and keeps only the labels that
 * the old and the new description share. If the new texts exceed a limit, a
 * known end is returned unchanged.
 */
struct end *
flows_ref_end(struct flows *flows, json_t *shown, json_t *pod)
{
	const char *namespace =
	    json_string_value(json_object_get(shown, "Namespace"));
	struct end fresh, *end = NULL;

	workload_drop_volatile(shown);
	fresh = (struct end){.kind = end_kind_of(shown),
	    .key = end_key(shown),
	    .shown = dump_limited(shown),
	    .pod = pod != NULL ? dump_limited(pod) : strdup("{}")};
	strlcpy(fresh.namespace, namespace != NULL ? namespace : "",
	    sizeof(fresh.namespace));
	if (fresh.key != NULL && fresh.shown != NULL)
		end = RB_FIND(end_tree, &flows->ends, &fresh);
	if (end != NULL && strcmp(end->shown, fresh.shown) != 0)
		keep_shared_labels(&fresh, shown, end);
	json_decref(shown);
	json_decref(pod);
	if (!end_fits(flows, &fresh))
		end_clear(&fresh);
	else if (end != NULL)
		end_update(flows, end, &fresh);
	else
		end = end_add(flows, &fresh);
	if (end != NULL)
		end->refs++;
	return end;
}

void
flows_unref_end(struct flows *flows, struct end *end)
{
	if (end == NULL || --end->refs > 0)
		return;
	RB_REMOVE(end_tree, &flows->ends, end);
	flows->bytes -= end_size(end);
	end_clear(end);
	free(end);
}

enum direction
flow_outside(const struct flow *flow)
{
	if (flow->ends[EGRESS]->kind == END_ADDRESSES)
		return EGRESS;
	if (flow->ends[INGRESS]->kind == END_ADDRESSES)
		return INGRESS;
	return DIRECTIONS;
}

bool
flow_has_ports(uint8_t protocol)
{
	return protocol == IPPROTO_TCP || protocol == IPPROTO_UDP ||
	    protocol == IPPROTO_SCTP;
}

const char *
flow_protocol_name(const struct flow *flow)
{
	if (flow->is.protocol == IPPROTO_TCP)
		return "tcp";
	return flow->is.protocol == IPPROTO_UDP ? "udp" : "sctp";
}

void
flows_lose(struct flows *flows, uint64_t n, const char *client,
    const char *server, const char *culprit, int64_t now)
{
	json_t *namespaces, *loss;
	json_int_t last_at;
	uint64_t total;
	char key[2 * sizeof(((struct end *)0)->namespace)];

	if (n == 0)
		return;
	snprintf(key, sizeof(key), "%s %s", client, server);
	if (json_object_size(flows->losses) >= LOSSES_MAX &&
	    json_object_get(flows->losses, key) == NULL) {
		/* One entry without namespaces counts all further losses. */
		client = server = "";
		strlcpy(key, " ", sizeof(key));
	}
	loss = json_object_get(flows->losses, key);
	if (loss == NULL)
		flows->changes++;
	namespaces = json_array();
	if (*client != '\0')
		json_array_append_new(namespaces, json_string(client));
	if (*server != '\0' && strcmp(client, server) != 0)
		json_array_append_new(namespaces, json_string(server));
	total = n + (uint64_t)json_integer_value(json_object_get(loss, "Lost"));
	last_at = MAX(now, json_integer_value(json_object_get(loss, "At")));
	json_object_set_new_nocheck(flows->losses, key,
	    json_pack("{s:I, s:I, s:s, s:o}", "Lost",
		(json_int_t)MIN(UINT32_MAX, total), "At", last_at, "By",
		culprit, "Namespaces", namespaces));
	json_object_set_nocheck(
	    flows->new_losses, key, json_object_get(flows->losses, key));
}

/* Returns the namespace against whose quota the flow counts. */
static const char *
quota_namespace(const struct flow *flow)
{
	if (flow->ends[EGRESS]->kind == END_WORKLOAD)
		return flow->ends[EGRESS]->namespace;
	return flow->ends[INGRESS]->namespace;
}

/*
 * Adds n to the flow count of the namespace that causes this flow. Does nothing
 * and returns false if the count would exceed "limit".
 */
static bool
charge_quota(
    struct flows *flows, const struct flow *flow, int n, json_int_t limit)
{
	const char *namespace = quota_namespace(flow);
	const json_int_t used =
	    json_integer_value(json_object_get(flows->used, namespace)) + n;

	if (used > limit)
		return false;
	if (used == 0)
		return json_object_del(flows->used, namespace) == 0;
	return json_object_set_new_nocheck(
		   flows->used, namespace, json_integer(used)) == 0;
}

/*
 * Counts a lost flow. The culprit is the workload with the most flows: in the
 * whole record if that is full, otherwise in the full namespace.
 */
static void
lose_flow(struct flows *flows, const struct flow *flow)
{
	const bool record_full = flows->n >= FLOWS_MAX;
	const struct end *busiest = NULL;
	struct end *end;
	json_t *shown;

	RB_FOREACH(end, end_tree, &flows->ends) {
		if (end->kind != END_WORKLOAD)
			continue;
		if (!record_full &&
		    strcmp(end->namespace, quota_namespace(flow)) != 0)
			continue;
		if (busiest == NULL || end->refs > busiest->refs)
			busiest = end;
	}
	shown = busiest != NULL ? json_loads(busiest->shown, 0, NULL) : NULL;
	flows_lose(flows, 1, flow->ends[EGRESS]->namespace,
	    flow->ends[INGRESS]->namespace,
	    shown != NULL ? json_string_value(json_object_get(shown, "Name"))
			  : "",
	    flow->last);
	json_decref(shown);
}

/* Returns "flow" if it is in the same group as "like", otherwise NULL. */
static struct flow *
in_group(struct flow *flow, const struct flow *like)
{
	return flow != NULL && group_compare(flow, like) == 0 ? flow : NULL;
}

#define GROUP_NEXT(flow) in_group(RB_NEXT(flow_tree, NULL, (flow)), (flow))

/* Returns the first flow in the group of "like", or NULL. */
static struct flow *
group_first(struct flows *flows, const struct flow *like)
{
	struct flow key = {.ends = {like->ends[0], like->ends[1]}, like->is};

	return in_group(RB_NFIND(flow_tree, &flows->all, &key), like);
}

void
flows_remove(struct flows *flows, struct flow *flow)
{
	RB_REMOVE(flow_tree, &flows->all, flow);
	flows->n--;
	charge_quota(flows, flow, -1, FLOWS_PER_NAMESPACE);
	flows_unref_end(flows, flow->ends[EGRESS]);
	flows_unref_end(flows, flow->ends[INGRESS]);
	free(flow);
}

/*
 * Merges the times of "like" into the flow, and its last connection if newer.
 */
static void
renew(struct flow *flow, const struct flow *like)
{
	flow->first = MIN(flow->first, like->first);
	if (like->last < flow->last)
		return;
	flow->delta = MAX(flow->delta, FLOW_RENEWED);
	flow->last = like->last;
	flow->last_port = like->last_port;
	memcpy(flow->last_addrs, like->last_addrs, sizeof(flow->last_addrs));
}

/*
 * Widens "flow" so that it also covers "like". If it then begins where a third
 * flow does, merges it into that flow.
 */
static void
widen(struct flows *flows, struct flow *flow, const struct flow *like)
{
	struct flow widened = *flow, *other;

	widened.port = MIN(flow->port, like->port);
	widened.end_port = MAX(flow->end_port, like->end_port);
	widened.addr_range =
	    addr_range_join(flow->addr_range, like->addr_range);
	renew(&widened, like);
	if (widened.port != flow->port || widened.end_port != flow->end_port ||
	    !addr_range_covers(flow->addr_range, widened.addr_range)) {
		widened.delta = FLOW_CHANGED;
		flows->changes++;
	}
	/* The lower bounds are the tree's key, so the flow may have to move. */
	if (flow_compare(&widened, flow) == 0) {
		*flow = widened;
	} else if ((other = RB_FIND(flow_tree, &flows->all, &widened)) !=
	    NULL) {
		other->end_port = MAX(other->end_port, widened.end_port);
		other->addr_range =
		    addr_range_join(other->addr_range, widened.addr_range);
		renew(other, &widened);
		other->delta = FLOW_CHANGED;
		flows_remove(flows, flow);
	} else {
		RB_REMOVE(flow_tree, &flows->all, flow);
		*flow = widened;
		RB_INSERT(flow_tree, &flows->all, flow);
	}
}

/*
 * Rates how much precision is lost by folding "a" with its successor "b": the
 * number of address bits outside their common prefix, plus 1 to 256 if their
 * ports do not overlap. The gap between ports counts in proportion to their
 * numbers, so that 80 and 443 are further apart than two ports that a program
 * has chosen at random.
 */
static int
distance(const struct flow *a, const struct flow *b)
{
	const int bits = ADDR_RANGE_BITS -
	    addr_range_prefix_len(
		addr_range_join(a->addr_range, b->addr_range));

	if (b->port <= a->end_port)
		return bits;
	return bits + 1 +
	    PORT_DISTANCE_MAX * (b->port - a->end_port - 1) / b->port;
}

/* Of n consecutive flows, returns the one that is closest to its successor. */
static struct flow *
closest(struct flow *flow, size_t n)
{
	struct flow *best = NULL, *next;
	int least = INT_MAX, gap;

	for (; n > 1 && (next = GROUP_NEXT(flow)) != NULL; n--, flow = next)
		if ((gap = distance(flow, next)) < least) {
			least = gap;
			best = flow;
		}
	return best;
}

/*
 * If the group exceeds a limit, returns the flow to fold with its successor;
 * otherwise NULL. Refused flows have half the limits.
 */
static struct flow *
fold_candidate(struct flows *flows, const struct flow *like)
{
	struct flow *first = group_first(flows, like), *port_first = first;
	const size_t divisor = like->is.passed ? 1 : 2;
	size_t n = 0, nsame_port = 0;

	for (struct flow *flow = first; flow != NULL; flow = GROUP_NEXT(flow)) {
		if (flow->port != port_first->port) {
			port_first = flow;
			nsame_port = 0;
		}
		if (++nsame_port > FLOWS_ADDRESSES_MAX / divisor)
			return closest(port_first, nsame_port);
		n++;
	}
	return n > FLOWS_GROUP_MAX / divisor ? closest(first, n) : NULL;
}

/*
 * The same ports and addresses are never listed both as passed and as refused;
 * the passed flow wins. If the record has the passed flow, renews it and
 * returns true, because nothing is left to do. If the record has the refused
 * flow, merges its times into "like" and removes it.
 */
static bool
merge_opposite_verdict(struct flows *flows, struct flow *like)
{
	struct flow key = *like, *opposite;

	key.is.passed = !like->is.passed;
	/* The tree compares only the lower bounds, so check the upper ones. */
	if ((opposite = RB_FIND(flow_tree, &flows->all, &key)) == NULL ||
	    opposite->end_port != like->end_port ||
	    !ipaddr_equal(opposite->addr_range.high, like->addr_range.high))
		return false;
	if (opposite->is.passed) {
		renew(opposite, like);
		return true;
	}
	renew(like, opposite);
	flows_remove(flows, opposite);
	return false;
}

/* Returns a flow of the group whose ports and prefix cover "like", or NULL. */
static struct flow *
find_covering(struct flows *flows, const struct flow *like)
{
	for (struct flow *flow = group_first(flows, like); flow != NULL;
	    flow = GROUP_NEXT(flow)) {
		const struct addr_range joined =
		    addr_range_join(flow->addr_range, like->addr_range);

		if (flow->port <= like->port &&
		    flow->end_port >= like->end_port &&
		    addr_range_prefix_len(joined) >=
			addr_range_prefix_len(flow->addr_range))
			return flow;
	}
	return NULL;
}

/* Stores a copy of "like". Returns false if there is no room for it. */
static bool
flow_add(struct flows *flows, const struct flow *like)
{
	const int divisor = like->is.passed ? 1 : 2;
	struct flow *flow;

	if (flows->n >= (size_t)(FLOWS_MAX / divisor) ||
	    (flow = malloc(sizeof(*flow))) == NULL)
		return false;
	if (!charge_quota(flows, like, 1, FLOWS_PER_NAMESPACE / divisor)) {
		free(flow);
		return false;
	}
	*flow = *like;
	flow->delta = FLOW_CHANGED;
	flow->ends[EGRESS]->refs++;
	flow->ends[INGRESS]->refs++;
	RB_INSERT(flow_tree, &flows->all, flow);
	flows->n++;
	flows->changes++;
	return true;
}

/* Folds the group of "like" until it is within its limits. */
static void
fold_group(struct flows *flows, const struct flow *like)
{
	struct flow *flow, *next, gone;

	while ((flow = fold_candidate(flows, like)) != NULL &&
	    (next = GROUP_NEXT(flow)) != NULL) {
		gone = *next;
		flows_remove(flows, next);
		widen(flows, flow, &gone);
	}
}

/*
 * The first rule that applies decides:
 *
 *   1. The flow was refused, but is recorded as passed: renew that one.
 *   2. A flow of the group begins at the same port and address or, with "fold",
 *      covers the new one: widen it.
 *   3. The record or the namespace is full: drop the flow, and count a loss if
 *      it has passed.
 *   4. Add the flow. With "fold", then fold its group down to the limits.
 *
 * Refused flows may use only half of the capacity, so that a port scan cannot
 * crowd out real flows.
 */
void
flows_put(struct flows *flows, const struct flow *given, bool fold)
{
	struct flow like = *given, *flow;

	if (merge_opposite_verdict(flows, &like))
		return;
	flow = RB_FIND(flow_tree, &flows->all, &like);
	if (flow == NULL && fold)
		flow = find_covering(flows, &like);
	if (flow != NULL) {
		widen(flows, flow, &like);
		return;
	}
	if (!flow_add(flows, &like)) {
		if (like.is.passed)
			lose_flow(flows, &like);
		return;
	}
	if (fold)
		fold_group(flows, &like);
}

void
flows_expire(struct flows *flows, int64_t now)
{
	const int64_t oldest = now - FLOWS_KEEP_SECONDS;
	struct flow *flow, *next;
	const char *key;
	json_t *loss;
	void *after;

	RB_FOREACH_SAFE(flow, flow_tree, &flows->all, next)
		if (flow->last < oldest)
			flows_remove(flows, flow);
	flows->since = MAX(flows->since, oldest);
	json_object_foreach_safe(flows->losses, after, key, loss)
	{
		if (json_integer_value(json_object_get(loss, "At")) < oldest)
			json_object_del(flows->losses, key);
	}
}

/*
 * A time in the future was saved before a boot with a wrong clock, so it needs
 * no correction. The file allows only positive times.
 */
int64_t
flows_shift_time(int64_t at, struct clock_step step)
{
	return MAX(
	    at > step.from ? MIN(at, step.to) : at + step.to - step.from, 1);
}

void
flows_shift(struct flows *flows, struct clock_step step)
{
	struct flow *flow;
	const char *key;
	json_t *loss, *at;

	flows->since = flows_shift_time(flows->since, step);
	RB_FOREACH(flow, flow_tree, &flows->all) {
		flow->first = flows_shift_time(flow->first, step);
		flow->last = flows_shift_time(flow->last, step);
	}
	json_object_foreach(flows->losses, key, loss) {
		at = json_object_get(loss, "At");
		json_integer_set(
		    at, flows_shift_time(json_integer_value(at), step));
	}
	for (size_t i = 0; i < FLOWS_ENDED_MAX; i++)
		flows->ended[i].at += step.to - step.from;
	for (size_t i = 0; i < FLOWS_DELETED_MAX; i++)
		flows->deleted[i].at += step.to - step.from;
	for (size_t i = 0; i < flows->nwaiting; i++)
		flows->waiting[i].at += step.to - step.from;
}
