#include "common/finding.h"
#include "weaved/parent/password/rotation_watch.h"

/*
 * Progress is a step of this host, or another peer with the new password: in a
 * rolling update, the first host waits for all others.
 */
static struct watch {
	enum ctl_rotation_step step;
	uint32_t serial;
	size_t peers; /* the most since that step */
	uint64_t progress_at;
	struct finding_slot slot;
} watches[2]; /* of the common and the hardened password */

static const char *
finish_command(bool hardened, const struct keyring *keyring)
{
	/* The peers have no rotation of the mesh that could go on. */
	if (keyring_accepts_inherited(keyring))
		return "give all hosts the new password and restart them; in "
		       "Kubernetes, run: kubectl weave password finish";
	return hardened ? "run: weavectl password rotate --mesh --hardened"
			: "run: weavectl password rotate --mesh";
}

void
rotation_watch_update(
    bool hardened, const struct keyring *keyring, size_t peers, uint64_t now)
{
	struct watch *watch = &watches[hardened];
	const enum ctl_rotation_step step = keyring_step(keyring);
	const uint32_t serial = keyring_slot(keyring, 0).serial;
	struct reason why = {0};

	if (step != watch->step || serial != watch->serial ||
	    (step == CTL_ROTATION_COMMITTED && peers > watch->peers)) {
		watch->step = step;
		watch->serial = serial;
		watch->peers = peers;
		watch->progress_at = now;
	}
	if (step != CTL_ROTATION_BEFORE &&
	    now - watch->progress_at >= ROTATION_STALL_MS)
		reason_set(&why, CAUSE_ROTATION_STALLED,
		    finish_command(hardened, keyring));
	else if (step != CTL_ROTATION_BEFORE)
		reason_set(&why, CAUSE_ROTATION_UNDER_WAY);
	finding_set(&watch->slot, &why);
}
