/*
 * Does what the engine asks of the parent: dials peers, looks up host names,
 * and exchanges keys.
 */
#include <string.h>

#include "weaved/child.h"
#include "weaved/parent/ipam.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/keys/passwords.h"
#include "weaved/parent/keys/refusals.h"

static struct refusals refusals; /* refused key exchanges of version 2 */

void
parent_handle_dial(void *arg, struct imsg *imsg)
{
	const struct imsg_dial *message = imsg->data;

	dial_start(parent.connector, message->dial, message->to,
	    targets_gave(&parent.targets, message->to.addr), proc_now());
}

void
parent_dialled(
    void *arg, uint32_t dial, int fd, int error, struct endpoint local)
{
	struct imsg_dialled message = {
	    .dial = dial, .error = (uint32_t)error, .local = local};

	spawn_send(parent.procs[PROC_ENGINE],
	    fd == -1 ? IMSG_DIAL_FAILED : IMSG_DIALLED, 0, fd, &message,
	    sizeof(message));
}

/*
 * Lets the resolver look up the host name of a target. The name comes from the
 * parent's own list of targets, not from the engine, so that a compromised
 * engine cannot have other names looked up. Each target has only one lookup at
 * a time.
 */
void
parent_handle_resolve(void *arg, struct imsg *imsg)
{
	struct imsg_resolved failed = {0};
	struct imsg_lookup lookup = {0};
	const struct imsg_target_id *message = imsg->data;
	struct target *target;

	target = targets_find_id(&parent.targets, message->target);
	if (target == NULL || target->resolving)
		return;
	if (spawn_pipe(parent.procs[PROC_RESOLVER]) == NULL) {
		failed.target = target->id;
		strlcpy(
		    failed.error, "resolver not running", sizeof(failed.error));
		spawn_send(parent.procs[PROC_ENGINE], IMSG_RESOLVED, 0, -1,
		    &failed, sizeof(failed));
		return;
	}
	target->resolving = true;
	lookup.target = target->id;
	strlcpy(lookup.host, target->text, sizeof(lookup.host));
	lookup.host[strcspn(lookup.host, ":")] = '\0';
	spawn_send(parent.procs[PROC_RESOLVER], IMSG_LOOKUP, 0, -1, &lookup,
	    sizeof(lookup));
}

void
parent_resolver_gone(void)
{
	struct imsg_resolved failed = {0};
	struct target *target;

	strlcpy(failed.error, "resolver ended", sizeof(failed.error));
	TAILQ_FOREACH(target, &parent.targets, entry) {
		if (!target->resolving)
			continue;
		target->resolving = false;
		failed.target = target->id;
		spawn_send(parent.procs[PROC_ENGINE], IMSG_RESOLVED, 0, -1,
		    &failed, sizeof(failed));
	}
}

void
parent_handle_resolved(void *arg, struct imsg *imsg)
{
	struct imsg_resolved *message = imsg->data;
	struct target *target;

	if (message->naddrs > TARGETS_ADDRS_MAX) {
		spawn_distrust(arg);
		return;
	}
	target = targets_find_id(&parent.targets, message->target);
	if (target == NULL)
		return;
	target->resolving = false;
	if (message->naddrs > 0)
		targets_set_addrs(target, message->addrs, message->naddrs);
	message->error[sizeof(message->error) - 1] = '\0';
	spawn_send(parent.procs[PROC_ENGINE], IMSG_RESOLVED, 0, -1, message,
	    sizeof(*message));
}

void
parent_handle_neighbour(void *arg, struct imsg *imsg)
{
	const struct imsg_neighbour *message = imsg->data;
	const struct endpoint at = message->at;
	size_t i;

	for (i = 0; i < parent.nneighbours; i++)
		if (endpoint_equal(parent.neighbours[i], at))
			break;
	if (message->up && i == parent.nneighbours && i < NEIGHBOURS_MAX)
		parent.neighbours[parent.nneighbours++] = at;
	if (!message->up && i < parent.nneighbours)
		parent.neighbours[i] = parent.neighbours[--parent.nneighbours];
}

void
parent_handle_kx2_start(void *arg, struct imsg *imsg)
{
	struct imsg_kx2_started answer = {0};
	const struct imsg_kx2_start *message = imsg->data;
	struct kx_remote remote = {0};

	remote.addr = message->addr;
	remote.outbound = message->outbound != 0;
	remote.known = targets_gave(&parent.targets, message->addr);
	answer.conn = message->conn;
	answer.refusal = kx2_start(
	    parent.keys, proc_now(), &remote, &answer.handle, answer.key);
	spawn_send(parent.procs[PROC_ENGINE], IMSG_KX2_STARTED, 0, -1, &answer,
	    sizeof(answer));
	refusals_report(&refusals, kx2_throttled(parent.keys));
}

void
parent_handle_kx2_finish(void *arg, struct imsg *imsg)
{
	struct imsg_kx2_finished answer = {0};
	const struct imsg_kx2_finish *message = imsg->data;
	struct kx2_peer peer = {0};

	if (message->frame_len > sizeof(message->frame)) {
		spawn_distrust(arg);
		return;
	}
	peer.key = message->key;
	peer.outbound = message->outbound;
	peer.frame = message->has_frame ? message->frame : NULL;
	peer.frame_len = message->frame_len;
	answer.conn = message->conn;
	answer.refusal = kx2_finish(parent.keys, proc_now(), message->handle,
	    &peer, answer.key, &answer.serial);
	if (answer.refusal == CAUSE_NONE && peer.frame != NULL)
		passwords_accepted(answer.serial);
	spawn_send(parent.procs[PROC_ENGINE], IMSG_KX2_FINISHED, 0, -1, &answer,
	    sizeof(answer));
	explicit_bzero(&answer, sizeof(answer));
	refusals_report(&refusals, kx2_throttled(parent.keys));
}

void
parent_handle_kx2_cancel(void *arg, struct imsg *imsg)
{
	const struct imsg_kx2_cancel *message = imsg->data;

	kx2_cancel(parent.keys, message->handle);
}

void
parent_handle_ipam_damaged(void *arg, struct imsg *imsg)
{
	if (!ipam_handle_damaged(parent.conf, parent.state))
		spawn_distrust(arg);
}
