/* Keeps and logs the findings of netcfg, so that they outlast its restart. */
#include "weaved/parent/parent_internal.h"

void
parent_handle_finding(void *arg, struct imsg *imsg)
{
	static struct finding_slot found, moved;
	static struct reason drop;
	static bool former;
	const struct reason *why = imsg->data;

	if (why->cause == CAUSE_NONE) {
		finding_commit(&found);
		parent_note_drop(&drop);
		exposed_note_former(former);
		drop.cause = CAUSE_NONE;
		former = false;
	} else if (!reason_valid(why) || cause_finder(why->cause) != BY_NETCFG)
		spawn_distrust(arg);
	else if (why->cause == CAUSE_FIREWALLD ||
	    why->cause == CAUSE_CHAIN_DROPS ||
	    why->cause == CAUSE_IPTABLES_DROPS)
		drop = *why; /* whether it matters depends on a sysctl */
	else if (why->cause == CAUSE_MOVED)
		finding_set(&moved, why); /* a new netcfg would not know */
	else {
		former |= why->cause == CAUSE_FORMER_RANGE;
		finding_add(&found, why);
	}
}
