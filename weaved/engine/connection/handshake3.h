/*
 * The handshake of protocol version 3 (protocol.md 4) as a table of states
 * and events. This code sends nothing and has no keys. The flags that it
 * returns tell the caller when to send a frame, and when to ask the parent
 * process for the next step of the key exchange.
 *
 * 	always:              IDLE -> HEADER -> HELLO
 * 	if we dialled:       -> STARTING -> SHARE_SENT
 * 	if the peer dialled: -> SHARE_WAIT -> ANSWERING -> CONFIRM_WAIT
 * 	always:              -> CHECKING -> FEATURES -> UP
 *
 * Any event that a state does not expect leads to CLOSED, with a reason.
 */
#ifndef ENGINE_CONNECTION_HANDSHAKE3_H
#define ENGINE_CONNECTION_HANDSHAKE3_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/cause.h"
#include "weaved/ipc/hello.h"
#include "weaved/ipc/kx3.h"

/* how soon after its protocol header the peer's features must arrive, ms */
#define HANDSHAKE3_DEADLINE 5000
/* maximum size of a frame that comes before the features, bytes */
#define HANDSHAKE3_FRAME_MAX HELLO_MAX
#define HANDSHAKE3_FEATURES_MAX 4096

enum handshake3_state {
	HANDSHAKE3_IDLE,
	HANDSHAKE3_HEADER,
	HANDSHAKE3_HELLO,
	/* the parent process creates our share of the key exchange */
	HANDSHAKE3_STARTING,
	HANDSHAKE3_SHARE_SENT,
	HANDSHAKE3_SHARE_WAIT,
	/* the parent process creates our answer to the peer's share */
	HANDSHAKE3_ANSWERING,
	HANDSHAKE3_CONFIRM_WAIT,
	/* the parent process checks the peer's authentication tag */
	HANDSHAKE3_CHECKING,
	HANDSHAKE3_FEATURES,
	HANDSHAKE3_UP,
	HANDSHAKE3_CLOSED,
	HANDSHAKE3_STATE_MAX
};

enum handshake3_event {
	HANDSHAKE3_BEGIN,
	/* the event's data is the header, KX3_HEADER_LEN bytes */
	HANDSHAKE3_GOT_HEADER,
	/*
	 * from here to HANDSHAKE3_GOT_OTHER, the event's data is the body of a
	 * message
	 */
	HANDSHAKE3_GOT_HELLO,
	HANDSHAKE3_GOT_SHARE,
	HANDSHAKE3_GOT_ANSWER,
	HANDSHAKE3_GOT_CONFIRM,
	/* data is an encrypted body, which the caller must decrypt */
	HANDSHAKE3_GOT_SEALED,
	HANDSHAKE3_GOT_REJECT,
	/* data is an unknown message, or one that is too long */
	HANDSHAKE3_GOT_OTHER,
	/* answer of the parent process: the event's data is a frame to send */
	HANDSHAKE3_STARTED,
	/*
	 * answer of the parent process: the event's data is a frame to send, or
	 * empty if there is nothing to send
	 */
	HANDSHAKE3_FINISHED,
	/*
	 * the parent process refused to continue: data is one byte, the reason
	 * (enum kx3_result)
	 */
	HANDSHAKE3_REFUSED,
	HANDSHAKE3_JOINED, /* the features were decrypted and are valid */
	HANDSHAKE3_TIMEOUT,
	HANDSHAKE3_HANGUP, /* the peer closed, or the connection broke */
	HANDSHAKE3_EVENT_MAX
};

/* Flags for what the caller must do, in this order. */
/*
 * send the first hs->out_len bytes of hs->out, after a field with their length;
 * only our protocol header is sent without that field
 */
#define HANDSHAKE3_SEND 0x01u
/* send the parent the request from handshake3_fill_start() */
#define HANDSHAKE3_ASK_START 0x02u
/* send the parent the received body, to finish the key exchange */
#define HANDSHAKE3_ASK_FINISH 0x04u
#define HANDSHAKE3_KEYS 0x08u /* encrypt and decrypt all bodies from now on */
/* decrypt the received body, which has the peer's features */
#define HANDSHAKE3_OPEN 0x10u
#define HANDSHAKE3_CLOSE 0x20u /* close the connection; hs->reason says why */

enum handshake3_reason {
	HANDSHAKE3_NO_REASON, /* not a reason: the connection stays open */
	/* our parent process found that the passwords differ */
	HANDSHAKE3_PASSWORD,
	/* we refuse this address for a while, because it failed too often */
	HANDSHAKE3_FAILURES,
	HANDSHAKE3_BUSY,
	HANDSHAKE3_NAME,
	HANDSHAKE3_HOST_KEY,
	/* the peer's share of the key exchange is not valid */
	HANDSHAKE3_SHARE,
	HANDSHAKE3_MALFORMED,
	HANDSHAKE3_EXPIRED,
	/*
	 * The next five reasons are those that the peer reports. They have the
	 * same order as in enum kx3_result.
	 */
	HANDSHAKE3_PEER_PASSWORD,
	HANDSHAKE3_PEER_FAILURES,
	HANDSHAKE3_PEER_BUSY,
	HANDSHAKE3_PEER_NAME,
	HANDSHAKE3_PEER_HOST_KEY,
	/* the peer refused to continue, for a reason that we do not know */
	HANDSHAKE3_PEER_OTHER,
	HANDSHAKE3_UNEXPECTED,
	HANDSHAKE3_TIMED_OUT,
	/* the peer closed the connection before the key exchange was done */
	HANDSHAKE3_HUNG_UP,
	/* the peer closed the connection after the key exchange was done */
	HANDSHAKE3_HUNG_UP_LATE,
	HANDSHAKE3_REASON_MAX
};

struct handshake3 {
	enum handshake3_state state;
	enum handshake3_reason reason;
	bool outbound;
	uint64_t peer_id; /* our own name */
	uint64_t peer; /* name of the peer, known after its HELLO */
	/* protocol headers of both sides, as in struct imsg_kx3_start */
	uint8_t header[2][KX3_HEADER_LEN];
	uint16_t hello_len[2];
	uint8_t hello[2][HELLO_MAX];
	/* if the peer dialled: the peer's share of the key exchange */
	uint8_t share[KX3_SHARE_LEN];
	uint8_t out[KX3_ANSWER_MAX];
	size_t out_len;
};

/* nonce must be fresh and random. "header" is our own protocol header. */
void handshake3_init(struct handshake3 *hs, bool outbound, uint64_t peer_id,
    const uint8_t header[KX3_HEADER_LEN], const uint8_t nonce[HELLO_NONCE_LEN]);
/*
 * Sets this flag of hello.h in our HELLO. Call this before the first event.
 */
void handshake3_offer(struct handshake3 *hs, uint32_t flag);
/* Likewise adds our public key, unless it is all zeros. */
void handshake3_offer_key(
    struct handshake3 *hs, const uint8_t key[HELLO_KEY_LEN]);
/*
 * Returns true if both sides have set this flag. Valid after the peer's HELLO.
 */
bool handshake3_agrees(const struct handshake3 *hs, uint32_t flag);
/*
 * Returns the event to pass to handshake3_event() for this received body, which
 * may have any length. The event also depends on hs->state.
 */
enum handshake3_event handshake3_classify(
    const struct handshake3 *hs, const uint8_t *body, size_t len);
/*
 * Returns HANDSHAKE3_* flags that say what to do. data is NULL if the event has
 * no data.
 */
unsigned handshake3_event(struct handshake3 *hs, enum handshake3_event event,
    const uint8_t *data, size_t len);
/*
 * Fills in the request to the parent, except conn, addr and secondary, which
 * the caller sets.
 */
void handshake3_fill_start(
    const struct handshake3 *hs, struct imsg_kx3_start *start);
/* Returns the length of the longest body that is allowed now. */
size_t handshake3_limit(const struct handshake3 *hs);
enum cause handshake3_cause(enum handshake3_reason reason);

#endif
