/* Passes the guard's messages on, between netcfg and control or kube. */
#include <string.h>

#include "weaved/parent/parent_internal.h"

static struct ctl_guard state; /* as netcfg last reported it */

void
parent_handle_guard_state(void *arg, struct imsg *imsg)
{
	memcpy(&state, imsg->data, sizeof(state));
}

void
parent_describe_guard(struct ctl_guard *row)
{
	*row = state;
	row->on = parent.conf->set.guard;
	row->in_force = row->on && state.in_force;
}

void
parent_handle_guard_port(void *arg, struct imsg *imsg)
{
	const uint32_t type = CTL_PORT;
	uint8_t row[sizeof(type) + sizeof(struct ctl_port)];

	if (!ctl_valid(type, imsg->data, imsg->len)) {
		spawn_distrust(arg);
		return;
	}
	memcpy(row, &type, sizeof(type));
	memcpy(row + sizeof(type), imsg->data, sizeof(struct ctl_port));
	spawn_send(parent.procs[PROC_CONTROL], IMSG_ROW, imsg->hdr.id, -1, row,
	    sizeof(row));
}

void
parent_ask_exempt(void)
{
	if (parent.conf->set.guard)
		spawn_send(
		    parent.procs[PROC_KUBE], IMSG_KUBE_GUARD, 0, -1, NULL, 0);
}

void
parent_handle_exempt(void *arg, struct imsg *imsg)
{
	spawn_send(parent.procs[PROC_NETCFG], IMSG_EXEMPT, 0, -1, imsg->data,
	    imsg->len);
}
