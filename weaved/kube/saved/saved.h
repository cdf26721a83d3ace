/*
 * Keeps the pods' DNS answers and CNAMEs (policy/dns/) and the record of
 * refusals (policy/denials.h) across restarts. Connections and the pods'
 * caches outlive weaved, and only the answers tell which patterns allow them.
 */
#ifndef KUBE_SAVED_SAVED_H
#define KUBE_SAVED_SAVED_H

/* Loads the files when the parent has sent them. */
void saved_init(void);
/* Schedules a save. Call this after answers_add() or aliases_put(). */
void saved_answers_changed(void);
/* Schedules a save, if the record has changed. */
void saved_denials_update(void);

#endif
