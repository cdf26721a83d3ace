/*
 * A line's verdict is what the kernel has done. Its policies come from an
 * evaluation a few seconds later, and are left out if that disagrees.
 */
#include <sys/param.h>

#include <netinet/in.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/output/text.h"
#include "common/ratelimit.h"
#include "weaved/ipc/trail.h"
#include "weaved/kube/flows/deciders.h"
#include "weaved/kube/flows/flows.h"
#include "weaved/kube/flows/trail.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/policy/object.h"

#define NAME_LEN 140 /* longer names are cut, so that a line fits the log */
#define BLAMED_MAX 16 /* workloads whose missing lines are counted by name */

struct trail {
	struct cluster *cluster;
	trail_send *send;
	/* when each flow had its last line, by a hash of the flow */
	json_t *logged;
	json_t *ratelimits; /* by the name of a workload */
	uint64_t ratelimit; /* of all lines */
	json_t *left_out; /* counts since the last tick, by workload or "" */
	int64_t now; /* of the last tick */
	char text[TRAIL_SEND_MAX]; /* lines that wait */
	size_t len, lines;
};

/* A connection, with what its ends point to if their pods have ended. */
struct evaluated {
	struct connection connection;
	struct pod ended[DIRECTIONS];
};

struct trail *
trail_new(struct cluster *cluster, trail_send *send)
{
	struct trail *trail = calloc(1, sizeof(*trail));

	if (trail == NULL || (trail->logged = json_object()) == NULL ||
	    (trail->ratelimits = json_object()) == NULL ||
	    (trail->left_out = json_object()) == NULL) {
		trail_free(trail);
		return NULL;
	}
	trail->cluster = cluster;
	trail->send = send;
	return trail;
}

void
trail_free(struct trail *trail)
{
	if (trail == NULL)
		return;
	json_decref(trail->logged);
	json_decref(trail->ratelimits);
	json_decref(trail->left_out);
	free(trail);
}

void
trail_lose(struct trail *trail, uint64_t n, const char *workload)
{
	if (trail == NULL || n == 0)
		return;
	if (json_object_size(trail->left_out) >= BLAMED_MAX &&
	    json_object_get(trail->left_out, workload) == NULL)
		workload = "";
	json_object_set_new_nocheck(trail->left_out, workload,
	    json_integer((json_int_t)MIN(n, UINT32_MAX) +
		json_integer_value(
		    json_object_get(trail->left_out, workload))));
}

void
trail_flush(struct trail *trail)
{
	if (trail->len > 0 && !trail->send(trail->text, trail->len))
		trail_lose(trail, trail->lines, "");
	trail->len = trail->lines = 0;
}

static json_t *
short_string(const char *text)
{
	return json_stringn(text, strnlen(text, NAME_LEN));
}

/* Queues a line that has the time, the node and these members. Frees them. */
static void
add_line(struct trail *trail, int64_t at, json_t *members)
{
	char when[TEXT_TIME_MAX];
	json_t *line =
	    json_pack("{s:s, s:o}", "Time", text_time_utc((time_t)at, when),
		"Node", short_string(intern_string(trail->cluster->node)));
	size_t len = 0;

	if (trail->len + LOG_LINE_MAX > sizeof(trail->text))
		trail_flush(trail);
	if (json_object_update_new(line, members) == 0)
		len = json_dumpb(line, trail->text + trail->len, LOG_LINE_MAX,
		    JSON_COMPACT | JSON_ENSURE_ASCII);
	json_decref(line);
	if (len == 0 || len >= LOG_LINE_MAX) {
		trail_lose(trail, 1, "");
		return;
	}
	trail->text[trail->len + len] = '\n';
	trail->len += len + 1;
	trail->lines++;
}

/* Writes the name of a workload or node, or else the address. */
static void
name_end(const struct flow *flow, enum direction side, char name[NAME_LEN + 1])
{
	json_t *shown = flow->ends[side]->kind == END_ADDRESSES
	    ? NULL
	    : json_loads(flow->ends[side]->shown, 0, NULL);
	const char *text = json_string_value(json_object_get(shown, "Name"));

	if (text != NULL)
		strlcpy(name, text, NAME_LEN + 1);
	else
		ipaddr_format(flow->last_addrs[side], name);
	json_decref(shown);
}

/* All connections between two workloads to one port have the same key. */
static const char *
flow_key(
    const struct flow *flow, char hex[2 * crypto_generichash_BYTES_MIN + 1])
{
	uint8_t hash[crypto_generichash_BYTES_MIN];
	crypto_generichash_state state;

	crypto_generichash_init(&state, NULL, 0, sizeof(hash));
	for (enum direction i = 0; i < DIRECTIONS; i++)
		crypto_generichash_update(&state,
		    (const uint8_t *)flow->ends[i]->key,
		    strlen(flow->ends[i]->key) + 1);
	crypto_generichash_update(
	    &state, (const uint8_t *)&flow->is, sizeof(flow->is));
	crypto_generichash_update(
	    &state, (const uint8_t *)&flow->port, sizeof(flow->port));
	crypto_generichash_update(
	    &state, flow->addr_range.low.bytes, sizeof(struct ipaddr));
	crypto_generichash_final(&state, hash, sizeof(hash));
	return sodium_bin2hex(hex, 2 * sizeof(hash) + 1, hash, sizeof(hash));
}

/* Counts a line against both limits. Returns false if one forbids it. */
static bool
charge(struct trail *trail, const char *workload, int64_t now)
{
	const uint64_t ms = (uint64_t)now * 1000;
	uint64_t own = (uint64_t)json_integer_value(
	    json_object_get(trail->ratelimits, workload));

	if (!ratelimit_take(&own, TRAIL_WORKLOAD_LINE_MS,
		TRAIL_WORKLOAD_BURST * TRAIL_WORKLOAD_LINE_MS, ms) ||
	    !ratelimit_take(&trail->ratelimit, TRAIL_LINE_MS,
		TRAIL_BURST * TRAIL_LINE_MS, ms))
		return false;
	json_object_set_new_nocheck(
	    trail->ratelimits, workload, json_integer((json_int_t)own));
	return true;
}

/* Rebuilds a pod that has ended from its end. Returns NULL if that fails. */
static const struct pod *
revive(struct cluster *cluster, const struct end *end, struct pod *pod)
{
	/* A placeholder: the verdict only asks whether a pod has an address. */
	static struct address claimed;
	json_t *json = json_loads(end->pod, 0, NULL);
	const bool parsed = json != NULL && pod_parse(cluster, json, pod);

	json_decref(json);
	pod->namespace = namespace_find(cluster, end->namespace);
	pod->address = &claimed;
	return parsed && pod->namespace != NULL ? pod : NULL;
}

static void
place_end(struct cluster *cluster, const struct flow *flow, enum direction side,
    const struct pod *pod, struct evaluated *it)
{
	struct conn_end *end =
	    side == EGRESS ? &it->connection.client : &it->connection.server;
	json_t *shown;
	const char *text;
	struct ipaddr addr = flow->last_addrs[side];

	/* A node talks from its bridge, but an ipBlock may name its address. */
	if (flow->ends[side]->kind == END_NODE) {
		shown = json_loads(flow->ends[side]->shown, 0, NULL);
		text = json_string_value(json_object_get(shown, "Address"));
		if (text != NULL)
			ipaddr_parse(text, &addr);
		json_decref(shown);
	}
	*end = explain_conn_end(cluster, addr);
	if (pod == NULL && flow->ends[side]->kind == END_WORKLOAD)
		pod = revive(cluster, flow->ends[side], &it->ended[side]);
	end->pod = pod;
}

/*
 * Returns the members that name the deciding policies. Sets *admitted to false
 * if the server's policies refuse the connection.
 */
static json_t *
evaluate(struct cluster *cluster, const struct flow *flow,
    const struct pod *const pods[DIRECTIONS], bool *admitted)
{
	static const char *const keys[] = {
	    [EGRESS] = "EgressPolicy", [INGRESS] = "IngressPolicy"};
	static const enum direction order[] = {EGRESS, INGRESS};
	struct evaluated it = {
	    {.protocol = flow->is.protocol, .port = flow->port}};
	json_t *members = json_object();

	for (enum direction i = 0; i < DIRECTIONS; i++)
		place_end(cluster, flow, i, pods[i], &it);
	*admitted =
	    !verdict_refuses(verdict_side(&it.connection, INGRESS).verdict);
	for (size_t i = 0; i < DIRECTIONS; i++) {
		json_t *name =
		    deciders_name(&it.connection, order[i], flow->is.passed);

		if (name != NULL)
			json_object_set_new(members, keys[order[i]],
			    short_string(json_string_value(name)));
		json_decref(name);
	}
	for (enum direction i = 0; i < DIRECTIONS; i++)
		pod_clear(cluster->interns, &it.ended[i]);
	return members;
}

/*
 * Only TCP shows that the server has got a packet. A datagram has merely left
 * this node, and the server's node logs it if its policies refuse it.
 */
static bool
has_only_left(const struct cluster *cluster, const struct flow *flow,
    const struct pod *server)
{
	return flow->is.passed && flow->is.protocol != IPPROTO_TCP &&
	    flow->ends[INGRESS]->kind == END_WORKLOAD &&
	    (server == NULL || !pod_is_ours(cluster, server));
}

void
trail_note(struct trail *trail, const struct flow *flow,
    const struct pod *const pods[DIRECTIONS], int64_t now)
{
	char key[2 * crypto_generichash_BYTES_MIN + 1];
	char names[DIRECTIONS][NAME_LEN + 1], addrs[DIRECTIONS][IPADDR_STRLEN];
	const json_t *logged =
	    json_object_get(trail->logged, flow_key(flow, key));
	/* Anybody outside can use many addresses, so the server pays for it. */
	const char *workload =
	    names[flow->ends[EGRESS]->kind == END_ADDRESSES ? INGRESS : EGRESS];
	json_t *line, *policies;
	bool admitted;

	if (logged != NULL &&
	    llabs(flow->last - json_integer_value(logged)) <
		TRAIL_REPEAT_SECONDS)
		return;
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		name_end(flow, i, names[i]);
		ipaddr_format(flow->last_addrs[i], addrs[i]);
	}
	if (!charge(trail, workload, now)) {
		trail_lose(trail, 1, workload);
		return;
	}
	policies = evaluate(trail->cluster, flow, pods, &admitted);
	if (!admitted && has_only_left(trail->cluster, flow, pods[INGRESS])) {
		json_decref(policies);
		return;
	}
	json_object_set_new_nocheck(
	    trail->logged, key, json_integer(flow->last));
	/* clang-format off */
	line = json_pack("{s:s, s:s, s:s, s:s, s:s, s:i, s:s}",
	    "Verdict", flow->is.passed ? "allowed" : "refused",
	    "Client", names[EGRESS], "ClientAddress", addrs[EGRESS],
	    "Server", names[INGRESS], "ServerAddress", addrs[INGRESS],
	    "Port", flow->port, "Protocol", flow_protocol_name(flow));
	/* clang-format on */
	json_object_update_new(line, policies);
	add_line(trail, flow->last, line);
}

/* Removes the members whose number is below "oldest". */
static void
expire(json_t *object, json_int_t oldest)
{
	const char *key;
	json_t *value;
	void *next;

	json_object_foreach_safe(object, next, key, value)
	{
		if (json_integer_value(value) < oldest)
			json_object_del(object, key);
	}
}

void
trail_tick(struct trail *trail, int64_t now)
{
	json_t *left_out = json_copy(trail->left_out), *count;
	const char *workload;

	/* After a step back of the clock, the limits would last too long. */
	if (now < trail->now) {
		json_object_clear(trail->logged);
		json_object_clear(trail->ratelimits);
		trail->ratelimit = 0;
	}
	trail->now = now;
	expire(trail->logged, now - 2 * TRAIL_REPEAT_SECONDS);
	expire(trail->ratelimits, now * 1000);
	json_object_clear(trail->left_out);
	json_object_foreach(left_out, workload, count)
		add_line(trail, now,
		    json_pack("{s:O, s:o*}", "LeftOut", count, "Workload",
			*workload != '\0' ? short_string(workload) : NULL));
	json_decref(left_out);
	trail_flush(trail);
}
