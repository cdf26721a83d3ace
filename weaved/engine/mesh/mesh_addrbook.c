/*
 * Connects the address book (dialer/addrbook.h) to the mesh: records where
 * neighbours are, dials the recorded hosts that are unreachable, and refuses a
 * host of another mesh (an outsider) that answers such a dial.
 */
#include "weaved/engine/mesh/mesh_internal.h"

/* In a larger part of a mesh, the slow dials of its many hosts add up. */
#define SITE_MAX (ADDRBOOK_ROUND / ADDRBOOK_ROUND_CUT_OFF + 1)

static addrbook_absent is_absent;

static bool
is_absent(const void *mesh, uint64_t peer)
{
	return !mesh_peer_known(mesh, peer);
}

bool
mesh_is_cut_off(const struct mesh *mesh)
{
	const struct addrbook *book = &mesh->addrbook;

	if (mesh->nneighbours == 0)
		return true;
	if (topology_count(mesh->topology) > SITE_MAX)
		return false;
	for (size_t i = 0; i < book->count; i++)
		if (is_absent(mesh, book->entries[i].peer))
			return true;
	return false;
}

struct addrbook *
mesh_addrbook(struct mesh *mesh)
{
	return &mesh->addrbook;
}

bool
mesh_is_target(const struct mesh *mesh, struct endpoint at)
{
	return dialer_is_target(mesh->dialer, at);
}

/* Kubernetes keeps the list of nodes, so a node needs no address book. */
void
mesh_addrbook_record(struct mesh *mesh, struct connection *conn)
{
	const struct addresses *offered = &path_of(conn)->addresses;
	struct endpoint at = path_dial_address(&mesh->paths, conn);

	/*
	 * An inbound connection does not show the peer's listening port, so use
	 * the port that the peer advertises.
	 */
	for (size_t i = 0; i < offered->count && !conn->outbound; i++)
		if (ipaddr_equal(offered->at[i].addr, at.addr))
			at.port = offered->at[i].port;
	if (!mesh->conf.kubernetes && ipaddr_is_dialable(at.addr))
		addrbook_record(&mesh->addrbook, conn->features.peer_id, at,
		    is_absent, mesh);
}

void
mesh_addrbook_drop(struct mesh *mesh, uint64_t peer)
{
	const struct addrbook *book = &mesh->addrbook;

	for (size_t i = 0; i < book->count; i++)
		if (book->entries[i].peer == peer)
			dialer_remember(
			    mesh->dialer, book->entries[i].at, peer);
	addrbook_drop_peer(&mesh->addrbook, peer);
	failover_cancel(&mesh->paths, peer);
}

/*
 * Returns true, and sets *reason, if our dial has reached a peer that we
 * neither know nor expected there, and that the dial may not introduce.
 */
bool
mesh_is_outsider(struct mesh *mesh, struct connection *conn, uint64_t peer,
    struct reason *reason)
{
	char name[PEER_ID_STRLEN], at[ENDPOINT_STRLEN];

	if (!conn->outbound || conn->shortcut ||
	    dialer_may_introduce(mesh->dialer, conn->dial, peer) ||
	    (conn->encrypted &&
		addrbook_has_joined(&mesh->addrbook, conn->remote)) ||
	    path_of(conn)->replaces_peer == peer ||
	    topology_find(mesh->topology, peer) != NULL ||
	    addrbook_find(&mesh->addrbook, peer) != NULL)
		return false;
	reason_set(reason, CAUSE_NAME_UNKNOWN,
	    DETAIL("%s at %s", peer_id_format(peer, name),
		endpoint_format(conn->remote, at)));
	return true;
}

/*
 * "weavectl join" repeats its invitation once the address is connected, which
 * makes that a joined address.
 */
void
mesh_invite(struct mesh *mesh, struct endpoint at, bool anybody, uint64_t now)
{
	const struct addrbook_entry *entry =
	    addrbook_find_at(&mesh->addrbook, at);
	const bool connected =
	    entry != NULL && mesh_connection_to(mesh, entry->peer) != NULL;

	mesh->invited = true;
	if (connected && anybody)
		addrbook_join(&mesh->addrbook, at);
	else
		dialer_invite(mesh->dialer, at, anybody, now);
	mesh_wake(mesh);
}

/* Dials the next absent host, if one is due. Returns when to call again. */
uint64_t
mesh_addrbook_tick(struct mesh *mesh, uint64_t now)
{
	uint64_t due;
	const struct addrbook_entry *entry =
	    addrbook_next(&mesh->addrbook, mesh_is_cut_off(mesh),
		mesh->conf.discovery, is_absent, mesh, now, &due);

	if (entry == NULL)
		return due;
	/* The stored address book may still list an evicted peer. */
	if (nameset_has(&mesh->evicted_peers, entry->peer))
		addrbook_drop_peer(&mesh->addrbook, entry->peer);
	else
		dialer_recall(mesh->dialer, entry->at, entry->peer, now);
	mesh->dialer_dirty = true;
	return due;
}

void
mesh_reset_backoff(struct mesh *mesh, uint64_t now)
{
	dialer_retry_all(mesh->dialer, now);
	addrbook_reset_backoff(&mesh->addrbook);
	mesh_wake(mesh);
}
