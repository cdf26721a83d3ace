/*
 * Prometheus and promtool accept the metrics, and the dashboard and the alerts
 * use only metrics that exist.
 */
#include <sys/prctl.h>
#include <sys/wait.h>

#include <ctype.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/clients/web.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/test.h"

#define METRICS "127.0.0.1:6782"
#define PROMETHEUS "127.0.0.1:9090"
#define DASHBOARD "etc/grafana/weaved.json"
#define RULES "etc/prometheus/weaved.rules.yml"
#define HOSTS 3
#define NODES 12
#define EXPR_MAX 1024

static char *source_read(const char *);
static size_t names_check(const char *, const struct web *);
static char *metrics_save(struct host *);
static pid_t prometheus_start(struct host *);
static json_t *prometheus_get(struct host *, const char *, const char *);
static json_t *prometheus_query(struct host *, const char *);
static double prometheus_number(struct host *, const char *);
static void expr_set(char *, const char *, const char *);
static void expr_check(struct host *, const char *, time_t);
static size_t panels_check(struct host *, time_t);

static char *
source_read(const char *name)
{
	const char *top = getenv("WEAVED_SRCDIR");
	char path[512], *text = calloc(1, WEB_MAX);
	FILE *f;

	ATF_REQUIRE(top != NULL && text != NULL);
	snprintf(path, sizeof(path), "%s/%s", top, name);
	ATF_REQUIRE_MSG((f = fopen(path, "r")) != NULL, "%s", path);
	ATF_REQUIRE(fread(text, 1, WEB_MAX - 1, f) > 0);
	fclose(f);
	return text;
}

/*
 * Checks that "web" has every metric that "text" names. Returns how many names
 * there are in "text".
 */
static size_t
names_check(const char *text, const struct web *web)
{
	char name[128], help[160];
	size_t count = 0;

	for (const char *c = text; (c = strstr(c, "weave")) != NULL;) {
		size_t len = strspn(c, "abcdefghijklmnopqrstuvwxyz_0123456789");
		bool whole = c == text ||
		    (!isalnum((unsigned char)c[-1]) && c[-1] != '_');

		snprintf(name, sizeof(name), "%.*s", (int)len, c);
		c += len;
		if (!whole || strchr(name, '_') == NULL)
			continue;
		snprintf(help, sizeof(help), "# HELP %s ", name);
		ATF_CHECK_MSG(
		    strstr(web->body, help) != NULL, "no metric %s", name);
		count++;
	}
	return count;
}

/* Saves the host's metrics and returns the name of the file. */
static char *
metrics_save(struct host *host)
{
	static char path[256];
	const struct web *web = web_get(host, METRICS, "/metrics");

	ATF_REQUIRE_EQ(200, web->status);
	snprintf(path, sizeof(path), "%s/metrics", host->directory);
	net_write_file(path, web->body);
	return path;
}

TEST(dashboard_and_rules_use_existing_metrics)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	const struct web *web;
	json_error_t error;
	json_t *dashboard;
	char *text;

	pair_option_all(&pair);
	host_option(pair.a, "guard", "yes");
	host_start(pair.a);
	NET_WAIT(strstr(web_get(pair.a, METRICS, "/metrics")->body,
		     "weaved_policies_enforced") != NULL);
	web = web_get(pair.a, METRICS, "/metrics");
	text = source_read(DASHBOARD);
	dashboard = json_loads(text, JSON_REJECT_DUPLICATES, &error);
	ATF_REQUIRE_MSG(dashboard != NULL, "%s", error.text);
	json_decref(dashboard);
	ATF_CHECK(names_check(text, web) > 50);
	free(text);
	text = source_read(RULES);
	ATF_CHECK(names_check(text, web) > 20);
	free(text);
}

TEST_WITH(promtool_accepts_metrics_and_rules, "require.progs", "promtool")
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	const char *top = getenv("WEAVED_SRCDIR");

	ATF_REQUIRE(top != NULL);
	host_option(pair.b, "metrics", METRICS);
	host_option(pair.b, "ipalloc-range", "10.32.0.0/12");
	/*
	 * Each peer chooses its own nickname, which becomes a label in the
	 * metrics. Special characters in the nickname must not break the
	 * format.
	 */
	host_option(pair.a, "nickname", "a\\\"b{}=,\xc3\xa9");
	host_option(pair.a, "ipalloc-range", "10.32.0.0/12");
	pair_start(&pair, PAIR_MTU);
	net_run(pair.b->ns, "promtool check metrics <%s", metrics_save(pair.b));
	net_run(pair.b->ns, "promtool check rules %s/%s", top, RULES);
	net_run(pair.b->ns,
	    "cd %s/etc/prometheus && promtool test rules "
	    "weaved.rules.test.yml",
	    top);
}

/*
 * Tells the Prometheus of "host" to scrape these hosts. Each is a target once
 * for each word of "pods".
 */
static void
set_targets(struct host *host, struct host *hosts[], size_t n, const char *pods)
{
	char addresses[1024] = "";

	for (size_t i = 0; i < n; i++)
		strlcat(addresses, DETAIL("'%s:6782',", hosts[i]->address),
		    sizeof(addresses));
	net_run(host->ns,
	    "cd %s && for pod in %s; do echo \"- {targets: [%s], labels: {pod: $pod}}\"; done >new && mv new targets.yml",
	    host->directory, pods, addresses);
}

/*
 * Starts Prometheus on a host. The kernel kills it when the test ends, even if
 * the test crashes.
 */
static pid_t
prometheus_start(struct host *host)
{
	char config[4096], file[256], data[256], log[256];
	const char *top = getenv("WEAVED_SRCDIR");
	pid_t pid;
	int fd;

	ATF_REQUIRE(top != NULL);
	snprintf(file, sizeof(file), "--config.file=%s/prometheus.yml",
	    host->directory);
	snprintf(
	    data, sizeof(data), "--storage.tsdb.path=%s/tsdb", host->directory);
	snprintf(log, sizeof(log), "%s/prometheus.log", host->directory);
	snprintf(config, sizeof(config),
	    "global: {scrape_interval: 1s, evaluation_interval: 1s}\n"
	    "rule_files: [%s/%s]\n"
	    "scrape_configs:\n"
	    "  - job_name: weaved\n"
	    "    file_sd_configs: [{files: [targets.yml]}]\n",
	    top, RULES);
	net_write_file(strchr(file, '=') + 1, config);
	if ((pid = fork()) != 0) {
		ATF_REQUIRE(pid > 0);
		return pid;
	}
	net_enter(host->ns);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if ((fd = open(log, O_WRONLY | O_CREAT | O_TRUNC, 0600)) != -1) {
		dup2(fd, 1);
		dup2(fd, 2);
	}
	execlp("prometheus", "prometheus", file, data,
	    "--web.listen-address=" PROMETHEUS, (char *)NULL);
	_exit(127);
}

/*
 * Returns the list of results, or NULL if the query failed. "path" ends where
 * the expression begins.
 */
static json_t *
prometheus_get(struct host *host, const char *path, const char *expr)
{
	static char request[EXPR_MAX * 3 + 256];
	char *to = request +
	    snprintf(request, sizeof(request), "GET /api/v1/%s", path);
	json_t *answer, *result;

	for (; *expr != '\0'; expr++)
		to += sprintf(to, "%%%02x", (unsigned char)*expr);
	sprintf(to, " HTTP/1.0\r\n\r\n");
	answer =
	    json_loads(web_request(host, PROMETHEUS, request)->body, 0, NULL);
	result = json_object_get(json_object_get(answer, "data"), "result");
	json_incref(result);
	json_decref(answer);
	return result;
}

static json_t *
prometheus_query(struct host *host, const char *expr)
{
	return prometheus_get(host, "query?query=", expr);
}

/* Returns the value of a query with a single result, or -1 if there is none. */
static double
prometheus_number(struct host *host, const char *expr)
{
	json_t *result = prometheus_query(host, expr);
	const char *text = json_string_value(json_array_get(
	    json_object_get(json_array_get(result, 0), "value"), 1));
	double number = text == NULL ? -1 : strtod(text, NULL);

	json_decref(result);
	return number;
}

static void
expr_set(char *expr, const char *variable, const char *value)
{
	char rest[EXPR_MAX], *at;

	while ((at = strstr(expr, variable)) != NULL) {
		strlcpy(rest, at + strlen(variable), sizeof(rest));
		*at = '\0';
		strlcat(expr, value, EXPR_MAX);
		strlcat(expr, rest, EXPR_MAX);
	}
}

/*
 * Checks an expression of the dashboard at each second since "since". It must
 * return something, unless it is a comparison: Prometheus returns nothing for a
 * comparison that is false.
 */
static void
expr_check(struct host *host, const char *text, time_t since)
{
	const bool compares = strstr(text, " > ") != NULL ||
	    strstr(text, " >= ") != NULL || strstr(text, " == ") != NULL;
	char expr[EXPR_MAX];
	json_t *result;

	/* The count keeps the answer short. */
	ATF_REQUIRE(
	    snprintf(expr, sizeof(expr), "count(%s)", text) < EXPR_MAX / 2);
	expr_set(expr, "$__rate_interval", "1m");
	expr_set(expr, "$job", ".*");
	expr_set(expr, "$instance", ".*");
	result = prometheus_get(host,
	    DETAIL("query_range?start=%lld&end=%lld&step=1&query=",
		(long long)since, (long long)time(NULL)),
	    expr);

	ATF_CHECK_MSG(result != NULL, "refused: %s", expr);
	ATF_CHECK_MSG(
	    compares || json_array_size(result) > 0, "nothing for %s", expr);
	json_decref(result);
}

/* Checks all expressions of the dashboard, and returns their number. */
static size_t
panels_check(struct host *host, time_t since)
{
	char *text = source_read(DASHBOARD);
	json_t *dashboard = json_loads(text, 0, NULL), *panel, *target;
	size_t i, j, count = 0;

	json_array_foreach(json_object_get(dashboard, "panels"), i, panel) {
		json_array_foreach(
		    json_object_get(panel, "targets"), j, target) {
			const char *expr =
			    json_string_value(json_object_get(target, "expr"));

			ATF_REQUIRE(expr != NULL);
			expr_check(host, expr, since);
			count++;
		}
	}
	json_decref(dashboard);
	free(text);
	return count;
}

TEST_WITH(prometheus_scrapes_and_alerts, "require.progs", "prometheus")
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *hosts[HOSTS];
	const time_t since = time(NULL);
	pid_t pid;

	for (size_t i = 0; i < HOSTS; i++) {
		hosts[i] = net_host(net);
		host_option(hosts[i], "metrics", ":6782");
		if (i > 0)
			host_peer(hosts[i], hosts[0]->address);
		host_start(hosts[i]);
	}
	NET_WAIT(net_full_mesh(net));
	set_targets(hosts[0], hosts, HOSTS, "only");
	pid = prometheus_start(hosts[0]);
	NET_WAIT(
	    prometheus_number(hosts[0], "sum(up{job=\"weaved\"})") == HOSTS);
	NET_WAIT(prometheus_number(hosts[0], "sum(weaved_ready)") == HOSTS);
	ATF_CHECK_EQ(HOSTS * (HOSTS - 1),
	    prometheus_number(hosts[0], "count(weaved_peer_up == 1)"));
	ATF_CHECK_EQ(0,
	    prometheus_number(hosts[0],
		"sum(scrape_samples_scraped) - "
		"sum(scrape_samples_post_metric_relabeling)"));
	/* Wait for more than the two samples that rate() needs. */
	NET_WAIT(prometheus_number(
		     hosts[0], "min(count_over_time(weaved_ready[1m]))") >= 4);
	ATF_CHECK(panels_check(hosts[0], since) > 50);
	host_kill(hosts[2], SIGKILL);
	NET_WAIT(prometheus_number(
		     hosts[0], "count(ALERTS{alertname=\"WeavedDown\"})") == 1);
	kill(pid, SIGKILL);
	waitpid(pid, NULL, 0);
	net_check(net);
}

/*
 * Waits until Prometheus has this many targets, their daemons know "nodes"
 * peers, and neither a warning nor the condition of an alert is left. That is
 * sooner than any pending alert fires.
 */
static void
await_calm(struct host *monitor, int targets, int nodes)
{
	const char *calm = DETAIL(
	    "count(up) == %d and count(weaved_known_peers == %d) == %d and "
	    "sum(weaved_warning) == 0 unless on () ALERTS",
	    targets, nodes, targets);

	NET_WAIT_LONG(100, prometheus_number(monitor, calm) == targets);
}

/* Cuts the first half of the nodes off from the second. */
static void
split(struct host *nodes[], size_t n)
{
	for (size_t i = 0; i < n / 2; i++)
		for (size_t j = n / 2; j < n; j++)
			net_cut(nodes[i], nodes[j]);
}

/* weaved.rules.test.yml shows that a pending alert fires in the end. */
TEST_WITH(only_a_split_alerts_in_a_clusters_life, "require.progs", "prometheus")
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *monitor = net_host(net), *nodes[NODES];
	struct kubeapi *api = kubeapi_new(monitor);
	const time_t since = time(NULL);
	pid_t pid;

	for (size_t i = 0; i < NODES; i++) {
		nodes[i] = net_host(net);
		kubeapi_option(api, nodes[i]);
		kubeapi_node(
		    api, DETAIL("host%d", nodes[i]->number), nodes[i]->address);
		host_option(nodes[i], "metrics", ":6782");
		host_option(
		    nodes[i], "metrics-clients", "%s/32", monitor->address);
		host_option(nodes[i], "ipalloc-range", "10.32.0.0/12");
		host_option(nodes[i], "expect-npc", "yes");
		net_run(nodes[i]->ns,
		    "sysctl -qw net.bridge.bridge-nf-call-iptables=1 net.ipv4.ip_forward=1");
	}
	for (size_t i = 0; i < NODES; i++)
		host_start(nodes[i]);
	for (size_t i = 0; i < NODES; i++)
		NET_WAIT(host_ctl(nodes[i], (char[256]){0}, 256,
			     "ip allocate pod") == 0);
	set_targets(monitor, nodes, NODES, "old");
	pid = prometheus_start(monitor);
	await_calm(monitor, NODES, NODES);

	/* An update, during which a node has two pods. */
	set_targets(monitor, nodes, NODES, "old new");
	NET_WAIT(prometheus_number(monitor, "sum(up)") == 2 * NODES);
	for (size_t i = 0; i < NODES; i++) {
		host_stop(nodes[i]);
		host_start(nodes[i]);
	}
	set_targets(monitor, nodes, NODES, "new");
	await_calm(monitor, NODES, NODES);

	/* A reboot. */
	host_kill(nodes[0], SIGKILL);
	NET_WAIT(
	    prometheus_number(monitor, "max(weaved_known_peers)") == NODES - 1);
	net_run(nodes[0]->ns, "ip link delete weave && nft flush ruleset");
	host_start(nodes[0]);
	await_calm(monitor, NODES, NODES);

	/* One restart of a process. */
	kill(host_process(nodes[1], "engine"), SIGKILL);
	NET_WAIT(prometheus_number(
		     monitor, "sum(weaved_process_restarts_total)") == 1);
	await_calm(monitor, NODES, NODES);

	/* A scale-down. */
	host_kill(nodes[NODES - 1], SIGKILL);
	kubeapi_node(api, DETAIL("host%d", nodes[NODES - 1]->number), NULL);
	set_targets(monitor, nodes, NODES - 1, "new");
	await_calm(monitor, NODES - 1, NODES - 1);
	ATF_CHECK_EQ(0,
	    prometheus_number(monitor,
		"count(max_over_time(ALERTS{alertstate='firing'}[1h])) or vector(0)"));

	/* A split into equal halves, while another node is down. */
	host_kill(nodes[NODES - 2], SIGKILL);
	split(nodes, NODES - 2);
	NET_WAIT_LONG(120,
	    prometheus_number(monitor,
		DETAIL(
		    "count(ALERTS{alertname='WeavedPartialMesh'}) and "
		    "min(weaved_known_peers) == %d and max(weaved_known_peers) == %d",
		    NODES / 2 - 1, NODES / 2 - 1)) == NODES - 2);
	ATF_CHECK(panels_check(monitor, since) > 50);
	kill(pid, SIGKILL);
	waitpid(pid, NULL, 0);
}
