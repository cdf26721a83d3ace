/* Shared by sleeve.c and sleeve_path.c. */
#ifndef ENGINE_SLEEVE_SLEEVE_PATH_H
#define ENGINE_SLEEVE_SLEEVE_PATH_H

#include "weaved/engine/sleeve/sleeve_internal.h"

#define SLEEVE_CHECK_LEN (FRAME_ETHERNET + 1)

void sleeve_reset_mtu(struct sleeve *sleeve, struct ipaddr addr);
void sleeve_send_heartbeat(
    struct sleeve *sleeve, struct endpoint to, uint8_t ttl, uint64_t now);
void sleeve_heartbeat(struct sleeve *sleeve, uint64_t now);
void sleeve_peer_hears(struct sleeve *sleeve, uint64_t now);
/* Moves to the addresses of a heartbeat. Returns false if it must not. */
bool sleeve_follow(struct sleeve *sleeve, struct ipaddr to,
    struct endpoint from, uint64_t now);

#endif
