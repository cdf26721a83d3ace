/*
 * A host that has left its mesh, or lost its state directory, looks like the
 * first host of a new mesh. So the daemon keeps a mark
 * (common/files/membership.h), and warns until the host has a neighbour again.
 */
#include "common/files/history.h"
#include "common/files/membership.h"
#include "common/log.h"
#include "weaved/parent/keys/passwords.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/state/keep.h"

static struct finding_slot slot;
/* the mark existed at the start, and the next neighbour is to remove it */
static bool marked;

/*
 * Returns true if this host was set up by "init" or "join", as the password's
 * history shows, but has neither a saved peer ID nor configured peers. After
 * these commands, only the state directory says where the mesh is.
 */
static bool
has_lost_state(const struct passwords_read *read)
{
	const struct password *password = read->password[PASSWORD_COMMON];
	const struct password_source *source = &read->source[PASSWORD_COMMON];

	return password != NULL && source->origin == PASSWORD_FILE &&
	    parent.conf->npeers == 0 &&
	    !membership_has_id(parent.conf->state_directory) &&
	    history_has(source->path, password->bytes, password->len);
}

void
left_start(const struct passwords_read *read)
{
	const char *directory = parent.conf->state_directory;

	if (has_lost_state(read) && membership_mark_lost(directory) == -1)
		log_warn_errno(
		    "cannot record that this host has lost its state");
	marked = membership_has_left(directory, NULL);
	if (marked)
		finding_set(&slot, REASON(LEFT_MESH));
}

/*
 * A host that has or had peers needs the mark. A node of Kubernetes does not,
 * because it finds its peers again by the API server.
 */
bool
left_needs_mark(void)
{
	return !parent.conf->set.kubernetes &&
	    (parent.nneighbours > 0 ||
		membership_has_saved_hosts(parent.conf->state_directory));
}

void
left_clear_mark(void)
{
	if (!marked)
		return;
	marked = false;
	state_keep_absent(parent.state, STATE_FILE_LEFT);
	finding_set(&slot, REASON(NONE));
}
