#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/parent/rotation/internal.h"

/*
 * If our operator began a rotation on this node alone, a leader can take
 * control of that rotation only by sending the same new password. So that
 * nobody can guess it, we accept only this many wrong passwords, and then
 * refuse all.
 */
#define GUESSES_FREE 3
/*
 * Each rotation has a number, its generation, which must be higher than
 * finished_generation. A finished rotation raises finished_generation by at
 * most this much. Otherwise a member that chose the highest number would leave
 * none for later rotations.
 */
#define GENERATION_JUMP (UINT64_C(1) << 20)

static void keep(struct rotation_protocol *);
static void count_finished(struct rotation_protocol_record *);
static bool follows(struct rotation_protocol *, uint64_t, uint64_t);
static bool insists(const struct rotation_protocol *, uint64_t);
static void name_leader(const struct rotation_protocol *, uint64_t,
    const struct session_body *, struct session_body *);
static bool began_by_hand(const struct rotation_protocol *);
static bool may_join(struct rotation_protocol *, const struct session_body *);
static uint8_t obey(struct rotation_protocol *, const struct session_body *);
static uint8_t obey_stage(
    struct rotation_protocol *, const struct session_body *);
static uint8_t obey_finish(struct rotation_protocol *);
static void answer(struct rotation_protocol *, const struct session_body *,
    uint8_t, struct session_body *);

struct rotation_protocol *
rotation_protocol_new(uint64_t name,
    const struct rotation_protocol_record *record,
    const struct rotation_protocol_ops *ops, void *arg)
{
	struct rotation_protocol *mesh = calloc(1, sizeof(*mesh));

	if (mesh == NULL)
		return NULL;
	if ((mesh->password = sodium_malloc(SESSION_PASSWORD_MAX)) == NULL) {
		free(mesh);
		return NULL;
	}
	mesh->name = name;
	mesh->record = *record;
	mesh->ops = ops;
	mesh->arg = arg;
	return mesh;
}

void
rotation_protocol_free(struct rotation_protocol *mesh)
{
	if (mesh == NULL)
		return;
	sodium_free(mesh->password);
	free(mesh);
}

void
rotation_protocol_finishing(struct rotation_protocol *mesh, bool finishing)
{
	if (same(mesh->record.id, none) || mesh->record.finishing == finishing)
		return;
	mesh->record.finishing = finishing;
	keep(mesh);
}

void
rotation_protocol_set_deaf(struct rotation_protocol *mesh, bool deaf)
{
	mesh->deaf = deaf;
}

static void
keep(struct rotation_protocol *mesh)
{
	mesh->ops->keep(mesh->arg, &mesh->record);
}

static void
count_finished(struct rotation_protocol_record *record)
{
	uint64_t last = record->finished_generation;

	if (record->generation > last)
		record->finished_generation +=
		    record->generation - last < GENERATION_JUMP
		    ? record->generation - last
		    : GENERATION_JUMP;
}

void
rotation_protocol_settle(struct rotation_protocol *mesh)
{
	struct rotation_protocol_record *record = &mesh->record;

	enum rotation_protocol_step step = mesh->ops->step(mesh->arg);

	if (step == ROTATE_MESH_BEFORE)
		mesh->guesses = 0;
	if (same(record->id, none) || step == ROTATE_MESH_CHANGING ||
	    (step != ROTATE_MESH_BEFORE && !record->finishing))
		return;
	if (step != ROTATE_MESH_BEFORE) {
		record->finishing = false;
		keep(mesh);
		return;
	}
	if (record->finishing) {
		memcpy(record->finished, record->id, sizeof(record->finished));
		count_finished(record);
	}
	record->finishing = false;
	memset(record->id, 0, sizeof(record->id));
	keep(mesh);
}

/*
 * Returns false if we must refuse the peer's message, because we still have
 * another leader. Otherwise returns true, and makes the peer our leader if it
 * is allowed to lead. If it is not, it cannot command us, but we still tell it
 * our state.
 */
static bool
follows(struct rotation_protocol *mesh, uint64_t peer, uint64_t now)
{
	if (mesh->leader != 0 && mesh->leader != peer &&
	    now < mesh->leader_until)
		return false;
	if (peer != mesh->name && !mesh->ops->may_lead(mesh->arg, peer))
		return true;
	mesh->leader = peer;
	mesh->leader_until = now + ROTATION_PROTOCOL_LEASE;
	return true;
}

/*
 * Returns true if this node leads a rotation and continues to lead although the
 * peer wants to lead, too. If two nodes begin at the same time, the one with
 * the lower name continues.
 */
static bool
insists(const struct rotation_protocol *mesh, uint64_t peer)
{
	return mesh->phase != PHASE_NONE && mesh->goal != ROTATE_MESH_TO_ASK &&
	    peer != mesh->name && (mesh->granted || mesh->name < peer);
}

/*
 * Adds the name of our leader to a refusal. If we lead and do not give way to
 * the peer, adds our own name, which tells the peer to stop trying to lead.
 */
static void
name_leader(const struct rotation_protocol *mesh, uint64_t peer,
    const struct session_body *body, struct session_body *out)
{
	uint64_t leader = mesh->leader == mesh->name ? 0 : mesh->leader;

	memcpy(out->password, body->password, RUN_LEN);
	peername_put(
	    insists(mesh, peer) ? mesh->name : leader, out->password + RUN_LEN);
	out->len = REFUSAL_LEN;
}

/*
 * Returns true if the operator began our rotation without --mesh, for this node
 * alone. Perhaps the operator wants to exclude another node from the mesh, and
 * does not give it the new password. So a node that leads a rotation of the
 * whole mesh may control our rotation only if it knows our new password.
 */
static bool
began_by_hand(const struct rotation_protocol *mesh)
{
	return same(mesh->record.id, none) && mesh->leader != mesh->name;
}

/*
 * Called when a leader wants this node to join its rotation, but this node is
 * in a rotation already. Returns true if the leader has the same new password,
 * because then its rotation is the same as ours. If our operator began our
 * rotation by hand, refuses all leaders after a few wrong passwords, so that
 * they cannot guess our new password.
 */
static bool
may_join(struct rotation_protocol *mesh, const struct session_body *body)
{
	bool staged = mesh->ops->step(mesh->arg) == ROTATE_MESH_STAGED;

	if (began_by_hand(mesh) && mesh->guesses == GUESSES_FREE)
		return false;
	if ((staged ? mesh->ops->is_new : mesh->ops->is_primary)(
		mesh->arg, body->password, body->len))
		return true;
	mesh->guesses += began_by_hand(mesh);
	return false;
}

/*
 * Stages the new password, unless the operator, or another daemon that uses the
 * same password file, has done so already.
 */
static uint8_t
obey_stage(struct rotation_protocol *mesh, const struct session_body *body)
{
	struct rotation_protocol_record *record = &mesh->record;
	enum rotation_protocol_step step = mesh->ops->step(mesh->arg);
	bool done;

	if (step == ROTATE_MESH_BEFORE &&
	    !same(body->rotation, record->finished)) {
		if (body->generation <= record->finished_generation)
			return ROTATE_MESH_OLD;
		memcpy(record->id, body->rotation, sizeof(record->id));
		record->generation = body->generation;
		record->finishing =
		    mesh->ops->is_primary(mesh->arg, body->password, body->len);
		keep(mesh);
		done = record->finishing ||
		    mesh->ops->stage(mesh->arg, body->password, body->len);
		rotation_protocol_settle(mesh);
		return done ? 0 : ROTATE_MESH_FAILED;
	}
	if (step == ROTATE_MESH_BEFORE || same(body->rotation, record->id))
		return 0;
	if (!same(record->id, none) || !may_join(mesh, body))
		return ROTATE_MESH_OTHER;
	memcpy(record->id, body->rotation, sizeof(record->id));
	record->generation = body->generation;
	keep(mesh);
	return 0;
}

/*
 * Finishes the rotation. First notes on disk that it does so, because after a
 * crash, this node must know whether the rotation was finished or aborted.
 */
static uint8_t
obey_finish(struct rotation_protocol *mesh)
{
	mesh->record.finishing = true;
	keep(mesh);
	if (mesh->ops->finish(mesh->arg)) {
		rotation_protocol_settle(mesh);
		return 0;
	}
	mesh->record.finishing = false;
	keep(mesh);
	return ROTATE_MESH_FAILED;
}

/*
 * Obeys a command. A command that does not fit our present step changes
 * nothing, and our answer then tells the leader which step we are in.
 */
static uint8_t
obey(struct rotation_protocol *mesh, const struct session_body *body)
{
	enum rotation_protocol_step step = mesh->ops->step(mesh->arg);
	bool done = true;

	if (body->kind == ROTATE_MESH_STAGE)
		return obey_stage(mesh, body);
	if (step == ROTATE_MESH_BEFORE)
		return 0;
	if (!same(body->rotation, mesh->record.id) || began_by_hand(mesh))
		return ROTATE_MESH_OTHER;
	if (body->kind == ROTATE_MESH_COMMIT && step == ROTATE_MESH_STAGED)
		done = mesh->ops->commit(mesh->arg);
	else if (body->kind == ROTATE_MESH_FINISH &&
	    step == ROTATE_MESH_COMMITTED)
		return obey_finish(mesh);
	else if ((body->kind == ROTATE_MESH_UNCOMMIT &&
		     step == ROTATE_MESH_COMMITTED) ||
	    (body->kind == ROTATE_MESH_UNSTAGE && step == ROTATE_MESH_STAGED))
		done = mesh->ops->abort(mesh->arg);
	rotation_protocol_settle(mesh);
	return done ? 0 : ROTATE_MESH_FAILED;
}

static void
answer(struct rotation_protocol *mesh, const struct session_body *body,
    uint8_t refusal, struct session_body *out)
{
	const struct rotation_protocol_record *record = &mesh->record;

	memset(out, 0, sizeof(*out));
	out->kind = refusal != 0 ? ROTATE_MESH_REFUSE : ROTATE_MESH_STATE;
	out->step = refusal;
	out->len = RUN_LEN;
	memcpy(out->password, mesh->leader_run, RUN_LEN);
	memcpy(out->rotation, record->id, sizeof(out->rotation));
	out->generation = record->generation;
	if (refusal != 0)
		return;
	out->step = (uint8_t)mesh->ops->step(mesh->arg);
	if (out->step == ROTATE_MESH_COMMITTED &&
	    body->kind != ROTATE_MESH_STAGE && body->len == RUN_LEN + 1 &&
	    !mesh->ops->may_finish(mesh->arg))
		out->password[out->len++] = 1;
	if (out->step != ROTATE_MESH_BEFORE)
		return;
	out->generation = record->finished_generation;
	if (!same(body->rotation, none) &&
	    same(body->rotation, record->finished)) {
		out->step = ROTATE_MESH_FINISHED;
		memcpy(out->rotation, body->rotation, sizeof(out->rotation));
	}
}

bool
rotation_protocol_serve(struct rotation_protocol *mesh, uint64_t peer,
    const struct session_body *body, uint64_t now, struct session_body *out)
{
	uint8_t refusal = 0;

	if (mesh->deaf && peer != mesh->name) {
		answer(mesh, body, ROTATE_MESH_DEAF, out);
		return true;
	}
	if (body->kind == ROTATE_MESH_RELEASE) {
		if (mesh->leader == peer)
			mesh->leader = 0;
		return false;
	}
	if (mesh->ops->step(mesh->arg) == ROTATE_MESH_CHANGING)
		return false;
	rotation_protocol_settle(mesh);
	/*
	 * A peer can become our leader by sending ROTATE_MESH_ASK. All other
	 * messages here are commands, which we obey only if their sender is our
	 * leader already.
	 */
	if (body->kind != ROTATE_MESH_ASK && mesh->leader != peer)
		refusal = ROTATE_MESH_LED;
	else if ((body->kind == ROTATE_MESH_ASK && insists(mesh, peer)) ||
	    !follows(mesh, peer, now))
		refusal = ROTATE_MESH_LED;
	else if (body->kind != ROTATE_MESH_ASK)
		refusal = obey(mesh, body);
	else
		memcpy(mesh->leader_run, body->password, RUN_LEN);
	if (refusal == 0 && mesh->ops->step(mesh->arg) == ROTATE_MESH_CHANGING)
		return false;
	answer(mesh, body, refusal, out);
	if (refusal == ROTATE_MESH_LED && body->kind == ROTATE_MESH_ASK)
		name_leader(mesh, peer, body, out);
	return true;
}

void
rotation_protocol_receive(struct rotation_protocol *mesh, uint64_t peer,
    const struct session_body *body, uint64_t now)
{
	struct session_body out;

	/*
	 * ignore other peers that use our name, because
	 * rotation_protocol_serve() trusts that name
	 */
	if (peer == mesh->name)
		return;
	if (body->kind == ROTATE_MESH_STATE || body->kind == ROTATE_MESH_REFUSE)
		rotation_protocol_take_answer(mesh, peer, body, now);
	else if (body->kind >= ROTATE_MESH_ASK &&
	    body->kind <= ROTATE_MESH_RELEASE &&
	    rotation_protocol_serve(mesh, peer, body, now, &out))
		mesh->ops->send(mesh->arg, peer, &out);
	if (mesh->phase != PHASE_NONE)
		rotation_protocol_drive(mesh, now);
}

const char *
rotation_protocol_step_text(enum rotation_protocol_step step)
{
	static const char *const words[ROTATE_MESH_STEP_MAX] = {
	    [ROTATE_MESH_BEFORE] = "before",
	    [ROTATE_MESH_STAGED] = "staged",
	    [ROTATE_MESH_COMMITTED] = "committed",
	    [ROTATE_MESH_FINISHED] = "finished",
	    [ROTATE_MESH_CHANGING] = "changing",
	};

	return words[step];
}
