#include <string.h>

#include "common/log.h"
#include "weaved/child.h"
#include "weaved/engine/engine_internal.h"

static void collect_peer(void *, uint64_t, const char *, uint32_t);

/* The engine knows only the serials of the passwords that are accepted. */
void
engine_handle_passwords(void *arg, struct imsg *imsg)
{
	struct mesh_passwords passwords;
	const struct imsg_passwords *message = imsg->data;

	memcpy(
	    passwords.version2, message->version2, sizeof(message->version2));
	memcpy(
	    passwords.version3, message->version3, sizeof(message->version3));
	mesh_set_passwords(engine_mesh(), &passwords);
}

void
engine_handle_password_gone(void *arg, struct imsg *imsg)
{
	const struct imsg_password_gone *message = imsg->data;

	mesh_password_gone(engine_mesh(), message->serial);
	engine_tick();
}

void
engine_handle_kx2_started(void *arg, struct imsg *imsg)
{
	const struct imsg_kx2_started *message = imsg->data;

	mesh_kx_started(engine_mesh(), message->conn, message->handle,
	    message->key, (enum cause)message->refusal, proc_now());
	engine_tick();
}

void
engine_handle_kx2_finished(void *arg, struct imsg *imsg)
{
	const struct imsg_kx2_finished *message = imsg->data;

	mesh_kx_finished(engine_mesh(), message->conn, message->key,
	    message->serial, (enum cause)message->refusal, proc_now());
	engine_tick();
}

void
engine_handle_kx3_started(void *arg, struct imsg *imsg)
{
	mesh_kx3_started(engine_mesh(), imsg->data, proc_now());
	engine_tick();
}

void
engine_handle_kx3_finished(void *arg, struct imsg *imsg)
{
	mesh_kx3_finished(engine_mesh(), imsg->data, proc_now());
	engine_tick();
}

void
engine_handle_reauth_started(void *arg, struct imsg *imsg)
{
	mesh_reauth_started(engine_mesh(), imsg->data, proc_now());
	engine_tick();
}

void
engine_handle_reauth_finished(void *arg, struct imsg *imsg)
{
	mesh_reauth_finished(engine_mesh(), imsg->data, proc_now());
	engine_tick();
}

/*
 * Adds a peer to the message for the parent, and sends the message when it is
 * full. Any host of the mesh can fill the topology with invented peers, and one
 * message for each peer would then fill the pipe.
 */
static void
collect_peer(void *arg, uint64_t name, const char *nickname, uint32_t version)
{
	struct imsg_peers *message = arg;

	strlcpy(message->peers[message->n].nickname, nickname,
	    sizeof(message->peers[0].nickname));
	message->peers[message->n].name = name;
	message->peers[message->n++].version = version;
	if (message->n < IMSG_PEERS_MAX)
		return;
	child_send(IMSG_PEERS_PART, 0, message, sizeof(*message));
	memset(message, 0, sizeof(*message));
}

void
engine_handle_peers(void *arg, struct imsg *imsg)
{
	struct imsg_peers message = {0};
	bool reached;

	if (engine.mesh == NULL) /* not configured yet; the parent asks again */
		return;
	/* The parent needs a session with each peer, also with distant ones. */
	reached = mesh_reach_all(engine.mesh, proc_now());
	engine_tick();
	if (!reached)
		return;
	mesh_each_peer(engine.mesh, collect_peer, &message);
	if (message.n > 0)
		child_send(IMSG_PEERS_PART, 0, &message, sizeof(message));
	child_send(IMSG_PEERS_END, 0, NULL, 0);
}

void
engine_handle_reauth_all(void *arg, struct imsg *imsg)
{
	mesh_reauth_all(engine_mesh(), proc_now());
	engine_tick();
}

void
engine_handle_parent_message(void *arg, struct imsg *imsg)
{
	const struct imsg_parent_message *message = imsg->data;

	if (engine.mesh == NULL || message->len > sizeof(message->bytes))
		fatal_bug("the parent process sent too long a message for a "
			  "peer");
	mesh_parent_send(
	    engine.mesh, message->session, message->bytes, message->len);
	engine_tick();
}

/*
 * Strangers can begin any number of key exchanges. If the parent is behind, we
 * do not ask it, and the connection ends at its deadline.
 */
void
engine_op_kx_start(void *arg, uint32_t conn, struct ipaddr addr, bool outbound)
{
	struct imsg_kx2_start message = {
	    .conn = conn, .addr = addr, .outbound = outbound};

	if (child_is_ahead())
		return;
	child_send(IMSG_KX2_START, 0, &message, sizeof(message));
}

void
engine_op_kx_finish(void *arg, uint32_t conn, uint32_t handle,
    const uint8_t key[WIRE_KEY_LEN], bool outbound, const uint8_t *frame,
    size_t len)
{
	struct imsg_kx2_finish message = {
	    .conn = conn, .handle = handle, .outbound = outbound};

	memcpy(message.key, key, sizeof(message.key));
	if (frame != NULL && len <= sizeof(message.frame)) {
		message.has_frame = 1;
		message.frame_len = (uint16_t)len;
		memcpy(message.frame, frame, len);
	}
	child_send(IMSG_KX2_FINISH, 0, &message, sizeof(message));
}

void
engine_op_kx_cancel(void *arg, uint32_t conn, uint32_t handle)
{
	struct imsg_kx2_cancel message = {.handle = handle};

	child_send(IMSG_KX2_CANCEL, 0, &message, sizeof(message));
}

void
engine_op_kx3_start(void *arg, const struct imsg_kx3_start *start)
{
	if (child_is_ahead())
		return;
	child_send(IMSG_KX3_START, 0, start, sizeof(*start));
}

void
engine_op_kx3_finish(void *arg, const struct imsg_kx3_finish *finish)
{
	child_send(IMSG_KX3_FINISH, 0, finish, sizeof(*finish));
}

void
engine_op_kx3_cancel(void *arg, uint32_t handle)
{
	struct imsg_kx3_cancel message = {handle};

	child_send(IMSG_KX3_CANCEL, 0, &message, sizeof(message));
}

void
engine_op_reauth_start(void *arg, const struct imsg_reauth_start *start)
{
	child_send(IMSG_REAUTH_START, 0, start, sizeof(*start));
}

void
engine_op_reauth_finish(void *arg, const struct imsg_kx3_finish *finish)
{
	child_send(IMSG_REAUTH_FINISH, 0, finish, sizeof(*finish));
}

void
engine_op_reauth_verdict(void *arg, const struct imsg_reauth_verdict *verdict)
{
	child_send(IMSG_REAUTH_VERDICT, 0, verdict, sizeof(*verdict));
}

void
engine_op_session(void *arg, uint32_t session, bool up)
{
	struct imsg_session message = {session};

	child_send(up ? IMSG_SESSION_UP : IMSG_SESSION_END, 0, &message,
	    sizeof(message));
}

void
engine_op_parent_message(
    void *arg, uint32_t session, const uint8_t *bytes, size_t len)
{
	struct imsg_parent_message message = {
	    .session = session, .len = (uint32_t)len};

	if (child_is_ahead())
		return;
	memcpy(message.bytes, bytes, len);
	child_send(IMSG_PARENT_MESSAGE, 0, &message, sizeof(message));
}
