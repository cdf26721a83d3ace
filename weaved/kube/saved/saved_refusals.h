/* Keeps the record of refusals (policy/refusals.h) across restarts. */
#ifndef KUBE_SAVED_REFUSALS_H
#define KUBE_SAVED_REFUSALS_H

/* Loads the file when the parent has sent it. */
void saved_refusals_init(void);
/* Schedules a save, if the record has changed. */
void saved_refusals_update(void);

#endif
