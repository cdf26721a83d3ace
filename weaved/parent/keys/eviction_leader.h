/*
 * The leader of an eviction obeys its own EVICT, and then has rotation_driver.c
 * run these phases:
 *
 *    ABORTING    aborts any rotation in progress
 *    FINISHING   only if that one cannot be aborted: finishes it
 *    ROTATING    rotates to a new random password
 *
 * It sends rotation messages only to the keys that the operator chose, and
 * ignores a host's state until that host has sent EVICT_DONE. If a phase fails,
 * the hosts stay in "stolen" until the eviction is repeated.
 */
#ifndef PARENT_KEYS_EVICTION_LEADER_H
#define PARENT_KEYS_EVICTION_LEADER_H

#include "weaved/parent/rotation/rotation.h"

/* Lists the hosts that stay. Returns false if there are too many. */
bool eviction_choose(const struct ctl_evict *request);
/* Begins to lead the chosen hosts, and returns our signed EVICT. */
const struct session_body *eviction_begin(const struct ctl_evict *request);
/* Records that a chosen host has obeyed the eviction that we lead. */
void eviction_confirm(
    const struct session *from, const struct session_body *body);

/* Returns true while this host leads an eviction. */
bool eviction_leading(void);
/* Returns true while the eviction is still ending an earlier rotation. */
bool eviction_ends_old_rotation(void);
/* Returns how far the rotation of the current phase has to go. */
enum ctl_rotate_action eviction_goal(void);
/* Lists the hosts that the eviction's rotations have to reach. */
size_t eviction_view(struct rotation_peer peers[ROTATION_PEERS_MAX]);
/* These two return false if an eviction forbids this message of a rotation. */
bool eviction_prepare_send(struct session *to, const struct session_body *body);
bool eviction_may_receive(
    const struct session *from, const struct session_body *body);
/* Call this when we stop leading. Returns true if the eviction goes on. */
bool eviction_advance(enum cause cause);

#endif
