/*
 * The parent's part of IPAM. It sends the engine its configuration and the
 * state that the former engine saved, and writes the file with the new state.
 * It does the same for the names of containers, and never parses these files.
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
 * Call this when other peers have taken over this host's addresses. The present
 * engine still has the old state, so what it sends is no longer saved.
 */
void ipam_discard(void);
/*
 * Handle messages from the engine. If they are malformed, the engine is ended.
 */
void ipam_handle_save(void *engine, struct imsg *imsg);
void ipam_handle_save_end(void *engine, struct imsg *imsg);
/*
 * Renames the file with IPAM's saved state, because the engine has found it
 * damaged. Returns false if this engine has reported that before.
 */
bool ipam_handle_damaged(const struct conf *conf, const struct state *state);

#endif
