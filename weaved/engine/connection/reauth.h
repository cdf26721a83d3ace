/*
 * Authenticates a version 3 connection again while it runs (protocol.md
 * 6). This is another key exchange, relayed between the peer and our parent.
 * Only the side that dialled starts it. "(parent)" marks states that wait for
 * the parent:
 *
 * 	dialled                                    accepted
 * 	IDLE
 * 	STARTING (parent)
 * 	WAITING            -- 2: share -->         STARTING (parent)
 * 	CHECKING (parent)  <- 3: answer --         WAITING
 * 	VERDICT            -- 4: confirmation -->  CHECKING (parent)
 * 	IDLE               <- 5: result --         IDLE
 *
 * The steps are numbered as in the handshake, whose step 1 has no counterpart
 * here. A REJECT in place of 3 or 4 ends the exchange and is not answered. Each
 * body begins with the number of the step and the number of the
 * re-authentication. In steps 2 to 4, the same data as in the handshake
 * follows. This code does no I/O. Times are in ms of CLOCK_BOOTTIME, like the
 * age of keys.
 */
#ifndef ENGINE_CONNECTION_REAUTH_H
#define ENGINE_CONNECTION_REAUTH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/ipc/kx3.h"

#define REAUTH_HEAD_LEN 5
#define REAUTH_BODY_MAX (REAUTH_HEAD_LEN + KX3_ANSWER_MAX)
/* longest interval between re-authentications, ms; the shortest is 1000 */
#define REAUTH_INTERVAL 3600000
#define REAUTH_JITTER 10000
/* ms from a failed re-authentication to the next attempt */
#define REAUTH_RETRY 60000
/* the connection ends if the peer does not answer within this many ms */
#define REAUTH_SILENCE 30000
/*
 * the connection ends if re-authentication is this overdue, ms; that allows
 * three tries
 */
#define REAUTH_OVERDUE 150000
/*
 * A peer's new password may be one of ours, so WIRE_REVOKED triggers a
 * re-authentication. This limits how often, because each attempt gives the peer
 * one guess at our password.
 */
#define REAUTH_REVOKED_MAX 3

enum reauth_state {
	REAUTH_IDLE,
	REAUTH_STARTING,
	REAUTH_WAITING,
	REAUTH_CHECKING,
	/* waits for the peer's result; only on the dialling side */
	REAUTH_VERDICT,
	REAUTH_STATE_MAX
};

/* Flags for what the caller must do, in this order. */
/* send reauth->count and reauth->body to the parent, to start an exchange */
#define REAUTH_ASK_START 0x01u
/* send reauth->body to the parent, to finish the exchange */
#define REAUTH_ASK_FINISH 0x02u
#define REAUTH_SEND 0x04u /* send reauth->body to the peer */
/* tell the parent the peer's verdict, which is in reauth->result */
#define REAUTH_NOTIFY 0x08u
#define REAUTH_DONE 0x10u /* use reauth->key in the next rekeying */
#define REAUTH_FAILED 0x20u /* reauth->result and reauth->by_peer say why */
#define REAUTH_CLOSE 0x40u /* close the connection: the peer broke the rules */

struct reauth {
	enum reauth_state state;
	bool outbound; /* we dialled the peer */
	bool second; /* if we dialled: this try uses our second password */
	uint32_t count; /* number of the current re-authentication */
	uint64_t interval;
	uint64_t due; /* if we dialled: time of the next re-authentication */
	/*
	 * when the connection ends unless the peer has answered; 0 if no answer
	 * is awaited
	 */
	uint64_t answer_deadline;
	uint32_t serial; /* serial number of our password that matched */
	/* result of the last re-authentication, an enum kx3_result */
	uint8_t result;
	uint8_t revoked; /* number of WIRE_REVOKED since the last success */
	bool by_peer; /* the peer reported this result */
	/* key for the next rekeying, valid once REAUTH_DONE was returned */
	uint8_t key[KX3_KEY_LEN];
	uint8_t body[REAUTH_BODY_MAX];
	size_t len;
};

void reauth_init(
    struct reauth *reauth, bool outbound, uint64_t interval, uint64_t now);
void reauth_wipe(struct reauth *reauth);
/* If we dialled, makes the next re-authentication due within REAUTH_JITTER. */
void reauth_soon(struct reauth *reauth, uint64_t now);
bool reauth_running(const struct reauth *reauth);

/*
 * This function and the next three return REAUTH_* flags. reauth_begin() starts
 * an exchange if we dialled and none is running.
 */
unsigned reauth_begin(struct reauth *reauth);
/* Handles a message from the peer. "body" is the message without its tag. */
unsigned reauth_message(
    struct reauth *reauth, const uint8_t *body, size_t len, uint64_t now);
/*
 * Handle the parent's answers. The answers need not be valid, and unexpected
 * ones are ignored.
 */
unsigned reauth_started(struct reauth *reauth,
    const struct imsg_reauth_started *started, uint64_t now);
unsigned reauth_finished(struct reauth *reauth,
    const struct imsg_reauth_finished *finished, uint64_t now);
/* Returns the result as text for the log. */
const char *reauth_text(const struct reauth *reauth);

#endif
