/*
 * Handles the engine's messages about sessions of protocol version 3: their
 * beginning and end, re-authentication, and messages between the parent
 * processes of two hosts.
 */

#include <sodium.h>

#include "weaved/child.h"
#include "weaved/parent/keys/kx3_server.h"
#include "weaved/parent/exchange/kx3.h"
#include "weaved/parent/spawn.h"

static struct {
	kx3_server_receive *receive;
	void (*met)(const struct session *session);
	void *arg;
	void (*renewed)(const struct session *session);
} owner;

static void renewed(const struct session *);

void
kx3_server_on_message(kx3_server_receive *receive,
    void (*met)(const struct session *session), void *arg)
{
	owner.receive = receive;
	owner.met = met;
	owner.arg = arg;
}

void
kx3_server_on_renewal(void (*callback)(const struct session *session))
{
	owner.renewed = callback;
}

struct sessions *
kx3_server_sessions(void)
{
	return kx3_sessions(kx3_server_kx3());
}

bool
kx3_server_send(
    struct spawn *engine, uint64_t peer, const struct session_body *body)
{
	struct session *session = sessions_of_peer(kx3_server_sessions(), peer);
	struct imsg_parent_message message = {.len = SESSION_MESSAGE_LEN};

	if (session == NULL || !session_seal(session, body, message.bytes))
		return false;
	message.session = session->id;
	spawn_send(
	    engine, IMSG_PARENT_MESSAGE, 0, -1, &message, sizeof(message));
	return true;
}

void
kx3_server_reauthenticate(struct spawn *engine)
{
	spawn_send(engine, IMSG_REAUTH_ALL, 0, -1, NULL, 0);
}

/*
 * Handles the message that a session's connection is in use. Marks an earlier
 * session of the same peer as no longer up, because the engine keeps only one
 * connection to each peer and will end the other one.
 */
void
kx3_server_handle_session_up(void *arg, struct imsg *imsg)
{
	struct session *session, *former;
	const struct imsg_session *message = imsg->data;

	session = sessions_find(kx3_server_sessions(), message->session);
	if (session == NULL)
		return;
	former = sessions_of_peer(kx3_server_sessions(), session->peer);
	if (former != NULL)
		former->up = false;
	session->up = true;
	if (owner.met != NULL)
		owner.met(session);
}

void
kx3_server_handle_session_end(void *arg, struct imsg *imsg)
{
	const struct imsg_session *message = imsg->data;
	struct session *session;
	bool up;

	session = sessions_find(kx3_server_sessions(), message->session);
	if (session == NULL)
		return;
	up = session->up;
	session->up = false;
	if (up && owner.met != NULL)
		owner.met(session);
	session_end(session);
}

void
kx3_server_handle_reauth_start(void *arg, struct imsg *imsg)
{
	struct imsg_reauth_started started;

	kx3_reauth_start(kx3_server_kx3(), imsg->data, proc_now(), &started);
	spawn_send(arg, IMSG_REAUTH_STARTED, 0, -1, &started, sizeof(started));
	kx3_server_report();
}

/*
 * After a re-authentication, calls owner.met() again, to tell it which password
 * the peer uses now.
 */
static void
renewed(const struct session *session)
{
	if (session == NULL || !session->up)
		return;
	if (owner.met != NULL)
		owner.met(session);
	if (owner.renewed != NULL)
		owner.renewed(session);
}

void
kx3_server_handle_reauth_finish(void *arg, struct imsg *imsg)
{
	const struct session *session;
	struct imsg_reauth_finished finished;
	const struct imsg_kx3_finish *finish = imsg->data;

	if (finish->len > sizeof(finish->frame)) {
		spawn_distrust(arg);
		return;
	}
	session =
	    kx3_reauth_finish(kx3_server_kx3(), finish, proc_now(), &finished);
	spawn_send(
	    arg, IMSG_REAUTH_FINISHED, 0, -1, &finished, sizeof(finished));
	sodium_memzero(&finished, sizeof(finished));
	renewed(session);
	kx3_server_report();
}

void
kx3_server_handle_reauth_verdict(void *arg, struct imsg *imsg)
{
	renewed(kx3_reauth_verdict(kx3_server_kx3(), imsg->data, proc_now()));
}

/*
 * Drops messages that cannot be decrypted, because the engine may have forged
 * them.
 */
void
kx3_server_handle_message(void *arg, struct imsg *imsg)
{
	const struct imsg_parent_message *message = imsg->data;
	struct session_body body;
	struct session *session;

	if (message->len > sizeof(message->bytes)) {
		spawn_distrust(arg);
		return;
	}
	session = sessions_find(kx3_server_sessions(), message->session);
	if (session == NULL || !session->up || owner.receive == NULL ||
	    !session_may_speak(session, proc_now()) ||
	    !session_open(session, message->bytes, message->len, &body))
		return;
	owner.receive(owner.arg, session, &body);
	sodium_memzero(&body, sizeof(body));
}
