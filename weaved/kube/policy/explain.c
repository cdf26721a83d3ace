/*
 * Turns the verdicts of verdict.c into rows for weavectl. A connection has two
 * "sides": the client's egress policies, and the server's ingress policies.
 *
 * explain() sends these rows for the client, then for the server, and last a
 * CTL_POLICY_NOTE if DNS answers, the family or a group's listeners matter:
 *
 *   CTL_END_VERDICT     the verdict, and the policy and rule that decide
 *   CTL_POLICY_ADDRESS  the end's address, if it is of IPv6
 *   CTL_DOMAIN_RULE     the rule whose domainNames may allow the connection
 *   CTL_DECIDER         the matching rule of each tier of cluster policies
 *   CTL_SELECTING       each NetworkPolicy that isolates the pod
 *
 * explain_denial() sends one CTL_DENIAL for both ends, then such details and
 * notes. A detail's "position" names its end: AT_CLIENT or AT_SERVER.
 */
#include <sys/socket.h>

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/addr.h"
#include "weaved/kube/policy/dns/answers.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/policy/pod_watch.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/policy/verdict.h"

#define SELECTING_MAX 256 /* maximum number of isolating policies to list */
#define ISOLATING_MAX 4 /* the same for a refused connection */
#define GLOBAL_UNICAST_BYTE 0x20 /* first byte of the IPv6 address 2000:: */
/* the positions of the two ends; see struct ctl_policy_address */
#define AT_CLIENT 0
#define AT_SERVER 1

static const enum ctl_verdict verdicts[] = {
    [VERDICT_NO_POD] = CTL_VERDICT_NO_POD,
    [VERDICT_HOST_NETWORK] = CTL_VERDICT_HOST_NETWORK,
    [VERDICT_NO_POLICY] = CTL_VERDICT_NO_POLICY,
    [VERDICT_ITSELF] = CTL_VERDICT_ITSELF,
    [VERDICT_OWN_NODE] = CTL_VERDICT_OWN_NODE,
    [VERDICT_ADMITTED] = CTL_VERDICT_ADMITTED,
    [VERDICT_REFUSED] = CTL_VERDICT_REFUSED,
    [VERDICT_NO_ROOM] = CTL_VERDICT_NO_ROOM,
    [VERDICT_DENIED] = CTL_VERDICT_DENIED,
};

/* Returns the position of the end whose policies apply in this direction. */
static uint32_t
position_of(enum direction direction)
{
	return direction == INGRESS ? AT_SERVER : AT_CLIENT;
}

/*
 * Returns a pod that uses its node's network, and so has this IPv4 address or
 * is on this node, or NULL. Such a pod shows that an address belongs to a node.
 */
static const struct pod *
pod_of_node(
    const struct cluster *cluster, uint32_t addr, const struct intern *node)
{
	struct namespace_tree namespaces = cluster->namespaces;
	struct namespace *namespace;
	struct pod *pod;

	RB_FOREACH(namespace, namespace_tree, &namespaces)
		RB_FOREACH(pod, pod_tree, &namespace->pods)
			if (pod->host_network && !pod->done &&
			    ((addr != 0 && pod->addr == addr) ||
				pod->node == node))
				return pod;
	return NULL;
}

struct conn_end
explain_conn_end(const struct cluster *cluster, struct ipaddr addr)
{
	const struct node_addresses *node = node_addresses_find(cluster, addr);
	struct conn_end conn_end = {.addr = ipaddr_ipv4(addr)};
	struct ipnet net = {AF_INET6, 128};

	if (ipaddr_is_ipv6(addr)) {
		conn_end.ipv6 = addr;
		memcpy(net.bytes, addr.bytes, sizeof(net.bytes));
		if (ip6_unmap(&cluster->ip6map, &net))
			conn_end.addr = ipnet_ipv4(&net);
	}
	conn_end.pod = cluster_pod_at(cluster, conn_end.addr);
	conn_end.node = node;
	if (node != NULL)
		conn_end.bridge = node->bridge;
	return conn_end;
}

/* Does the work of conn_end_find() for an address. */
static bool
conn_end_from_address(const struct cluster *cluster, const char *text,
    bool ipv6, struct conn_end *conn_end, struct reason *why)
{
	const bool cluster_has_ipv6 = cluster->ip6map.prefix.family != 0;
	const struct node_addresses *node;
	struct ipaddr addr;

	if (!ipaddr_parse(text, &addr) || ipaddr_is_ipv4(addr) == ipv6 ||
	    (ipv6 && !cluster_has_ipv6)) {
		reason_set(why, CAUSE_POD_SYNTAX);
		return false;
	}
	*conn_end = explain_conn_end(cluster, addr);
	node = node_addresses_find(cluster, addr);
	if (conn_end->pod == NULL)
		conn_end->pod = pod_of_node(
		    cluster, conn_end->addr, node != NULL ? node->node : NULL);
	return true;
}

static struct conn_end
conn_end_of_pod(const struct cluster *cluster, const struct pod *pod, bool ipv6)
{
	struct conn_end conn_end = {pod, pod_addr(pod)};
	const struct node_addresses *node = pod->host_network
	    ? node_addresses_find_node(cluster, pod->node, ipv6)
	    : NULL;

	conn_end.node = node;
	if (node != NULL)
		conn_end.bridge = node->bridge;
	if (ipv6 && node != NULL)
		conn_end.ipv6 = node->addr;
	else if (ipv6)
		memcpy(conn_end.ipv6.bytes,
		    ip6_embed(&cluster->ip6map, conn_end.addr, 32).bytes,
		    sizeof(conn_end.ipv6.bytes));
	return conn_end;
}

/*
 * Fills in *conn_end from "text", which names a pod as "NAMESPACE/NAME" or
 * gives an address. An address need not belong to a pod, but must be of the
 * family that "ipv6" says. Returns false with the reason in *why if the text is
 * invalid or the pod certainly does not exist.
 */
static bool
conn_end_find(const struct cluster *cluster, const char *text, bool ipv6,
    struct conn_end *conn_end, struct reason *why)
{
	const char *slash = strchr(text, '/');
	char namespace[CTL_OBJECT_MAX];
	const struct pod *pod;

	if (slash == NULL)
		return conn_end_from_address(
		    cluster, text, ipv6, conn_end, why);
	snprintf(
	    namespace, sizeof(namespace), "%.*s", (int)(slash - text), text);
	if ((pod = cluster_pod(cluster, namespace, slash + 1)) == NULL) {
		*conn_end = (struct conn_end){0};
		reason_set(why, CAUSE_NO_POD, text);
		/* If only our node's pods are known, it may run elsewhere. */
		return cluster->only_ours;
	}
	*conn_end = conn_end_of_pod(cluster, pod, ipv6);
	return true;
}

/*
 * Returns true if "text" is a DNS name, which stands for a server outside the
 * cluster. Its address is unknown, so *conn_end gets a placeholder that only
 * the widest networks contain: 0.0.0.0 or 2000::.
 */
static bool
conn_end_from_domain(const char *text, bool ipv6, struct conn_end *conn_end)
{
	const bool has_dot = strchr(text, '.') != NULL;
	const bool is_numeric = text[strspn(text, "0123456789.")] == '\0';
	struct domain_id id;

	*conn_end = (struct conn_end){.name = text};
	if (ipv6)
		conn_end->ipv6.bytes[0] = GLOBAL_UNICAST_BYTE;
	return has_dot && !is_numeric && domain_parse(text, &id);
}

/*
 * Sends the rule whose domainNames may allow the connection. For a server that
 * is given by its address, does so only if the connection is refused, and marks
 * the rule as uncertain.
 */
static void
send_domain_rule(const struct connection *connection, const struct side *side,
    uint32_t position, explain_row *row, void *arg)
{
	const struct intern *rule = side->named.rule;
	struct ctl_decider decider = {position, .action = CTL_ACCEPT};

	if (rule == NULL ||
	    (connection->server.name == NULL &&
		!verdict_refuses(side->verdict)))
		return;
	decider.rule = tier_rule(rule)->number;
	decider.uncertain = connection->server.name == NULL;
	strlcpy(
	    decider.policy, side->named.policy->name, sizeof(decider.policy));
	strlcpy(decider.name, intern_string(rule->parts[RULE_NAME]),
	    sizeof(decider.name));
	row(arg, CTL_DOMAIN_RULE, &decider, sizeof(decider));
}

/* Sends the IPv6 address of an end, unless it has none or a placeholder. */
static void
send_address(const struct conn_end *conn_end, uint32_t position,
    explain_row *row, void *arg)
{
	struct ctl_policy_address address = {position};

	memcpy(address.addr, conn_end->ipv6.bytes, sizeof(address.addr));
	if (ipaddr_is_set(conn_end->ipv6) && conn_end->name == NULL)
		row(arg, CTL_POLICY_ADDRESS, &address, sizeof(address));
}

static uint8_t
action_for_ctl(enum policy_action action)
{
	if (action == POLICY_ACCEPT)
		return CTL_ACCEPT;
	return action == POLICY_PASS ? CTL_PASS : CTL_DENY;
}

/* Sends the matching rules of the tiers Admin and Baseline. */
static void
send_deciders(
    const struct side *side, uint32_t position, explain_row *row, void *arg)
{
	for (size_t i = 0; i < 2; i++) {
		const struct intern *rule = side->tiers[i].rule;
		struct ctl_decider decider = {position, .baseline = (uint8_t)i};

		if (rule == NULL)
			continue;
		decider.rule = tier_rule(rule)->number;
		decider.uncertain = tier_rule(rule)->uncertain;
		decider.action = action_for_ctl(tier_rule(rule)->row.action);
		strlcpy(decider.policy, side->tiers[i].policy->name,
		    sizeof(decider.policy));
		strlcpy(decider.name, intern_string(rule->parts[RULE_NAME]),
		    sizeof(decider.name));
		/*
		 * A Deny that replaces an unsupported rule does not apply to
		 * the pod itself or its node.
		 */
		if (decider.action != CTL_DENY ||
		    side->verdict == VERDICT_DENIED)
			row(arg, CTL_DECIDER, &decider, sizeof(decider));
	}
}

static void
describe_end(const struct conn_end *conn_end, char text[CTL_OBJECT_MAX])
{
	const struct pod *pod = conn_end->pod;

	if (conn_end->name != NULL)
		strlcpy(text, conn_end->name, CTL_OBJECT_MAX);
	else if (pod == NULL)
		ipaddr_format(conn_end_address(conn_end), text);
	else
		snprintf(text, CTL_OBJECT_MAX, "%s/%s",
		    intern_string(pod->namespace->name), pod->name);
}

static void
describe_policy(const struct policy *policy, char text[CTL_OBJECT_MAX])
{
	snprintf(text, CTL_OBJECT_MAX, "%s/%s",
	    intern_string(policy->namespace->name), policy->name);
}

/*
 * Returns true if compile.c gives the pod a tiered chain: if an Admin rule
 * applies to it, or a Baseline rule and no NetworkPolicy.
 */
static bool
is_tiered(const struct cluster *cluster, const struct pod *pod,
    enum direction direction, const struct side *side)
{
	struct tier_walk admin = {cluster, pod, direction, false},
			 baseline = {cluster, pod, direction, true};

	return tiers_next(&admin) != NULL ||
	    (side->verdict == VERDICT_NO_POLICY &&
		tiers_next(&baseline) != NULL);
}

/*
 * Returns the verdict of the policies, or VERDICT_NO_ROOM if they are not in
 * force on our node because they exceed netcfg's capacity.
 */
static struct side
enforced_verdict(const struct cluster *cluster,
    const struct connection *connection, enum direction direction)
{
	const struct pod *pod = verdict_conn_end(connection, direction)->pod;
	struct side side = verdict_side(connection, direction);

	/*
	 * Only an allowed connection can change, and only for a pod of our node
	 * whose namespace is "refused": its rules did not fit.
	 */
	if (pod == NULL || !verdict_policies_can_apply(side.verdict) ||
	    verdict_refuses(side.verdict))
		return side;
	if (!pod->namespace->refused || !pod_is_ours(cluster, pod))
		return side;
	/*
	 * A refused namespace has no rules, so nothing is admitted. A tiered
	 * chain then refuses more; see chain_intern() in compile.c.
	 */
	if (side.verdict == VERDICT_ADMITTED)
		return (struct side){VERDICT_NO_ROOM};
	if (is_tiered(cluster, pod, direction, &side) &&
	    (direction == EGRESS || side.verdict == VERDICT_NO_POLICY))
		return (struct side){VERDICT_NO_ROOM};
	return side;
}

/* Sends a row for each NetworkPolicy that isolates the pod, up to a limit. */
static void
send_selecting(const struct pod *pod, enum direction direction,
    explain_row *row, void *arg)
{
	struct ctl_selecting selecting = {.ingress = direction == INGRESS};
	struct policy *policy;
	size_t n = 0;

	RB_FOREACH(policy, policy_tree, &pod->namespace->policies)
		if (policy_isolates(policy, pod, direction) &&
		    n++ < SELECTING_MAX) {
			describe_policy(policy, selecting.policy);
			row(arg, CTL_SELECTING, &selecting, sizeof(selecting));
		}
}

/*
 * Sends the verdict of one end, and the rules and policies behind it. "asked"
 * is the name that the request gave for this end.
 */
static void
explain_side(const struct cluster *cluster, const struct connection *connection,
    enum direction direction, const char *asked, explain_row *row, void *arg)
{
	const struct conn_end *conn_end =
	    verdict_conn_end(connection, direction);
	struct side side = enforced_verdict(cluster, connection, direction);
	struct ctl_end_verdict answer = {
	    .ingress = direction == INGRESS,
	    .verdict = verdicts[side.verdict],
	    .rule = side.rule,
	    .addr = conn_end->addr,
	};
	const struct decider *deciding = verdict_decider(&side);

	describe_end(conn_end, answer.object);
	/* Without policies, the pods of other nodes are not known. */
	if (conn_end->pod == NULL && cluster->only_ours) {
		answer.verdict = CTL_VERDICT_NO_POLICY;
		if (strchr(asked, '/') != NULL)
			strlcpy(answer.object, asked, sizeof(answer.object));
	}
	if (side.policy != NULL)
		describe_policy(side.policy, answer.policy);
	else if (deciding != NULL) {
		strlcpy(answer.policy, deciding->policy->name,
		    sizeof(answer.policy));
		answer.rule = tier_rule(deciding->rule)->number;
	}
	row(arg, CTL_END_VERDICT, &answer, sizeof(answer));
	send_address(conn_end, position_of(direction), row, arg);
	send_domain_rule(connection, &side, AT_CLIENT, row, arg);
	send_deciders(&side, position_of(direction), row, arg);
	if (conn_end->pod != NULL && verdict_policies_can_apply(side.verdict))
		send_selecting(conn_end->pod, direction, row, arg);
}

__attribute__((format(printf, 5, 6))) static void
send_note(uint32_t position, enum ctl_note kind, explain_row *row, void *arg,
    const char *format, ...)
{
	struct ctl_policy_note note = {position, kind};
	va_list ap;

	va_start(ap, format);
	vsnprintf(note.text, sizeof(note.text), format, ap);
	va_end(ap);
	row(arg, CTL_POLICY_NOTE, &note, sizeof(note));
}

static bool
egress_refuses(const struct connection *connection)
{
	return verdict_refuses(verdict_side(connection, EGRESS).verdict);
}

/*
 * Returns the last answer that gave the client the server's address, or NULL.
 * A pod may ask in one family, and connect in the other.
 */
static const struct dns_answer *
find_answer(const struct cluster *cluster, const struct connection *connection)
{
	const struct conn_end *client = &connection->client;
	const struct ipaddr server = conn_end_address(&connection->server);
	const struct dns_answer *same = answers_find(
				    conn_end_address(client), server),
				*other;
	struct conn_end asker;

	if (client->pod == NULL || cluster->ip6map.prefix.family == 0)
		return same;
	asker =
	    conn_end_of_pod(cluster, client->pod, !ipaddr_is_set(client->ipv6));
	other = answers_find(conn_end_address(&asker), server);
	return same == NULL || (other != NULL && other->at > same->at) ? other
								       : same;
}

/*
 * Sends a note if a rule has domainNames that may allow the connection. For an
 * address, the note gives the name for which the client got it. For a name, it
 * says whether the verdict depends on "learned" addresses: those that DNS
 * answers have put into the kernel.
 */
static void
explain_dns(const struct cluster *cluster, const struct connection *connection,
    explain_row *row, void *arg)
{
	const struct side side = verdict_side(connection, EGRESS);
	const struct dns_answer *answer = find_answer(cluster, connection);
	struct connection learned = *connection, unlearned = *connection;

	if (side.named.rule == NULL)
		return;
	if (connection->server.name == NULL) {
		if (answer != NULL)
			send_note(AT_CLIENT, CTL_NOTE_DNS, row, arg,
			    "the pod got this address for %s", answer->name);
		return;
	}
	learned.server.unlearned = false;
	unlearned.server.unlearned = true;
	if (egress_refuses(&learned))
		return;
	if (verdict_refuses(side.verdict))
		send_note(AT_CLIENT, CTL_NOTE_DNS, row, arg,
		    "domainNames would allow it, but %s",
		    cluster->names_problem);
	else if (egress_refuses(&unlearned))
		send_note(AT_CLIENT, CTL_NOTE_DNS, row, arg,
		    "only for addresses outside the cluster that a server of policy-dns has given for this name");
}

/*
 * Pods with both families may connect by either, but an ipBlock has only one.
 * Sends a note for each side whose verdict differs in the other family.
 */
static void
explain_other_family(const struct cluster *cluster,
    const struct connection *asked, explain_row *row, void *arg)
{
	const bool ipv6 = !ipaddr_is_set(asked->client.ipv6);
	struct connection other = *asked;

	if (cluster->ip6map.prefix.family == 0 || cluster->ip6map.only)
		return;
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		const struct pod *pod = verdict_conn_end(asked, i)->pod;

		if (pod == NULL || pod->host_network)
			return;
	}
	other.client = conn_end_of_pod(cluster, asked->client.pod, ipv6);
	other.server = conn_end_of_pod(cluster, asked->server.pod, ipv6);
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		const struct side here = enforced_verdict(cluster, asked, i);
		const struct side there = enforced_verdict(cluster, &other, i);
		const bool refuses = verdict_refuses(there.verdict);

		if (refuses != verdict_refuses(here.verdict))
			send_note(position_of(i), CTL_NOTE_FAMILY, row, arg,
			    "but by IPv%d it is %s", ipv6 ? 6 : 4,
			    refuses ? "refused" : "allowed");
	}
}

void
explain(const struct cluster *cluster, const struct ctl_explain *question,
    explain_row *row, void *arg, struct reason *why)
{
	struct connection connection = {
	    .protocol = question->protocol, .port = question->port};
	struct ipaddr addr;
	const bool has_address = ipaddr_parse(question->client, &addr) ||
	    ipaddr_parse(question->server, &addr);
	const bool ipv6 =
	    has_address ? ipaddr_is_ipv6(addr) : cluster->ip6map.only;

	if (pod_watch_is_incomplete(cluster)) {
		reason_set(why, CAUSE_POLICIES_READING);
		return;
	}
	if (!conn_end_find(
		cluster, question->client, ipv6, &connection.client, why))
		return;
	if (!conn_end_from_domain(question->server, ipv6, &connection.server) &&
	    !conn_end_find(
		cluster, question->server, ipv6, &connection.server, why))
		return;
	/* A problem with domainNames is known only for our own node. */
	connection.server.unlearned = cluster->names_problem[0] != '\0' &&
	    connection.client.pod != NULL &&
	    pod_is_ours(cluster, connection.client.pod);
	if (verdict_side(&connection, EGRESS).needs_port ||
	    verdict_side(&connection, INGRESS).needs_port) {
		reason_set(why, CAUSE_NEEDS_PORT);
		return;
	}
	explain_side(cluster, &connection, EGRESS, question->client, row, arg);
	explain_side(cluster, &connection, INGRESS, question->server, row, arg);
	explain_dns(cluster, &connection, row, arg);
	explain_other_family(cluster, &connection, row, arg);
	if (ipaddr_is_group(conn_end_address(&connection.server)))
		send_note(AT_SERVER, CTL_NOTE_GROUP, row, arg,
		    "cannot tell, because each listener's own policies decide; name a listener as the server");
	reason_set(why, CAUSE_NONE);
}

/* Sends a note for each NetworkPolicy that isolates the pod, up to a limit. */
static void
send_isolating(const struct connection *connection, enum direction direction,
    explain_row *row, void *arg)
{
	const struct pod *pod = verdict_conn_end(connection, direction)->pod;
	char name[CTL_OBJECT_MAX];
	struct policy *policy;
	size_t n = 0;

	RB_FOREACH(policy, policy_tree, &pod->namespace->policies)
		if (policy_isolates(policy, pod, direction) &&
		    n++ < ISOLATING_MAX) {
			describe_policy(policy, name);
			send_note(position_of(direction), CTL_NOTE_ISOLATED,
			    row, arg, "%s", name);
		}
}

/*
 * Returns why no domainNames allowed a connection. "answer" is the last DNS
 * answer that gave the client this address, or NULL.
 */
static const char *
dns_cause(const struct cluster *cluster, struct connection connection,
    const struct dns_answer *answer, uint64_t now)
{
	bool expired;

	if (answer == NULL && cluster->names_problem[0] != '\0')
		return cluster->names_problem;
	if (answer == NULL)
		return "no recent answer of policy-dns gave the pod this address; if it caches addresses, raise policy-dns-grace";
	connection.server.name = answer->name;
	expired = answer->until < now;
	if (egress_refuses(&connection) && !(answer->matched && expired))
		return "the name is in no domainNames for this pod and port";
	if (expired)
		return "the answer has expired; if the pod caches addresses, raise policy-dns-grace";
	if (answer->matched)
		return "the kernel did not have the address; see weavectl status";
	/* The name is allowed now, but matched no pattern at its lookup. */
	return "the lookup is older than the policy";
}

void
explain_address(const struct cluster *cluster, struct ipaddr addr,
    char text[CTL_OBJECT_MAX])
{
	const struct conn_end conn_end = explain_conn_end(cluster, addr);

	describe_end(&conn_end, text);
}

static bool
name_matches(const char *name, const struct domain_id *pattern)
{
	struct domain_id ids[DOMAIN_IDS_MAX];
	const size_t n = domain_patterns(name, ids);

	return memmem(ids, n * sizeof(*ids), pattern, sizeof(*pattern)) != NULL;
}

bool
explain_answers(const struct cluster *cluster, const char *pattern,
    uint64_t now, explain_row *row, void *arg)
{
	struct domain_id wanted;

	if (pattern[0] != '\0' && !domain_parse(pattern, &wanted))
		return false;
	for (const struct dns_answer *entry = NULL;
	    (entry = answers_next(entry)) != NULL;) {
		struct ctl_answer answer = {
		    .matched = entry->matched || entry->replayed};

		if (entry->until <= now)
			continue;
		if (pattern[0] != '\0' && !name_matches(entry->name, &wanted))
			continue;
		answer.left = (uint32_t)((entry->until - now) / 1000);
		memcpy(answer.addr, entry->addr.bytes, sizeof(answer.addr));
		strlcpy(answer.name, entry->name, sizeof(answer.name));
		explain_address(cluster, entry->client, answer.client);
		row(arg, CTL_ANSWER, &answer, sizeof(answer));
	}
	return true;
}

/* Returns the CTL_DENIED_BY_* flags for a refused connection. */
static uint8_t
refusing_sides(const struct policy_denied *denied, const struct side *egress,
    const struct side *ingress)
{
	uint8_t sides = 0;

	/*
	 * A summary entry has no protocol or port, so policies cannot be
	 * evaluated for it. If it has only one address, that end has refused.
	 */
	if (denied->protocol == 0) {
		if (!ipaddr_is_set(denied->server))
			return CTL_DENIED_BY_EGRESS;
		if (!ipaddr_is_set(denied->client))
			return CTL_DENIED_BY_INGRESS;
		return verdict_refuses(egress->verdict) ? CTL_DENIED_BY_EGRESS
							: CTL_DENIED_BY_INGRESS;
	}
	if (verdict_refuses(egress->verdict))
		sides |= CTL_DENIED_BY_EGRESS;
	if (verdict_refuses(ingress->verdict))
		sides |= CTL_DENIED_BY_INGRESS;
	return sides;
}

/* Sends the rules or policies because of which this side refuses, if any. */
static void
send_refusers(const struct connection *connection, enum direction direction,
    const struct side *side, explain_row *row, void *arg)
{
	if (side->verdict == VERDICT_DENIED)
		send_deciders(side, position_of(direction), row, arg);
	else if (side->verdict == VERDICT_REFUSED)
		send_isolating(connection, direction, row, arg);
}

void
explain_denial(const struct cluster *cluster,
    const struct policy_denied *denied, uint64_t now, explain_row *row,
    void *arg)
{
	const struct connection connection = {
	    explain_conn_end(cluster, denied->client),
	    explain_conn_end(cluster, denied->server), denied->protocol,
	    denied->protocol != 0 ? denied->port : 0};
	const struct dns_answer *dns = find_answer(cluster, &connection);
	const struct side egress =
	    enforced_verdict(cluster, &connection, EGRESS);
	const struct side ingress =
	    enforced_verdict(cluster, &connection, INGRESS);
	struct ctl_denial answer = {
	    .packets = denied->packets,
	    .client_addr = connection.client.addr,
	    .server_addr = connection.server.addr,
	    .ago = denied->ago,
	    .port = denied->port,
	    .protocol = denied->protocol,
	};

	describe_end(&connection.client, answer.client);
	describe_end(&connection.server, answer.server);
	answer.refused_by = refusing_sides(denied, &egress, &ingress);
	row(arg, CTL_DENIAL, &answer, sizeof(answer));
	send_address(&connection.client, AT_CLIENT, row, arg);
	send_address(&connection.server, AT_SERVER, row, arg);
	send_domain_rule(&connection, &egress, AT_CLIENT, row, arg);
	if (dns != NULL)
		send_note(AT_SERVER, CTL_NOTE_NAME, row, arg, "%s", dns->name);
	send_refusers(&connection, EGRESS, &egress, row, arg);
	send_refusers(&connection, INGRESS, &ingress, row, arg);
	if (verdict_refuses(egress.verdict) && egress.named.rule != NULL)
		send_note(AT_CLIENT, CTL_NOTE_DNS, row, arg, "%s",
		    dns_cause(cluster, connection, dns, now));
}
