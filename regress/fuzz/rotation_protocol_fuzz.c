/*
 * Tests a node during a rotation of the mesh's password. The first byte of the
 * input sets the state in which the node begins. The rest is a list of steps:
 * the node becomes the leader, gets an arbitrary message from another node,
 * decrypts arbitrary bytes, and so on. Each step has one byte for its kind, one
 * for the length of its data, and the data.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "weaved/parent/rotation/rotation.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct fuzz {
	struct rotation_protocol *mesh;
	enum rotation_protocol_step step;
	uint8_t primary, second;
	bool deaf;
};

static void
op_send(void *arg, uint64_t peer, const struct session_body *body)
{
	if (body->len > SESSION_PASSWORD_MAX)
		abort();
}

static enum rotation_protocol_step
op_step(void *arg)
{
	return ((struct fuzz *)arg)->step;
}

static bool
op_stage(void *arg, const uint8_t *password, size_t len)
{
	struct fuzz *fuzz = arg;

	if (fuzz->step != ROTATE_MESH_BEFORE || fuzz->deaf ||
	    len > SESSION_PASSWORD_MAX)
		abort();
	fuzz->second = len > 0 ? password[0] : 0;
	fuzz->step = ROTATE_MESH_STAGED;
	return true;
}

static void
swap(struct fuzz *fuzz)
{
	uint8_t password = fuzz->primary;

	fuzz->primary = fuzz->second;
	fuzz->second = password;
}

static bool
op_commit(void *arg)
{
	struct fuzz *fuzz = arg;

	if (fuzz->step != ROTATE_MESH_STAGED || fuzz->deaf)
		abort();
	swap(fuzz);
	fuzz->step = ROTATE_MESH_COMMITTED;
	return true;
}

static bool
op_finish(void *arg)
{
	struct fuzz *fuzz = arg;

	if (fuzz->step != ROTATE_MESH_COMMITTED || fuzz->deaf)
		abort();
	fuzz->step = ROTATE_MESH_BEFORE;
	return true;
}

static bool
op_may_finish(void *arg)
{
	const struct fuzz *fuzz = arg;

	if (fuzz->step != ROTATE_MESH_COMMITTED)
		abort();
	return fuzz->primary % 4 != 0;
}

static bool
op_abort(void *arg)
{
	struct fuzz *fuzz = arg;

	if (fuzz->step == ROTATE_MESH_BEFORE || fuzz->deaf)
		abort();
	if (fuzz->step == ROTATE_MESH_COMMITTED)
		swap(fuzz);
	fuzz->step = fuzz->step == ROTATE_MESH_COMMITTED ? ROTATE_MESH_STAGED
							 : ROTATE_MESH_BEFORE;
	return true;
}

static bool
op_is_primary(void *arg, const uint8_t *password, size_t len)
{
	return len > 0 && password[0] == ((struct fuzz *)arg)->primary;
}

static bool
op_is_new(void *arg, const uint8_t *password, size_t len)
{
	return len > 0 && password[0] == ((struct fuzz *)arg)->second;
}

static size_t
op_new_password(void *arg, uint8_t password[SESSION_PASSWORD_MAX])
{
	password[0] = ((struct fuzz *)arg)->second;
	return 1;
}

static void
op_keep(void *arg, const struct rotation_protocol_record *record)
{
}

static bool
op_may_lead(void *arg, uint64_t peer)
{
	return peer % 4 != 3;
}

/* Writes the longest description that fits into "text". */
static void
op_describe(void *arg, uint64_t peer, char text[ROTATION_PROTOCOL_PEER])
{
	memset(text, 'x', ROTATION_PROTOCOL_PEER - 1);
	text[ROTATION_PROTOCOL_PEER - 1] = '\0';
}

static void
op_progress(void *arg, uint64_t peer, enum rotation_protocol_step step)
{
	if (step > ROTATE_MESH_FINISHED)
		abort();
}

static void
op_ended(void *arg, const struct reason *why, const char *step)
{
	if (!reason_valid(why))
		abort();
}

static const struct rotation_protocol_ops ops = {
    .send = op_send,
    .step = op_step,
    .stage = op_stage,
    .commit = op_commit,
    .finish = op_finish,
    .abort = op_abort,
    .may_finish = op_may_finish,
    .is_primary = op_is_primary,
    .is_new = op_is_new,
    .new_password = op_new_password,
    .keep = op_keep,
    .may_lead = op_may_lead,
    .describe = op_describe,
    .progress = op_progress,
    .ended = op_ended,
};

static void
box(const uint8_t *data, size_t len)
{
	struct session session = {.id = 1, .has_former = true};
	struct session_body body;

	session.former_count = 1;
	if (session_open(&session, data, len, &body))
		abort(); /* the input cannot contain a valid tag */
}

static void
step(struct fuzz *fuzz, uint8_t what, const uint8_t *data, size_t len,
    uint64_t *now)
{
	static const struct rotation_protocol_peer peers[] = {
	    {2, true}, {3, true}, {4, false}};
	struct session_body body = {0};
	struct reason why;

	switch (what & 7) {
	case 0:
		*now += (uint64_t)what << 6;
		rotation_protocol_tick(fuzz->mesh, *now);
		break;
	case 1:
		rotation_protocol_lead(fuzz->mesh,
		    (enum rotation_protocol_goal)((what >> 3) % 5),
		    len > 0 ? data : NULL, len, what >> 7, *now, &why);
		break;
	case 2:
		rotation_protocol_view(
		    fuzz->mesh, peers, (what >> 3) % 4, *now);
		break;
	case 3:
		box(data, len);
		break;
	default:
		if (len > 27 + SESSION_PASSWORD_MAX)
			len = 27 + SESSION_PASSWORD_MAX;
		body.kind = len > 0 ? data[0] : 0;
		body.step = len > 1 ? data[1] : 0;
		body.generation = len > 2 ? data[2] : 0;
		body.rotation[0] = len > 3 ? data[3] : 0;
		if (len > 4) {
			body.len = (uint16_t)(len - 4);
			if (body.len > SESSION_PASSWORD_MAX)
				body.len = SESSION_PASSWORD_MAX;
			memcpy(body.password, data + 4, body.len);
		}
		rotation_protocol_receive(
		    fuzz->mesh, (uint64_t)(what >> 3) % 6, &body, *now);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct rotation_protocol_record record = {0};
	struct fuzz fuzz = {.primary = 1, .second = 2};
	uint64_t now = 1000000;
	size_t at = 1, len;

	if (size == 0 || sodium_init() == -1)
		return 0;
	fuzz.step = (enum rotation_protocol_step)(data[0] % 3);
	fuzz.deaf = data[0] & 0x80;
	record.id[0] = data[0] >> 2 & 7;
	record.generation = 3;
	fuzz.mesh = rotation_protocol_new(1, &record, &ops, &fuzz);
	if (fuzz.mesh == NULL)
		abort();
	rotation_protocol_set_deaf(fuzz.mesh, fuzz.deaf);
	/*
	 * With mesh-rotation off, this node must not obey other nodes: the test
	 * aborts if the node takes a step of a rotation. Its own operator could
	 * still make it take one, so leave out the operator's commands.
	 */
	while (at + 2 <= size) {
		uint8_t what = data[at];

		len = data[at + 1];
		at += 2;
		if (len > size - at)
			len = size - at;
		if (!fuzz.deaf || (what & 7) != 1)
			step(&fuzz, what, data + at, len, &now);
		at += len;
	}
	rotation_protocol_free(fuzz.mesh);
	return 0;
}
