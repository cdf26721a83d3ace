/* The sealed messages between parents; see peer_messages.h. */
#include "weaved/parent/keys/eviction.h"
#include "weaved/parent/keys/peer_messages.h"
#include "weaved/parent/keys/removal.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/members.h"
#include "weaved/parent/trust/pins.h"
#include "weaved/parent/trust/session_send.h"

void
peer_messages_receive(struct session *from, struct session_body *body)
{
	const bool hardened = body->kind & ROTATE_HARDENED_BIT;

	body->kind &= (uint8_t)~ROTATE_HARDENED_BIT;
	switch (body->kind) {
	case ROTATE_MESH_LEAVE:
		members_left(from->peer);
		pins_left(from);
		spawn_send(parent.procs[PROC_ENGINE], IMSG_LEFT, 0, -1,
		    &from->peer, sizeof(from->peer));
		break;
	case ROTATE_MESH_EVICT:
		if (!session_reauth_if_revoked(from))
			eviction_receive(from, body);
		break;
	case ROTATE_MESH_REMOVED:
		if (!session_reauth_if_revoked(from))
			removal_receive(from, body);
		break;
	default:
		rotation_driver_receive(from, body, hardened);
	}
}

void
peer_messages_leave(void)
{
	const struct session_body body = {.kind = ROTATE_MESH_LEAVE};
	struct pipe *engine = spawn_pipe(parent.procs[PROC_ENGINE]);
	struct session *session = NULL;

	while ((session = sessions_next(parent.sessions, session)) != NULL)
		session_send(session, &body);
	if (engine != NULL)
		pipe_flush(engine);
}
