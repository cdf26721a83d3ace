/* This host's key; see own_key.h. */
#include <sodium.h>
#include <string.h>

#include "common/finding.h"
#include "common/log.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/state/keep.h"
#include "weaved/parent/trust/own_key.h"

/* What write_own_key() finds or makes; state_host_seed() explains "lost". */
static struct {
	uint8_t seed[KX3_KEY_LEN];
	bool lost;
	bool in_use;
} own_key;

static bool
lacks_own_key(struct disk_job *job)
{
	return !own_key.in_use;
}

static int
write_own_key(struct disk_job *job)
{
	return state_host_seed(
	    parent.state, parent.peer_id, own_key.seed, &own_key.lost);
}

/* A key is used only if it is on disk, because the peers pin it. */
static void
use_own_key(struct disk_job *job, int error)
{
	static struct log_problem problem;
	char text[CTL_HOST_KEY_STRLEN];

	keep_report(STATE_FILE_HOST_KEY, error, job);
	if (error != 0)
		log_problem(&problem,
		    "this host has no key, because it cannot keep one: %s",
		    strerror(error));
	else if (!own_key.in_use) {
		own_key.in_use = true;
		kx3_set_host_key(parent.kx3, own_key.seed);
		log_info("Our key is %s",
		    sodium_bin2base64(text, sizeof(text),
			kx3_host_key(parent.kx3), KX3_KEY_LEN,
			sodium_base64_VARIANT_ORIGINAL_NO_PADDING));
	}
	sodium_memzero(own_key.seed, sizeof(own_key.seed));
}

void
own_key_start(void)
{
	static struct disk_job job = {
	    DISK_KEYS, lacks_own_key, write_own_key, use_own_key};
	static struct finding_slot new_key;
	char text[PEER_ID_STRLEN];
	struct reason warning = {0};

	/* No thread runs yet, so the key is there when this call returns. */
	own_key.in_use = false;
	disk_add(&job);
	if (own_key.lost)
		reason_set(&warning, CAUSE_OWN_KEY_LOST,
		    peer_id_format(parent.peer_id, text));
	finding_set(&new_key, &warning);
}
