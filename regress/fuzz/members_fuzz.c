/*
 * A member reports the hosts that it misses (MISSING, protocol.md 7), one
 * message in each step (steps.h). The parent's list must keep its neighbour,
 * and must get neither this host, nor an evicted one, nor any host twice.
 */
#include "regress/fuzz/parent.h"
#include "regress/fuzz/steps.h"
#include "weaved/parent/trust/hosts_file.h"
#include "weaved/parent/trust/known_hosts.h"
#include "weaved/parent/trust/members.h"

#define SELF 1
#define NEIGHBOUR 2
#define EVICTED 3

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static void
take(const struct step *step)
{
	struct session_body body = {.kind = ROTATE_MESH_MISSING,
	    .len = (uint16_t)MIN(step->len, SESSION_PAYLOAD_MAX)};

	step_fill(step, body.payload, sizeof(body.payload));
	members_recv(&body);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct rotation_peer peers[ROTATION_PEERS_MAX];
	size_t n;

	if (parent.conf == NULL)
		start_parent();
	parent.peer_id = SELF;
	hosts_file_read(NULL);
	known_hosts_evict(EVICTED, true);
	members_free();
	members_start();
	members_set_up(NEIGHBOUR, true);
	steps_run(data, size, 1, take);
	require(members_has(NEIGHBOUR));
	require(!members_has(0) && !members_has(SELF) && !members_has(EVICTED));
	n = members_list(peers);
	for (size_t i = 0; i < n; i++)
		for (size_t j = 0; j < i; j++)
			require(peers[i].peer_id != peers[j].peer_id);
	return 0;
}
