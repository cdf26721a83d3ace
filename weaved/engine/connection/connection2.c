/*
 * The handshake of protocol version 2, between the headers and the features.
 * Each end sends a flag that says whether it encrypts and, if so, its public
 * key. The parent has the password, so it derives the connection's key; the
 * requests to it are in connection3.c.
 *
 * With a password, the steps and the states that they enter are:
 *
 *   connection_kx2_started()   sends our flag and key; enters FLAG
 *   connection2_step_flag()    reads the peer's; enters SECRET, or FRAME if
 *                              the peer must send first (listen_first)
 *   connection2_step_frame()   shows the parent that frame; enters SECRET
 *   connection_kx2_finished()  installs the key; enters FEATURES
 *
 * Without a password, FLAG leads directly to FEATURES. The step functions
 * return true if the next state may read input immediately.
 */
#include <string.h>

#include "weaved/engine/connection/connection_internal.h"
#include "weaved/engine/connection/wire.h"

#define FLAG_PLAIN 0 /* encryption flag: no encryption */
#define FLAG_ENCRYPTED 1 /* encryption flag: the sender's public key follows */

void
connection2_send_flag(struct connection *conn, const uint8_t key[WIRE_KEY_LEN])
{
	uint8_t flag = key == NULL ? FLAG_PLAIN : FLAG_ENCRYPTED;

	connection_put(conn, &flag, sizeof(flag));
	if (key != NULL)
		connection_put(conn, key, WIRE_KEY_LEN);
	conn->state = CONNECTION_FLAG;
}

void
connection_kx2_started(struct connection *conn, uint32_t handle,
    const uint8_t key[WIRE_KEY_LEN], enum cause refusal, uint64_t now)
{
	if (conn->state != CONNECTION_KEY ||
	    (refusal == CAUSE_BUSY && connection_kx_defer(conn, now)))
		return;
	if (refusal != CAUSE_NONE) {
		connection_end(conn, refusal, now);
		return;
	}
	conn->has_handle = true;
	conn->handle = handle;
	connection2_send_flag(conn, key);
	connection_run(conn, now);
	connection_update_watch(conn);
}

/* Reads whether the peer encrypts and, if so, its public key. */
bool
connection2_step_flag(struct connection *conn, uint64_t now)
{
	const uint8_t *in = buffer_bytes(&conn->in);
	uint8_t key[WIRE_KEY_LEN];
	struct reason reason;

	if (buffer_len(&conn->in) == 0)
		return false;
	if (*in != FLAG_PLAIN && *in != FLAG_ENCRYPTED) {
		reason_set(&reason, CAUSE_BAD_FLAG, DETAIL("%u", *in));
		connection_end_reason(conn, &reason, now);
		return false;
	}
	if (conn->encrypted != (*in == FLAG_ENCRYPTED)) {
		connection_end(conn,
		    conn->encrypted ? CAUSE_PASSWORD_HERE
				    : CAUSE_PASSWORD_THERE,
		    now);
		return false;
	}
	if (!conn->encrypted) {
		buffer_consume(&conn->in, 1);
		conn->state = CONNECTION_FEATURES;
		return conn->identify_only ||
		    connection_send_features(conn, now);
	}
	if (buffer_len(&conn->in) < 1 + WIRE_KEY_LEN)
		return false;
	memcpy(key, in + 1, sizeof(key));
	buffer_consume(&conn->in, 1 + WIRE_KEY_LEN);
	if (conn->listen_first) {
		memcpy(conn->peer_key, key, sizeof(key));
		conn->state = CONNECTION_FRAME;
		return true;
	}
	connection_kx2_finish(conn, key, NULL, 0);
	return false;
}

/*
 * If the peer sends first, gives the peer's whole encrypted frame to the
 * parent, which tries our passwords on it until one fits. The frame also stays
 * in the buffer, and is decrypted in this process once the parent has sent the
 * key.
 */
bool
connection2_step_frame(struct connection *conn, uint64_t now)
{
	uint8_t *body;
	size_t len;

	if (!connection_body(conn, &body, &len, now))
		return false;
	if (len < WIRE_TAG_LEN) {
		connection_end(conn, CAUSE_PASSWORD, now);
		return false;
	}
	connection_kx2_finish(conn, conn->peer_key, body, len);
	return false;
}

void
connection_kx2_finished(struct connection *conn,
    const uint8_t key[WIRE_KEY_LEN], enum cause refusal, uint64_t now)
{
	if (conn->state != CONNECTION_SECRET)
		return;
	if (refusal != CAUSE_NONE) {
		connection_end(conn, refusal, now);
		return;
	}
	record_key2(&conn->record, conn->outbound, key);
	conn->authenticated_at = connection_key_time(conn, now);
	conn->state = CONNECTION_FEATURES;
	if (conn->listen_first || connection_send_features(conn, now))
		connection_run(conn, now);
	connection_update_watch(conn);
}
