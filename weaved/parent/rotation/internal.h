/* What follower.c and leader.c share. */
#ifndef PARENT_ROTATION_INTERNAL_H
#define PARENT_ROTATION_INTERNAL_H

#include <string.h>

#include "common/addr.h"
#include "weaved/parent/rotation/rotation.h"

/*
 * length of the random number by which a leader recognises answers to its own
 * requests
 */
#define NONCE_LEN 8
/*
 * length of an answer that refuses a leader's request and names the leader that
 * the host follows instead
 */
#define REFUSAL_LEN (NONCE_LEN + PEER_ID_LEN)
/* The slots of ops->password(). */
#define SLOT_DIALLING 0
#define SLOT_SECOND 1

enum phase {
	PHASE_NONE,
	PHASE_ASKING, /* waiting for the state of all hosts */
	PHASE_ACTING /* waiting until all hosts have obeyed the command */
};

/* A host as the leader sees it. members[0] is the leader itself. */
struct member {
	uint64_t peer_id;
	bool up;
	bool was_up; /* value of "up" before the host list was last updated */
	bool skipped; /* the rotation continues without this host (--force) */
	uint8_t changes; /* how often the host has changed its answer */
	/*
	 * the host has reported its state and accepts us as leader; its last
	 * such answer came at the time "answered_at"
	 */
	bool answered;
	uint64_t answered_at; /* 0 if it has never answered */
	uint64_t sent_at;
	/* why the host refused, an enum rotation_refusal, or 0 */
	uint8_t refused;
	/*
	 * if the host refused because it has another leader: the name of that
	 * leader, or 0 if the host did not say
	 */
	uint64_t leader;
	enum ctl_rotation_step step;
	bool cannot_finish; /* the host has committed, but cannot finish yet */
	uint8_t id[SESSION_ROTATION_LEN];
	uint64_t generation;
};

struct rotation {
	uint64_t peer_id;
	const struct rotation_ops *ops;
	void *arg;
	bool disabled;
	struct rotation_saved record;
	uint64_t leader; /* host that may command this one, or 0 */
	uint64_t leader_until;
	/* random number that our leader sent, and that our answers repeat */
	uint8_t leader_nonce[NONCE_LEN];
	/* wrong guesses at the password since this rotation began */
	uint8_t guesses;
	/* the commanded step has failed, and the leader does not know yet */
	bool failed;

	/* The fields below are used while this host leads. */
	enum phase phase;
	enum ctl_rotate_action goal;
	bool force;
	bool awaits_view; /* the other hosts are not known yet */
	bool granted; /* all hosts have accepted us as leader at least once */
	bool finished; /* this host has finished the rotation that it leads */
	bool acted; /* this host has sent a command as leader */
	/* our random number, which valid answers repeat */
	uint8_t nonce[NONCE_LEN];
	enum rotation_kind command;
	uint64_t deadline;
	uint8_t id[SESSION_ROTATION_LEN];
	uint64_t generation;
	size_t len; /* length of the new password, or 0 if there is none */
	uint8_t *password; /* the new password, in locked memory */
	struct member members[ROTATION_PEERS_MAX + 1];
	size_t nmembers;
};

/* Stands for "no rotation" where the id of a rotation is expected. */
static const uint8_t none[SESSION_ROTATION_LEN];

/* Returns true if both ids are those of the same rotation. */
static inline bool
same(const uint8_t *a, const uint8_t *b)
{
	return memcmp(a, b, SESSION_ROTATION_LEN) == 0;
}

static inline enum ctl_rotation_step
step_of(const struct rotation *rotation)
{
	return rotation->ops->step(rotation->arg);
}

/* The new password is the second one until this host commits to it. */
static inline size_t
slot_of_new_password(enum ctl_rotation_step step)
{
	return step == CTL_ROTATION_STAGED ? SLOT_SECOND : SLOT_DIALLING;
}

/* Returns true if this is the password in the slot (see ops->password). */
bool rotation_has_password(const struct rotation *rotation, size_t slot,
    const uint8_t *password, size_t len);
/*
 * Corrects the record after a crash, or after steps that were taken by hand. If
 * the record and the password files differ, the files are right.
 */
void rotation_reconcile(struct rotation *rotation);
/*
 * Handles a message from a leader. Returns true if it has written an answer to
 * *out. Returns false if the message needs no answer, or if this host cannot
 * answer before its current step has ended.
 */
bool rotation_serve(struct rotation *rotation, uint64_t peer, bool revoked,
    const struct session_body *body, uint64_t now, struct session_body *out);

/* In leader.c. */
/* Records a host's answer. Does nothing if this host does not lead. */
void rotation_take_answer(struct rotation *rotation, uint64_t peer,
    const struct session_body *body, uint64_t now);
/* Sends what is due and, if all hosts have answered, begins the next step. */
void rotation_drive(struct rotation *rotation, uint64_t now);

#endif
