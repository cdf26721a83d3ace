/*
 * Stands in for the mesh where an overlay runs alone: functions for struct
 * overlay_ops. Every peer is known and a neighbour, and its name is also its
 * short id. What the overlay reports has no effect.
 */
#ifndef LIB_FAKES_FAKE_MESH_H
#define LIB_FAKES_FAKE_MESH_H

#include "weaved/engine/overlay/overlay.h"

void fake_mesh_established(struct mesh *mesh, uint32_t conn, uint64_t now);
/* For both "suspect" and "failed". */
void fake_mesh_failed(
    struct mesh *mesh, uint32_t conn, enum cause cause, uint64_t now);
bool fake_mesh_silent(
    struct mesh *mesh, uint32_t conn, uint64_t *reached, uint64_t now);
bool fake_mesh_peer_known(const struct mesh *mesh, uint64_t peer);
uint64_t fake_mesh_next_hop(const struct mesh *mesh, uint64_t peer);
uint32_t fake_mesh_short_id(const struct mesh *mesh, uint64_t peer);
uint64_t fake_mesh_routes_version(const struct mesh *mesh);
void fake_mesh_watch_write(struct mesh *mesh, int fd, bool on);
void fake_mesh_yield(struct mesh *mesh);

#endif
