/* Passes the addresses of new pods between the mesh and the control process. */
#include "weaved/engine/engine_internal.h"
#include "weaved/privsep/child.h"

/* Beyond this many unsent messages, kube learns only from the API server. */
#define PENDING_MAX 256

void
engine_handle_pod_address(void *arg, struct imsg *imsg)
{
	if (!pod_address_valid(imsg->data))
		child_protocol_error(PROC_CONTROL);
	else if (engine.mesh != NULL)
		mesh_pod_send(engine.mesh, imsg->data);
	engine_tick();
}

/*
 * Accepts an announcement only for an address that the peer owns. A relay could
 * forge the sender, so with host ranges it must come directly from the peer.
 */
void
engine_pass_pod_address(
    uint64_t peer, bool direct, const struct pod_address *pod)
{
	const struct settings *set = child_settings();

	if (!settings_want_policies(set) ||
	    engine_ipam_owner(pod->addr) != peer ||
	    (settings_have_ranges(set) && !direct))
		return;
	if (engine.control != NULL &&
	    pipe_pending(engine.control) < PENDING_MAX)
		pipe_send(
		    engine.control, IMSG_POD_ADDRESS, 0, -1, pod, sizeof(*pod));
}
