#include "regress/lib/fakes/fake_mesh.h"

void
fake_mesh_established(struct mesh *mesh, uint32_t conn, uint64_t now)
{
}

void
fake_mesh_failed(
    struct mesh *mesh, uint32_t conn, enum cause cause, uint64_t now)
{
}

bool
fake_mesh_silent(
    struct mesh *mesh, uint32_t conn, uint64_t *reached, uint64_t now)
{
	return false;
}

bool
fake_mesh_peer_known(const struct mesh *mesh, uint64_t peer)
{
	return true;
}

uint64_t
fake_mesh_next_hop(const struct mesh *mesh, uint64_t peer)
{
	return peer;
}

uint32_t
fake_mesh_short_id(const struct mesh *mesh, uint64_t peer)
{
	return (uint32_t)peer;
}

uint64_t
fake_mesh_routes_version(const struct mesh *mesh)
{
	return 1;
}

void
fake_mesh_watch_write(struct mesh *mesh, int fd, bool on)
{
}

void
fake_mesh_yield(struct mesh *mesh)
{
}
