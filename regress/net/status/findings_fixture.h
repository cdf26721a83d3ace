/*
 * For findings_test.c: describes a fault, makes and heals it, and compares what
 * status, doctor and metrics show.
 */
#ifndef NET_STATUS_FINDINGS_FIXTURE_H
#define NET_STATUS_FINDINGS_FIXTURE_H

#include <stdio.h>
#include <string.h>

#include "common/addr.h"
#include "regress/lib/clients/web.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/table_owner.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"

#define RANGE "ipalloc-range=10.32.0.0/16"
#define HTTP "127.0.0.1:6782"
#define NOTE 1
#define WARNING 2

/* Host a shows the finding. */
enum scene {
	ALONE,
	PAIR, /* b dials a */
	FAST, /* the same without a password, so on the fast path */
	RANGES, /* a pair with host-ranges; host N has 10.32.N.0/24 */
	LINE, /* a third host, c, is connected only to b */
	NODE, /* a is a node, and b has the API server */
	POLICIES /* the same with network policies */
};

/*
 * The fields with two texts make the fault with the first one, and heal it with
 * the second one.
 */
struct fault {
	const char *name; /* of the case */
	enum cause cause;
	enum scene scene;
	const char *all; /* "key=value ..." for all hosts, from the start */
	const char *options[2]; /* the same for a restart of a */
	/* commands on a, in its directory; "ctl" stands for weavectl */
	const char *shell[2];
	const char *node[2]; /* JSON for the Node of a */
	const char *table; /* another program owns this table of nftables */
	enum kubeapi_fault api;
	void (*change)(bool on);
	bool stopped; /* a does not run during the changes */
	bool note;
	const char *subject; /* NULL for any */
};

static struct net *net;
static struct host *a, *b, *c;
static struct kubeapi *api;
static char out[1 << 16];

static void
request(struct host *host, const char *command, const char *list,
    const char *key, char found[CAUSE_MAX])
{
	json_t *root, *row;
	size_t i;

	host_ctl(host, out, sizeof(out), command);
	root = json_loads(out, 0, NULL);
	json_array_foreach(json_object_get(root, list), i, row)
		found[json_integer_value(json_object_get(row, "Number"))] =
		    strcmp(json_string_value(json_object_get(row, key)),
			"note") == 0
		    ? NOTE
		    : WARNING;
	found[0] = root == NULL ? WARNING : 0;
	json_decref(root);
}

/*
 * Returns true if all views agree, and give the finding this severity. For the
 * severity 0, they must have no warning at all.
 */
static bool
all_show(struct host *host, enum cause cause, char severity)
{
	char status[CAUSE_MAX] = {0}, doctor[CAUSE_MAX] = {0},
	     metrics[CAUSE_MAX] = {0};
	const struct web *web;
	unsigned number;
	bool warned;
	char letter;

	request(host, "-j status", "Findings", "Severity", status);
	warned = memchr(status, WARNING, CAUSE_MAX) != NULL;
	if (status[cause] != severity || (severity == 0 && warned))
		return false;
	request(host, "-j doctor", "Checks", "Result", doctor);
	web = web_get(host, HTTP, "/metrics");
	for (const char *at = web->body; (at = strchr(at, '\n')) != NULL;)
		if (sscanf(++at, "weaved_findings{number=\"%u\",severity=\"%c",
			&number, &letter) == 2)
			metrics[number] = letter == 'n' ? NOTE : WARNING;
	return memcmp(status, doctor, CAUSE_MAX) == 0 &&
	    memcmp(status, metrics, CAUSE_MAX) == 0 &&
	    web_metric(web, "weaved_warning") == warned &&
	    (strstr(out, "\"problem\"") != NULL) == warned;
}

static void
await(struct host *host, enum cause cause, char severity, unsigned seconds)
{
	uint64_t begun = net_now();

	while (!all_show(host, cause, severity)) {
		if (net_now() - begun >
		    seconds * 1000u * (unsigned)net_slowness()) {
			host_ctl(host, out, sizeof(out), "doctor");
			fputs(out, stderr);
			atf_tc_fail(
			    "host%d: finding %d lacks the severity %d in some view",
			    host->number, cause, severity);
		}
		net_pause_since(begun);
	}
}

static void
set_options(struct host *host, const char *text)
{
	char key[64], value[64];
	int len;

	for (; text != NULL &&
	    sscanf(text, " %63[^=]=%63s%n", key, value, &len) == 2;
	    text += len)
		host_option(host, key, "%s", value);
}

static void
begin(const struct fault *fault)
{
	static char conf[256];
	enum scene scene = fault->scene;
	size_t running = scene == LINE       ? 3
	    : scene == ALONE || scene > LINE ? 1
					     : 2;

	net = net_new(scene == FAST ? NET_PLAIN : NET_ENCRYPTED);
	a = net_host(net);
	host_peer(b = net_host(net), a->address);
	if (scene == LINE)
		host_peer(c = net_host(net), b->address);
	if (scene >= NODE) {
		kubeapi_option(api = kubeapi_new(b), a);
		kubeapi_node(api, "host1", a->address);
		if (fault->node[1] != NULL)
			kubeapi_node_has(api, "host1", fault->node[1]);
		objects_define_tiers(kubeapi_objects(api), true);
		set_options(a, scene == NODE ? RANGE : RANGE " expect-npc=yes");
	}
	snprintf(conf, sizeof(conf), "%s/conf", a->directory);
	net_write_file(a->file = conf, "");
	for (struct host *host = a; host < a + net->nhosts; host++) {
		net_run(host->ns,
		    "sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 "
		    "net.ipv6.conf.default.disable_ipv6=0");
		host_option(host, "metrics", HTTP);
		set_options(host, scene == LINE ? "discovery=no" : NULL);
		set_options(host, scene == RANGES ? RANGE : NULL);
		if (scene == RANGES)
			host_option(
			    host, "host-ranges", "%s/ranges", net->directory);
		set_options(host, fault->all);
		if (host < a + running)
			host_start(host);
	}
	if (scene == RANGES)
		net_run(a->ns,
		    "cd %s && for n in 1 2; do %s -s $n/ctl ip range 10.32.$n.0/24; done >ranges",
		    net->directory, net_program("weavectl"));
	for (struct host *host = a; scene == RANGES && host <= b; host++)
		weavectl_await(host, "config reload");
	if (running > 1)
		NET_WAIT(
		    host_connections(b, "established", NULL) == running - 1);
	if (scene == FAST)
		host_await_fast(a);
}

static void
change(const struct fault *fault, bool on)
{
	bool stopped = fault->stopped || fault->options[0] != NULL ||
	    (fault->table != NULL && on);
	static FILE *owner;

	if (stopped)
		host_stop(a);
	set_options(a, fault->options[!on]);
	if (fault->shell[0] != NULL)
		net_run(a->ns, "cd %s && ctl() { %s -s ctl \"$@\"; } && %s",
		    a->directory, net_program("weavectl"), fault->shell[!on]);
	if (fault->node[0] != NULL)
		kubeapi_node_has(api, "host1", fault->node[!on]);
	if (fault->api != KUBEAPI_FINE)
		kubeapi_set_fault(api, on ? fault->api : KUBEAPI_FINE);
	if (fault->table != NULL && on)
		owner = table_own(net, a->ns, fault->table);
	else if (fault->table != NULL)
		pclose(owner);
	if (fault->change != NULL)
		fault->change(on);
	if (stopped)
		host_start(a);
}

#endif
