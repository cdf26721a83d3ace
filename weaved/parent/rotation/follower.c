/*
 * The follower's side of a mesh-wide password rotation, which runs on every
 * host, including the leader. The tables are at the top of leader.c.
 *
 * The keyring knows this host's step (step_of()). The "record" (struct
 * rotation_saved) is kept on disk, and says to which rotation that step
 * belongs:
 *
 *    step                record.id   meaning
 *    before              none        idle; record.finished is the last rotation
 *    staged, committed   none        begun on this host alone (began_by_hand())
 *    staged, committed   set         part of that rotation of the mesh
 *    before              set         just ended: finished if record.finishing,
 *                                    else aborted (rotation_reconcile())
 *
 * The "lease" is the right of one host, rotation->leader, to command this one.
 *
 * What a message's payload holds depends on its kind (rotation.h):
 *
 *    STAGE                   the new password
 *    ASK, other commands     the leader's nonce, then a byte of 0
 *    STATE                   the nonce, then perhaps the flag "cannot finish"
 *    REFUSE                  the nonce, then perhaps the peer ID of a leader
 */
#include <sys/param.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/parent/rotation/internal.h"

/*
 * If our operator began a rotation on this host alone, a leader can take
 * control of that rotation only by sending the same new password. So that
 * nobody can guess it, we accept only this many wrong passwords, and then
 * refuse all.
 */
#define GUESSES_MAX 3
/*
 * Each rotation has a number, its generation, which must be higher than
 * finished_generation. A finished rotation raises finished_generation by at
 * most this much. Otherwise a member that chose the highest number would leave
 * none for later rotations.
 */
#define GENERATION_JUMP (UINT64_C(1) << 20)

static void save_record(struct rotation *);

static const uint8_t *
nonce_of(const struct session_body *body)
{
	return body->payload;
}

/* Makes the nonce the only content of the answer's payload. */
static void
put_nonce(struct session_body *out, const uint8_t *nonce)
{
	memcpy(out->payload, nonce, NONCE_LEN);
	out->len = NONCE_LEN;
}

/*
 * Returns true if the leader has sent a byte after its nonce. Only then may our
 * answer have a flag in that place.
 */
static bool
accepts_flag(const struct session_body *body)
{
	return body->kind != ROTATE_MESH_STAGE && body->len == NONCE_LEN + 1;
}

/* Returns true if the message tells a host to take a step, or to undo one. */
static bool
is_command(enum rotation_kind kind)
{
	return kind == ROTATE_MESH_STAGE || kind == ROTATE_MESH_COMMIT ||
	    kind == ROTATE_MESH_FINISH || kind == ROTATE_MESH_UNCOMMIT ||
	    kind == ROTATE_MESH_UNSTAGE;
}

/* Returns true for the kinds of message that rotation_serve() handles. */
static bool
is_leader_kind(enum rotation_kind kind)
{
	return kind == ROTATE_MESH_ASK || is_command(kind) ||
	    kind == ROTATE_MESH_RELEASE;
}

struct rotation *
rotation_new(uint64_t peer_id, const struct rotation_saved *record,
    const struct rotation_ops *ops, void *arg)
{
	struct rotation *rotation = calloc(1, sizeof(*rotation));

	if (rotation == NULL)
		return NULL;
	if ((rotation->password = sodium_malloc(SESSION_PAYLOAD_MAX)) == NULL) {
		free(rotation);
		return NULL;
	}
	rotation->peer_id = peer_id;
	rotation->record = *record;
	rotation->ops = ops;
	rotation->arg = arg;
	return rotation;
}

void
rotation_free(struct rotation *rotation)
{
	if (rotation == NULL)
		return;
	sodium_free(rotation->password);
	free(rotation);
}

void
rotation_set_finishing(struct rotation *rotation, bool finishing)
{
	if (same(rotation->record.id, none) ||
	    rotation->record.finishing == finishing)
		return;
	rotation->record.finishing = finishing;
	save_record(rotation);
}

void
rotation_step_failed(struct rotation *rotation)
{
	rotation->failed = true;
	rotation_reconcile(rotation);
}

void
rotation_set_disabled(struct rotation *rotation, bool disabled)
{
	rotation->disabled = disabled;
}

static void
save_record(struct rotation *rotation)
{
	rotation->ops->keep(rotation->arg, &rotation->record);
}

static bool
change(struct rotation *rotation, enum ctl_rotate_action action)
{
	return rotation->ops->change(rotation->arg, action, NULL, 0);
}

bool
rotation_has_password(const struct rotation *rotation, size_t slot,
    const uint8_t *password, size_t len)
{
	size_t our_len;
	const uint8_t *ours =
	    rotation->ops->password(rotation->arg, slot, &our_len);

	return len == our_len && sodium_memcmp(ours, password, len) == 0;
}

static void
raise_finished_generation(struct rotation_saved *record)
{
	uint64_t last = record->finished_generation;

	if (record->generation > last)
		record->finished_generation +=
		    MIN(record->generation - last, GENERATION_JUMP);
}

void
rotation_reconcile(struct rotation *rotation)
{
	struct rotation_saved *record = &rotation->record;
	enum ctl_rotation_step step = step_of(rotation);

	if (step == CTL_ROTATION_BEFORE)
		rotation->guesses = 0;
	if (same(record->id, none) || step == ROTATION_CHANGING)
		return;
	if (step != CTL_ROTATION_BEFORE) {
		/* The rotation is still on, so any attempt to finish failed. */
		rotation_set_finishing(rotation, false);
		return;
	}
	/* The rotation is over: it was finished, or else aborted. */
	if (record->finishing) {
		memcpy(record->finished, record->id, sizeof(record->finished));
		raise_finished_generation(record);
	}
	record->finishing = false;
	memset(record->id, 0, sizeof(record->id));
	save_record(rotation);
}

/*
 * Returns false if we must refuse the peer's message, because another leader's
 * lease is still valid. Otherwise returns true, and grants or renews the peer's
 * lease unless its password is revoked. Such a peer cannot command us, but
 * still gets our state.
 */
static bool
grant_lease(
    struct rotation *rotation, uint64_t peer, bool revoked, uint64_t now)
{
	if (rotation->leader != 0 && rotation->leader != peer &&
	    now < rotation->leader_until)
		return false;
	if (revoked)
		return true;
	rotation->leader = peer;
	rotation->leader_until = now + ROTATION_LEASE;
	return true;
}

/*
 * Returns true if this host leads a rotation and continues to lead although the
 * peer wants to lead, too. If two hosts begin at the same time, the one with
 * the lower peer ID continues.
 */
static bool
keeps_lead(const struct rotation *rotation, uint64_t peer)
{
	return rotation->phase != PHASE_NONE &&
	    rotation->goal != CTL_ROTATE_STATUS && peer != rotation->peer_id &&
	    (rotation->granted || rotation->peer_id < peer);
}

/*
 * Adds the name of our leader to a refusal. If we lead and do not yield to the
 * peer, adds our own name, which makes the peer stop trying to lead. Otherwise
 * a lease that we hold ourselves is reported as 0, which names nobody.
 */
static void
add_leader_to_refusal(const struct rotation *rotation, uint64_t peer,
    const struct session_body *body, struct session_body *out)
{
	uint64_t leader =
	    rotation->leader == rotation->peer_id ? 0 : rotation->leader;

	put_nonce(out, nonce_of(body));
	peer_id_put(keeps_lead(rotation, peer) ? rotation->peer_id : leader,
	    out->payload + NONCE_LEN);
	out->len = REFUSAL_LEN;
}

/*
 * Returns true if the operator began our rotation without --mesh, for this host
 * alone. Perhaps the operator wants to exclude another host from the mesh, and
 * does not give it the new password. So a host that leads a rotation of the
 * whole mesh may control our rotation only if it knows our new password.
 */
static bool
began_by_hand(const struct rotation *rotation)
{
	return same(rotation->record.id, none) &&
	    rotation->leader != rotation->peer_id;
}

/*
 * Called when a leader wants this host to join its rotation, but this host is
 * in a rotation already. Returns true if the leader has the same new password,
 * because then its rotation is the same as ours. If our operator began our
 * rotation by hand, refuses all leaders after a few wrong passwords, so that
 * they cannot guess our new password.
 */
static bool
try_join(struct rotation *rotation, const struct session_body *body)
{
	size_t slot = slot_of_new_password(step_of(rotation));

	if (began_by_hand(rotation) && rotation->guesses == GUESSES_MAX)
		return false;
	if (rotation_has_password(rotation, slot, body->password, body->len))
		return true;
	if (began_by_hand(rotation))
		rotation->guesses++;
	return false;
}

/* Enters the leader's rotation from "before". Returns a refusal or 0. */
static uint8_t
begin_rotation(struct rotation *rotation, const struct session_body *body)
{
	struct rotation_saved *record = &rotation->record;
	bool done = true;

	if (body->generation <= record->finished_generation)
		return ROTATE_MESH_OLD;
	memcpy(record->id, body->rotation, sizeof(record->id));
	record->generation = body->generation;
	/* If we use that password already, we have finished. */
	record->finishing = rotation_has_password(
	    rotation, SLOT_DIALLING, body->password, body->len);
	save_record(rotation);
	if (!record->finishing)
		done = rotation->ops->change(
		    rotation->arg, CTL_ROTATE_STAGE, body->password, body->len);
	rotation_reconcile(rotation);
	return done ? 0 : ROTATE_MESH_FAILED;
}

/*
 * Stages the new password, unless the operator, or another daemon that uses the
 * same password file, has done so already. Like obey(), returns a refusal or 0.
 */
static uint8_t
obey_stage(struct rotation *rotation, const struct session_body *body)
{
	struct rotation_saved *record = &rotation->record;
	enum ctl_rotation_step step = step_of(rotation);

	if (step == CTL_ROTATION_BEFORE &&
	    !same(body->rotation, record->finished))
		return begin_rotation(rotation, body);
	/* A repeated command: we have finished this rotation, or are in it. */
	if (step == CTL_ROTATION_BEFORE || same(body->rotation, record->id))
		return 0;
	/* Only a rotation that has no id yet can join the leader's. */
	if (!same(record->id, none) || !try_join(rotation, body))
		return ROTATE_MESH_OTHER;
	memcpy(record->id, body->rotation, sizeof(record->id));
	record->generation = body->generation;
	save_record(rotation);
	return 0;
}

/*
 * Finishes the rotation. Saves the intent first, because after a crash this
 * host must know whether the rotation was finished or aborted.
 */
static uint8_t
obey_finish(struct rotation *rotation)
{
	rotation->record.finishing = true;
	save_record(rotation);
	if (change(rotation, CTL_ROTATE_FINISH)) {
		rotation_reconcile(rotation);
		return 0;
	}
	rotation->record.finishing = false;
	save_record(rotation);
	return ROTATE_MESH_FAILED;
}

/* Returns true if the command undoes exactly the step that we have reached. */
static bool
undoes(enum rotation_kind command, enum ctl_rotation_step step)
{
	return (command == ROTATE_MESH_UNCOMMIT &&
		   step == CTL_ROTATION_COMMITTED) ||
	    (command == ROTATE_MESH_UNSTAGE && step == CTL_ROTATION_STAGED);
}

/*
 * Obeys a command, and returns 0 or an enum rotation_refusal. A command that
 * does not fit our current step changes nothing, and our answer then reports
 * that step to the leader.
 */
static uint8_t
obey(struct rotation *rotation, const struct session_body *body)
{
	enum ctl_rotation_step step = step_of(rotation);
	bool done = true;

	if (body->kind == ROTATE_MESH_STAGE)
		return obey_stage(rotation, body);
	if (step == CTL_ROTATION_BEFORE)
		return 0;
	if (!same(body->rotation, rotation->record.id) ||
	    began_by_hand(rotation))
		return ROTATE_MESH_OTHER;
	if (body->kind == ROTATE_MESH_FINISH && step == CTL_ROTATION_COMMITTED)
		return obey_finish(rotation);
	if (body->kind == ROTATE_MESH_COMMIT && step == CTL_ROTATION_STAGED)
		done = change(rotation, CTL_ROTATE_COMMIT);
	else if (undoes(body->kind, step))
		done = change(rotation, CTL_ROTATE_ABORT);
	rotation_reconcile(rotation);
	return done ? 0 : ROTATE_MESH_FAILED;
}

/*
 * Writes REFUSE, or our STATE if "refusal" is 0. In the step "before", STATE
 * has the generation of the last finished rotation, and says "finished" if that
 * is the rotation in the leader's message.
 */
static void
make_answer(struct rotation *rotation, const struct session_body *body,
    uint8_t refusal, struct session_body *out)
{
	const struct rotation_saved *record = &rotation->record;

	memset(out, 0, sizeof(*out));
	put_nonce(out, rotation->leader_nonce);
	memcpy(out->rotation, record->id, sizeof(out->rotation));
	out->generation = record->generation;
	if (refusal != 0) {
		out->kind = ROTATE_MESH_REFUSE;
		out->step = refusal; /* a REFUSE has its reason here */
		return;
	}
	out->kind = ROTATE_MESH_STATE;
	out->step = (uint8_t)step_of(rotation);
	if (out->step == CTL_ROTATION_COMMITTED && accepts_flag(body) &&
	    !rotation->ops->may_finish(rotation->arg)) {
		/* The flag "cannot finish yet" follows the nonce. */
		out->payload[NONCE_LEN] = 1;
		out->len = NONCE_LEN + 1;
	}
	if (out->step != CTL_ROTATION_BEFORE)
		return;
	out->generation = record->finished_generation;
	if (!same(body->rotation, none) &&
	    same(body->rotation, record->finished)) {
		out->step = CTL_ROTATION_FINISHED;
		memcpy(out->rotation, body->rotation, sizeof(out->rotation));
	}
}

/*
 * Serves an ASK, by which a peer can become our leader. Returns 0, or
 * ROTATE_MESH_LED if this host or another one keeps the lead.
 */
static uint8_t
serve_ask(struct rotation *rotation, uint64_t peer, bool revoked,
    const struct session_body *body, uint64_t now)
{
	if (keeps_lead(rotation, peer) ||
	    !grant_lease(rotation, peer, revoked, now))
		return ROTATE_MESH_LED;
	memcpy(rotation->leader_nonce, nonce_of(body), NONCE_LEN);
	rotation->failed = false;
	return 0;
}

/*
 * Obeys a command only if its sender is our leader already. Returns 0 or an
 * enum rotation_refusal.
 */
static uint8_t
serve_command(struct rotation *rotation, uint64_t peer, bool revoked,
    const struct session_body *body, uint64_t now)
{
	uint8_t refusal = 0;

	if (rotation->leader != peer ||
	    !grant_lease(rotation, peer, revoked, now))
		return ROTATE_MESH_LED;
	if (!rotation->failed)
		refusal = obey(rotation, body);
	/* The step may also have failed during that call. */
	if (rotation->failed)
		refusal = ROTATE_MESH_FAILED;
	rotation->failed = false;
	return refusal;
}

bool
rotation_serve(struct rotation *rotation, uint64_t peer, bool revoked,
    const struct session_body *body, uint64_t now, struct session_body *out)
{
	const bool asks = body->kind == ROTATE_MESH_ASK;
	uint8_t refusal;

	if (rotation->disabled && peer != rotation->peer_id) {
		make_answer(rotation, body, ROTATE_MESH_DISABLED, out);
		return true;
	}
	if (body->kind == ROTATE_MESH_RELEASE) {
		if (rotation->leader == peer)
			rotation->leader = 0;
		return false;
	}
	if (step_of(rotation) == ROTATION_CHANGING)
		return false;
	rotation_reconcile(rotation);
	if (asks)
		refusal = serve_ask(rotation, peer, revoked, body, now);
	else
		refusal = serve_command(rotation, peer, revoked, body, now);
	/*
	 * Do not answer while the step that the command began is still running.
	 * The leader repeats its command, so we can answer afterwards.
	 */
	if (refusal == 0 && step_of(rotation) == ROTATION_CHANGING)
		return false;
	make_answer(rotation, body, refusal, out);
	if (asks && refusal == ROTATE_MESH_LED)
		add_leader_to_refusal(rotation, peer, body, out);
	return true;
}

void
rotation_receive(struct rotation *rotation, uint64_t peer, bool revoked,
    const struct session_body *body, uint64_t now)
{
	struct session_body out;

	/*
	 * Ignore a peer with our own ID, because rotation_serve() trusts that
	 * ID.
	 */
	if (peer == rotation->peer_id)
		return;
	/*
	 * A peer with a revoked password cannot stage. Its other commands are
	 * accepted only while we are in no rotation. They change nothing then,
	 * but need an answer: the last command may have revoked the session's
	 * own password, and the leader repeats it until we answer.
	 */
	if (revoked && is_command(body->kind) &&
	    (body->kind == ROTATE_MESH_STAGE ||
		step_of(rotation) != CTL_ROTATION_BEFORE))
		return;
	if (body->kind == ROTATE_MESH_STATE || body->kind == ROTATE_MESH_REFUSE)
		rotation_take_answer(rotation, peer, body, now);
	else if (is_leader_kind(body->kind) &&
	    rotation_serve(rotation, peer, revoked, body, now, &out))
		rotation->ops->send(rotation->arg, peer, &out);
	if (rotation->phase != PHASE_NONE)
		rotation_drive(rotation, now);
}

const char *
rotation_step_text(enum ctl_rotation_step step)
{
	static const char *const words[CTL_ROTATION_STEP_MAX] = {
	    [CTL_ROTATION_BEFORE] = "before",
	    [CTL_ROTATION_STAGED] = "staged",
	    [CTL_ROTATION_COMMITTED] = "committed",
	    [CTL_ROTATION_FINISHED] = "finished",
	};

	return words[step];
}
