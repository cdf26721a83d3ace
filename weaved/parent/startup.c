/*
 * Takes the daemon through its start.
 *
 * A child is "ready" once it has reported that it is in its sandbox. The daemon
 * starts in these steps; the last column is the flag in "parent" that each
 * sets:
 *
 *    function                    when                           flag
 *    parent_child_ready()        a child is ready
 *    parent_host_ready()         netcfg has set up the bridge   host_ready
 *    parent_prepare_engine()     the engine is ready, too
 *    parent_activate_engine()    netcfg has listed the          engine_started
 *                                addresses in use, if IPAM is on
 *    parent_report_if_started()  all wanted children have been  started
 *                                ready, too
 *
 * A restarted child passes through parent_child_ready() again, and a restarted
 * engine also through its two steps.
 */
#include <errno.h>
#include <unistd.h>

#include "weaved/parent/fast.h"
#include "weaved/parent/keys/passwords.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/process/detach.h"
#include "weaved/parent/process/logging.h"
#include "weaved/parent/trust/pins.h"

void
parent_report_if_started(void)
{
	if (!parent.engine_started)
		return;
	for (int i = PROC_ENGINE; i < PROC_MAX; i++)
		if (parent_wants((enum proc_id)i) &&
		    !spawn_was_ready(parent.procs[i]))
			return;
	parent.started = true;
	if (detach_notify_systemd() == -1)
		log_warn_errno("cannot notify systemd that weaved is ready");
	if (parent.options->foreground)
		return;
	logging_to_syslog();
	detach_done();
}

/* Sends the engine each descriptor of each lane, in the order of lanes.h. */
static void
parent_send_lanes(struct spawn *engine)
{
	for (uint32_t lane = 0; lane < parent.fds.nlanes; lane++)
		for (uint32_t kind = 0; kind < LANE_FDS; kind++) {
			const struct imsg_lane message = {lane, kind};
			int fd = parent.fds.lanes[lane][kind];

			if (fd != -1)
				spawn_send(engine, IMSG_SOCKETS_LANE, 0,
				    dup(fd), &message, sizeof(message));
		}
}

void
parent_activate_engine(void)
{
	struct spawn *engine = parent.procs[PROC_ENGINE];
	char error[CONF_ERROR_MAX];

	if (spawn_pipe(engine) == NULL || parent.engine_started)
		return;
	parent.engine_started = true;
	if (descriptors_renew_tap(&parent.fds, parent.conf, error) == -1)
		log_error("%s", error);
	parent_configure_engine();
	passwords_announce();
	pins_announce_evicted();
	files_setup_engine(engine);
	spawn_send_values(engine);
	parent_send_lanes(engine);
	fast_setup_engine(engine);
	spawn_send(engine, IMSG_SOCKETS_TCP, 0, dup(parent.fds.tcp), NULL, 0);
	parent_send_peers();
	/*
	 * Connect the control process last. Its clients may ask the engine for
	 * addresses, and the engine needs IPAM's saved state to answer them.
	 */
	for (const struct link *link = parent_links; link->type != 0; link++)
		if (link->late)
			parent_make_pipe(link);
	if (!parent.started)
		parent_report_if_started();
}

void
parent_prepare_engine(void)
{
	if (parent.conf->set.ipalloc_range.len == 0)
		parent_activate_engine();
	else
		in_use_scan_for_new_engine();
}

/*
 * Called when the bridge exists. The engine gets its configuration only now,
 * because the engine needs the bridge.
 */
void
parent_host_ready(void)
{
	struct spawn *engine = parent.procs[PROC_ENGINE];

	if (parent.host_ready)
		return;
	parent.host_ready = true;
	for (const struct link *link = parent_links; link->type != 0; link++)
		parent_make_pipe(link);
	if (spawn_pipe(engine) != NULL)
		parent_prepare_engine();
}
