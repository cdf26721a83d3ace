/* Checks what netcfg reports of the host, and passes it on. */
#include <errno.h>
#include <string.h>

#include "weaved/parent/fast.h"
#include "weaved/parent/parent_internal.h"

void
parent_handle_netcfg_done(void *arg, struct imsg *imsg)
{
	struct imsg_netcfg_done *message = imsg->data;

	message->error[sizeof(message->error) - 1] = '\0';
	parent_netcfg_configured();
	if (message->error[0] == '\0') {
		parent_host_ready();
		exposed_configured();
		in_use_netcfg_ready();
	} else {
		log_error("%s", message->error);
		parent_host_failed();
	}
	parent_send_deferred();
}

void
parent_handle_netcfg_fast(void *arg, struct imsg *imsg)
{
	const struct imsg_netcfg_fast *message = imsg->data;

	if (!reason_valid(&message->why)) {
		spawn_protocol_error(arg);
		return;
	}
	if (fast_handle_report(message))
		parent_configure_engine();
	parent_enable_esp(fast_usable());
}

void
parent_handle_health_open(void *netcfg, struct imsg *imsg)
{
	uint32_t error = 0;
	int tap;

	if (!parent_wants(PROC_HEALTH))
		return;
	if ((tap = descriptors_open_health(parent.conf->set.bridge)) == -1)
		error = (uint32_t)errno;
	else
		spawn_send(parent.procs[PROC_HEALTH], IMSG_HEALTH_TAP, 0, tap,
		    NULL, 0);
	spawn_send(netcfg, IMSG_HEALTH_PORT, 0, -1, &error, sizeof(error));
}

/* Passes a gained or lost address of the host on to the engine. */
void
parent_handle_host_address(void *arg, struct imsg *imsg)
{
	parent_warn_servers();
	if (parent.engine_started)
		spawn_send_item(parent.procs[PROC_ENGINE], IMSG_HOST_ADDRESS,
		    imsg->data, imsg->len);
}

static bool
is_firewall_drop(enum cause cause)
{
	return cause == CAUSE_FIREWALLD || cause == CAUSE_CHAIN_DROPS ||
	    cause == CAUSE_IPTABLES_DROPS;
}

static bool
findings_are_valid(const struct imsg_netcfg_findings *findings, size_t len)
{
	if (findings->n > FINDINGS_MAX || len != IMSG_FINDINGS_LEN(findings->n))
		return false;
	for (size_t i = 0; i < findings->n; i++)
		if (!reason_valid(&findings->list[i]) ||
		    cause_finder(findings->list[i].cause) != BY_NETCFG)
			return false;
	return true;
}

/* Stores netcfg's findings, so that they survive a restart of netcfg. */
void
parent_handle_findings(void *arg, struct imsg *imsg)
{
	static struct finding_slot found, moved;
	const struct imsg_netcfg_findings *findings = imsg->data;
	struct reason drop = {0};

	if (!findings_are_valid(findings, imsg->len)) {
		spawn_protocol_error(arg);
		return;
	}
	for (size_t i = 0; i < findings->n; i++) {
		const struct reason *why = &findings->list[i];

		if (is_firewall_drop(why->cause))
			drop = *why; /* sysctls.c decides whether it matters */
		else if (why->cause == CAUSE_MOVED)
			finding_set(&moved, why); /* a new netcfg lacks it */
		else
			finding_add(&found, why);
	}
	finding_commit(&found);
	parent_record_drop(&drop);
	exposed_handle_old_range(findings->old_range_used != 0);
}
