/*
 * The leader's side of a mesh-wide password rotation. rotation.h has the idea,
 * the invariants and the message format, and keyring.h one host's steps.
 * Message names below omit ROTATE_MESH_.
 *
 * The leader alternates between two phases until it reaches its goal:
 *
 *    phase    sends                    ends when
 *    ASKING   ASK                      all hosts have a fresh STATE: decide()
 *    ACTING   the command, own host    all hosts have reached its target
 *             first                    step, or one refuses with LED: ASKING
 *
 * decide() picks the command by the lowest step of all hosts or, to abort, by
 * the highest. A follower (follower.c) answers with STATE or REFUSE:
 *
 *    message    follower's step           effect
 *    ASK        any                       grants or renews the lease
 *    STAGE      before -> staged          OLD if the generation is too low
 *    COMMIT     staged -> committed
 *    FINISH     committed -> finished     sent only if all hosts can finish
 *    UNCOMMIT   committed -> staged       no abort once a host has finished
 *    UNSTAGE    staged -> before
 *    RELEASE    any                       ends the lease; has no answer
 *
 *  1. A follower obeys only the holder of its lease, and refuses others with
 *     LED. It refuses commands for another rotation with OTHER.
 *  2. Commands are idempotent: in any other step they change nothing.
 *  3. Of two new leaders, the lower peer ID wins, unless all hosts have
 *     already accepted the other one.
 *  4. The leader stops at the first fatal answer (fault_of()), or when a phase
 *     times out. --force instead skips hosts that are down, silent, failing,
 *     flapping or unable to finish, but never the leader's own host.
 *
 * Timers: an unanswered message is resent after ROTATION_RESEND (1 s). A STATE
 * is requested again after REASK (5 s), and is fresh for ROTATION_FRESH (10 s).
 * A phase times out after ROTATION_WAIT (60 s), or STATUS_WAIT (5 s) for a
 * status query. Another leader can get the lease ROTATION_LEASE (45 s) after
 * the holder's last message.
 *
 * members[0] is always this host.
 */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "weaved/parent/rotation/internal.h"

#define STATUS_WAIT 5000 /* longest wait for the state of all hosts, ms */
/*
 * The leader repeats its ASK this many ms after a host's last answer. That
 * renews the lease; otherwise the host would eventually accept another leader.
 */
#define REASK 5000
/*
 * How often a host may change its answer during a rotation. Three changes are
 * normal, one for each step; a host that restarts needs more.
 */
#define CHANGES_MAX 16
/* maximum length of the text that names missing hosts, bytes */
#define MISSING_TEXT_SIZE 471
/* room that this text must have left for one more host, bytes */
#define MISSING_ROOM_MIN (2 * ROTATION_NAME_MAX)

static void begin_asking(struct rotation *, uint64_t);
static void drive_asking(struct rotation *, uint64_t);
static void drive_acting(struct rotation *, uint64_t);
static void decide(struct rotation *, uint64_t);
static void decide_forward(struct rotation *, enum ctl_rotation_step, uint64_t);
static bool prepare_finish(struct rotation *);
static void decide_abort(struct rotation *, enum ctl_rotation_step, uint64_t);
static bool choose_abort_target(struct rotation *);
static bool choose_rotation(struct rotation *);
static void begin_acting(struct rotation *, enum rotation_kind, uint64_t);
static void on_deadline(struct rotation *, uint64_t);
static void stop_leading(
    struct rotation *, const struct reason *, const char *);
static void stop_for(struct rotation *, const struct member *, enum cause);
static size_t put_name(
    const struct rotation *, char *, size_t, uint64_t, size_t);
static size_t put_leader(
    const struct rotation *, const struct member *, char *, size_t);
static bool includes_finish(enum ctl_rotate_action);
static size_t put_refusal(
    const struct rotation *, const struct member *, char *, size_t);

static bool
goes_forward(enum ctl_rotate_action goal)
{
	return goal != CTL_ROTATE_STATUS && goal != CTL_ROTATE_ABORT;
}

static bool
includes_commit(enum ctl_rotate_action goal)
{
	return goal == CTL_ROTATE_COMMIT || includes_finish(goal);
}

static bool
includes_finish(enum ctl_rotate_action goal)
{
	return goal == CTL_ROTATE_FINISH || goal == CTL_ROTATE_RUN;
}

/* The order of the steps is: before, staged, committed, finished. */
static bool
is_earlier(enum ctl_rotation_step a, enum ctl_rotation_step b)
{
	return a < b;
}

static bool
is_self(const struct rotation *rotation, const struct member *member)
{
	return member == &rotation->members[0];
}

static bool
is_mid_rotation(const struct member *member)
{
	return member->step == CTL_ROTATION_STAGED ||
	    member->step == CTL_ROTATION_COMMITTED;
}

/* Returns true if the host has reported a step under an id other than ours. */
static bool
has_other_id(const struct rotation *rotation, const struct member *member)
{
	return member->answered && member->step != CTL_ROTATION_BEFORE &&
	    !same(member->id, rotation->id);
}

static bool
is_flapping(const struct member *member)
{
	return member->changes > CHANGES_MAX;
}

/* Returns true if the host is reachable and may get another message now. */
static bool
may_send(const struct member *member, uint64_t now)
{
	return member->up && now >= member->sent_at + ROTATION_RESEND;
}

static struct member *
member_find(struct rotation *rotation, uint64_t peer_id)
{
	for (size_t i = 0; i < rotation->nmembers; i++)
		if (rotation->members[i].peer_id == peer_id)
			return &rotation->members[i];
	return NULL;
}

/* An answer's payload begins with the nonce of its request. */
static bool
has_our_nonce(const struct rotation *rotation, const struct session_body *body)
{
	return memcmp(body->payload, rotation->nonce, NONCE_LEN) == 0;
}

/* Records a REFUSE, whose field "step" holds an enum rotation_refusal. */
static void
take_refusal(struct rotation *rotation, struct member *member,
    const struct session_body *body)
{
	const bool reason_is_known =
	    body->step > 0 && body->step < ROTATE_MESH_REFUSAL_MAX;

	/* Refusing a command counts as a changed answer. */
	if (rotation->phase == PHASE_ACTING)
		member->changes++;
	member->answered = false;
	member->refused = reason_is_known ? body->step : ROTATE_MESH_FAILED;
	member->leader = 0;
	if (body->len == REFUSAL_LEN && has_our_nonce(rotation, body))
		member->leader = peer_id_get(body->payload + NONCE_LEN);
}

/* Records a STATE, unless it is malformed or answers an earlier request. */
static void
take_state(struct rotation *rotation, struct member *member,
    const struct session_body *body, uint64_t now)
{
	const bool cannot_finish = body->len == NONCE_LEN + 1;
	const bool answers_stage = rotation->phase == PHASE_ACTING &&
	    rotation->command == ROTATE_MESH_STAGE;

	if (body->step >= CTL_ROTATION_STEP_MAX ||
	    (body->len != NONCE_LEN && !cannot_finish) ||
	    !has_our_nonce(rotation, body))
		return;
	if (!member->answered || member->step != body->step)
		rotation->ops->progress(&(struct ctl_rotation_node){
		    member->peer_id, body->step, .interim = 1});
	if (member->step != body->step || !same(member->id, body->rotation))
		member->changes++;
	member->answered = true;
	member->answered_at = now;
	member->refused = 0;
	member->step = (enum ctl_rotation_step)body->step;
	/* An answer to STAGE does not say whether the host can finish. */
	if (!answers_stage)
		member->cannot_finish = cannot_finish;
	memcpy(member->id, body->rotation, sizeof(member->id));
	member->generation = body->generation;
}

void
rotation_take_answer(struct rotation *rotation, uint64_t peer,
    const struct session_body *body, uint64_t now)
{
	struct member *member = member_find(rotation, peer);

	if (rotation->phase == PHASE_NONE || member == NULL)
		return;
	if (body->kind == ROTATE_MESH_REFUSE)
		take_refusal(rotation, member, body);
	else
		take_state(rotation, member, body, now);
}

/*
 * Sends a question or a command to a host. Our own host gets it by a function
 * call.
 */
static void
send_to(struct rotation *rotation, struct member *member,
    enum rotation_kind kind, uint64_t now)
{
	struct session_body body = {
	    .kind = (uint8_t)kind, .generation = rotation->generation};
	struct session_body out;

	memcpy(body.rotation, rotation->id, sizeof(body.rotation));
	if (kind == ROTATE_MESH_STAGE) {
		body.len = (uint16_t)rotation->len;
		memcpy(body.password, rotation->password, rotation->len);
	} else {
		/* The extra byte lets the answer say "cannot finish". */
		body.len = NONCE_LEN + 1;
		memcpy(body.payload, rotation->nonce, NONCE_LEN);
	}
	member->sent_at = now;
	if (member->peer_id != rotation->peer_id)
		rotation->ops->send(rotation->arg, member->peer_id, &body);
	else if (rotation_serve(
		     rotation, member->peer_id, false, &body, now, &out))
		rotation_take_answer(rotation, member->peer_id, &out, now);
	sodium_memzero(&body, sizeof(body));
}

/*
 * Returns true if the leader must consider this host. A leader that aborts a
 * rotation ignores hosts that take part in another one.
 */
static bool
takes_part(const struct rotation *rotation, const struct member *member)
{
	if (member->skipped)
		return false;
	return rotation->goal != CTL_ROTATE_ABORT ||
	    !has_other_id(rotation, member);
}

static bool
is_fresh(const struct member *member, uint64_t now)
{
	return member->answered && now - member->answered_at < ROTATION_FRESH;
}

static enum ctl_rotation_step
target_step(enum rotation_kind command)
{
	switch (command) {
	case ROTATE_MESH_COMMIT:
		return CTL_ROTATION_COMMITTED;
	case ROTATE_MESH_FINISH:
		return CTL_ROTATION_FINISHED;
	case ROTATE_MESH_UNSTAGE:
		return CTL_ROTATION_BEFORE;
	default:
		return CTL_ROTATION_STAGED;
	}
}

/*
 * Returns true if the member still has to obey the command. Returns false for a
 * member that joined late, because we do not know its state yet.
 */
static bool
must_obey(const struct rotation *rotation, const struct member *member)
{
	enum ctl_rotation_step step = member->step,
			       to = target_step(rotation->command);

	if (!takes_part(rotation, member) || !member->answered)
		return false;
	if (rotation->goal == CTL_ROTATE_ABORT)
		return is_earlier(to, step) && step != CTL_ROTATION_FINISHED;
	/* STAGE also gives our id to a host that has staged already. */
	return is_earlier(step, to) ||
	    (rotation->command == ROTATE_MESH_STAGE &&
		!same(member->id, rotation->id));
}

bool
rotation_leading(const struct rotation *rotation)
{
	return rotation->phase != PHASE_NONE;
}

/* Returns why no rotation to this new password can begin, or CAUSE_NONE. */
static enum cause
check_new_password(const struct rotation *rotation, enum ctl_rotation_step step,
    const uint8_t *password, size_t len)
{
	if (step != CTL_ROTATION_BEFORE)
		return CAUSE_MESH_UNDER_WAY;
	if (len == 0 || len > SESSION_PAYLOAD_MAX)
		return CAUSE_MESH_LENGTH;
	if (rotation_has_password(rotation, SLOT_DIALLING, password, len))
		return CAUSE_MESH_SAME;
	return CAUSE_NONE;
}

/* Returns true if the goal needs a rotation to continue, and there is none. */
static bool
lacks_rotation(const struct rotation *rotation, enum ctl_rotation_step step,
    enum ctl_rotate_action goal)
{
	if (step != CTL_ROTATION_BEFORE || !goes_forward(goal))
		return false;
	/* Other hosts may still have to finish our last rotation. */
	return !includes_finish(goal) || same(rotation->record.finished, none);
}

/* Takes the id and generation of the rotation to lead from our record. */
static void
load_rotation_id(struct rotation *rotation)
{
	const struct rotation_saved *record = &rotation->record;

	if (rotation->finished) {
		memcpy(rotation->id, record->finished, sizeof(rotation->id));
		rotation->generation = record->finished_generation;
	} else {
		memcpy(rotation->id, record->id, sizeof(rotation->id));
		rotation->generation = record->generation;
	}
}

bool
rotation_lead(struct rotation *rotation, enum ctl_rotate_action goal,
    const uint8_t *password, size_t len, bool force, uint64_t now,
    struct reason *why)
{
	enum ctl_rotation_step step = step_of(rotation);
	enum cause cause = CAUSE_NONE;

	if (rotation->phase != PHASE_NONE)
		cause = CAUSE_MESH_LEADING;
	else if (step == ROTATION_CHANGING)
		cause = CAUSE_PASSWORD_CHANGING;
	else if (password != NULL)
		cause = check_new_password(rotation, step, password, len);
	else if (lacks_rotation(rotation, step, goal))
		cause = CAUSE_MESH_NOTHING;
	reason_set_cause(why, cause);
	if (cause != CAUSE_NONE)
		return false;
	rotation_reconcile(rotation);
	rotation->goal = goal;
	rotation->force = force;
	rotation->awaits_view = rotation->granted = rotation->acted = false;
	/*
	 * If we have already finished the last rotation, some other hosts may
	 * still be in it. Lead that rotation, so that they finish it,
	 * too.
	 */
	rotation->finished = password == NULL && step == CTL_ROTATION_BEFORE &&
	    includes_finish(goal);
	load_rotation_id(rotation);
	if (password == NULL)
		password = rotation->ops->password(
		    rotation->arg, slot_of_new_password(step), &len);
	rotation->len = len <= SESSION_PAYLOAD_MAX ? len : 0;
	memcpy(rotation->password, password, rotation->len);
	randombytes_buf(rotation->nonce, sizeof(rotation->nonce));
	rotation->members[0] =
	    (struct member){.peer_id = rotation->peer_id, .up = true};
	rotation->nmembers = 1;
	begin_asking(rotation, now);
	return true;
}

void
rotation_yield(
    struct rotation *rotation, uint64_t peer, const struct reason *why)
{
	if (rotation->phase != PHASE_NONE)
		stop_leading(rotation, why, "");
	if (rotation->leader != peer)
		rotation->leader = 0;
}

void
rotation_expect_view(struct rotation *rotation)
{
	rotation->awaits_view = true;
}

/*
 * Updates the list of hosts. A host that is no longer connected remains a
 * member, because the rotation must still reach it.
 */
void
rotation_view(struct rotation *rotation, const struct rotation_peer *peers,
    size_t count, uint64_t now)
{
	struct member *member;

	if (rotation->phase == PHASE_NONE)
		return;
	rotation->awaits_view = false;
	for (size_t i = 1; i < rotation->nmembers; i++) {
		rotation->members[i].was_up = rotation->members[i].up;
		rotation->members[i].up = false;
	}
	for (size_t i = 0; i < count; i++) {
		if (peers[i].peer_id == rotation->peer_id)
			continue;
		member = member_find(rotation, peers[i].peer_id);
		if (member == NULL &&
		    rotation->nmembers <= ROTATION_PEERS_MAX) {
			member = &rotation->members[rotation->nmembers++];
			memset(member, 0, sizeof(*member));
			member->peer_id = peers[i].peer_id;
			/*
			 * Between single steps, the operator can restart a
			 * Weave Net host with the new password.
			 */
			member->skipped = peers[i].is_weave_net &&
			    rotation->goal != CTL_ROTATE_RUN;
		}
		if (member == NULL)
			continue;
		member->up = peers[i].up;
		/*
		 * A host that was skipped takes part again when it comes back.
		 */
		if (member->up && !member->was_up)
			member->skipped = false;
	}
	rotation_drive(rotation, now);
}

static void
begin_asking(struct rotation *rotation, uint64_t now)
{
	rotation->phase = PHASE_ASKING;
	rotation->deadline = now +
	    (rotation->goal == CTL_ROTATE_STATUS ? STATUS_WAIT : ROTATION_WAIT);
}

uint64_t
rotation_tick(struct rotation *rotation, uint64_t now)
{
	if (rotation->phase != PHASE_NONE)
		rotation_drive(rotation, now);
	return rotation->phase == PHASE_NONE ? UINT64_MAX
					     : now + ROTATION_RESEND / 2;
}

/*
 * If the host has a problem that waiting cannot solve, returns that problem.
 * Otherwise returns CAUSE_NONE.
 */
static enum cause
fault_of(const struct rotation *rotation, const struct member *member)
{
	/*
	 * Do not wait for a host that keeps changing its answer, because it
	 * could delay the rotation for ever.
	 */
	if (is_flapping(member))
		return CAUSE_MESH_TURNS;
	if (!takes_part(rotation, member))
		return CAUSE_NONE;
	if (member->refused == ROTATE_MESH_FAILED)
		return CAUSE_MESH_FAILED;
	if (member->refused == ROTATE_MESH_OLD)
		return CAUSE_MESH_LATER;
	if (member->refused == ROTATE_MESH_OTHER &&
	    (goes_forward(rotation->goal) || same(rotation->id, none)))
		return CAUSE_MESH_OTHER;
	/* That host leads a rotation itself, and we have not won yet. */
	if (member->refused == ROTATE_MESH_LED &&
	    member->leader == member->peer_id && !rotation->granted &&
	    rotation->goal != CTL_ROTATE_STATUS)
		return CAUSE_MESH_LED;
	return CAUSE_NONE;
}

/*
 * With --force, the rotation continues without a host that failed or keeps
 * changing its answers. If the rotation stopped instead, such a host could
 * prevent its own exclusion.
 */
static bool
may_skip_faulty(const struct rotation *rotation, const struct member *member)
{
	return rotation->force && !is_self(rotation, member) &&
	    (member->refused == ROTATE_MESH_FAILED || is_flapping(member));
}

void
rotation_drive(struct rotation *rotation, uint64_t now)
{
	enum cause why;

	for (size_t i = 0; i < rotation->nmembers; i++) {
		struct member *member = &rotation->members[i];

		if (member->skipped)
			continue;
		why = fault_of(rotation, member);
		if (why == CAUSE_NONE)
			continue;
		if (!may_skip_faulty(rotation, member)) {
			stop_for(rotation, member, why);
			return;
		}
		member->skipped = true;
	}
	if (rotation->phase == PHASE_ACTING)
		drive_acting(rotation, now);
	if (rotation->phase == PHASE_ASKING)
		drive_asking(rotation, now);
}

/* Asks hosts whose state is missing or old, and decides once all are known. */
static void
drive_asking(struct rotation *rotation, uint64_t now)
{
	bool complete = true;

	for (size_t i = 0; i < rotation->nmembers; i++) {
		struct member *member = &rotation->members[i];

		if (!takes_part(rotation, member))
			continue;
		if (may_send(member, now) &&
		    (!member->answered || now - member->answered_at >= REASK))
			send_to(rotation, member, ROTATE_MESH_ASK, now);
		if (rotation->force && !member->up)
			continue;
		complete = complete && is_fresh(member, now);
	}
	if (complete && !rotation->awaits_view)
		decide(rotation, now);
	else if (now >= rotation->deadline)
		on_deadline(rotation, now);
}

/* Sends the command to hosts that lack its step, until none is left. */
static void
drive_acting(struct rotation *rotation, uint64_t now)
{
	bool complete = true;

	for (size_t i = 0; i < rotation->nmembers; i++) {
		struct member *member = &rotation->members[i];

		/*
		 * This member has refused our command, because we are not its
		 * leader any more. Ask all hosts for their state again, which
		 * also asks them to accept us as leader.
		 */
		if (member->refused == ROTATE_MESH_LED) {
			member->refused = 0;
			rotation->phase = PHASE_ASKING;
			return;
		}
		if (!must_obey(rotation, member))
			continue;
		complete = false;
		if (may_send(member, now))
			send_to(rotation, member, rotation->command, now);
		/*
		 * Do not command others to do what this host itself has not
		 * done.
		 */
		if (is_self(rotation, member) &&
		    (must_obey(rotation, member) || member->refused != 0))
			break;
	}
	if (complete)
		begin_asking(rotation, now);
	else if (now >= rotation->deadline)
		on_deadline(rotation, now);
}

/*
 * Chooses the next command. If we continue the rotation, the command depends on
 * the step of the host that is furthest behind. If we abort the rotation, it
 * depends on the step of the host that is furthest ahead.
 */
static void
decide(struct rotation *rotation, uint64_t now)
{
	enum ctl_rotation_step low = CTL_ROTATION_FINISHED;
	enum ctl_rotation_step high = CTL_ROTATION_BEFORE;
	const bool aborts = rotation->goal == CTL_ROTATE_ABORT;
	bool chosen;

	if (rotation->goal == CTL_ROTATE_STATUS) {
		stop_leading(rotation, REASON(NONE), "all nodes have answered");
		return;
	}
	rotation->granted = true;
	chosen =
	    aborts ? choose_abort_target(rotation) : choose_rotation(rotation);
	if (!chosen)
		return;
	for (size_t i = 0; i < rotation->nmembers; i++) {
		const struct member *member = &rotation->members[i];

		if (!takes_part(rotation, member) || !member->answered)
			continue;
		if (is_earlier(member->step, low))
			low = member->step;
		if (is_earlier(high, member->step))
			high = member->step;
	}
	if (aborts)
		decide_abort(rotation, high, now);
	else
		decide_forward(rotation, low, now);
}

/*
 * Finds out which rotation to abort. Returns true if we know that already, for
 * example because this host is in the rotation, or if no host is in a rotation.
 * Otherwise chooses the newest rotation that any host is in, and returns false.
 * We must then ask all hosts again, now with the id of that rotation, to learn
 * which of them have finished it and which never began it.
 */
static bool
choose_abort_target(struct rotation *rotation)
{
	if (!same(rotation->id, none))
		return true;
	for (size_t i = 0; i < rotation->nmembers; i++) {
		const struct member *member = &rotation->members[i];

		if (member->answered && !member->skipped &&
		    is_mid_rotation(member) &&
		    (same(rotation->id, none) ||
			member->generation > rotation->generation)) {
			memcpy(rotation->id, member->id, sizeof(rotation->id));
			rotation->generation = member->generation;
		}
	}
	if (same(rotation->id, none))
		return true;
	for (size_t i = 0; i < rotation->nmembers; i++)
		rotation->members[i].answered = false;
	/*
	 * Change the nonce, so that late answers to the ASK without the id do
	 * not count.
	 */
	randombytes_buf(rotation->nonce, sizeof(rotation->nonce));
	return false;
}

/*
 * Chooses the rotation to begin or continue. A new rotation gets a higher
 * generation than all that were finished. If a host takes part in another
 * rotation, or the password is too long, ends the attempt and returns false.
 */
static bool
choose_rotation(struct rotation *rotation)
{
	for (size_t i = 0; i < rotation->nmembers; i++) {
		const struct member *member = &rotation->members[i];

		if (!takes_part(rotation, member) || !member->answered)
			continue;
		if (is_mid_rotation(member) && !same(member->id, none) &&
		    !same(member->id, rotation->id)) {
			stop_for(rotation, member, CAUSE_MESH_OTHER);
			return false;
		}
		if (same(rotation->id, none) &&
		    member->generation >= rotation->generation &&
		    member->generation < UINT64_MAX)
			rotation->generation = member->generation + 1;
	}
	if (same(rotation->id, none))
		randombytes_buf(rotation->id, sizeof(rotation->id));
	if (rotation->len == 0) {
		stop_leading(rotation, REASON(MESH_TOO_LONG), "");
		return false;
	}
	return true;
}

/*
 * Makes the hosts that are still at the step "low" take the next step, which
 * all other hosts have already taken.
 */
static void
decide_forward(
    struct rotation *rotation, enum ctl_rotation_step low, uint64_t now)
{
	bool all_have_our_id = true;

	for (size_t i = 0; i < rotation->nmembers; i++) {
		const struct member *member = &rotation->members[i];

		if (takes_part(rotation, member) &&
		    has_other_id(rotation, member))
			all_have_our_id = false;
	}
	if (low == CTL_ROTATION_BEFORE || !all_have_our_id)
		begin_acting(rotation, ROTATE_MESH_STAGE, now);
	else if (low == CTL_ROTATION_STAGED && includes_commit(rotation->goal))
		begin_acting(rotation, ROTATE_MESH_COMMIT, now);
	else if (low == CTL_ROTATION_COMMITTED &&
	    includes_finish(rotation->goal)) {
		if (prepare_finish(rotation))
			begin_acting(rotation, ROTATE_MESH_FINISH, now);
	} else if (rotation->finished && !rotation->acted)
		stop_leading(rotation, REASON(MESH_ALL_FINISHED), "");
	else
		stop_leading(rotation, REASON(NONE), rotation_step_text(low));
}

/*
 * Returns false if a host cannot finish the rotation yet. If the others
 * finished it, they would lock out that host when it restarts with the old
 * password.
 */
static bool
prepare_finish(struct rotation *rotation)
{
	for (size_t i = 0; i < rotation->nmembers; i++) {
		struct member *member = &rotation->members[i];

		if (!takes_part(rotation, member) || !member->answered ||
		    !member->cannot_finish)
			continue;
		if (!rotation->force || is_self(rotation, member)) {
			stop_for(rotation, member, CAUSE_MESH_SOURCE);
			return false;
		}
		member->skipped = true;
	}
	return true;
}

/* Returns a host that an abort has left in another rotation, or NULL. */
static const struct member *
find_in_other_rotation(const struct rotation *rotation)
{
	for (size_t i = 0; i < rotation->nmembers; i++)
		if (!rotation->members[i].skipped &&
		    !takes_part(rotation, &rotation->members[i]))
			return &rotation->members[i];
	return NULL;
}

static void
decide_abort(
    struct rotation *rotation, enum ctl_rotation_step high, uint64_t now)
{
	const struct member *other;

	if (high == CTL_ROTATION_FINISHED)
		stop_leading(rotation, REASON(MESH_NO_ABORT), "");
	else if (high == CTL_ROTATION_COMMITTED)
		begin_acting(rotation, ROTATE_MESH_UNCOMMIT, now);
	else if (high == CTL_ROTATION_STAGED)
		begin_acting(rotation, ROTATE_MESH_UNSTAGE, now);
	else if ((other = find_in_other_rotation(rotation)) != NULL)
		stop_for(rotation, other, CAUSE_MESH_OTHER);
	else
		stop_leading(rotation, REASON(NONE), rotation_step_text(high));
}

static void
begin_acting(
    struct rotation *rotation, enum rotation_kind command, uint64_t now)
{
	rotation->phase = PHASE_ACTING;
	rotation->acted = true;
	rotation->command = command;
	rotation->deadline = now + ROTATION_WAIT;
	for (size_t i = 0; i < rotation->nmembers; i++)
		rotation->members[i].sent_at = 0;
	drive_acting(rotation, now);
}

/* Returns true if the current phase still waits for this host. */
static bool
is_late(
    const struct rotation *rotation, const struct member *member, uint64_t now)
{
	if (rotation->phase == PHASE_ACTING)
		return must_obey(rotation, member);
	return takes_part(rotation, member) && !is_fresh(member, now);
}

/*
 * Called when hosts have not answered in time. Stops with an error that names
 * them, or continues without them if --force was given.
 */
static void
on_deadline(struct rotation *rotation, uint64_t now)
{
	bool force_helps = !rotation->force;
	char text[MISSING_TEXT_SIZE] = "";
	size_t count = 0, unnamed = 0, len = 0;
	struct reason why;

	for (size_t i = 0; i < rotation->nmembers; i++) {
		struct member *member = &rotation->members[i];
		const bool skippable =
		    !is_self(rotation, member) && member->refused == 0;

		if (!is_late(rotation, member, now))
			continue;
		if (rotation->force && skippable) {
			member->skipped = true;
			continue;
		}
		if (!skippable)
			force_helps = false;
		if (len > sizeof(text) - MISSING_ROOM_MIN) {
			unnamed++;
			continue;
		}
		len += put_name(rotation, text + len, sizeof(text) - len,
		    member->peer_id, count++);
		len += put_refusal(
		    rotation, member, text + len, sizeof(text) - len);
	}
	if (unnamed > 0)
		snprintf(
		    text + len, sizeof(text) - len, " and %zu more", unnamed);
	reason_set_detail(
	    &why, force_helps ? CAUSE_MESH_FORCE : CAUSE_MESH_MISSING, text);
	if (count > 0)
		stop_leading(rotation, &why, "");
	else if (rotation->phase != PHASE_ACTING && rotation->awaits_view)
		stop_leading(rotation, REASON(MESH_BLIND), "");
	else
		begin_asking(rotation, now);
}

/* Appends a host to a list that has "before" names so far. */
static size_t
put_name(const struct rotation *rotation, char *out, size_t size,
    uint64_t peer_id, size_t before)
{
	char text[ROTATION_NAME_MAX];
	int len;

	rotation->ops->describe(peer_id, text);
	len = snprintf(out, size, "%s%s", before == 0 ? "" : ", ", text);
	return len < 0 ? 0 : (size_t)len;
}

/* Appends why the host has refused, if the operator can act on that reason. */
static size_t
put_refusal(const struct rotation *rotation, const struct member *member,
    char *out, size_t size)
{
	if (member->refused == ROTATE_MESH_DISABLED)
		return strlcpy(
		    out, " (mesh-rotation no, or rotation-leaders)", size);
	if (member->refused == ROTATE_MESH_LED)
		return put_leader(rotation, member, out, size);
	return 0;
}

/* Appends the name of the leader that the host follows instead of us. */
static size_t
put_leader(const struct rotation *rotation, const struct member *member,
    char *out, size_t size)
{
	char name[ROTATION_NAME_MAX] = "another node";
	int len;

	if (member->leader != 0)
		rotation->ops->describe(member->leader, name);
	len = snprintf(out, size, " (led by %s)", name);
	return len < 0 ? 0 : (size_t)len;
}

static void
stop_for(
    struct rotation *rotation, const struct member *member, enum cause cause)
{
	char name[ROTATION_NAME_MAX];
	struct reason why;

	rotation->ops->describe(member->peer_id, name);
	reason_set_detail(&why, cause, name);
	stop_leading(rotation, &why, "");
}

/*
 * Stops leading, and releases all hosts, so that another host can lead them
 * before our lease ends.
 */
static void
stop_leading(
    struct rotation *rotation, const struct reason *why, const char *step)
{
	for (size_t i = 0; i < rotation->nmembers; i++) {
		struct member *member = &rotation->members[i];

		if (member->up)
			send_to(rotation, member, ROTATE_MESH_RELEASE, 0);
		if (member->answered_at != 0)
			rotation->ops->progress(&(struct ctl_rotation_node){
			    member->peer_id, member->step, .interim = 0});
		if (why->cause == CAUSE_NONE &&
		    (member->skipped || member->answered_at == 0))
			rotation->ops->progress(
			    &(struct ctl_rotation_node){member->peer_id,
				CTL_ROTATION_LEFT_OUT, .interim = 1});
	}
	rotation->phase = PHASE_NONE;
	rotation->nmembers = 0;
	sodium_memzero(rotation->password, SESSION_PAYLOAD_MAX);
	rotation->len = 0;
	rotation->ops->ended(rotation->arg, why, step);
}
