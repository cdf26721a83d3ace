/*
 * Messages between engine and parent for a handshake of protocol version 3
 * (protocol.md 4 and 8). In arrays, index 0 is the side that opened the
 * TCP connection, index 1 the side that accepted it. The field "outbound" is 1
 * if this side opened the connection. Frames come without their length field.
 * All structures have a fixed size and no pointers.
 */
#ifndef IPC_KX3_H
#define IPC_KX3_H

#include <stdint.h>

#include "common/addr.h"
#include "common/ctl_hosts.h"

/* Rounds of PBKDF2 that stretch a password (protocol.md 3). */
#define KDF_ROUNDS 600000
#define KX3_PRS_LEN 32 /* length of a stretched password, bytes */

#define KX3_HEADER_LEN 7 /* the protocol header that precedes HELLO */
#define KX3_SHARE_LEN 32 /* a side's public value in CPace */
#define KX3_TAG_LEN 32 /* a side's proof that it has the same key */
#define KX3_SLOTS_MAX 2 /* maximum number of passwords accepted at once */
#define KX3_ANSWER_MAX (1 + KX3_SLOTS_MAX * (KX3_SHARE_LEN + KX3_TAG_LEN))
#define KX3_CONFIRM_LEN (1 + KX3_TAG_LEN)
#define KX3_KEY_LEN 32
#define KX3_HASH_LEN 64

/*
 * Results up to KX3_REJECT_MAX are also sent to the peer, as the reason in a
 * REJECT message.
 */
enum kx3_result {
	KX3_DONE,
	KX3_PASSWORD, /* none of the accepted passwords matches */
	KX3_FAILURES, /* too many exchanges with the peer's address failed */
	KX3_BUSY,
	/*
	 * the peer's HELLO has the same name as this host, or the engine sent a
	 * HELLO with a name that is not this host's
	 */
	KX3_NAME,
	KX3_HOST_KEY, /* the peer has the password, but not its pinned key */
	KX3_REJECT_MAX = KX3_HOST_KEY,
	/*
	 * the peer's share has an invalid encoding, or is the identity element
	 */
	KX3_SHARE,
	KX3_MALFORMED,
	KX3_EXPIRED, /* the handle is unknown, or the message came too late */
	KX3_RESULT_MAX
};

struct imsg_kx3_start {
	uint32_t conn;
	struct ipaddr addr; /* address of the peer */
	uint8_t outbound;
	uint8_t secondary; /* if we dialled: 1 to use the second password */
	uint16_t hello_len[2];
	uint8_t header[2][KX3_HEADER_LEN];
	uint8_t hello[2][512];
	uint8_t share[KX3_SHARE_LEN]; /* peer's share, if the peer dialled */
};

struct imsg_kx3_started {
	uint32_t conn;
	uint32_t handle;
	uint32_t result; /* enum kx3_result */
	uint32_t len;
	/* if we dialled: our share; otherwise: our answer */
	uint8_t frame[KX3_ANSWER_MAX];
	uint8_t pad[3];
};

struct imsg_kx3_finish {
	uint32_t conn;
	uint32_t handle;
	uint32_t len;
	/* if we dialled: the peer's answer; otherwise: its confirmation */
	uint8_t frame[KX3_ANSWER_MAX];
	uint8_t pad[3];
};

/* What the engine gets from a successful handshake. */
struct kx3_keys {
	/* keys for sending: [0] for the side that dialled, [1] for the other */
	uint8_t tcp[2][KX3_KEY_LEN];
	uint8_t udp[2][KX3_KEY_LEN];
	uint8_t rekey[KX3_KEY_LEN];
	uint8_t th[KX3_HASH_LEN]; /* hash of the handshake, not secret */
};

struct imsg_kx3_finished {
	uint32_t conn;
	uint32_t result; /* enum kx3_result */
	uint32_t slot; /* which of the responder's passwords matched */
	uint32_t session; /* id of the new session in the parent */
	/* serial number of our password that matched, see IMSG_PASSWORDS */
	uint32_t serial;
	uint32_t len;
	uint8_t frame[KX3_CONFIRM_LEN]; /* our confirmation, if we dialled */
	uint8_t pad[3];
	struct kx3_keys keys;
};

struct imsg_kx3_cancel {
	uint32_t handle;
};

/*
 * Re-authentication of a session (protocol.md 6). The field "handle" means
 * the same as in the handshake above. The finish message is struct
 * imsg_kx3_finish here too.
 */
struct imsg_reauth_start {
	uint32_t conn;
	uint32_t session;
	/*
	 * if the peer dialled: the number that it has given to this
	 * re-authentication; otherwise unused
	 */
	uint32_t count;
	uint32_t secondary; /* if we dialled: 1 to use the second password */
	uint8_t share[KX3_SHARE_LEN]; /* peer's share, if the peer dialled */
};

struct imsg_reauth_started {
	uint32_t conn;
	uint32_t handle;
	uint32_t result; /* enum kx3_result */
	uint32_t count;
	uint32_t len;
	/* if we dialled: our share; otherwise: our answer */
	uint8_t frame[KX3_ANSWER_MAX];
	uint8_t pad[3];
};

struct imsg_reauth_finished {
	uint32_t conn;
	uint32_t result; /* enum kx3_result */
	uint32_t slot; /* which of the responder's passwords matched */
	/* serial number of our password that matched, see IMSG_PASSWORDS */
	uint32_t serial;
	uint32_t len;
	uint8_t frame[KX3_CONFIRM_LEN]; /* our confirmation, if we dialled */
	uint8_t pad[3];
	uint8_t key[KX3_KEY_LEN]; /* key for the next rekeying */
};

/*
 * The engine reports to the parent whether the peer accepted our confirmation.
 * It does so only if we dialled, because otherwise we send no confirmation.
 */
struct imsg_reauth_verdict {
	uint32_t session;
	uint32_t count;
	uint32_t result; /* enum kx3_result */
};

/*
 * The peer of this session has become a neighbour (IMSG_SESSION_UP), or the
 * session's connection has ended (IMSG_SESSION_END) or must end
 * (IMSG_SESSION_REFUSED).
 */
struct imsg_session {
	uint32_t session;
	char nickname
	    [CTL_HOST_NICKNAME_MAX]; /* the peer's, with IMSG_SESSION_UP */
};

#define KX3_MESSAGE_MAX 1024

/*
 * A message between the parent processes of two hosts. The engines relay it,
 * but cannot read it.
 */
struct imsg_parent_message {
	uint32_t session;
	uint32_t len; /* length of the message, at most KX3_MESSAGE_MAX */
	uint8_t bytes[KX3_MESSAGE_MAX];
};

_Static_assert(
    sizeof(struct imsg_kx3_start) == 26 + 2 * 519 + 32, "no padding");
_Static_assert(sizeof(struct imsg_kx3_started) == 148, "no padding");
_Static_assert(sizeof(struct imsg_kx3_finish) == 144, "no padding");
_Static_assert(sizeof(struct imsg_kx3_finished) == 60 + 224, "no padding");
_Static_assert(sizeof(struct imsg_reauth_start) == 48, "no padding");
_Static_assert(sizeof(struct imsg_reauth_started) == 152, "no padding");
_Static_assert(sizeof(struct imsg_reauth_finished) == 88, "no padding");

#endif
