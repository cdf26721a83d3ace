/* Remembers the engine's neighbours across its restart, and the daemon's. */
#include <sodium.h>
#include <string.h>

#include "weaved/parent/parent_internal.h"

const char *
parent_peers_hash(char key[STATE_KEY_STRLEN])
{
	uint8_t hash[STATE_KEY_STRLEN / 2];
	crypto_generichash_state state;

	crypto_generichash_init(&state, NULL, 0, sizeof(hash));
	for (size_t i = 0; i < parent.conf->npeers; i++) {
		const char *peer = parent.conf->peers[i];

		crypto_generichash_update(
		    &state, (const uint8_t *)peer, strlen(peer) + 1);
	}
	crypto_generichash_final(&state, hash, sizeof(hash));
	return sodium_bin2hex(key, STATE_KEY_STRLEN, hash, sizeof(hash));
}

/* Asks the engine to dial these previous neighbours. */
static void
parent_redial(const struct endpoint *list, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		const struct imsg_neighbour message = {.at = list[i], .up = 1};

		spawn_send_item(parent.procs[PROC_ENGINE], IMSG_REDIAL,
		    &message, sizeof(message));
	}
}

static int
remove_neighbours(struct disk_job *job)
{
	return state_remove_neighbours(parent.state);
}

void
parent_send_peers(void)
{
	static struct disk_job removal = {
	    DISK_RECORDS, .write = remove_neighbours};
	struct endpoint previous[NEIGHBOURS_MAX];
	char peers_hash[STATE_KEY_STRLEN];
	struct target *target;
	size_t nprevious;

	parent_redial(parent.neighbours, parent.nneighbours);
	nprevious = state_load_neighbours(parent.state,
	    parent_peers_hash(peers_hash), previous, NEIGHBOURS_MAX);
	disk_add(&removal);
	if (nprevious > 0)
		parent.nprevious = nprevious;
	parent_redial(previous, nprevious);
	TAILQ_FOREACH(target, &parent.targets, entry)
		parent_send_target(target);
}

struct neighbours_save {
	struct disk_job job;
	char peers_hash[STATE_KEY_STRLEN];
	struct endpoint list[NEIGHBOURS_MAX];
	size_t n;
};

static int
write_neighbours(struct disk_job *job)
{
	const struct neighbours_save *save = (struct neighbours_save *)job;

	return state_save_neighbours(
	    parent.state, save->peers_hash, save->list, save->n);
}

static void
neighbours_written(struct disk_job *job, int error)
{
	if (error != 0)
		log_warn("cannot save the addresses of the connected peers: %s",
		    strerror(error));
}

void
parent_save_neighbours(void)
{
	static struct neighbours_save save;

	save.job = (struct disk_job){DISK_RECORDS, .write = write_neighbours,
	    .done = neighbours_written};
	parent_peers_hash(save.peers_hash);
	save.n = parent.nneighbours;
	memcpy(save.list, parent.neighbours, save.n * sizeof(save.list[0]));
	disk_add(&save.job);
}
