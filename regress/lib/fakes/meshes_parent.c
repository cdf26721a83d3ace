#include <stdlib.h>
#include <string.h>

#include <atf-c.h>
#include <sodium.h>

#include "regress/lib/fakes/meshes_parent.h"
#include "weaved/engine/mesh/mesh_internal.h"
#include "weaved/parent/exchange/kx3.h"

#define HANDLES 1024

/*
 * A request to the parent. meshes_run() answers it later, because the real
 * parent never answers before the function that sent the request returns.
 */
struct task {
	struct task *next;
	struct node *node;
	uint32_t type;
	union parent_request is;
};

static uint8_t secrets[HANDLES][crypto_scalarmult_SCALARBYTES];
static uint32_t last_handle;

static void
task_new(struct node *node, uint32_t type, const void *data, size_t len)
{
	struct task *task = calloc(1, sizeof(*task)), **end;

	ATF_REQUIRE(task != NULL);
	task->node = node;
	task->type = type;
	memcpy(&task->is, data, len);
	for (end = &node->meshes->tasks; *end != NULL; end = &(*end)->next)
		;
	*end = task;
}

void
meshes_send_parent(void *arg, uint32_t type, const void *data, size_t len)
{
	const union parent_request *is = data;
	struct node *node = arg;
	struct session *session;

	switch (type) {
	case IMSG_RESOLVE:
		break;
	case IMSG_NEIGHBOUR:
		ATF_CHECK_EQ(MESHES_PORT, is->IMSG_NEIGHBOUR.at.port);
		node->now_up += is->IMSG_NEIGHBOUR.up ? 1 : UINT64_MAX;
		break;
	case IMSG_KX3_CANCEL:
		kx3_cancel(node->kx3, is->IMSG_KX3_CANCEL.handle);
		__attribute__((fallthrough));
	case IMSG_KX2_CANCEL:
		node->kx_cancelled++;
		break;
	case IMSG_REAUTH_VERDICT:
		kx3_reauth_verdict(node->kx3, data, node->meshes->now);
		break;
	case IMSG_SESSION_UP:
	case IMSG_SESSION_END:
		session = sessions_find(
		    kx3_sessions(node->kx3), is->IMSG_SESSION_UP.session);
		ATF_REQUIRE(session != NULL);
		if (type == IMSG_SESSION_UP)
			session->up = true;
		else
			session_end(session);
		break;
	case IMSG_PARENT_MESSAGE:
		node->messages++;
		node->message = is->IMSG_PARENT_MESSAGE;
		break;
	default:
		node->dials += type == IMSG_DIAL;
		task_new(node, type, data, len);
	}
}

uint32_t
node_serial(const char *password)
{
	uint32_t hash = 1;

	for (; *password != '\0'; password++)
		hash = hash * 31 + (uint8_t)*password;
	return hash;
}

/*
 * Hashes the passwords in one quick round. The slow function of the real daemon
 * matters only against attackers.
 */
void
node_set_passwords(struct node *node)
{
	const char *passwords[2] = {node->password, node->second};
	uint8_t prs[2][KX3_PRS_LEN];
	struct imsg_passwords known;
	uint32_t serials[2];

	for (size_t i = 0; i < 2; i++)
		if (passwords[i] != NULL)
			crypto_hash_sha256(prs[i],
			    (const uint8_t *)passwords[i],
			    strlen(passwords[i]));
	kx3_set_slots(node->kx3, passwords[0] != NULL ? prs[0] : NULL,
	    passwords[1] != NULL ? prs[1] : NULL);
	for (size_t i = 0; i < 2; i++)
		serials[i] =
		    passwords[i] != NULL ? node_serial(passwords[i]) : 0;
	kx3_set_serials(node->kx3, serials[0], serials[1]);
	if (node->mesh == NULL)
		return;
	memcpy(known.version2, serials, sizeof(known.version2));
	memcpy(known.version3, serials, sizeof(known.version3));
	mesh_handle_parent(
	    node->mesh, IMSG_PASSWORDS, &known, node->meshes->now);
}

static struct imsg_kx2_started
kx2_start(struct node *node, const struct imsg_kx2_start *start)
{
	struct imsg_kx2_started started = {
	    start->conn, ++last_handle % HANDLES};

	if (node->kx_busy > 0) {
		node->kx_busy--;
		return (struct imsg_kx2_started){
		    start->conn, .refusal = CAUSE_BUSY};
	}
	if (node->secret != NULL)
		memcpy(secrets[started.handle], node->secret, 32);
	else
		randombytes_buf(secrets[started.handle], 32);
	crypto_scalarmult_base(started.key, secrets[started.handle]);
	return started;
}

static struct imsg_kx2_finished
kx2_finish(const struct node *node, const struct imsg_kx2_finish *finish)
{
	struct imsg_kx2_finished done = {
	    finish->conn, node_serial(node->password)};
	uint8_t nonce[24] = {finish->outbound ? 0x40 : 0xc0}, text[2048];
	crypto_hash_sha256_state hash;

	if (crypto_box_beforenm(
		done.key, finish->key, secrets[finish->handle]) != 0)
		done.refusal = CAUSE_KEY;
	crypto_hash_sha256_init(&hash);
	crypto_hash_sha256_update(&hash, done.key, sizeof(done.key));
	crypto_hash_sha256_update(
	    &hash, (const uint8_t *)node->password, strlen(node->password));
	crypto_hash_sha256_final(&hash, done.key);
	if (done.refusal == CAUSE_NONE && finish->has_frame &&
	    crypto_secretbox_open_easy(
		text, finish->frame, finish->frame_len, nonce, done.key) != 0)
		done.refusal = CAUSE_PASSWORD;
	return done;
}

static void
do_task(struct node *node, uint32_t type, const union parent_request *is)
{
	uint64_t now = node->meshes->now;
	union {
		struct imsg_kx2_started started2;
		struct imsg_kx2_finished finished2;
		struct imsg_kx3_started started3;
		struct imsg_kx3_finished finished3;
		struct imsg_reauth_started restarted;
		struct imsg_reauth_finished refinished;
	} answer;

	node->kx_started += type == IMSG_KX2_START || type == IMSG_KX3_START;
	node->kx_finished += type == IMSG_KX2_FINISH || type == IMSG_KX3_FINISH;
	switch (type) {
	case IMSG_DIAL:
		meshes_dial(node, &is->IMSG_DIAL);
		break;
	case IMSG_KX2_START:
		answer.started2 = kx2_start(node, &is->IMSG_KX2_START);
		mesh_handle_parent(node->mesh, IMSG_KX2_STARTED, &answer, now);
		break;
	case IMSG_KX2_FINISH:
		answer.finished2 = kx2_finish(node, &is->IMSG_KX2_FINISH);
		mesh_handle_parent(node->mesh, IMSG_KX2_FINISHED, &answer, now);
		break;
	case IMSG_KX3_START:
		kx3_start(node->kx3, &is->IMSG_KX3_START,
		    ipaddr_ipv4(is->IMSG_KX3_START.addr) == node->known, now,
		    &answer.started3);
		mesh_handle_parent(node->mesh, IMSG_KX3_STARTED, &answer, now);
		break;
	case IMSG_KX3_FINISH:
		kx3_finish(
		    node->kx3, &is->IMSG_KX3_FINISH, now, &answer.finished3);
		mesh_handle_parent(node->mesh, IMSG_KX3_FINISHED, &answer, now);
		break;
	case IMSG_REAUTH_START:
		kx3_reauth_start(
		    node->kx3, &is->IMSG_REAUTH_START, now, &answer.restarted);
		mesh_handle_parent(
		    node->mesh, IMSG_REAUTH_STARTED, &answer, now);
		break;
	case IMSG_REAUTH_FINISH:
		kx3_reauth_finish(node->kx3, &is->IMSG_REAUTH_FINISH, now,
		    &answer.refinished);
		mesh_handle_parent(
		    node->mesh, IMSG_REAUTH_FINISHED, &answer, now);
		break;
	default:
		atf_tc_fail("the mesh sent request %u", type);
	}
}

bool
meshes_run_tasks(struct meshes *meshes)
{
	struct task *task, **at = &meshes->tasks;
	bool any = false;

	while ((task = *at) != NULL) {
		if (task->node != NULL && task->node->kx_slow &&
		    task->type != IMSG_DIAL) {
			at = &task->next;
			continue;
		}
		*at = task->next;
		if (task->node != NULL)
			do_task(task->node, task->type, &task->is);
		free(task);
		any = true;
		at = &meshes->tasks;
	}
	return any;
}

void
meshes_cancel_tasks(const struct node *node)
{
	for (struct task *task = node->meshes->tasks; task != NULL;
	    task = task->next)
		if (task->node == node)
			task->node = NULL;
}
