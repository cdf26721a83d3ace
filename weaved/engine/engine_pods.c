/* Passes the addresses of new pods between the mesh and the control process. */
#include "common/docker.h"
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
 * A new container often has the address of one that has just ended, but may
 * have another MAC address. Docker 26 sends no gratuitous ARP, so we do. With
 * host ranges, the address determines the MAC address.
 */
void
engine_handle_endpoint(void *arg, struct imsg *imsg)
{
	const struct ctl_endpoint *endpoint = imsg->data;

	if (!docker_endpoint_ok(endpoint))
		child_protocol_error(PROC_CONTROL);
	else if (engine.mesh != NULL &&
	    !settings_have_ranges(child_settings()) &&
	    engine_ipam_owner(endpoint->addr) == engine.conf.peer_id)
		overlay_announce(engine.overlay, endpoint->addr,
		    peer_id_get(endpoint->mac), proc_now());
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
