/* Hosts, pods and configurations for the tests of the CNI plugin. */
#ifndef NET_PODS_CNI_FIXTURE_H
#define NET_PODS_CNI_FIXTURE_H

#include <sys/wait.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/pair.h"

#define RANGE "10.32.0.0/24"

static struct host *one_host(void);
static struct cni_call call_of(struct host *, const char *, int);
static const char *conf_of(const char *, const char *);
static bool link_in(int, const char *);
static size_t ports(struct host *);
static size_t addresses(struct host *);
static void require_ok(const struct cni_call *);
static void refused(const struct cni_call *, int, const char *);

/* Starts a guarded host whose IPAM works without other hosts. */
static struct host *
one_host(void)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);

	host_option(host, "ipalloc-range", RANGE);
	host_option(host, "ipalloc-init", "consensus=1");
	host_option(host, "guard", "yes");
	host_start(host);
	return host;
}

static struct cni_call
call_of(struct host *host, const char *command, int ns)
{
	return (struct cni_call){.host = host,
	    .command = command,
	    .container = "c1",
	    .ifname = "eth0",
	    .netns = ns == -1 ? NULL : cni_netns(ns),
	    .conf = CNI_CONF};
}

/*
 * Returns a configuration for the given CNI version, with additional members.
 */
static const char *
conf_of(const char *version, const char *more)
{
	static char conf[16384];

	snprintf(conf, sizeof(conf),
	    "{\"cniVersion\": \"%s\", \"name\": \"weave\", "
	    "\"type\": \"weave-net\"%s%s}",
	    version, more[0] == '\0' ? "" : ", ", more);
	return conf;
}

static bool
link_in(int ns, const char *name)
{
	return net_try(ns, "ip link show %s >/dev/null 2>&1", name) == 0;
}

/* Returns how many bridge ports the plugin has made. */
static size_t
ports(struct host *host)
{
	for (size_t n = 0;; n++)
		if (net_try(host->ns,
			"test $(ip -o link | grep -c vethwepl) = %zu", n) == 0)
			return n;
}

/* Returns how many addresses are allocated, not counting the host's own. */
static size_t
addresses(struct host *host)
{
	json_t *rows = host_show(host, "ip list"), *row;
	size_t i, n = 0;

	json_array_foreach(rows, i, row)
		n += strcmp(cni_text(row, "ID"), "weave:expose") != 0;
	json_decref(rows);
	return n;
}

static void
require_ok(const struct cni_call *call)
{
	const struct cni_answer *answer = cni_run(call);

	ATF_REQUIRE_MSG(answer->status == 0, "%s: code %d: %s", call->command,
	    answer->code, answer->msg);
}

static void
refused(const struct cni_call *call, int code, const char *text)
{
	const struct cni_answer *answer = cni_run(call);

	ATF_CHECK_EQ_MSG(1, answer->status, "%s", text);
	ATF_CHECK_EQ_MSG(code, answer->code, "%d instead of %d: %s",
	    answer->code, code, answer->msg);
	ATF_CHECK_MSG(strstr(answer->msg, text) != NULL, "%s instead of %s",
	    answer->msg, text);
	ATF_CHECK(cni_text(answer->root, "cniVersion") != NULL);
}

#endif
