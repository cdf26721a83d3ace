#include "weaved/parent/keys/removal.h"
#include "common/log.h"
#include "weaved/parent/keys/known_hosts.h"
#include "weaved/parent/parent_internal.h"

static uint32_t stop_dialling(struct target *);

/* Returns what is left to do, as in struct ctl_removal_host. */
static uint32_t
stop_dialling(struct target *target)
{
	if (target == NULL)
		return 0;
	if (!parent_save_targets(target, false))
		return CTL_REMOVAL_UNSAVED;
	target->added = false;
	if (target->configured)
		return CTL_REMOVAL_CONFIGURED;
	if (target->discovered)
		return CTL_REMOVAL_NODE;
	log_info("no longer dialling %s, which was removed", target->text);
	parent_remove_target(target);
	return 0;
}

void
removal_handle(void *arg, struct imsg *imsg)
{
	struct imsg_removal *message = imsg->data;

	message->left = known_hosts_remove(message->peer);
	for (size_t i = 0; i < REMOVAL_TARGETS_MAX; i++)
		message->left |= stop_dialling(
		    targets_find_id(&parent.targets, message->targets[i]));
	spawn_send(parent.procs[PROC_ENGINE], IMSG_REMOVAL_DONE, 0, -1, message,
	    sizeof(*message));
}
