/*
 * Keeps the pods' DNS answers and CNAMEs (policy/dns/) across restarts.
 * Connections and the pods' caches outlive weaved, and only the answers tell
 * which patterns allow them.
 */
#ifndef KUBE_SAVED_ANSWERS_H
#define KUBE_SAVED_ANSWERS_H

/* Loads the file when the parent has sent it. */
void saved_answers_init(void);
/* Schedules a save. Call this after answers_add() or aliases_put(). */
void saved_answers_changed(void);

#endif
