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
	struct rotation *rotation;
	enum ctl_rotation_step step;
	uint8_t primary, second;
	bool disabled;
};

static void
op_send(void *arg, uint64_t peer, const struct session_body *body)
{
	if (body->len > SESSION_PAYLOAD_MAX)
		abort();
}

static enum ctl_rotation_step
op_step(void *arg)
{
	return ((struct fuzz *)arg)->step;
}

static bool
op_may_finish(void *arg)
{
	const struct fuzz *fuzz = arg;

	if (fuzz->step != CTL_ROTATION_COMMITTED)
		abort();
	return fuzz->primary % 4 != 0;
}

static bool
op_change(void *arg, enum ctl_rotate_action action, const uint8_t *password,
    size_t len)
{
	struct fuzz *fuzz = arg;
	const struct fuzz was = *fuzz;

	/* Each action but CTL_ROTATE_ABORT fits only one step. */
	if (fuzz->disabled || len > SESSION_PAYLOAD_MAX ||
	    (action == CTL_ROTATE_ABORT ? was.step == CTL_ROTATION_BEFORE
					: action - CTL_ROTATE_STAGE !=
			was.step - CTL_ROTATION_BEFORE))
		abort();
	fuzz->step = (was.step + (action == CTL_ROTATE_ABORT ? 2 : 1)) % 3;
	if (action == CTL_ROTATE_STAGE)
		fuzz->second = len > 0 ? password[0] : 0;
	else if (was.step != CTL_ROTATION_BEFORE &&
	    fuzz->step != CTL_ROTATION_BEFORE) {
		fuzz->primary = was.second;
		fuzz->second = was.primary;
	}
	return true;
}

static const uint8_t *
op_password(void *arg, size_t slot, size_t *len)
{
	const struct fuzz *fuzz = arg;

	if (slot == 1 && fuzz->step == CTL_ROTATION_BEFORE)
		abort();
	*len = 1;
	return slot == 0 ? &fuzz->primary : &fuzz->second;
}

static void
op_keep(void *arg, const struct rotation_saved *record)
{
}

/* Writes the longest description that fits into "text". */
static void
op_describe(uint64_t peer, char text[ROTATION_NAME_MAX])
{
	memset(text, 'x', ROTATION_NAME_MAX - 1);
	text[ROTATION_NAME_MAX - 1] = '\0';
}

static void
op_progress(const struct ctl_rotation_node *node)
{
	if (node->step > CTL_ROTATION_FINISHED)
		abort();
}

static void
op_ended(void *arg, const struct reason *why, const char *step)
{
	if (!reason_valid(why))
		abort();
}

static const struct rotation_ops ops = {
    .send = op_send,
    .step = op_step,
    .password = op_password,
    .change = op_change,
    .may_finish = op_may_finish,
    .keep = op_keep,
    .describe = op_describe,
    .progress = op_progress,
    .ended = op_ended,
};

static void
box(const uint8_t *data, size_t len)
{
	struct session session = {.id = 1, .has_previous = true};
	struct session_body body;

	session.previous_count = 1;
	if (session_open(&session, data, len, &body))
		abort(); /* the input cannot contain a valid tag */
}

static void
step(struct fuzz *fuzz, uint8_t what, const uint8_t *data, size_t len,
    uint64_t *now)
{
	static const struct rotation_peer peers[] = {
	    {2, true}, {3, true}, {4, false}};
	uint64_t peer = (uint64_t)(what >> 3) % 6;
	struct session_body body = {0};
	struct reason why;

	switch (what & 7) {
	case 0:
		*now += (uint64_t)what << 6;
		rotation_tick(fuzz->rotation, *now);
		break;
	case 1:
		rotation_lead(fuzz->rotation,
		    (enum ctl_rotate_action)(((what >> 3) + 1) % 5),
		    len > 0 ? data : NULL, len, what >> 7, *now, &why);
		break;
	case 2:
		rotation_view(fuzz->rotation, peers, (what >> 3) % 4, *now);
		break;
	case 3:
		box(data, len);
		break;
	default:
		if (len > 27 + SESSION_PAYLOAD_MAX)
			len = 27 + SESSION_PAYLOAD_MAX;
		body.kind = len > 0 ? data[0] : 0;
		body.step = len > 1 ? data[1] : 0;
		body.generation = len > 2 ? data[2] : 0;
		body.rotation[0] = len > 3 ? data[3] : 0;
		if (len > 4) {
			body.len = (uint16_t)(len - 4);
			if (body.len > SESSION_PAYLOAD_MAX)
				body.len = SESSION_PAYLOAD_MAX;
			memcpy(body.payload, data + 4, body.len);
		}
		rotation_receive(fuzz->rotation, peer, peer == 3, &body, *now);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct rotation_saved record = {0};
	struct fuzz fuzz = {.primary = 1, .second = 2};
	uint64_t now = 1000000;
	size_t at = 1, len;

	if (size == 0 || sodium_init() == -1)
		return 0;
	fuzz.step = (enum ctl_rotation_step)(data[0] % 3);
	fuzz.disabled = data[0] & 0x80;
	record.id[0] = data[0] >> 2 & 7;
	record.generation = 3;
	fuzz.rotation = rotation_new(1, &record, &ops, &fuzz);
	if (fuzz.rotation == NULL)
		abort();
	rotation_set_disabled(fuzz.rotation, fuzz.disabled);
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
		if (!fuzz.disabled || (what & 7) != 1)
			step(&fuzz, what, data + at, len, &now);
		at += len;
	}
	rotation_free(fuzz.rotation);
	return 0;
}
