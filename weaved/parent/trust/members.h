/*
 * The peers that a rotation must reach: those in the mesh, and those that were
 * connected in the last 24 hours, also before a restart of the daemon. Hosts
 * exchange lists of their absent neighbours, because a new host has never been
 * connected to those.
 */
#ifndef PARENT_TRUST_MEMBERS_H
#define PARENT_TRUST_MEMBERS_H

#include "weaved/privsep/dispatch.h"
#include "weaved/parent/rotation/rotation.h"

void members_start(void);
void members_free(void);
/* The engine sends its list of peers in parts. */
dispatch_handler members_handle_part;
void members_end_list(void);
void members_engine_gone(void);
/* Records that a session with the peer is up, or has ended. */
void members_set_up(uint64_t peer_id, bool up);
/* Records that the peer has announced that it leaves the mesh permanently. */
void members_left(uint64_t peer_id);
/* Call this when a session has come up; it calls members_send(). */
void members_on_connect(struct session *session);
/* Sends the message MISSING, unless no neighbour is absent. */
void members_send(struct session *to);
void members_recv(const struct session_body *missing);
bool members_has(uint64_t peer_id);
/* Lists the members, including Weave Net's routers. */
size_t members_list(struct rotation_peer peers[ROTATION_PEERS_MAX]);
/* Writes a peer's ID and nickname for the operator. */
void members_describe(uint64_t peer, char text[ROTATION_NAME_MAX]);

#endif
