/* The eviction that this host leads; see eviction_leader.h. */
#include <sys/param.h>

#include <string.h>

#include "weaved/parent/keys/eviction_leader.h"
#include "weaved/parent/keys/eviction_message.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/trust/hosts_table.h"

static struct {
	enum {
		IDLE,
		ABORTING, /* aborts a rotation that may be under way */
		/* finishes that rotation, because it cannot be aborted */
		FINISHING,
		ROTATING
	} phase;
	struct session_body own; /* our signed EVICT */
	/* the hosts that the operator has chosen to stay */
	struct chosen {
		uint64_t peer_id;
		uint8_t key[KX3_KEY_LEN];
		/* false while this peer ID has shown only another host key */
		bool awaited;
		bool done; /* it has obeyed our EVICT */
	} chosen[ROTATION_PEERS_MAX];
	size_t nchosen;
} eviction;

/* Returns NULL unless the peer has proved a key that the operator chose. */
static struct chosen *
find_chosen(const struct session *session)
{
	for (size_t i = 0; session != NULL && i < eviction.nchosen; i++)
		if (eviction.chosen[i].peer_id == session->peer &&
		    memcmp(eviction.chosen[i].key, session->key, KX3_KEY_LEN) ==
			0)
			return &eviction.chosen[i];
	return NULL;
}

/*
 * Returns true if the operator chose the host in this slot of hosts_table_at()
 * and does not evict it. Its key must have been pinned before the operator saw
 * the list.
 */
static bool
host_stays(const struct ctl_evict *request, size_t slot)
{
	const struct ctl_host *host = hosts_table_at(slot);

	if (isclr(request->chosen, slot) || !hosts_table_has_pin(host) ||
	    host->serial > request->serial)
		return false;
	for (size_t i = 0; i < request->count; i++)
		if (request->peer_ids[i] == host->peer_id)
			return false;
	return true;
}

bool
eviction_choose(const struct ctl_evict *request)
{
	size_t n = 0;

	for (size_t slot = 0; slot < CTL_HOSTS_MAX; slot++) {
		const struct ctl_host *host = hosts_table_at(slot);

		if (!host_stays(request, slot))
			continue;
		if (n == ROTATION_PEERS_MAX)
			return false;
		eviction.chosen[n] = (struct chosen){.peer_id = host->peer_id,
		    .awaited = !hosts_table_is_mismatch(host->state)};
		memcpy(eviction.chosen[n++].key, host->key, KX3_KEY_LEN);
	}
	eviction.nchosen = n;
	return true;
}

const struct session_body *
eviction_begin(const struct ctl_evict *request)
{
	eviction_make(request, &eviction.own);
	eviction.phase = ABORTING;
	return &eviction.own;
}

void
eviction_confirm(const struct session *from, const struct session_body *body)
{
	struct chosen *chosen = find_chosen(from);

	if (chosen != NULL &&
	    memcmp(body->payload, eviction.own.payload,
		sizeof(body->payload)) == 0)
		chosen->done = true;
}

bool
eviction_leading(void)
{
	return eviction.phase != IDLE;
}

bool
eviction_ends_old_rotation(void)
{
	return eviction.phase == ABORTING || eviction.phase == FINISHING;
}

enum ctl_rotate_action
eviction_goal(void)
{
	return eviction.phase == ABORTING ? CTL_ROTATE_ABORT
					  : CTL_ROTATE_FINISH;
}

/*
 * Leaves out a chosen host that was last seen with another key, or with none,
 * until it connects with the chosen key.
 */
size_t
eviction_view(struct rotation_peer peers[ROTATION_PEERS_MAX])
{
	size_t n = 0;

	for (size_t i = 0; i < eviction.nchosen; i++) {
		struct chosen *chosen = &eviction.chosen[i];
		const struct session *session =
		    sessions_of_peer(parent.sessions, chosen->peer_id);
		bool up = session != NULL &&
		    memcmp(session->key, chosen->key, KX3_KEY_LEN) == 0;

		if (up)
			chosen->awaited = true;
		if (chosen->awaited)
			peers[n++] =
			    (struct rotation_peer){chosen->peer_id, up};
	}
	return n;
}

/*
 * While we lead, sends our EVICT before each ASK, so that the host can answer
 * EVICT_DONE.
 */
bool
eviction_prepare_send(struct session *to, const struct session_body *body)
{
	if (!eviction_leading())
		return true;
	if (find_chosen(to) == NULL)
		return false;
	if (body->kind == ROTATE_MESH_ASK)
		eviction_send(to, &eviction.own, EVICT_LEADING);
	return true;
}

/*
 * Ignores a host's rotation state until it has confirmed that it obeyed our
 * EVICT.
 */
bool
eviction_may_receive(
    const struct session *from, const struct session_body *body)
{
	const struct chosen *chosen = find_chosen(from);

	if (!eviction_leading())
		return true;
	return chosen != NULL &&
	    (chosen->done || body->kind != ROTATE_MESH_STATE);
}

bool
eviction_advance(enum cause cause)
{
	if (eviction.phase == ABORTING && cause == CAUSE_MESH_NO_ABORT)
		eviction.phase = FINISHING;
	else if (eviction_ends_old_rotation() &&
	    (cause == CAUSE_NONE || cause == CAUSE_MESH_ALL_FINISHED))
		eviction.phase = ROTATING;
	else {
		eviction.phase = IDLE;
		return false;
	}
	return true;
}
