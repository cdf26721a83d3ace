/*
 * Status, doctor, readiness and metrics tell when a process of the daemon does
 * not answer or keeps dying, and stop telling it when the process works again.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/clients/web.h"
#include "regress/lib/test.h"

#define HTTP "127.0.0.1:6782"
#define NOTICED_MS 10000 /* a fault should show within this time */

static bool
page_says(struct host *host, const char *path, int status, const char *text)
{
	const struct web *web = web_get(host, HTTP, path);

	return web->status == status && strstr(web->body, text) != NULL;
}

static bool
is_well(struct host *host)
{
	return says(host, "status", "Status: in force\n") &&
	    strstr(printed, "weaved's") == NULL &&
	    page_says(host, "/readyz", 200, "ready");
}

/* Starts a node that has all processes and enforces policies. */
static struct host *
begin(void)
{
	struct net *net = net_new(NET_PLAIN);
	struct kubeapi *api = kubeapi_new(net_host(net));
	struct host *host = net_host(net);

	kubeapi_option(api, host);
	kubeapi_node(api, "host2", host->address);
	host_option(host, "expect-npc", "yes");
	host_option(host, "metrics", HTTP);
	host_option_containers(host);
	host_start(host);
	NET_WAIT(is_well(host));
	return host;
}

/* Starts a process that kills each new child of this name. */
static pid_t
keep_killing(const struct host *host, const char *name)
{
	pid_t killer = net_fork(), pid;

	if (killer != 0)
		return killer;
	for (;;) {
		if ((pid = process_child(host->pid, name)) > 0)
			kill(pid, SIGKILL);
		net_pause();
	}
}

/* Checks all that can work without the failing process. */
static void
check_sent(struct host *host, const char *name, const char *text)
{
	bool policies =
	    strcmp(name, "kube") == 0 || strcmp(name, "netcfg") == 0;
	bool engine = strcmp(name, "engine") == 0;
	char series[64];

	ATF_CHECK_MSG(strstr(printed, "parent: pid") != NULL, "%s", printed);
	ATF_CHECK(!engine || strstr(printed, "Connections:") == NULL);
	ATF_CHECK(says(host, "-j status", text));
	ATF_CHECK_EQ(1, host_ctl(host, printed, sizeof(printed), "doctor"));
	ATF_CHECK_MSG(strstr(printed, text) != NULL, "%s", printed);
	ATF_CHECK_MSG(says(host, "doctor 10.77.0.1:6783", text), "%s", printed);
	ATF_CHECK_EQ(!policies, says(host, "policy", "Status: in force"));
	if (strcmp(name, "http") == 0)
		return;
	NET_WAIT(page_says(host, "/readyz", 503, text));
	if (engine) {
		NET_WAIT(page_says(host, "/metrics", 503, text));
		return;
	}
	snprintf(series, sizeof(series), "weaved_process_up{process=\"%s\"} 0",
	    name);
	NET_WAIT(page_says(host, "/metrics", 200, series));
	ATF_CHECK_EQ(!policies,
	    web_metric(
		web_get(host, HTTP, "/metrics"), "weaved_policies_enforced"));
}

static void
fail(const char *name, bool dying)
{
	struct host *host = begin();
	bool control = strcmp(name, "control") == 0;
	pid_t pid = dying ? keep_killing(host, name) : host_process(host, name);
	uint64_t begun = net_now();
	char text[64];

	ATF_REQUIRE(pid > 0 && (dying || kill(pid, SIGSTOP) == 0));
	snprintf(text, sizeof(text), "weaved's %s process %s", name,
	    dying ? "keeps dying" : "does not answer");
	/* A control process that keeps dying may answer between its deaths. */
	if (control)
		strlcpy(text, "control process", sizeof(text));
	NET_WAIT(says(host, "status", text));
	net_took("detection", net_now() - begun, NOTICED_MS);
	if (control) {
		NET_WAIT(says(host, "doctor", text));
		NET_WAIT(page_says(host, "/readyz", 503, text));
	} else if (!dying || strcmp(name, "engine") != 0)
		check_sent(host, name, text);
	else {
		NET_WAIT(says(host, "doctor", text));
		NET_WAIT(page_says(host, "/readyz", 503, text));
		NET_WAIT(page_says(host, "/metrics", 503, text));
	}
	ATF_REQUIRE(kill(pid, dying ? SIGKILL : SIGCONT) == 0);
	/* Recovery from dying takes ten seconds, so only one case waits. */
	if (!dying || strcmp(name, "netcfg") == 0)
		NET_WAIT(is_well(host));
}

#define CASE(name, how, dying)           \
	TEST(how##_##name##_is_reported) \
	{                                \
		fail(#name, dying);      \
	}
#define CASES(name) CASE(name, stopped, false) CASE(name, dying, true)

/* clang-format off */
CASES(engine)
CASES(control)
CASES(resolver)
CASES(netcfg)
CASES(http)
CASES(kube)
CASES(dns)
CASES(docker)
CASE(parent, stopped, false)
/* clang-format on */
