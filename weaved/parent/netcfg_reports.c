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

void
parent_handle_uplinks(void *arg, struct imsg *imsg)
{
	memcpy(&parent.uplinks, imsg->data, sizeof(parent.uplinks));
	if (parent.engine_started)
		spawn_send(parent.procs[PROC_ENGINE], IMSG_UPLINKS, 0, -1,
		    imsg->data, imsg->len);
}

static bool
is_firewall_drop(enum cause cause)
{
	return cause == CAUSE_FIREWALLD || cause == CAUSE_CHAIN_DROPS ||
	    cause == CAUSE_IPTABLES_DROPS;
}

/*
 * Takes one of netcfg's findings, and stores it so that it survives a restart
 * of netcfg. The findings come as a list, which CAUSE_NONE ends. Until that
 * end, "found", "drop" and "old_range_used" collect what the list says.
 */
void
parent_handle_finding(void *arg, struct imsg *imsg)
{
	static struct finding_slot found, moved;
	static struct reason drop;
	static bool old_range_used;
	const struct reason *why = imsg->data;

	if (why->cause == CAUSE_NONE) {
		finding_commit(&found);
		parent_record_drop(&drop);
		exposed_handle_old_range(old_range_used);
		drop.cause = CAUSE_NONE;
		old_range_used = false;
	} else if (!reason_valid(why) || cause_finder(why->cause) != BY_NETCFG)
		spawn_protocol_error(arg);
	else if (is_firewall_drop(why->cause))
		drop = *why; /* sysctls.c decides whether it matters */
	else if (why->cause == CAUSE_MOVED)
		finding_set(&moved, why); /* a new netcfg cannot detect this */
	else {
		if (why->cause == CAUSE_OLD_RANGE)
			old_range_used = true;
		finding_add(&found, why);
	}
}
