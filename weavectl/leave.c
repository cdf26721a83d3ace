/* "weavectl rmpeer" and "reset": hosts that leave the mesh. */
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "common/addr.h"
#include "common/net/pod.h"
#include "weavectl/command.h"
#include "weavectl/docker_networks.h"

#define RESET_SECONDS 70
#define ERASE_TRIES 30 /* one a second */

static void count_pod(void *, const struct pod_row *);
static int give_addresses(struct call *, const struct report *);
static int erase(struct call *, bool);

int
leave_rmpeer(struct call *call)
{
	char name[PEERNAME_STRLEN];
	struct ctl_ip_answer answer;
	int result = EXIT_DONE;

	for (char *const *peer = call->arguments; *peer != NULL; peer++) {
		struct ctl_target target = {0};

		if (!call_copy_peer(
			*peer, target.address, sizeof(target.address)) ||
		    call_link(call,
			call->seconds * 1000 + CTLCLIENT_TIMEOUT_MS) == NULL ||
		    !ip_ask(call, CTL_RMPEER, &target, sizeof(target), &answer))
			result = EXIT_FAILED;
		else if (!call->json)
			printf("%u IPs taken over from %s\n", answer.count,
			    peername_format(answer.peer, name));
	}
	return result;
}

static void
count_pod(void *arg, const struct pod_row *row)
{
	unsigned *pods = arg;

	/* The daemon removes only such ports. */
	*pods += pod_is_port(&row->port);
}

static int
give_addresses(struct call *call, const struct report *report)
{
	const struct ctl_ipam *ipam = report->rows[CTL_IPAM].data;
	struct ctl_ip_answer answer = {.count = ipam->owned};
	char name[PEERNAME_STRLEN];

	if (ipam->state != CTL_IPAM_LEFT &&
	    !ip_ask(call, CTL_RESET, NULL, 0, &answer))
		return EXIT_FAILED;
	if (answer.peer == 0 && answer.count > 0)
		complain(
		    "no other host has confirmed that it got the %u "
		    "addresses of this host; on one of them, run: weavectl "
		    "rmpeer %s",
		    answer.count, peername_format(report->status.name, name));
	else if (!call->json && answer.peer != 0)
		printf("%u IPs given to %s\n", answer.count,
		    peername_format(answer.peer, name));
	return EXIT_DONE;
}

/*
 * Repeats the request while netcfg is busy or restarting, because the pods must
 * not keep addresses that were given away.
 */
static int
erase(struct call *call, bool given)
{
	char error[CTLCLIENT_ERROR_MAX];
	enum cause cause;

	for (int i = 1; ctlclient_ask(call->link, CTL_ERASE, NULL, 0, NULL,
			    NULL, error) == -1;
	     i++) {
		cause = ctlclient_refusal(call->link);
		if (i < ERASE_TRIES &&
		    (cause == CAUSE_NETCFG_BUSY ||
			cause == CAUSE_NETCFG_ENDED)) {
			sleep(1);
			continue;
		}
		complain("%s", error);
		if (given)
			complain(
			    "other hosts may now assign the addresses of this "
			    "host's pods; run weavectl reset again");
		return EXIT_FAILED;
	}
	return EXIT_DONE;
}

/*
 * First gives the addresses to another peer, and only then tells weaved to
 * erase everything, because weaved ends after that. Signals are blocked
 * meanwhile, because between these steps the pods use addresses that belong to
 * that peer.
 */
int
leave_reset(struct call *call)
{
	const struct ctl_show show = {CTL_SHOW_STATUS | CTL_SHOW_IPAM};
	char error[POD_ERROR_MAX];
	struct report report = {0};
	const struct ctl_process *process;
	const struct ctl_ipam *ipam;
	int result = EXIT_FAILED;
	unsigned pods = 0;
	sigset_t signals;

	if (call_link(call, RESET_SECONDS * 1000) != NULL &&
	    call_ask(call, CTL_SHOW, &show, sizeof(show), &report)) {
		REPORT_FOREACH(process, &report, CTL_PROCESS)
			if (strcmp(process->name, "docker") == 0)
				docker_networks_warn();
		pod_list(report.status.bridge, count_pod, &pods, error);
		ipam = report.rows[CTL_IPAM].data;
		sigemptyset(&signals);
		sigaddset(&signals, SIGHUP);
		sigaddset(&signals, SIGINT);
		sigaddset(&signals, SIGPIPE);
		sigaddset(&signals, SIGTERM);
		sigprocmask(SIG_BLOCK, &signals, NULL);
		result =
		    ipam != NULL ? give_addresses(call, &report) : EXIT_DONE;
		if (result == EXIT_DONE)
			result = erase(call, ipam != NULL);
		if (result == EXIT_DONE && !call->json)
			printf("removed the bridge %s, the interfaces of %u "
			       "pods, the TAP device %s, firewall rules and "
			       "the state of weaved\n",
			    report.status.bridge, pods, report.status.tap);
	}
	report_free(&report);
	return result;
}
