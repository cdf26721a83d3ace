/*
 * A host that has left its mesh looks like the first host of a new one. So the
 * daemon keeps a mark (common/files/membership.h), and warns until the host has
 * a neighbour again.
 */
#include "common/files/membership.h"
#include "common/log.h"
#include "weaved/parent/parent_internal.h"

static struct finding_slot slot;
static bool marked;

void
left_start(void)
{
	marked = membership_has_left(parent.conf->state_directory, NULL);
	if (marked)
		finding_set(&slot, REASON(LEFT_MESH));
}

/* A node of Kubernetes finds its peers again by the API server. */
void
left_record(void)
{
	const char *directory = parent.conf->state_directory;

	marked = false; /* neighbours are still reported while we stop */
	if (!parent.conf->set.kubernetes &&
	    (parent.nneighbours > 0 || membership_has_saved_hosts(directory)) &&
	    membership_mark_left(directory) == -1)
		log_warn_errno("cannot record that this host has left");
}

void
left_end(void)
{
	if (!marked)
		return;
	marked = false;
	membership_unmark_left(parent.conf->state_directory);
	finding_set(&slot, REASON(NONE));
}
