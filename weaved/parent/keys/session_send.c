/* Messages from this parent to the parent of a peer. */
#include "weaved/parent/core/context.h"
#include "weaved/parent/keys/session_send.h"

void
session_send(struct session *session, const struct session_body *body)
{
	struct imsg_parent_message message = {
	    .session = session->id, .len = SESSION_MESSAGE_LEN};

	if (session_seal(session, body, message.bytes))
		spawn_send(parent.procs[PROC_ENGINE], IMSG_PARENT_MESSAGE, 0,
		    -1, &message, sizeof(message));
}
