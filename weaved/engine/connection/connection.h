/*
 * One TCP connection to a neighbour, from its first byte to its end
 * (protocol-weave.md 1, protocol.md 2). This code reads and writes
 * the connection's descriptor, never blocks, and asks its owner for everything
 * else.
 *
 * With protocol version 2, a connection has these states, which are explained
 * at enum connection_state:
 *
 * 	HEADER -> KEY -> FLAG -> [FRAME] -> SECRET -> FEATURES -> UP -> DEAD
 *
 * Without a password, KEY, FRAME and SECRET are skipped. With a password, FRAME
 * is used only if we let the peer send its features first. While the parent
 * process works, further input stays in the socket. Before UP, a connection can
 * be HELD while we find out whether an older connection, whose place it could
 * take, is still alive.
 *
 * If the handshake fails, the connection stays open for a while before it is
 * DEAD: in LINGER, so that the peer can still read what we sent, or in MUTE,
 * without sending anything, so that the peer cannot tell how far it got.
 *
 * Version 3 (protocol.md 4) has other states between the header and the
 * features: SHAKE3, and WAIT3 while the parent works. See handshake3.h.
 */
#ifndef ENGINE_CONNECTION_CONNECTION_H
#define ENGINE_CONNECTION_CONNECTION_H

#include <sys/queue.h>
#include <sys/tree.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/addr.h"
#include "common/cause.h"
#include "common/ctl.h"
#include "weaved/engine/connection/buffer.h"
#include "weaved/engine/connection/features.h"
#include "weaved/engine/connection/reauth.h"
#include "weaved/engine/connection/record.h"
#include "weaved/engine/connection/rekey.h"
#include "weaved/engine/connection/connection_env.h"

/* ms for the handshake, which lasts until the peer's features have arrived */
#define CONNECTION_HANDSHAKE 10000
#define CONNECTION_SILENCE 60000 /* ms until a silent connection ends */
#define CONNECTION_HEARTBEAT 30000 /* ms between two heartbeats */
/*
 * A heartbeat may be sent up to this many ms early. So the engine can send the
 * heartbeats of several connections together, and wakes up less often.
 */
#define CONNECTION_SLACK 1000
/*
 * For this long, a packet of ours that was routed into the overlay is reported
 * as the cause of a failure, ms.
 */
#define CONNECTION_LOOPED 5000
#define CONNECTION_LINGER 1000 /* ms that a failed connection stays open */
#define CONNECTION_PROBE 2000 /* ms within which a peer must answer a probe */
/* the same, if the peer has connected from another address */
#define CONNECTION_PROBE_MOVED 1000
/* longest message body during the handshake, bytes */
#define CONNECTION_FEATURES_MAX 4096
/* length of the key by which we recognise our own HELLO, bytes */
#define CONNECTION_NONCE_KEY_LEN 32
/* if fewer bytes than this wait for the peer, more gossip is encoded */
#define CONNECTION_OUTPUT_LOW 65536
#define CONNECTION_STRLEN (ENDPOINT_STRLEN + PEER_ID_STRLEN + 200)

enum connection_state {
	/* waits until the peer has said which protocol versions it supports */
	CONNECTION_HEADER,
	CONNECTION_KEY, /* waits until the parent process has created our key */
	/*
	 * waits until the peer has said whether it encrypts, and has sent its
	 * key if it does
	 */
	CONNECTION_FLAG,
	/*
	 * waits for the peer's encrypted features, by which the parent process
	 * finds out which password the peer has
	 */
	CONNECTION_FRAME,
	/* waits until the parent process has computed the session key */
	CONNECTION_SECRET,
	/* version 3: waits for an unencrypted handshake message */
	CONNECTION_SHAKE3,
	CONNECTION_WAIT3, /* version 3: waits for the parent process */
	CONNECTION_FEATURES, /* waits for the peer's features */
	/*
	 * waits until we know whether it can replace an older connection; see
	 * collision.c
	 */
	CONNECTION_HELD,
	CONNECTION_UP,
	CONNECTION_LINGER_OUT, /* ended: the peer can still read what we sent */
	/* ended, but the socket stays open and silent until the deadline */
	CONNECTION_MUTE,
	CONNECTION_DEAD,
	CONNECTION_STATE_MAX
};

/* What the peer's topology record says about an established connection. */
enum peer_view {
	PEER_VIEW_PENDING, /* not yet announced as established */
	PEER_VIEW_ESTABLISHED,
	PEER_VIEW_WITHDRAWN /* was announced as established, but no longer is */
};

struct handshake3;
struct topology_peer;

struct gossip_item;
TAILQ_HEAD(gossip_queue, gossip_item);

struct connection {
	/* link in the mesh's tree, which is sorted by id */
	RB_ENTRY(connection) entry;
	/* if "added" is set: link in the mesh's tree sorted by peer */
	RB_ENTRY(connection) by_peer;
	uint32_t id;
	int fd;
	bool shortcut; /* no socket: see ops->write() and connection_input() */
	/* link in the mesh's tree, which is sorted by the time "due" */
	RB_ENTRY(connection) by_due;
	uint64_t due; /* when to call connection_tick() */
	enum connection_state state;
	const struct connection_ops *ops;
	void *arg;
	const struct connection_env *services;
	void *services_arg;
	struct overlay *overlay;
	bool outbound;
	bool encrypted;
	bool listen_first; /* version 2: the peer sends its features first */
	/*
	 * We opened this connection only to learn which peer now has the
	 * address that we dialled. If that peer is a neighbour already, the
	 * connection ends before we send our features.
	 */
	bool identify_only;
	/*
	 * key by which we recognise our own HELLO message; points to
	 * mesh->nonce_key
	 */
	const uint8_t *nonce_key;
	uint64_t peer_id; /* our own name */
	uint8_t version_min;
	uint8_t version_max;
	/* agreed protocol version, or 0 if there is none yet */
	uint8_t version;
	/* if outbound: id of the dial that made this connection */
	uint32_t dial;
	bool second; /* if outbound: use our second password */
	struct endpoint local;
	struct endpoint remote;
	char offered[FEATURES_OVERLAYS_MAX]; /* overlays that we offer */
	uint64_t conn_id; /* our half of the field uid, see features.h */
	/*
	 * id of this connection at both ends, valid after the peer's features
	 * have arrived
	 */
	uint64_t uid;

	uint64_t since; /* when the state that mesh_show() reports began */
	uint64_t deadline; /* timeout of the current state */
	uint64_t heartbeat; /* when to send the next one */
	/*
	 * deadline for the peer's answer to our probe, or 0 if none is awaited
	 */
	uint64_t probe_deadline;
	/*
	 * how many of our UDP packets had reached the peer when it last
	 * answered a probe, or 0 if it did not say so
	 */
	uint64_t peer_rx_count;
	/* total time that this host has been suspended, ms */
	uint64_t slept;
	/*
	 * when the peer last authenticated, on the clock of
	 * connection_key_time()
	 */
	uint64_t authenticated_at;
	struct buffer in;
	struct buffer out;
	int write_errno; /* errno of a failed write, or 0 */
	/* whether the owner watches the socket for input, and for output */
	bool watch_read;
	bool watch_write;
	bool sent_features;
	bool shut; /* we have shut down our sending direction */

	/* serial of the password that authenticated the peer, or 0 */
	uint32_t serial;
	bool has_handle;
	uint32_t handle;
	/*
	 * version 2: the peer's public key, kept until the session key is known
	 */
	uint8_t peer_key[WIRE_KEY_LEN];
	/* version 3: handshake, kept until the peer's features have arrived */
	struct handshake3 *shake;
	uint64_t kx_retry_at; /* when to ask a busy parent again, or 0 */
	/* version 3: we can encrypt packets with AEGIS-256 */
	bool offers_aegis;
	uint8_t host_key[KX3_KEY_LEN]; /* version 3: our public key, or zeros */
	uint8_t proved_key[KX3_KEY_LEN]; /* the peer's public key, or zeros */
	bool offers_partial; /* version 3: we accept partial checksums */
	bool partial; /* version 3: both sides accept partial checksums */
	/* tests only: gossip without deltas (delta.h), as Weave Net does */
	bool old_gossip;
	bool has_delta; /* version 3: both sides understand topology deltas */
	/* version 3: keys for UDP, wiped once the overlay has got them */
	uint8_t udp[2][WIRE_KEY_LEN];
	struct record record;
	struct rekey rekey; /* version 3 */
	uint64_t rekey_interval;
	struct reauth reauth; /* version 3 */
	uint64_t reauth_interval;
	uint32_t session; /* the parent's id for this connection, or 0 */
	/*
	 * rate limiter (ratelimit.h) for the peer's messages to our parent
	 * process
	 */
	uint64_t messages_ratelimit;
	/* bytes that the overlay carried before it got the current keys */
	uint64_t volume_at_rekey;
	/* the overlay sends nothing, because its keys are too old */
	bool tx_held;
	/* bytes that the peer sent after we ended the connection; ignored */
	size_t discarded;

	struct reason reason; /* why the connection ended */
	bool lost; /* TCP failed, so the end is counted under CAUSE_LOST */
	/*
	 * if not CAUSE_NONE, the next connection_tick() ends the connection for
	 * this cause
	 */
	enum cause close_cause;
	bool no_redial; /* do not dial this address again */

	/*
	 * The mesh sets the fields below when the peer's features have arrived.
	 */
	struct features features; /* features of the peer */
	/* random UID of the process that had this peer's ID before, or 0 */
	uint64_t uid_before;
	bool added; /* the connection is in our own topology record */
	/*
	 * overlay_prepare() has succeeded, so call overlay_stop() when the
	 * connection ends
	 */
	bool prepared;
	bool overlay_up; /* the overlay reports that packets pass */
	bool by_tcp; /* announced as established, although UDP does not pass */
	/* the overlay works, and we have announced the connection */
	bool established;
	/* why the overlay reports the path as suspect, or CAUSE_NONE */
	enum cause suspicion;
	/* value of "suspicion" when we last announced this connection */
	enum cause announced_suspicion;
	bool moved; /* the peer is also connected from another address */
	uint64_t looped_until; /* see CONNECTION_LOOPED */
	/* the peer's topology record, valid while "added" is set */
	const struct topology_peer *peer_record;
	/*
	 * value of peer_record->edited when neighbour_update_from_peer() was
	 * last called
	 */
	uint64_t peer_edits_applied;
	enum peer_view peer_view;
	bool trusted;
	/*
	 * value of topology_changes() when we last sent the peer our whole
	 * topology
	 */
	uint64_t topology_sent;
	/* when to send the whole topology again, even without changes */
	uint64_t topology_due;
	/*
	 * rate limiter for our answers to the peer's requests for topology
	 * deltas
	 */
	uint64_t answers_ratelimit;
	/* link in the mesh's list of peers that may have newer records */
	TAILQ_ENTRY(connection) ahead;
	bool is_ahead; /* the connection is in that list */
	TAILQ_ENTRY(connection) change;
	bool changed;
	/* link in the mesh's list of connections that have output to write */
	TAILQ_ENTRY(connection) output;
	bool has_output; /* the connection is in the output list */
	/* the flags "read" and "write" of the last call of mesh_ops.watch() */
	bool watching_read;
	bool watching_write;
	struct gossip_queue queue;
	size_t queued; /* bytes held by the queue */
	/* rate limiter for gossip that we relay for the peer */
	uint64_t relay_ratelimit;
};

struct connection_ops {
	/* Called when connection_tick() has something to do at once. */
	void (*changed)(void *arg, struct connection *conn);
	void (*watch)(
	    void *arg, struct connection *conn, bool read, bool write);
	/* For a shortcut: sends some of conn->out. Returns how many bytes. */
	size_t (*write)(void *arg, struct connection *conn);
	/*
	 * Called only on a connection that we opened just to learn which peer
	 * has the address that we dialled. Reports that peer, and returns true
	 * with a reason if it is already a neighbour, or an outsider.
	 */
	bool (*identified)(void *arg, struct connection *conn, uint64_t peer,
	    struct reason *reason);
	/*
	 * Writes our features for this peer. Returns their length, or 0 on
	 * failure.
	 */
	size_t (*features)(
	    void *arg, struct connection *conn, uint8_t *buf, size_t size);
	/*
	 * Called when conn->features are valid. Returns true if the connection
	 * may be used. Otherwise sets *reason to why the connection must end,
	 * or to CAUSE_NONE if it must wait. While it waits, every
	 * connection_tick() calls join() again. After CONNECTION_PROBE ms,
	 * join() must decide, and not let the connection wait any longer.
	 */
	bool (*join)(void *arg, struct connection *conn, struct reason *reason,
	    uint64_t now);
	/*
	 * Handles a message of len > 0 bytes, the first of which is its tag.
	 * Returns false if the connection must end, and sets *reason.
	 */
	bool (*message)(void *arg, struct connection *conn, const uint8_t *body,
	    size_t len, struct reason *reason, uint64_t now);
	/* Called when the overlay has got the keys of the next epoch. */
	void (*rekeyed)(void *arg);
	/*
	 * Called after a re-authentication. "failure" says why it failed, or is
	 * NULL if it succeeded.
	 */
	void (*reauthenticated)(void *arg, struct connection *conn,
	    const char *failure, uint64_t now);
	/* Called when the peer has answered a probe. */
	void (*answered)(void *arg);
	/*
	 * Called when the output buffer has space again, to send what is
	 * queued.
	 */
	void (*drained)(void *arg, struct connection *conn);
	/*
	 * Called once, when the connection has ended; conn->reason says why.
	 * The socket may stay open for a moment, so that the peer can read what
	 * we sent.
	 */
	void (*ended)(void *arg, struct connection *conn, uint64_t now);
};

/*
 * Before this call, zero conn and fill in the fields that
 * mesh_connection_new() sets.
 */
void connection_start(struct connection *conn, uint64_t now);
/* Closes the descriptor and wipes all keys. Calls no callbacks. */
void connection_close(struct connection *conn);

void connection_readable(struct connection *conn, uint64_t now);
void connection_writable(struct connection *conn, uint64_t now);
/* Handles bytes that have come for a shortcut. */
void connection_input(
    struct connection *conn, const uint8_t *data, size_t len, uint64_t now);
/*
 * Does what is due, such as sending a heartbeat. Ends the connection if it has
 * missed a deadline or connection_close_later() was called. Returns when to
 * call again.
 */
uint64_t connection_tick(struct connection *conn, uint64_t now);

/*
 * Handle the parent's answers in a key exchange. refusal is CAUSE_NONE on
 * success.
 */
void connection_kx2_started(struct connection *conn, uint32_t handle,
    const uint8_t key[WIRE_KEY_LEN], enum cause refusal, uint64_t now);
void connection_kx2_finished(struct connection *conn,
    const uint8_t key[WIRE_KEY_LEN], enum cause refusal, uint64_t now);

/*
 * Returns false if the connection does not wait for this answer. The caller
 * must then cancel the key exchange whose handle is in the answer.
 */
bool connection_kx3_started(struct connection *conn,
    const struct imsg_kx3_started *started, uint64_t now);
/*
 * Returns false if the connection does not wait for this answer. The caller
 * must then end the session that the answer names.
 */
bool connection_kx3_finished(struct connection *conn,
    const struct imsg_kx3_finished *finished, uint64_t now);
/*
 * Returns false if the connection does not wait for this answer. The caller
 * must then cancel the key exchange whose handle is in the answer.
 */
bool connection_reauth_started(struct connection *conn,
    const struct imsg_reauth_started *started, uint64_t now);
void connection_reauth_finished(struct connection *conn,
    const struct imsg_reauth_finished *finished, uint64_t now);

/*
 * Converts the time "now" to the clock by which the age of keys is measured:
 * CLOCK_BOOTTIME, which continues while the host sleeps.
 */
uint64_t connection_key_time(const struct connection *conn, uint64_t now);
/* Makes text from a peer printable, for the log and status reports. */
void connection_escape(char *out, size_t size, const char *text);
/* Returns "->[1.2.3.4:6783|name(nick)]" for the log. */
const char *connection_format(
    const struct connection *conn, char buf[CONNECTION_STRLEN]);
/* Returns true if the connection has not ended. */
bool connection_live(const struct connection *conn);
/* Returns true until the handshake is complete. */
bool connection_in_handshake(const struct connection *conn);
/*
 * Queues one message for the peer; len is at most WIRE_BODY_MAX - 1. If the
 * peer is too slow, or there is no memory, the connection will end; see
 * connection_close_later().
 */
void connection_send(
    struct connection *conn, uint8_t tag, const uint8_t *body, size_t len);
/*
 * Asks the peer to show that it is alive, unless an earlier probe is still
 * unanswered. If the peer does not know probes, a TCP acknowledgement is
 * enough.
 */
void connection_probe(struct connection *conn, uint64_t now);
/* Returns true if the peer has not answered a probe in time. */
bool connection_silent(const struct connection *conn, uint64_t now);
/* Returns true while our kernel is retransmitting unacknowledged data. */
bool connection_retransmits(const struct connection *conn);
/* Returns the number of bytes that wait to be written. */
size_t connection_pending(const struct connection *conn);
/*
 * Ends the connection at the next connection_tick(). Can be called from
 * anywhere.
 */
void connection_close_later(struct connection *conn, enum cause cause);
/*
 * Ends the connection now. Must not be called from the connection's own
 * callbacks.
 */
void connection_end(struct connection *conn, enum cause cause, uint64_t now);
void connection_end_reason(
    struct connection *conn, const struct reason *reason, uint64_t now);

#endif
