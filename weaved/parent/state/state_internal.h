/* What state.c and state_formats.c share: the files, and access to them. */
#ifndef PARENT_STATE_STATE_INTERNAL_H
#define PARENT_STATE_STATE_INTERNAL_H

#include "weaved/parent/state/file_list.h"
#include "weaved/parent/state/state.h"

#define STATE_ORIGINAL "original" /* directory; see state_quarantine() */

struct state {
	int dir; /* descriptor of the directory */
	int lock; /* lock file, which stays locked while the process lives */
};

/* Returns true if the file exists. */
bool state_has(const struct state *state, enum state_file which);

#endif
