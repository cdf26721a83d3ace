/*
 * What the parent keeps of each live connection of protocol version 3
 * (protocol.md 3, 6 and 7): the keys that the engine never gets, the hash
 * that a re-authentication is bound to, and the state of the messages between
 * the parent processes of both hosts, which the engine relays but cannot read.
 *
 * A session begins when a key exchange succeeds, and ends when its connection
 * or the engine ends. It is "up" once the engine has accepted the connection,
 * which makes the peer a neighbour. A neighbour has only one session that is
 * up. Times are milliseconds of CLOCK_MONOTONIC.
 */
#ifndef PARENT_EXCHANGE_SESSION_H
#define PARENT_EXCHANGE_SESSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/ipc/kx3.h"

#define SESSIONS_MAX 1024
#define SESSION_KEY_LEN 32
#define SESSION_PAYLOAD_MAX 512 /* bytes; also limits a password that is sent */
#define SESSION_ROTATION_LEN 16
#define SESSION_RATE 20 /* messages accepted from a peer in a second */
#define SESSION_REAUTHS 4 /* re-authentications allowed per second */

/*
 * Body of the engine's message 0x44, with offsets in bytes. "count" is the
 * number of the re-authentication that made the keys, and "counter" is the
 * number of the message under these keys. The payload is padded with zeros to
 * 512 bytes.
 *
 *	 0       4         12    28     29   45          53    54      56
 *	+-------+---------+-----+------+----+-----------+-----+-------+--------+
 *	| count | counter | tag | kind | id | generation| step| length| payload|
 *	+-------+---------+-----+------+----+-----------+-----+-------+--------+
 *	                        `---------------- encrypted ----------------'
 */
#define SESSION_BODY_LEN (1 + SESSION_ROTATION_LEN + 8 + 1 + 2 + 512)
#define SESSION_MESSAGE_LEN (4 + 8 + 16 + SESSION_BODY_LEN)

struct session_body {
	uint8_t kind;
	uint8_t rotation[SESSION_ROTATION_LEN];
	uint64_t generation;
	uint8_t step;
	uint16_t len;
	/* A password travels only in the kind ROTATE_MESH_STAGE. */
	union {
		uint8_t payload[SESSION_PAYLOAD_MAX];
		uint8_t password[SESSION_PAYLOAD_MAX];
	};
};

struct session_keys {
	uint32_t serial; /* serial of our password that the keys come from */
	uint8_t esp[SESSION_KEY_LEN];
	bool esp_used; /* the key for packets to the peer has been derived */
	/*
	 * [0] seals messages of the dialling side, [1] those of the other one
	 */
	uint8_t parent[2][SESSION_KEY_LEN];
};

struct session {
	uint32_t id; /* 0 if the entry is free */
	struct ipaddr addr; /* address of the peer */
	uint64_t peer; /* name of the peer, authenticated */
	uint8_t key[KX3_KEY_LEN]; /* public key that it has proved, or zeros */
	uint64_t authenticated; /* time of the last authentication */
	bool outbound; /* we dialled */
	bool up;
	uint8_t th[KX3_HASH_LEN]; /* transcript hash of the handshake */
	/* number of the last re-authentication that has begun */
	uint32_t last_attempt;
	/*
	 * number of the re-authentication that made the keys, or 0 if the
	 * handshake made them
	 */
	uint32_t count;
	uint64_t sent; /* number of messages sent under the current keys */
	uint64_t expected; /* lowest counter that the next message may have */
	/* start of the one-second period that "rx_count" and "reauths" cover */
	uint64_t window_start;
	uint32_t rx_count; /* number of messages received in this second */
	/* number of re-authentications begun in this second */
	uint32_t reauths;
	struct session_keys keys;
	/*
	 * The previous key, for messages that were in flight when the keys were
	 * replaced.
	 */
	bool has_previous;
	uint32_t previous_count;
	uint64_t previous_expected;
	uint8_t previous[SESSION_KEY_LEN];
	/*
	 * New keys that wait for the peer's verdict on a re-authentication.
	 * next_count is the number of that re-authentication, or 0 if there are
	 * no such keys.
	 */
	uint32_t next_count;
	struct session_keys next;
};

struct sessions;

/* Returns NULL if there is no memory. */
struct sessions *sessions_new(void);
/* Wipes everything. sessions may be NULL. */
void sessions_free(struct sessions *sessions);
/*
 * Wipes all sessions. Call this when the engine has ended, because all
 * connections ended with it.
 */
void sessions_clear(struct sessions *sessions);

/*
 * Returns a new session, all zero except for its id, or NULL if there are too
 * many.
 */
struct session *sessions_add(struct sessions *sessions);
/* Returns NULL if there is no session with this id. */
struct session *sessions_find(struct sessions *sessions, uint32_t id);
/* Returns the session with this peer if one is up, otherwise NULL. */
struct session *sessions_of_peer(struct sessions *sessions, uint64_t peer);
/*
 * Returns the next session that is up, or the first one if session is NULL.
 * Returns NULL after the last one.
 */
struct session *sessions_next(
    struct sessions *sessions, const struct session *session);
/* Wipes the session and frees its entry. */
void session_end(struct session *session);

/* Replaces the session's keys by those of a re-authentication. */
void session_renew(struct session *session, const struct session_keys *keys,
    uint32_t count, uint64_t now);
/*
 * Stores the new keys of the re-authentication whose number is "count", without
 * using them yet. They replace the session's keys when session_verdict()
 * reports that this re-authentication succeeded.
 */
void session_propose(
    struct session *session, const struct session_keys *keys, uint32_t count);
void session_verdict(
    struct session *session, uint32_t count, bool good, uint64_t now);

/*
 * Encrypts a message to the peer's parent. Returns false if too many messages
 * were sent under these keys, or if body->payload is too long.
 */
bool session_seal(struct session *session, const struct session_body *body,
    uint8_t message[SESSION_MESSAGE_LEN]);
/*
 * Counts one more message from the parent process of the peer's daemon. Returns
 * false if there were too many in this second. Messages are limited because
 * each can make us write to disk and to the log.
 */
bool session_take_rx_token(struct session *session, uint64_t now);
/*
 * Counts one more re-authentication. Returns false if too many have begun in
 * this second. Without this limit for each session, one peer could use up the
 * limit on key exchanges that all peers share.
 */
bool session_take_reauth_token(struct session *session, uint64_t now);
/*
 * Decrypts a message from the parent process of the peer's daemon. Returns
 * false, and wipes body, if the message is forged, repeated or malformed.
 */
bool session_open(struct session *session, const uint8_t *message, size_t len,
    struct session_body *body);

#endif
