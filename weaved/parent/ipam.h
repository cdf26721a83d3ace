/*
 * The parent's part of IPAM. It sends the engine its configuration and the
 * state that the former engine saved, and likewise the names of containers.
 */
#ifndef PARENT_IPAM_H
#define PARENT_IPAM_H

#include "weaved/parent/conf/conf.h"
#include "weaved/parent/state.h"
#include "weaved/parent/spawn.h"

/*
 * Sends a new engine all that IPAM and the names need, if they are on. Call
 * this after IMSG_CONF.
 */
void ipam_start_engine(
    struct spawn *engine, const struct conf *conf, const struct state *state);
/*
 * Renames the file with IPAM's saved state, because the engine has found it
 * damaged. Returns false if this engine has reported that before.
 */
bool ipam_handle_damaged(const struct conf *conf, const struct state *state);

#endif
