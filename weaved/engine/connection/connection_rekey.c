/*
 * Renews the keys of a connection of version 3; rekey.h has the messages.
 *
 *   dialled                                  accepted
 *   connection_rekey_tick()  -- REKEY -->    take_rekey()
 *   take_ok()                <- REKEY_OK --  answer()
 *                            -- DONE -->     take_done()
 *
 * Each side delays its first message until poll_key_confirm() returns true;
 * connection_rekey_tick() repeats that poll. Each side receives UDP with the
 * new keys before the peer can send with them. answer() and the take_*()
 * functions return false if the connection must end.
 */
#include "common/log.h"
#include "weaved/engine/connection/connection_internal.h"

#define VOLUME_POLL 5000 /* ms between two checks of the traffic volume */
#define CONFIRM_POLL 10 /* ms between two calls of poll_key_confirm() */

static bool answer(struct connection *, uint64_t);
static bool take_rekey(struct connection *, const uint8_t *, size_t, uint64_t);
static bool take_ok(struct connection *, const uint8_t *, size_t, uint64_t);
static bool take_done(struct connection *, const uint8_t *, size_t, uint64_t);

/* Indices in rekey->next.tcp: the key for sending, and that for receiving. */
#define OURS(conn) ((conn)->outbound ? 0 : 1)
#define THEIRS(conn) ((conn)->outbound ? 1 : 0)

bool
connection_rekey_message(
    struct connection *conn, const uint8_t *body, size_t len, uint64_t now)
{
	switch (body[0]) {
	case WIRE_REKEY:
		return take_rekey(conn, body + 1, len - 1, now);
	case WIRE_REKEY_OK:
		return take_ok(conn, body + 1, len - 1, now);
	default:
		return take_done(conn, body + 1, len - 1, now);
	}
}

/*
 * Returns true if new keys can be installed now. Installing them deletes the
 * keys of two epochs ago, but packets encrypted with those old keys may still
 * wait in the socket. So we first wait until a packet with the current keys has
 * been read, because then no such old packet is left. We wait for REKEY_CONFIRM
 * ms at most, from the first call, whose time is kept in rekey.wait_since.
 */
static bool
poll_key_confirm(struct connection *conn, uint64_t now)
{
	uint64_t at = connection_key_time(conn, now);

	if (conn->rekey.wait_since == 0)
		conn->rekey.wait_since = at;
	if (at < conn->rekey.wait_since + REKEY_CONFIRM &&
	    !conn->services->overlay_key_confirmed(conn->overlay, conn->id))
		return false;
	conn->rekey.wait_since = 0;
	return true;
}

static bool
take_rekey(
    struct connection *conn, const uint8_t *body, size_t len, uint64_t now)
{
	if (reauth_running(&conn->reauth) ||
	    !rekey_recv(&conn->rekey, body, len))
		return false;
	/* If we must wait, connection_rekey_tick() answers later. */
	if (!poll_key_confirm(conn, now))
		return true;
	return answer(conn, now);
}

/* Lets the overlay receive with the keys of the next epoch from now on. */
static void
receive_with_next(struct connection *conn, uint64_t now)
{
	conn->ops->rekeyed(conn->arg);
	conn->services->overlay_rekey(
	    conn->overlay, conn->id, conn->rekey.next.udp, now);
}

/*
 * Answers a REKEY. Enables the new keys for receiving first, because the peer
 * uses them as soon as it has the answer.
 */
static bool
answer(struct connection *conn, uint64_t now)
{
	struct rekey *rekey = &conn->rekey;
	uint8_t body[REKEY_BODY_LEN];

	if (!rekey_answer(rekey, body, connection_key_time(conn, now)))
		return false;
	receive_with_next(conn, now);
	connection_send(conn, WIRE_REKEY_OK, body, sizeof(body));
	record_next_epoch(&conn->record.send, rekey->next.tcp[OURS(conn)]);
	return true;
}

static bool
take_ok(struct connection *conn, const uint8_t *body, size_t len, uint64_t now)
{
	struct rekey *rekey = &conn->rekey;
	uint8_t done[REKEY_DONE_LEN];

	if (!rekey_complete(
		rekey, body, len, done, connection_key_time(conn, now)))
		return false;
	record_next_epoch(&conn->record.receive, rekey->next.tcp[THEIRS(conn)]);
	receive_with_next(conn, now);
	conn->services->overlay_switch_keys(conn->overlay, conn->id, now);
	connection_send(conn, WIRE_REKEY_DONE, done, sizeof(done));
	record_next_epoch(&conn->record.send, rekey->next.tcp[OURS(conn)]);
	rekey_advance_epoch(rekey);
	conn->tx_held = false;
	conn->volume_at_rekey =
	    conn->services->overlay_volume(conn->overlay, conn->id);
	return true;
}

static bool
take_done(
    struct connection *conn, const uint8_t *body, size_t len, uint64_t now)
{
	struct rekey *rekey = &conn->rekey;

	if (!rekey_done(rekey, body, len))
		return false;
	record_next_epoch(&conn->record.receive, rekey->next.tcp[THEIRS(conn)]);
	conn->services->overlay_switch_keys(conn->overlay, conn->id, now);
	rekey_advance_epoch(rekey);
	conn->tx_held = false;
	return true;
}

static bool
is_due(const struct connection *conn, uint64_t now)
{
	return connection_key_time(conn, now) >= conn->rekey.due ||
	    conn->services->overlay_volume(conn->overlay, conn->id) -
		conn->volume_at_rekey >=
	    REKEY_VOLUME;
}

uint64_t
connection_key_time(const struct connection *conn, uint64_t now)
{
	return now + conn->slept;
}

static uint64_t
earlier(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

/*
 * Returns when to call again. Does these jobs in order:
 *
 *   1. At the key age REKEY_CLOSE, ends the connection.
 *   2. At the key age REKEY_HOLD, stops the overlay from sending (tx_held).
 *   3. If we accepted, answers a REKEY that had to wait.
 *   4. If we dialled, starts a rekeying that is due by time or by volume.
 */
uint64_t
connection_rekey_tick(struct connection *conn, uint64_t now)
{
	struct rekey *rekey = &conn->rekey;
	char buf[CONNECTION_STRLEN];
	uint64_t age = connection_key_time(conn, now) - rekey->since;
	uint64_t next = now + REKEY_CLOSE - age;

	if (conn->version != WIRE_VERSION_NEW)
		return UINT64_MAX;
	if (age >= REKEY_CLOSE) {
		connection_close_later(conn, CAUSE_REKEY);
		return now;
	}
	if (age >= REKEY_HOLD && !conn->tx_held) {
		conn->tx_held = true;
		log_warn("%s: stopped sending, because the keys are too old "
			 "and the peer does not renew them",
		    connection_format(conn, buf));
		conn->services->overlay_hold(conn->overlay, conn->id);
	}
	if (!conn->tx_held)
		next = earlier(next, now + REKEY_HOLD - age);
	if (rekey->state == REKEY_RECEIVED) {
		if (!poll_key_confirm(conn, now))
			return earlier(next, now + CONFIRM_POLL);
		if (!answer(conn, now))
			connection_close_later(conn, CAUSE_KEY_REKEY);
		return now;
	}
	if (!conn->outbound || rekey->state != REKEY_IDLE ||
	    reauth_running(&conn->reauth))
		return next;
	if (is_due(conn, now)) {
		uint8_t body[REKEY_BODY_LEN];

		if (!poll_key_confirm(conn, now))
			return earlier(next, now + CONFIRM_POLL);
		rekey_request(rekey, body);
		connection_send(conn, WIRE_REKEY, body, sizeof(body));
		return next;
	}
	return earlier(
	    next, earlier(rekey->due - conn->slept, now + VOLUME_POLL));
}
