#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "weaved/parent/rotation/internal.h"

#define STATUS_WAIT 5000 /* longest wait for the state of all nodes, ms */
/*
 * The leader repeats its question to a node this many ms after the node's last
 * answer, because a node that hears nothing for long would accept another
 * leader.
 */
#define REASK 5000
/*
 * How often a node may change its answer during a rotation. Three changes are
 * normal, one for each step; a node that restarts needs more.
 */
#define TURNS_MAX 16
/* maximum length of the text that names missing nodes, bytes */
#define MISSING_MAX 471

static struct member *member_find(struct rotation_protocol *, uint64_t);
static void send_to(struct rotation_protocol *, struct member *,
    enum rotation_protocol_kind, uint64_t);
static bool counts(const struct rotation_protocol *, const struct member *);
static bool is_fresh(const struct member *, uint64_t);
static enum rotation_protocol_step target(enum rotation_protocol_kind);
static bool is_due(const struct rotation_protocol *, const struct member *);
static void ask(struct rotation_protocol *, uint64_t);
static enum cause fault(
    const struct rotation_protocol *, const struct member *);
static void drive_asking(struct rotation_protocol *, uint64_t);
static void drive_acting(struct rotation_protocol *, uint64_t);
static void decide(struct rotation_protocol *, uint64_t);
static void decide_forward(
    struct rotation_protocol *, enum rotation_protocol_step, uint64_t);
static bool all_may_finish(struct rotation_protocol *);
static void decide_abort(
    struct rotation_protocol *, enum rotation_protocol_step, uint64_t);
static bool join_rotation(struct rotation_protocol *);
static bool choose_rotation(struct rotation_protocol *);
static void act(
    struct rotation_protocol *, enum rotation_protocol_kind, uint64_t);
static void late(struct rotation_protocol *, uint64_t);
static void stop(
    struct rotation_protocol *, const struct reason *, const char *);
static void stop_for(
    struct rotation_protocol *, const struct member *, enum cause);
static size_t put_name(char *, size_t, uint64_t, size_t);
static size_t put_leader(
    const struct rotation_protocol *, const struct member *, char *, size_t);

static struct member *
member_find(struct rotation_protocol *mesh, uint64_t name)
{
	for (size_t i = 0; i < mesh->nmembers; i++)
		if (mesh->members[i].name == name)
			return &mesh->members[i];
	return NULL;
}

void
rotation_protocol_take_answer(struct rotation_protocol *mesh, uint64_t peer,
    const struct session_body *body, uint64_t now)
{
	struct member *member = member_find(mesh, peer);

	if (mesh->phase == PHASE_NONE || member == NULL)
		return;
	if (body->kind == ROTATE_MESH_REFUSE) {
		member->turns += mesh->phase == PHASE_ACTING;
		member->answered = false;
		member->refused =
		    body->step > 0 && body->step < ROTATE_MESH_REFUSAL_MAX
		    ? body->step
		    : ROTATE_MESH_FAILED;
		member->leader = body->len == REFUSAL_LEN &&
			memcmp(body->password, mesh->run, RUN_LEN) == 0
		    ? peername_get(body->password + RUN_LEN)
		    : 0;
		return;
	}
	if (body->step > ROTATE_MESH_FINISHED || body->len < RUN_LEN ||
	    body->len > RUN_LEN + 1 ||
	    memcmp(body->password, mesh->run, RUN_LEN) != 0)
		return;
	if (!member->answered || member->step != body->step)
		mesh->ops->progress(
		    mesh->arg, peer, (enum rotation_protocol_step)body->step);
	member->turns +=
	    member->step != body->step || !same(member->id, body->rotation);
	member->answered = true;
	member->answered_at = now;
	member->refused = 0;
	member->step = (enum rotation_protocol_step)body->step;
	/*
	 * An answer to ROTATE_MESH_STAGE does not say whether the node can
	 * finish the rotation, so "waits" keeps its value.
	 */
	if (mesh->phase != PHASE_ACTING || mesh->command != ROTATE_MESH_STAGE)
		member->waits = body->len > RUN_LEN;
	memcpy(member->id, body->rotation, sizeof(member->id));
	member->generation = body->generation;
}

/*
 * Sends a question or a command to a node. Our own node gets it by a function
 * call.
 */
static void
send_to(struct rotation_protocol *mesh, struct member *member,
    enum rotation_protocol_kind kind, uint64_t now)
{
	struct session_body body = {
	    .kind = (uint8_t)kind, .generation = mesh->generation};
	struct session_body out;

	memcpy(body.rotation, mesh->id, sizeof(body.rotation));
	if (kind == ROTATE_MESH_STAGE) {
		body.len = (uint16_t)mesh->len;
		memcpy(body.password, mesh->password, mesh->len);
	} else {
		body.len = RUN_LEN + 1;
		memcpy(body.password, mesh->run, RUN_LEN);
	}
	member->sent_at = now;
	if (member->name != mesh->name)
		mesh->ops->send(mesh->arg, member->name, &body);
	else if (rotation_protocol_serve(mesh, member->name, &body, now, &out))
		rotation_protocol_take_answer(mesh, member->name, &out, now);
	sodium_memzero(&body, sizeof(body));
}

/*
 * Returns true if the leader must consider this node. A leader that aborts a
 * rotation ignores nodes that take part in another one.
 */
static bool
counts(const struct rotation_protocol *mesh, const struct member *member)
{
	return !member->skipped &&
	    !(mesh->goal == ROTATE_MESH_TO_ABORT && member->answered &&
		member->step != ROTATE_MESH_BEFORE &&
		!same(member->id, mesh->id));
}

static bool
is_fresh(const struct member *member, uint64_t now)
{
	return member->answered &&
	    now - member->answered_at < ROTATION_PROTOCOL_FRESH;
}

static enum rotation_protocol_step
target(enum rotation_protocol_kind command)
{
	switch (command) {
	case ROTATE_MESH_COMMIT:
		return ROTATE_MESH_COMMITTED;
	case ROTATE_MESH_FINISH:
		return ROTATE_MESH_FINISHED;
	case ROTATE_MESH_UNSTAGE:
		return ROTATE_MESH_BEFORE;
	default:
		return ROTATE_MESH_STAGED;
	}
}

/*
 * Returns true if the member still has to obey the command. Returns false for a
 * member that joined late, because we do not know its state yet.
 */
static bool
is_due(const struct rotation_protocol *mesh, const struct member *member)
{
	enum rotation_protocol_step step = member->step,
				    to = target(mesh->command);

	if (!counts(mesh, member) || !member->answered)
		return false;
	if (mesh->goal == ROTATE_MESH_TO_ABORT)
		return step > to && step != ROTATE_MESH_FINISHED;
	return step < to ||
	    (mesh->command == ROTATE_MESH_STAGE && !same(member->id, mesh->id));
}

bool
rotation_protocol_leading(const struct rotation_protocol *mesh)
{
	return mesh->phase != PHASE_NONE;
}

bool
rotation_protocol_lead(struct rotation_protocol *mesh,
    enum rotation_protocol_goal goal, const uint8_t *password, size_t len,
    bool force, uint64_t now, struct reason *why)
{
	enum rotation_protocol_step step = mesh->ops->step(mesh->arg);
	enum cause cause = CAUSE_NONE;

	if (mesh->phase != PHASE_NONE)
		cause = CAUSE_MESH_LEADING;
	else if (step == ROTATE_MESH_CHANGING)
		cause = CAUSE_PASSWORD_CHANGING;
	else if (password != NULL && step != ROTATE_MESH_BEFORE)
		cause = CAUSE_MESH_UNDER_WAY;
	else if (password != NULL && (len == 0 || len > SESSION_PASSWORD_MAX))
		cause = CAUSE_MESH_LENGTH;
	else if (password != NULL &&
	    mesh->ops->is_primary(mesh->arg, password, len))
		cause = CAUSE_MESH_SAME;
	else if (password == NULL && step == ROTATE_MESH_BEFORE &&
	    goal < ROTATE_MESH_TO_ABORT &&
	    (goal != ROTATE_MESH_TO_FINISH ||
		same(mesh->record.finished, none)))
		cause = CAUSE_MESH_NOTHING;
	reason_set(why, cause);
	if (cause != CAUSE_NONE)
		return false;
	rotation_protocol_settle(mesh);
	mesh->goal = goal;
	mesh->force = force;
	mesh->blind = mesh->granted = mesh->acted = false;
	mesh->len = 0;
	if (password != NULL) {
		memcpy(mesh->password, password, len);
		mesh->len = len;
	} else
		mesh->len = mesh->ops->new_password(mesh->arg, mesh->password);
	memcpy(mesh->id, mesh->record.id, sizeof(mesh->id));
	mesh->generation = mesh->record.generation;
	/*
	 * If we have already finished the last rotation, some other nodes may
	 * still be in it. Lead that rotation, so that they finish it,
	 * too.
	 */
	mesh->finished = password == NULL && step == ROTATE_MESH_BEFORE &&
	    goal == ROTATE_MESH_TO_FINISH;
	if (mesh->finished) {
		memcpy(mesh->id, mesh->record.finished, sizeof(mesh->id));
		mesh->generation = mesh->record.finished_generation;
	}
	randombytes_buf(mesh->run, sizeof(mesh->run));
	mesh->members[0] = (struct member){.name = mesh->name, .up = true};
	mesh->nmembers = 1;
	ask(mesh, now);
	return true;
}

void
rotation_protocol_wait_view(struct rotation_protocol *mesh)
{
	mesh->blind = true;
}

/*
 * Updates the list of nodes. A node that is no longer connected remains a
 * member, because the rotation must still reach it.
 */
void
rotation_protocol_view(struct rotation_protocol *mesh,
    const struct rotation_protocol_peer *peers, size_t count, uint64_t now)
{
	struct member *member;

	if (mesh->phase == PHASE_NONE)
		return;
	mesh->blind = false;
	for (size_t i = 1; i < mesh->nmembers; i++) {
		mesh->members[i].was_up = mesh->members[i].up;
		mesh->members[i].up = false;
	}
	for (size_t i = 0; i < count; i++) {
		if (peers[i].name == mesh->name)
			continue;
		member = member_find(mesh, peers[i].name);
		if (member == NULL &&
		    mesh->nmembers <= ROTATION_PROTOCOL_PEERS_MAX) {
			member = &mesh->members[mesh->nmembers++];
			memset(member, 0, sizeof(*member));
			member->name = peers[i].name;
		}
		if (member == NULL)
			continue;
		member->up = peers[i].up;
		/*
		 * A node that was skipped takes part again when it comes back.
		 */
		member->skipped =
		    member->skipped && (member->was_up || !member->up);
	}
	rotation_protocol_drive(mesh, now);
}

static void
ask(struct rotation_protocol *mesh, uint64_t now)
{
	mesh->phase = PHASE_ASKING;
	mesh->deadline = now +
	    (mesh->goal == ROTATE_MESH_TO_ASK ? STATUS_WAIT
					      : ROTATION_PROTOCOL_WAIT);
}

uint64_t
rotation_protocol_tick(struct rotation_protocol *mesh, uint64_t now)
{
	if (mesh->phase != PHASE_NONE)
		rotation_protocol_drive(mesh, now);
	return mesh->phase == PHASE_NONE ? UINT64_MAX
					 : now + ROTATION_PROTOCOL_RESEND / 2;
}

/*
 * If the node has a problem that waiting cannot solve, returns that problem.
 * Otherwise returns CAUSE_NONE.
 */
static enum cause
fault(const struct rotation_protocol *mesh, const struct member *member)
{
	/*
	 * Do not wait for a node that keeps changing its answer, because it
	 * could delay the rotation for ever.
	 */
	if (member->turns > TURNS_MAX)
		return CAUSE_MESH_TURNS;
	if (!counts(mesh, member))
		return CAUSE_NONE;
	if (member->refused == ROTATE_MESH_FAILED)
		return CAUSE_MESH_FAILED;
	if (member->refused == ROTATE_MESH_OLD)
		return CAUSE_MESH_LATER;
	if (member->refused == ROTATE_MESH_OTHER &&
	    (mesh->goal < ROTATE_MESH_TO_ABORT || same(mesh->id, none)))
		return CAUSE_MESH_OTHER;
	if (member->refused == ROTATE_MESH_LED &&
	    member->leader == member->name && !mesh->granted &&
	    mesh->goal != ROTATE_MESH_TO_ASK)
		return CAUSE_MESH_LED;
	return CAUSE_NONE;
}

void
rotation_protocol_drive(struct rotation_protocol *mesh, uint64_t now)
{
	enum cause why;

	for (size_t i = 0; i < mesh->nmembers; i++) {
		struct member *member = &mesh->members[i];

		if (member->skipped ||
		    (why = fault(mesh, member)) == CAUSE_NONE)
			continue;
		/*
		 * With --force, the rotation continues without a node that
		 * failed or keeps changing its answers. If the rotation stopped
		 * instead, such a node could prevent its own exclusion.
		 */
		if (!mesh->force || i == 0 ||
		    (member->refused != ROTATE_MESH_FAILED &&
			member->turns <= TURNS_MAX)) {
			stop_for(mesh, member, why);
			return;
		}
		member->skipped = true;
	}
	if (mesh->phase == PHASE_ACTING)
		drive_acting(mesh, now);
	if (mesh->phase == PHASE_ASKING)
		drive_asking(mesh, now);
}

static void
drive_asking(struct rotation_protocol *mesh, uint64_t now)
{
	bool complete = true;

	for (size_t i = 0; i < mesh->nmembers; i++) {
		struct member *member = &mesh->members[i];

		if (!counts(mesh, member))
			continue;
		if (member->up &&
		    now >= member->sent_at + ROTATION_PROTOCOL_RESEND &&
		    (!member->answered || now - member->answered_at >= REASK))
			send_to(mesh, member, ROTATE_MESH_ASK, now);
		if (mesh->force && !member->up)
			continue;
		complete = complete && is_fresh(member, now);
	}
	if (complete && !mesh->blind)
		decide(mesh, now);
	else if (now >= mesh->deadline)
		late(mesh, now);
}

static void
drive_acting(struct rotation_protocol *mesh, uint64_t now)
{
	bool complete = true;

	for (size_t i = 0; i < mesh->nmembers; i++) {
		struct member *member = &mesh->members[i];

		/*
		 * This member has refused our command, because we are not its
		 * leader any more. Ask all nodes for their state again, which
		 * also asks them to accept us as leader.
		 */
		if (member->refused == ROTATE_MESH_LED) {
			member->refused = 0;
			mesh->phase = PHASE_ASKING;
			return;
		}
		if (!is_due(mesh, member))
			continue;
		complete = false;
		if (member->up &&
		    now >= member->sent_at + ROTATION_PROTOCOL_RESEND)
			send_to(mesh, member, mesh->command, now);
		/*
		 * Do not command others to do what this node itself has not
		 * done.
		 */
		if (i == 0 && (is_due(mesh, member) || member->refused != 0))
			break;
	}
	if (complete)
		ask(mesh, now);
	else if (now >= mesh->deadline)
		late(mesh, now);
}

/*
 * Chooses the next command. If we continue the rotation, the command depends on
 * the step of the node that is furthest behind. If we abort the rotation, it
 * depends on the step of the node that is furthest ahead.
 */
static void
decide(struct rotation_protocol *mesh, uint64_t now)
{
	enum rotation_protocol_step low = ROTATE_MESH_FINISHED;
	enum rotation_protocol_step high = ROTATE_MESH_BEFORE;

	if (mesh->goal == ROTATE_MESH_TO_ASK) {
		stop(mesh, REASON(NONE), "all nodes have answered");
		return;
	}
	mesh->granted = true;
	if (mesh->goal == ROTATE_MESH_TO_ABORT ? !join_rotation(mesh)
					       : !choose_rotation(mesh))
		return;
	for (size_t i = 0; i < mesh->nmembers; i++) {
		const struct member *member = &mesh->members[i];

		if (!counts(mesh, member) || !member->answered)
			continue;
		if (member->step < low)
			low = member->step;
		if (member->step > high)
			high = member->step;
	}
	if (mesh->goal == ROTATE_MESH_TO_ABORT)
		decide_abort(mesh, high, now);
	else
		decide_forward(mesh, low, now);
}

/*
 * Finds out which rotation to abort. Returns true if we know that already, for
 * example because this node is in the rotation, or if no node is in a rotation.
 * Otherwise chooses the newest rotation that any node is in, and returns false.
 * We must then ask all nodes again, now with the id of that rotation, to learn
 * which of them have finished it and which never began it.
 */
static bool
join_rotation(struct rotation_protocol *mesh)
{
	if (!same(mesh->id, none))
		return true;
	for (size_t i = 0; i < mesh->nmembers; i++) {
		const struct member *member = &mesh->members[i];

		if (member->answered && !member->skipped &&
		    (member->step == ROTATE_MESH_STAGED ||
			member->step == ROTATE_MESH_COMMITTED) &&
		    (same(mesh->id, none) ||
			member->generation > mesh->generation)) {
			memcpy(mesh->id, member->id, sizeof(mesh->id));
			mesh->generation = member->generation;
		}
	}
	if (same(mesh->id, none))
		return true;
	for (size_t i = 0; i < mesh->nmembers; i++)
		mesh->members[i].answered = false;
	return false;
}

/*
 * Chooses the rotation to begin or continue. A new rotation gets a higher
 * generation than all that were finished. If a node takes part in another
 * rotation, or the password is too long, ends the attempt and returns false.
 */
static bool
choose_rotation(struct rotation_protocol *mesh)
{
	for (size_t i = 0; i < mesh->nmembers; i++) {
		const struct member *member = &mesh->members[i];

		if (!counts(mesh, member) || !member->answered)
			continue;
		if ((member->step == ROTATE_MESH_STAGED ||
			member->step == ROTATE_MESH_COMMITTED) &&
		    !same(member->id, none) && !same(member->id, mesh->id)) {
			stop_for(mesh, member, CAUSE_MESH_OTHER);
			return false;
		}
		if (same(mesh->id, none) &&
		    member->generation >= mesh->generation &&
		    member->generation < UINT64_MAX)
			mesh->generation = member->generation + 1;
	}
	if (same(mesh->id, none))
		randombytes_buf(mesh->id, sizeof(mesh->id));
	if (mesh->len == 0) {
		stop(mesh, REASON(MESH_TOO_LONG), "");
		return false;
	}
	return true;
}

/*
 * Makes the nodes that are still at the step "low" take the next step, which
 * all other nodes have already taken.
 */
static void
decide_forward(struct rotation_protocol *mesh, enum rotation_protocol_step low,
    uint64_t now)
{
	bool adopted = true;

	for (size_t i = 0; i < mesh->nmembers; i++) {
		const struct member *member = &mesh->members[i];

		if (counts(mesh, member) && member->answered &&
		    member->step != ROTATE_MESH_BEFORE &&
		    !same(member->id, mesh->id))
			adopted = false;
	}
	if (low == ROTATE_MESH_BEFORE || !adopted)
		act(mesh, ROTATE_MESH_STAGE, now);
	else if (low == ROTATE_MESH_STAGED && mesh->goal > ROTATE_MESH_TO_STAGE)
		act(mesh, ROTATE_MESH_COMMIT, now);
	else if (low == ROTATE_MESH_COMMITTED &&
	    mesh->goal > ROTATE_MESH_TO_COMMIT) {
		if (all_may_finish(mesh))
			act(mesh, ROTATE_MESH_FINISH, now);
	} else if (mesh->finished && !mesh->acted)
		stop(mesh, REASON(MESH_ALL_FINISHED), "");
	else
		stop(mesh, REASON(NONE), rotation_protocol_step_text(low));
}

/*
 * Returns false if a node cannot finish the rotation yet. If the others
 * finished it, they would lock out that node when it restarts with the old
 * password.
 */
static bool
all_may_finish(struct rotation_protocol *mesh)
{
	for (size_t i = 0; i < mesh->nmembers; i++) {
		struct member *member = &mesh->members[i];

		if (!counts(mesh, member) || !member->answered ||
		    !member->waits)
			continue;
		if (!mesh->force || i == 0) {
			stop_for(mesh, member, CAUSE_MESH_SOURCE);
			return false;
		}
		member->skipped = true;
	}
	return true;
}

static void
decide_abort(struct rotation_protocol *mesh, enum rotation_protocol_step high,
    uint64_t now)
{
	if (high == ROTATE_MESH_FINISHED)
		stop(mesh, REASON(MESH_NO_ABORT), "");
	else if (high == ROTATE_MESH_COMMITTED)
		act(mesh, ROTATE_MESH_UNCOMMIT, now);
	else if (high == ROTATE_MESH_STAGED)
		act(mesh, ROTATE_MESH_UNSTAGE, now);
	else
		stop(mesh, REASON(NONE), rotation_protocol_step_text(high));
}

static void
act(struct rotation_protocol *mesh, enum rotation_protocol_kind command,
    uint64_t now)
{
	mesh->phase = PHASE_ACTING;
	mesh->acted = true;
	mesh->command = command;
	mesh->deadline = now + ROTATION_PROTOCOL_WAIT;
	for (size_t i = 0; i < mesh->nmembers; i++)
		mesh->members[i].sent_at = 0;
	drive_acting(mesh, now);
}

/*
 * Called when nodes have not answered in time. Stops with an error that names
 * them, or continues without them if --force was given.
 */
static void
late(struct rotation_protocol *mesh, uint64_t now)
{
	bool acting = mesh->phase == PHASE_ACTING, force_helps = !mesh->force;
	char text[MISSING_MAX];
	size_t count = 0, len = 0;
	struct reason why;

	for (size_t i = 0; i < mesh->nmembers; i++) {
		struct member *member = &mesh->members[i];

		if (!counts(mesh, member) ||
		    !(acting ? is_due(mesh, member) : !is_fresh(member, now)))
			continue;
		if (mesh->force && i > 0 && member->refused == 0) {
			member->skipped = true;
			continue;
		}
		force_helps = force_helps && i > 0 && member->refused == 0;
		len += put_name(
		    text + len, sizeof(text) - len, member->name, count++);
		if (member->refused == ROTATE_MESH_DEAF)
			len += strlcpy(text + len, " (mesh-rotation no)",
			    sizeof(text) - len);
		else if (member->refused == ROTATE_MESH_LED)
			len += put_leader(
			    mesh, member, text + len, sizeof(text) - len);
		if (len > sizeof(text) - 64)
			break;
	}
	reason_set_detail(&why,
	    force_helps ? CAUSE_MESH_FORCE : CAUSE_MESH_MISSING, "%s", text);
	if (count > 0)
		stop(mesh, &why, "");
	else if (!acting && mesh->blind)
		stop(mesh, REASON(MESH_BLIND), "");
	else
		ask(mesh, now);
}

static size_t
put_name(char *out, size_t size, uint64_t name, size_t before)
{
	char text[PEERNAME_STRLEN];
	int len = snprintf(out, size, "%s%s", before == 0 ? "" : ", ",
	    peername_format(name, text));

	return len < 0 ? 0 : (size_t)len;
}

/* Appends the name of the leader that the node follows instead of us. */
static size_t
put_leader(const struct rotation_protocol *mesh, const struct member *member,
    char *out, size_t size)
{
	char name[ROTATION_PROTOCOL_PEER] = "another node";
	int len;

	if (member->leader != 0)
		mesh->ops->describe(mesh->arg, member->leader, name);
	len = snprintf(out, size, " (led by %s)", name);
	return len < 0 ? 0 : (size_t)len;
}

static void
stop_for(struct rotation_protocol *mesh, const struct member *member,
    enum cause cause)
{
	char name[ROTATION_PROTOCOL_PEER];
	struct reason why;

	mesh->ops->describe(mesh->arg, member->name, name);
	reason_set_detail(&why, cause, "%s", name);
	stop(mesh, &why, "");
}

/*
 * Stops leading, and releases all nodes, so that another node can lead them
 * before our lease ends.
 */
static void
stop(struct rotation_protocol *mesh, const struct reason *why, const char *step)
{
	for (size_t i = 0; i < mesh->nmembers; i++)
		if (mesh->members[i].up)
			send_to(
			    mesh, &mesh->members[i], ROTATE_MESH_RELEASE, 0);
	mesh->phase = PHASE_NONE;
	mesh->nmembers = 0;
	sodium_memzero(mesh->password, SESSION_PASSWORD_MAX);
	mesh->len = 0;
	mesh->ops->ended(mesh->arg, why, step);
}
