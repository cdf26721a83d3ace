/* "weavectl rmpeer" and "reset": hosts that leave the mesh. */
#include <string.h>

#include "common/addr.h"
#include "common/net/pod.h"
#include "weavectl/command.h"
#include "weavectl/docker_networks.h"

#define RESET_SECONDS 70

static void count_pod(void *, const struct pod_row *);
static int give_addresses(struct call *);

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
give_addresses(struct call *call)
{
	char name[PEERNAME_STRLEN];
	struct ctl_ip_answer answer;

	if (!ip_ask(call, CTL_RESET, NULL, 0, &answer))
		return EXIT_FAILED;
	if (!call->json && answer.peer != 0)
		printf("%u IPs given to %s\n", answer.count,
		    peername_format(answer.peer, name));
	return EXIT_DONE;
}

/*
 * First gives the addresses to another peer, and only then tells weaved to
 * erase everything, because weaved ends after that.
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

	if (call_link(call, RESET_SECONDS * 1000) != NULL &&
	    call_ask(call, CTL_SHOW, &show, sizeof(show), &report)) {
		REPORT_FOREACH(process, &report, CTL_PROCESS)
			if (strcmp(process->name, "docker") == 0)
				docker_networks_warn();
		pod_list(report.status.bridge, count_pod, &pods, error);
		ipam = report.rows[CTL_IPAM].data;
		result = ipam != NULL && ipam->state != CTL_IPAM_LEFT
		    ? give_addresses(call)
		    : EXIT_DONE;
		if (result == EXIT_DONE)
			result = call_act(call, CTL_ERASE, NULL, 0);
		if (result == EXIT_DONE && !call->json)
			printf("removed the bridge %s, the interfaces of %u "
			       "pods, the TAP device %s, firewall rules and "
			       "the state of weaved\n",
			    report.status.bridge, pods, report.status.tap);
	}
	report_free(&report);
	return result;
}
