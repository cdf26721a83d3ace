/*
 * Keeps the pods' DNS answers (policy/answers.h) across restarts. Connections
 * outlive weaved, and only their answers tell which patterns allow them.
 */
#ifndef KUBE_SAVED_ANSWERS_H
#define KUBE_SAVED_ANSWERS_H

/* Loads the file when the parent has sent it. */
void saved_answers_init(void);
/* Saves the new answers soon. Call this after answers_add(). */
void saved_answers_changed(void);

#endif
