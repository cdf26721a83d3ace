/*
 * Findings are the current warnings and notes of this process; each is a
 * FINDING() of cause_table.h. The status lists them, and the log records when
 * each begins and ends.
 */
#ifndef COMMON_FINDING_H
#define COMMON_FINDING_H

#include "common/cause.h"

#define FINDINGS_MAX 128 /* per process; further ones are dropped */

/* Each check has one slot, a static variable, for what it found last time. */
struct finding_slot {
	bool expected; /* log at the level "info", even a warning */
};

/*
 * Callback for a finding. Modules that hold no slot report theirs through it.
 */
typedef void finding_take(void *arg, const struct reason *why);

/* Replaces what the slot holds. CAUSE_NONE empties it. */
void finding_set(struct finding_slot *slot, const struct reason *why);
/*
 * For a check with several results: call finding_add() for each, with the slot
 * as "arg", and then finding_commit(). That ends the slot's earlier findings
 * which were not added again.
 */
finding_take finding_add;
void finding_commit(struct finding_slot *slot);

/* Lists the findings of all slots. */
void finding_each(finding_take *take, void *arg);
/* Stops logging, in a process whose findings the parent logs. */
void finding_mute(void);

#endif
