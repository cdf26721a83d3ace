/* Messages from this parent to the parent of a peer. */
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/keyrings.h"
#include "weaved/parent/trust/session_send.h"
#include "weaved/privsep/child.h"

#define REAUTH_MS 20000 /* minimum time between re-authentications */

void
session_send(struct session *session, const struct session_body *body)
{
	struct imsg_parent_message message = {
	    .session = session->id, .len = SESSION_MESSAGE_LEN};

	if (session_seal(session, body, message.bytes))
		spawn_send(parent.procs[PROC_ENGINE], IMSG_PARENT_MESSAGE, 0,
		    -1, &message, sizeof(message));
}

bool
session_reauth_if_revoked(const struct session *session)
{
	static uint64_t reauth_at; /* time of our last IMSG_REAUTH_ALL */
	uint64_t now = proc_now();

	if (keyrings_accept(session->keys.serial))
		return false;
	if (reauth_at == 0 || now - reauth_at >= REAUTH_MS) {
		reauth_at = now;
		spawn_send(
		    parent.procs[PROC_ENGINE], IMSG_REAUTH_ALL, 0, -1, NULL, 0);
	}
	return true;
}
