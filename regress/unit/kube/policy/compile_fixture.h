/* A cluster whose policies go to a fake netcfg. */
#ifndef UNIT_KUBE_POLICY_COMPILE_FIXTURE_H
#define UNIT_KUBE_POLICY_COMPILE_FIXTURE_H

#include <netinet/in.h>

#include <atf-c.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/addr.h"
#include "common/log.h"
#include "regress/lib/kube/random_policies.h"
#include "regress/lib/kube/fake_netcfg.h"
#include "weaved/kube/policy/compile/compile.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/policy/verdict.h"
#include "weaved/netcfg/policy/mirror.h"

static struct {
	struct cluster *cluster;
	struct compiler *compiler;
	struct fake_netcfg *applied;
	struct mirror *mirror; /* has the limits of netcfg */
} it;

static void
it_send(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct policy_begin *change = data;

	fake_netcfg_take(it.applied, type, data, len);
	if (type == POLICY_BEGIN && change->whole) {
		mirror_free(it.mirror);
		it.mirror = mirror_new();
	} else if (type != POLICY_BEGIN && type != POLICY_KNOWN &&
	    type != POLICY_COMMIT)
		ATF_REQUIRE_EQ(0, mirror_apply(it.mirror, type, data));
}

static void
begin(void)
{
	log_set_level(LOGLEVEL_ERROR);
	it.cluster = cluster_new("here");
	ATF_REQUIRE(it.cluster != NULL);
	it.compiler = compiler_new(it.cluster, it_send, NULL);
	it.applied = fake_netcfg_new();
	ATF_REQUIRE(it.compiler != NULL);
}

static void
end(void)
{
	compiler_free(it.compiler);
	cluster_free(it.cluster);
	fake_netcfg_free(it.applied);
	mirror_free(it.mirror);
	it.mirror = NULL;
}

/* Reads JSON with ' in place of ". */
static json_t *
parse(const char *text)
{
	char copy[4096];
	json_error_t error;
	json_t *json;

	ATF_REQUIRE(strlcpy(copy, text, sizeof(copy)) < sizeof(copy));
	for (char *c = copy; *c != '\0'; c++)
		if (*c == '\'')
			*c = '"';
	json = json_loads(copy, 0, &error);
	ATF_REQUIRE_MSG(json != NULL, "%s: %s", error.text, text);
	return json;
}

static void __attribute__((format(printf, 2, 3)))
put(const struct watch_kind *kind, const char *format, ...)
{
	char text[4096];
	json_t *json;
	va_list ap;

	va_start(ap, format);
	vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	json = parse(text);
	ATF_REQUIRE(kind->put(it.cluster, json) != WATCH_LEFT_OUT);
	json_decref(json);
}

static void
put_namespace(const char *name, const char *labels)
{
	put(&namespaces_watch, "{'metadata': {'name': '%s', 'labels': {%s}}}",
	    name, labels);
}

/* "labels" and "ports" are JSON text without the outer brackets. */
static void
put_pod(const char *namespace, const char *name, const char *addr,
    const char *labels, const char *ports)
{
	put(&pods_watch,
	    "{'metadata': {'namespace': '%s', 'name': '%s', 'labels': {%s}},"
	    "'spec': {'nodeName': 'here', 'containers': [{'ports': [%s]}]},"
	    "'status': {'phase': 'Running', 'podIP': '%s'}}",
	    namespace, name, labels, ports, addr);
}

static void
put_policy(const char *namespace, const char *name, const char *spec)
{
	put(&policies_watch,
	    "{'metadata': {'namespace': '%s', 'name': '%s'}, 'spec': {%s}}",
	    namespace, name, spec);
}

static void
compile(void)
{
	bool failed;

	compiler_run(it.compiler, &failed);
	ATF_REQUIRE(!failed);
}

/* Reads "namespace/name" or an address. */
static struct conn_end
conn_end(const char *text)
{
	struct conn_end conn_end = {0};
	char namespace[64];
	const char *slash = strchr(text, '/');

	if (slash == NULL) {
		ATF_REQUIRE(ipv4_parse(text, &conn_end.addr));
		conn_end.pod = cluster_pod_at(it.cluster, conn_end.addr);
		return conn_end;
	}
	snprintf(
	    namespace, sizeof(namespace), "%.*s", (int)(slash - text), text);
	conn_end.pod = cluster_pod(it.cluster, namespace, slash + 1);
	ATF_REQUIRE_MSG(conn_end.pod != NULL, "no pod %s", text);
	conn_end.addr = conn_end.pod->addr;
	return conn_end;
}

/*
 * Returns true if the policies allow "client>server:port", or
 * "client>server:port/udp". Fails the test if verdict_side() and the rules that
 * were sent to netcfg disagree.
 */
static bool
passes(const char *text)
{
	char copy[256], *server, *port, *protocol;
	struct connection connection = {.protocol = IPPROTO_TCP};
	bool applied[DIRECTIONS];

	strlcpy(copy, text, sizeof(copy));
	server = strchr(copy, '>');
	port = strchr(copy, ':');
	ATF_REQUIRE(server != NULL && port != NULL);
	*server++ = *port++ = '\0';
	if ((protocol = strchr(port, '/')) != NULL) {
		*protocol++ = '\0';
		connection.protocol = strcmp(protocol, "udp") == 0 ? IPPROTO_UDP
		    : strcmp(protocol, "sctp") == 0 ? IPPROTO_SCTP
						    : IPPROTO_ICMP;
	}
	connection.port = (uint16_t)atoi(port);
	connection.client = conn_end(copy);
	connection.server = conn_end(server);
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		enum verdict verdict = verdict_side(&connection, i).verdict;

		applied[i] = fake_netcfg_admits(it.applied, i == EGRESS,
		    connection.client.addr, connection.server.addr,
		    connection.protocol, connection.port);
		/*
		 * netcfg always allows connections of a pod with itself and
		 * with its own node, although no rule admits them.
		 */
		if (verdict == VERDICT_ITSELF || verdict == VERDICT_OWN_NODE)
			applied[i] = true;
		ATF_CHECK_MSG(applied[i] == (verdict != VERDICT_REFUSED),
		    "%s: %s: netcfg was told %d", text,
		    i == EGRESS ? "egress" : "ingress", applied[i]);
	}
	return verdict_passes(&connection);
}

/*
 * Checks that the policies allow all connections in the list, or none of them
 * if "want" is false. Spaces separate the connections.
 */
static void
check(const char *what, const char *list, bool want)
{
	char copy[1024], *next = copy, *one;

	strlcpy(copy, list, sizeof(copy));
	while ((one = strsep(&next, " ")) != NULL)
		if (one[0] != '\0')
			ATF_CHECK_MSG(passes(one) == want, "%s: %s %s", what,
			    one, want ? "is refused" : "passes");
}

/*
 * Namespaces x (team red), y (team blue) and z (no labels). Each has three
 * pods: a with the label app=a, b with app=b, and c without labels.
 */
static void
make_world(void)
{
	static const char web[] = "{'name': 'web', 'containerPort': 80},"
				  "{'name': 'dns', 'containerPort': 53},"
				  "{'name': 'dns', 'containerPort': 5353,"
				  "'protocol': 'UDP'}";
	static const char *const teams[] = {
	    "'team': 'red'", "'team': 'blue'", ""};
	char name[] = "x", addr[32];

	for (unsigned i = 0; i < 3; i++) {
		name[0] = (char)('x' + i);
		put_namespace(name, teams[i]);
		snprintf(addr, sizeof(addr), "10.32.%u.1", i);
		put_pod(name, "a", addr, "'app': 'a', 'tier': ''", web);
		snprintf(addr, sizeof(addr), "10.32.%u.2", i);
		put_pod(name, "b", addr, "'app': 'b'",
		    "{'name': 'web', 'containerPort': 8080}");
		snprintf(addr, sizeof(addr), "10.32.%u.3", i);
		put_pod(name, "c", addr, "", "");
	}
}

static struct ctl_end_verdict end_verdicts[DIRECTIONS];
static size_t selecting;

static void
on_row(void *arg, uint32_t type, const void *row, size_t len)
{
	const struct ctl_end_verdict *side = row;

	ATF_REQUIRE(ctl_valid(type, row, len));
	if (type == CTL_SELECTING)
		selecting++;
	else
		end_verdicts[side->ingress ? INGRESS : EGRESS] = *side;
}

static enum cause
request(const char *client, const char *server)
{
	struct ctl_explain question = {.port = 80, .protocol = IPPROTO_TCP};
	struct reason why;

	strlcpy(question.client, client, sizeof(question.client));
	strlcpy(question.server, server, sizeof(question.server));
	selecting = 0;
	explain(it.cluster, &question, on_row, NULL, &why);
	return why.cause;
}

#endif
