/*
 * What this host does when the operator has removed a dead peer, here or on
 * another host. weaved/engine/engine_removal.c tells how the news spreads.
 */
#ifndef PARENT_KEYS_REMOVAL_H
#define PARENT_KEYS_REMOVAL_H

#include "weaved/privsep/dispatch.h"

/*
 * The entry point for "this peer was removed" (IMSG_PEER_REMOVED): drops all
 * that the parent remembers of the peer, and answers with what it has kept.
 */
dispatch_handler removal_handle;

#endif
