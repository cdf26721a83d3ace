/*
 * Answers the engine's requests for key exchanges of both protocol versions,
 * and follows the sessions of version 3. For one connection, the handlers run
 * in this order:
 *
 *     kx2_start, kx3_start     begin the exchange; *_cancel abandons it
 *     kx2_finish, kx3_finish   give the engine its keys; version 2 ends here
 *     session_up               the engine uses the connection
 *     reauth_*, message        any number of times: new keys, sealed messages
 *     session_end              the connection has ended
 */
#include <sodium.h>

#include "common/log.h"
#include "weaved/parent/keys/eviction_store.h"
#include "weaved/parent/keys/peer_messages.h"
#include "weaved/parent/keys/requests.h"
#include "weaved/parent/keys/revocation.h"
#include "weaved/parent/keys/rotation_driver.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/admission.h"
#include "weaved/parent/trust/members.h"
#include "weaved/parent/trust/stolen.h"
#include "weaved/privsep/child.h"

/* Logs, rate-limited, how many key exchanges were throttled. */
static void
log_throttled(void)
{
	static struct log_limit limit;
	static uint64_t logged;
	uint64_t count = kx2_throttled(parent.kx2) + kx3_throttled(parent.kx3);
	uint32_t suppressed;

	if (count == logged || !log_limit_pass(&limit, proc_now(), &suppressed))
		return;
	log_warn(
	    "other hosts begin too many key exchanges that fail or are never "
	    "finished; this host refused %llu",
	    (unsigned long long)(count - logged));
	logged = count;
}

bool
parent_start_exchanges(void)
{
	if ((parent.kx2 = kx2_new()) == NULL ||
	    (parent.kx3 = kx3_new(parent.peer_id, parent.conf->set.mesh)) ==
		NULL)
		return false;
	parent.sessions = kx3_sessions(parent.kx3);
	return true;
}

void
parent_handle_kx2_start(void *arg, struct imsg *imsg)
{
	struct imsg_kx2_started answer = {0};
	const struct imsg_kx2_start *message = imsg->data;
	struct kx_remote remote = {0};

	remote.addr = message->addr;
	remote.outbound = message->outbound != 0;
	remote.known = targets_have_addr(&parent.targets, message->addr);
	answer.conn = message->conn;
	answer.refusal = kx2_start(
	    parent.kx2, proc_now(), &remote, &answer.handle, answer.key);
	spawn_send(parent.procs[PROC_ENGINE], IMSG_KX2_STARTED, 0, -1, &answer,
	    sizeof(answer));
	log_throttled();
}

void
parent_handle_kx2_finish(void *arg, struct imsg *imsg)
{
	struct imsg_kx2_finished answer = {0};
	const struct imsg_kx2_finish *message = imsg->data;
	struct kx2_peer peer = {0};

	if (message->frame_len > sizeof(message->frame)) {
		spawn_protocol_error(arg);
		return;
	}
	peer.key = message->key;
	peer.outbound = message->outbound;
	peer.frame = message->has_frame ? message->frame : NULL;
	peer.frame_len = message->frame_len;
	answer.conn = message->conn;
	answer.refusal = kx2_finish(parent.kx2, proc_now(), message->handle,
	    &peer, answer.key, &answer.serial);
	/*
	 * Protocol version 2 cannot prove a host key, so refuse it during an
	 * eviction.
	 */
	if (stolen_in_force())
		answer = (struct imsg_kx2_finished){
		    .conn = message->conn, .refusal = CAUSE_HOST_KEY};
	if (answer.refusal == CAUSE_NONE && peer.frame != NULL)
		passwords_mark_accepted(answer.serial);
	spawn_send(parent.procs[PROC_ENGINE], IMSG_KX2_FINISHED, 0, -1, &answer,
	    sizeof(answer));
	sodium_memzero(&answer, sizeof(answer));
	log_throttled();
}

void
parent_handle_kx2_cancel(void *arg, struct imsg *imsg)
{
	const struct imsg_kx2_cancel *message = imsg->data;

	kx2_cancel(parent.kx2, message->handle);
}

void
parent_handle_kx3_start(void *arg, struct imsg *imsg)
{
	struct imsg_kx3_started started;
	const struct imsg_kx3_start *start = imsg->data;

	kx3_start(parent.kx3, start,
	    targets_have_addr(&parent.targets, start->addr), proc_now(),
	    &started);
	spawn_send(arg, IMSG_KX3_STARTED, 0, -1, &started, sizeof(started));
	log_throttled();
}

void
parent_handle_kx3_finish(void *arg, struct imsg *imsg)
{
	struct imsg_kx3_finished finished;
	const struct imsg_kx3_finish *finish = imsg->data;
	struct session *session;

	if (finish->len > sizeof(finish->frame)) {
		spawn_protocol_error(arg);
		return;
	}
	kx3_finish(parent.kx3, finish, proc_now(), &finished);
	session = sessions_find(parent.sessions, finished.session);
	if (session != NULL && !admission_check(session, NULL)) {
		session_end(session);
		finished = (struct imsg_kx3_finished){
		    .conn = finish->conn, .result = KX3_HOST_KEY};
	}
	spawn_send(arg, IMSG_KX3_FINISHED, 0, -1, &finished, sizeof(finished));
	sodium_memzero(&finished, sizeof(finished));
	log_throttled();
}

void
parent_handle_kx3_cancel(void *arg, struct imsg *imsg)
{
	const struct imsg_kx3_cancel *message = imsg->data;

	kx3_cancel(parent.kx3, message->handle);
}

/*
 * Handles the message that a session's connection is in use. Marks an earlier
 * session of the same peer as no longer up, because the engine keeps only one
 * connection to each peer and will end the other one.
 */
void
parent_handle_session_up(void *arg, struct imsg *imsg)
{
	struct session *session, *old;
	const struct imsg_session *message = imsg->data;

	parent.had_session = true;
	session = sessions_find(parent.sessions, message->session);
	if (session == NULL)
		return;
	old = sessions_of_peer(parent.sessions, session->peer);
	if (old != NULL)
		old->up = false;
	session->up = true;
	/* An eviction may have begun since the handshake. */
	if (!admission_check(session, message->nickname)) {
		revocation_sweep();
		return;
	}
	eviction_store_send(session);
	rotation_driver_peer_changed(session);
	members_on_connect(session);
}

void
parent_handle_session_end(void *arg, struct imsg *imsg)
{
	const struct imsg_session *message = imsg->data;
	struct session *session;
	bool up;

	session = sessions_find(parent.sessions, message->session);
	if (session == NULL)
		return;
	up = session->up;
	session->up = false;
	if (up)
		rotation_driver_peer_changed(session);
	session_end(session);
}

void
parent_handle_reauth_start(void *arg, struct imsg *imsg)
{
	struct imsg_reauth_started started;

	kx3_reauth_start(parent.kx3, imsg->data, proc_now(), &started);
	spawn_send(arg, IMSG_REAUTH_STARTED, 0, -1, &started, sizeof(started));
	log_throttled();
}

/* After a re-authentication the peer may use another password. */
static void
session_renewed(const struct session *session)
{
	if (session == NULL || !session->up)
		return;
	/* This finds the same session, without the const. */
	eviction_store_send(sessions_find(parent.sessions, session->id));
	rotation_driver_peer_changed(session);
	parent_renew_esp(session);
}

void
parent_handle_reauth_finish(void *arg, struct imsg *imsg)
{
	const struct session *session;
	struct imsg_reauth_finished finished;
	const struct imsg_kx3_finish *finish = imsg->data;

	if (finish->len > sizeof(finish->frame)) {
		spawn_protocol_error(arg);
		return;
	}
	session = kx3_reauth_finish(parent.kx3, finish, proc_now(), &finished);
	spawn_send(
	    arg, IMSG_REAUTH_FINISHED, 0, -1, &finished, sizeof(finished));
	sodium_memzero(&finished, sizeof(finished));
	session_renewed(session);
	log_throttled();
}

void
parent_handle_reauth_verdict(void *arg, struct imsg *imsg)
{
	session_renewed(kx3_reauth_verdict(parent.kx3, imsg->data, proc_now()));
}

/*
 * Drops messages that cannot be decrypted, because the engine may have forged
 * them.
 */
void
parent_handle_message(void *arg, struct imsg *imsg)
{
	const struct imsg_parent_message *message = imsg->data;
	struct session_body body;
	struct session *session;

	if (message->len > sizeof(message->bytes)) {
		spawn_protocol_error(arg);
		return;
	}
	session = sessions_find(parent.sessions, message->session);
	if (session == NULL || !session->up ||
	    !session_take_rx_token(session, proc_now()) ||
	    !session_open(session, message->bytes, message->len, &body))
		return;
	peer_messages_receive(session, &body);
	sodium_memzero(&body, sizeof(body));
}
