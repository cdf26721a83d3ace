/*
 * Tracks, for the status report, hosts that were evicted, have left, or are
 * missing although they had pods. With IPAM, the ring shows which hosts had
 * pods.
 */
#include "common/array.h"
#include "weaved/privsep/child.h"
#include "weaved/engine/engine_internal.h"
#include "weaved/engine/mesh/paths/paths.h"

/* how long a host with pods is reported as missing, ms */
#define MISSED_MS 3600000
#define MISSED_MAX 5
/* A host that is still in the mesh this long after leaving has rejoined, ms. */
#define LEAVING_MS 10000

struct other {
	struct ctl_departed row;
	uint64_t left; /* when it announced that it leaves, ms, or 0 */
	uint64_t present; /* when it was last in the mesh with pods, or 0 */
};

static struct other *gone_hosts;
static size_t ngone_hosts;

/*
 * Returns the peer's entry, and adds one if needed. In a full table it replaces
 * a host that has left or was evicted. Returns NULL if there is none.
 */
static struct other *
find(uint64_t peer)
{
	struct other *other;

	for (size_t i = 0; i < ngone_hosts; i++)
		if (gone_hosts[i].row.peer == peer)
			return &gone_hosts[i];
	other = ARRAY_APPEND(gone_hosts, ngone_hosts, MESH_PEERS_MAX);
	for (size_t i = 0; other == NULL && i < ngone_hosts; i++)
		if (gone_hosts[i].row.evicted || gone_hosts[i].left != 0)
			other = &gone_hosts[i];
	if (other == NULL)
		return NULL;
	*other = (struct other){{peer}};
	path_print_nickname(mesh_paths(engine_mesh()), peer,
	    other->row.nickname, sizeof(other->row.nickname));
	return other;
}

static void
record_address(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct ctl_connection *row = data;
	struct ctl_departed *departed = arg;
	struct endpoint at;

	if (type == CTL_CONNECTION && row->peer == departed->peer &&
	    endpoint_parse(row->address, &at))
		memcpy(departed->addr, at.addr.bytes, sizeof(departed->addr));
}

void
engine_gone_evicted(void *arg, struct imsg *imsg)
{
	const struct imsg_evicted *message = imsg->data;
	struct other *other = find(message->peer);

	if (other != NULL) {
		other->row.evicted = message->evicted;
		other->present = 0;
		mesh_show(engine.mesh, CTL_SHOW_CONNECTIONS, record_address,
		    &other->row, proc_now());
	}
	if (message->evicted)
		engine_addrbook_drop(message->peer);
	engine_recv(arg, imsg);
}

void
engine_gone_left(void *arg, struct imsg *imsg)
{
	const uint64_t peer = *(const uint64_t *)imsg->data;
	struct other *other = find(peer);

	if (other != NULL)
		other->left = proc_now();
	engine_addrbook_drop(peer);
	engine_tick();
}

void
engine_gone_removed(uint64_t peer)
{
	for (size_t i = 0; i < ngone_hosts; i++)
		if (gone_hosts[i].row.peer == peer)
			gone_hosts[i].present = 0;
	mesh_forget_refusals(engine_mesh(), peer);
	engine_addrbook_drop(peer);
}

void
engine_gone_record_pod(uint64_t peer)
{
	struct other *other = find(peer);

	if (other != NULL)
		other->present = proc_now();
}

void
engine_gone_findings(uint64_t now)
{
	static struct finding_slot missing;
	char name[PEERNAME_STRLEN];
	struct reason why;

	for (size_t i = ngone_hosts, n = 0; i-- > 0;) {
		struct other *other = &gone_hosts[i];
		bool known = mesh_peer_known(engine.mesh, other->row.peer);

		if (known && now > other->left + LEAVING_MS)
			other->left = 0;
		if (other->row.evicted || other->left != 0)
			continue;
		if (other->present == 0 || now > other->present + MISSED_MS)
			*other = gone_hosts[--ngone_hosts];
		else if (known)
			other->present = now;
		else if (n++ < MISSED_MAX) {
			reason_set_detail(&why, CAUSE_PODS_UNREACHABLE,
			    "%s(%s)", peername_format(other->row.peer, name),
			    other->row.nickname);
			finding_add(&missing, &why);
		}
	}
	finding_commit(&missing);
}

void
engine_gone_show(uint32_t parts)
{
	for (size_t i = 0; (parts & CTL_SHOW_CONNECTIONS) && i < ngone_hosts;
	    i++)
		if (gone_hosts[i].row.evicted || gone_hosts[i].left != 0)
			engine_emit(NULL, CTL_DEPARTED, &gone_hosts[i].row,
			    sizeof(gone_hosts[i].row));
}
