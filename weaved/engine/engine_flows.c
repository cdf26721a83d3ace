/* Passes replicas of flow records between the mesh and the control process. */
#include "weaved/engine/engine_internal.h"
#include "weaved/privsep/child.h"

/* maximum of unsent messages; more are dropped, and the peer resends them */
#define PENDING_MAX 64

void
engine_handle_flows_copy(void *arg, struct imsg *imsg)
{
	if (engine.mesh != NULL)
		mesh_flows_send(engine.mesh, imsg->data);
	engine_tick();
}

void
engine_pass_flows_copy(const struct imsg_flows_copy *message)
{
	if (child_settings()->flows && engine.control != NULL &&
	    pipe_pending(engine.control) < PENDING_MAX)
		pipe_send(engine.control, IMSG_FLOWS_COPY, 0, -1, message,
		    sizeof(*message));
}
