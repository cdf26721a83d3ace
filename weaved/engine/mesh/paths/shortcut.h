/*
 * Shortcuts (protocol.md 14): connections of protocol version 3 to peers
 * that are not neighbours. A shortcut has no socket; its bytes travel in gossip
 * unicasts. It is not in the topology, so no route uses it. It only gives both
 * ends keys for their own frames, which then pass relays sealed, or go by UDP
 * if punch.c has found a direct path.
 */
#ifndef ENGINE_MESH_PATHS_SHORTCUT_H
#define ENGINE_MESH_PATHS_SHORTCUT_H

#include <sys/queue.h>

#include "weaved/engine/connection/connection.h"

#define SHORTCUT_CHANNEL "weaved-stream"
/*
 * Most shortcuts and neighbours together; beyond that, the idlest shortcut
 * ends. The parent allows 1024 sessions, and needs some for replacing
 * connections.
 */
#define SHORTCUTS_MAX 1000
#define SHORTCUT_IDLE 300000 /* ms after its last use that a shortcut ends */

struct paths;

/* State of the shortcut to one peer. It outlives the connection. */
struct shortcut {
	RB_ENTRY(shortcut) entry;
	TAILQ_ENTRY(shortcut) turn; /* linked only while "waits" is true */
	uint64_t peer;
	uint64_t uid; /* the peer's UID at the last check */
	struct connection *conn; /* NULL if there is none */
	uint64_t stream; /* random id of the connection's stream */
	uint32_t sent, received; /* bytes of the stream, modulo 2^32 */
	struct buffer kept; /* the last bytes sent, in case they get lost */
	uint64_t repeats_ratelimit; /* rate limit of retransmissions */
	uint64_t resend_at; /* when to ask for lost bytes; 0 if we await none */
	uint64_t wanted_at; /* when the shortcut was last needed */
	/*
	 * When to open the shortcut again to refresh the parent's key of the
	 * peer; 0 until a handshake with the peer's present process succeeds.
	 */
	uint64_t visit_at;
	uint64_t dial_due; /* earliest next TCP dial over the direct path */
	/*
	 * The shortcut is needed only for a visit, and so ends sooner. Set by
	 * visit_distant(), and cleared by any other need.
	 */
	bool brief;
	bool waits; /* to be opened as soon as the limit on the rate allows */
	bool has_frames; /* frames have used the connection, so punch for it */
	/* Use our second password. Flips when the peer refuses a password. */
	bool second;
	uint64_t opened_at; /* when the last handshake began */
	uint64_t retry_at; /* do not open it before this time */
	unsigned failures; /* handshakes that have failed in a row */
	enum cause ended; /* why the last handshake failed or did not begin */
	/* rate limit of punching, kept across connections */
	uint64_t punch_ratelimit;
};

RB_HEAD(shortcut_tree, shortcut);
int shortcut_compare(const struct shortcut *a, const struct shortcut *b);
RB_PROTOTYPE(shortcut_tree, shortcut, entry, shortcut_compare)

struct shortcuts {
	struct shortcut_tree tree; /* at most one for each known peer */
	size_t open; /* how many of them have a connection */
	TAILQ_HEAD(, shortcut) waiting; /* to be opened, in this order */
	/* when to scan for peers that the parent needs a session with */
	uint64_t check_at;
	/* rate limit (ratelimit.h) of handshakes that we begin */
	uint64_t ratelimit;
};

/* In shortcut.c. Returns NULL if we have no shortcut state for this peer. */
struct shortcut *shortcut_find(const struct paths *paths, uint64_t peer);
/* Returns true if either parent had no time for the last handshake. */
bool shortcut_was_refused_as_busy(const struct shortcut *shortcut);
/* Returns false if this host's settings allow no shortcuts. */
bool shortcuts_possible(const struct paths *paths);
/*
 * Opens shortcuts to all peers that are not neighbours, unless they are too
 * many. Returns false while some of them are likely to be up in a moment.
 */
bool shortcuts_reach_all(struct paths *paths, uint64_t now);
/*
 * Call this while frames pass between this host and a peer. If the peer is no
 * neighbour, opens a shortcut to it or keeps that open. Also looks for a direct
 * path, or a better one. Returns true if the handshake only waits for its turn,
 * here or at a busy parent.
 */
bool paths_want(struct paths *paths, uint64_t peer, uint64_t now);
/* Ends the shortcut to a peer that has become a neighbour. */
void shortcut_close(struct paths *paths, uint64_t peer, uint64_t now);
/* Forgets a peer that has left the topology. */
void shortcut_forget(struct paths *paths, uint64_t peer);
/* Call this after the topology has changed; notices restarted peers. */
void shortcuts_handle_restarts(struct paths *paths);
/* These two do what is due, and return when to call them again. */
uint64_t shortcuts_tick(struct paths *paths, uint64_t now);
uint64_t shortcut_tick(
    struct paths *paths, struct connection *conn, uint64_t now);
/* Call this after the connections have been deleted. */
void shortcuts_free(struct paths *paths);
/* Functions of struct connection_ops. */
bool shortcut_join(
    void *arg, struct connection *conn, struct reason *reason, uint64_t now);
void shortcut_ended(void *arg, struct connection *conn, uint64_t now);
/*
 * Accepts a new stream, which replaces the present one. If both ends open one
 * at the same time, the stream of the peer with the lower ID stays. Returns
 * NULL if we refuse.
 */
struct shortcut *shortcut_accept(
    struct paths *paths, uint64_t peer, uint64_t stream, uint64_t now);

/* In shortcut_stream.c. */
/* Handles a unicast of SHORTCUT_CHANNEL; any member could have forged it. */
void shortcut_receive(struct paths *paths, uint64_t peer, const uint8_t *data,
    size_t len, uint64_t now);
/* A function of struct connection_ops. */
size_t shortcut_write(void *arg, struct connection *conn);
/* Notifies the peer that this stream has ended, or is unknown. */
void shortcut_send_close(struct paths *paths, uint64_t peer, uint64_t stream);
/* Asks for lost bytes if an answer is late. Returns when to call it again. */
uint64_t shortcut_request_resend(
    struct paths *paths, struct shortcut *shortcut, uint64_t now);

#endif
