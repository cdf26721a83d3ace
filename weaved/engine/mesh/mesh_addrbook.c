/* Fills the address book (dialer/addrbook.h), and dials its absent hosts. */
#include "weaved/engine/mesh/mesh_internal.h"

static addrbook_absent is_absent;

static bool
is_absent(const void *mesh, uint64_t peer)
{
	return !mesh_peer_known(mesh, peer);
}

struct addrbook *
mesh_addrbook(struct mesh *mesh)
{
	return &mesh->addrbook;
}

/* Kubernetes keeps the list of nodes, so a node needs no address book. */
void
mesh_addrbook_record(struct mesh *mesh, struct connection *conn)
{
	const struct addresses *offered = &path_of(conn)->addresses;
	struct endpoint at = path_dial_address(&mesh->paths, conn);

	for (size_t i = 0; i < offered->count && !conn->outbound; i++)
		if (ipaddr_equal(offered->at[i].addr, at.addr))
			at.port = offered->at[i].port;
	if (!mesh->conf.nodes && ipaddr_is_dialable(at.addr))
		addrbook_record(
		    &mesh->addrbook, conn->features.name, at, is_absent, mesh);
}

uint64_t
mesh_addrbook_tick(struct mesh *mesh, uint64_t now)
{
	const struct addrbook_entry *entry;
	uint64_t due = UINT64_MAX;

	if (!mesh->conf.discovery ||
	    (entry = addrbook_next(&mesh->addrbook, mesh->nneighbours == 0,
		 is_absent, mesh, now, &due)) == NULL)
		return due;
	/* The file may be older than the eviction. */
	if (nameset_has(&mesh->evicted_peers, entry->peer))
		addrbook_drop(
		    &mesh->addrbook, entry->peer, (struct endpoint){0});
	else
		dialer_recall(mesh->dialer, entry->at, entry->peer, now);
	mesh->targets_changed = true;
	return due;
}

void
mesh_reset_backoff(struct mesh *mesh, uint64_t now)
{
	dialer_restart(mesh->dialer, now);
	addrbook_reset_backoff(&mesh->addrbook);
	mesh_wake(mesh);
}
