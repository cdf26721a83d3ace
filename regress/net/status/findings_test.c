/*
 * Real faults come and heal. Status, doctor and metrics show the same findings
 * meanwhile, and none afterwards.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/clients/web.h"
#include "regress/lib/hosts/pair.h"

#define HTTP "127.0.0.1:6782"
#define SHOWN(host, name) NET_WAIT(30, all_show(host, CAUSE_##name))

static struct pair it;
static char out[1 << 16];

/* Sets found[N] to 2 for a warning with the number N, and to 1 for a note. */
static void
ask(struct host *host, const char *command, const char *list, const char *key,
    char found[CAUSE_MAX])
{
	json_t *root, *row;
	size_t i;

	host_ctl(host, out, sizeof(out), command);
	root = json_loads(out, 0, NULL);
	json_array_foreach(json_object_get(root, list), i, row)
		found[json_integer_value(json_object_get(row, "Number"))] =
		    strcmp(json_string_value(json_object_get(row, key)),
			"note") == 0
		    ? 1
		    : 2;
	found[0] = 0;
	json_decref(root);
}

/* Returns true if all agree, and have this finding, or with 0 no warning. */
static bool
all_show(struct host *host, enum cause wanted)
{
	char status[CAUSE_MAX] = {0}, doctor[CAUSE_MAX] = {0},
	     metrics[CAUSE_MAX] = {0};
	const struct web *web;
	char severity;
	unsigned number;
	bool warned;

	ask(host, "-j status", "Findings", "Severity", status);
	warned = memchr(status, 2, CAUSE_MAX) != NULL;
	if (wanted == CAUSE_NONE ? warned : status[wanted] == 0)
		return false;
	ask(host, "-j doctor", "Checks", "Result", doctor);
	web = web_get(host, HTTP, "/metrics");
	for (const char *at = web->body; (at = strchr(at, '\n')) != NULL;)
		if (sscanf(++at, "weaved_findings{number=\"%u\",severity=\"%c",
			&number, &severity) == 2)
			metrics[number] = severity == 'n' ? 1 : 2;
	return memcmp(status, doctor, CAUSE_MAX) == 0 &&
	    memcmp(status, metrics, CAUSE_MAX) == 0 &&
	    web_metric(web, "weaved_warning") == warned &&
	    (strstr(out, "\"problem\"") != NULL) == warned;
}

static void
ctl(struct host *host, const char *command)
{
	NET_WAIT(30, host_ctl(host, out, sizeof(out), command) == 0);
}

static void
begin(void)
{
	it = pair_new(NET_ENCRYPTED);
	for (struct host *host = it.a; host <= it.b; host++) {
		host_option(host, "metrics", HTTP);
		host_option(host, "ipalloc-range", "10.40.0.0/30");
		host_option(host, "ipalloc-init", "consensus=2");
		host_start(host);
	}
	NET_WAIT(30, host_connected(it.a, it.b));
	SHOWN(it.a, NONE);
}

ATF_TC_WITHOUT_HEAD(addresses);
ATF_TC_BODY(addresses, tc)
{
	begin();
	ctl(it.a, "ip allocate x");
	ctl(it.a, "ip allocate y");
	SHOWN(it.a, RANGE_FULL);
	ctl(it.a, "ip release y");
	SHOWN(it.a, NONE);
	host_stop(it.a);
	SHOWN(it.b, OWNERS_GONE);
	SHOWN(it.b, NOT_ESTABLISHED);
	host_start(it.a);
	SHOWN(it.b, NONE);
}

/*
 * The daemon lists the refusals for two minutes, which is longer than we wait.
 */
ATF_TC_WITHOUT_HEAD(password);
ATF_TC_BODY(password, tc)
{
	begin();
	host_stop(it.b);
	strlcpy(it.b->password, "that is another one", sizeof(it.b->password));
	host_start(it.b);
	NET_WAIT(30, host_has_cause(it.a, CAUSE_PASSWORD));
	SHOWN(it.a, NOT_ESTABLISHED);
	host_stop(it.b);
	strlcpy(it.b->password, it.a->password, sizeof(it.b->password));
	host_start(it.b);
	SHOWN(it.a, NONE);
}

static void
reload_with(struct host *host, const char *password)
{
	snprintf(out, sizeof(out), "%s/password", host->directory);
	net_write_file(out, password);
	ctl(host, "reload");
}

/* Both hosts warn while a timer runs that will end their connection. */
ATF_TC_WITHOUT_HEAD(timer);
ATF_TC_BODY(timer, tc)
{
	begin();
	reload_with(it.a, "this is another one");
	SHOWN(it.a, PASSWORD_FORMER);
	SHOWN(it.b, REAUTH_REFUSED);
	reload_with(it.b, "this is another one");
	SHOWN(it.a, NONE);
	SHOWN(it.b, NONE);
	/* Now the host that has dialled is the first. */
	reload_with(it.b, "this is the second one");
	SHOWN(it.b, PASSWORD_FORMER);
	SHOWN(it.a, REAUTH_REFUSED);
	reload_with(it.a, "this is the second one");
	NET_WAIT(90, all_show(it.a, CAUSE_NONE) && all_show(it.b, CAUSE_NONE));
}

ATF_TC_WITHOUT_HEAD(host);
ATF_TC_BODY(host, tc)
{
	pid_t pid;

	begin();
	net_run(it.a->ns, "sysctl -qw net.ipv4.ip_forward=0");
	ctl(it.a, "expose");
	SHOWN(it.a, NO_FORWARDING);
	net_run(it.a->ns,
	    "sysctl -qw net.ipv4.ip_forward=1; nft 'table ip t { chain c { "
	    "type filter hook forward priority 0; policy drop; }; }'");
	SHOWN(it.a, CHAIN_DROPS);
	net_run(it.a->ns, "nft delete table ip t");
	ATF_REQUIRE((pid = host_process(it.a, "netcfg")) > 0 &&
	    kill(pid, SIGSTOP) == 0);
	SHOWN(it.a, PROCESS_SILENT);
	kill(pid, SIGCONT);
	SHOWN(it.a, NONE);
}

ATF_TC_WITHOUT_HEAD(paths);
ATF_TC_BODY(paths, tc)
{
	begin();
	net_cut_udp(it.a, it.b);
	host_doctor_says(it.a, ""); /* has the daemon test its connections */
	SHOWN(it.a, BY_TCP);
	net_heal(it.net);
	SHOWN(it.a, NONE);
	host_stop(it.b);
	net_set_mtu(it.net, 1280);
	host_start(it.b);
	SHOWN(it.a, PATH_NARROW);
	host_stop(it.b);
	net_set_mtu(it.net, 1500);
	host_start(it.b);
	SHOWN(it.a, NONE);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, addresses);
	ATF_TP_ADD_TC(tp, password);
	ATF_TP_ADD_TC(tp, timer);
	ATF_TP_ADD_TC(tp, host);
	ATF_TP_ADD_TC(tp, paths);
	return atf_no_error();
}
