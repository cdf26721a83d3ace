/*
 * Tracks, for the status report, hosts that were evicted, have left, or are
 * missing although they had pods. With IPAM, the ring shows which hosts had
 * pods.
 *
 * An entry of "tracked_hosts" is in one of these states:
 *
 *   departed  evicted, or left_at is set; engine_gone_show() lists the host
 *   present   has had pods, and is in the mesh; seen_at keeps advancing
 *   missing   has had pods, and is not in the mesh; reported for MISSED_MS
 *
 * engine_gone_findings() updates the entries, and deletes those in none of
 * these states.
 */
#include "common/array.h"
#include "weaved/privsep/child.h"
#include "weaved/engine/engine_internal.h"
#include "weaved/engine/mesh/paths/paths.h"

/* how long a host with pods is reported as missing, ms */
#define MISSED_MS 3600000
#define MISSED_MAX 5 /* most hosts that are reported as missing */
/* A host that is still in the mesh this long after leaving has rejoined, ms. */
#define LEAVING_MS 10000

struct tracked_host {
	struct ctl_departed row;
	uint64_t left_at; /* when it announced that it leaves, ms, or 0 */
	uint64_t seen_at; /* when it was last in the mesh with pods, or 0 */
};

static struct tracked_host *tracked_hosts;
static size_t ntracked_hosts;

static bool
has_departed(const struct tracked_host *host)
{
	return host->row.evicted || host->left_at != 0;
}

/*
 * Returns the peer's entry, and adds one if needed. In a full table it replaces
 * a host that has left or was evicted. Returns NULL if there is none.
 */
static struct tracked_host *
find_or_add(uint64_t peer)
{
	struct tracked_host *host;

	for (size_t i = 0; i < ntracked_hosts; i++)
		if (tracked_hosts[i].row.peer == peer)
			return &tracked_hosts[i];
	host = ARRAY_APPEND(tracked_hosts, ntracked_hosts, MESH_PEERS_MAX);
	for (size_t i = 0; host == NULL && i < ntracked_hosts; i++)
		if (has_departed(&tracked_hosts[i]))
			host = &tracked_hosts[i];
	if (host == NULL)
		return NULL;
	*host = (struct tracked_host){{peer}};
	path_print_nickname(mesh_paths(engine_mesh()), peer, host->row.nickname,
	    sizeof(host->row.nickname));
	return host;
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
engine_gone_handle_eviction(void *arg, struct imsg *imsg)
{
	const struct imsg_evicted *message = imsg->data;
	struct tracked_host *host = find_or_add(message->peer);

	if (host != NULL) {
		host->row.evicted = message->evicted;
		host->seen_at = 0;
		mesh_show(engine.mesh, CTL_SHOW_CONNECTIONS, record_address,
		    &host->row, proc_now());
	}
	if (message->evicted)
		engine_addrbook_drop(message->peer);
	engine_recv(arg, imsg);
}

void
engine_gone_left(void *arg, struct imsg *imsg)
{
	const uint64_t peer = *(const uint64_t *)imsg->data;
	struct tracked_host *host = find_or_add(peer);

	if (host != NULL)
		host->left_at = proc_now();
	engine_addrbook_drop(peer);
	engine_tick();
}

void
engine_gone_on_removal(uint64_t peer)
{
	for (size_t i = 0; i < ntracked_hosts; i++)
		if (tracked_hosts[i].row.peer == peer)
			tracked_hosts[i].seen_at = 0;
	mesh_forget_failures(engine_mesh(), peer);
	engine_addrbook_drop(peer);
}

void
engine_gone_record_pod(uint64_t peer)
{
	struct tracked_host *host = find_or_add(peer);

	if (host != NULL)
		host->seen_at = proc_now();
}

void
engine_gone_findings(uint64_t now)
{
	static struct finding_slot missing;
	char name[PEER_ID_STRLEN];
	struct reason why;
	size_t nmissing = 0;

	/* Go backwards, because the last entry replaces a removed one. */
	for (size_t i = ntracked_hosts; i-- > 0;) {
		struct tracked_host *host = &tracked_hosts[i];
		bool known = mesh_peer_known(engine.mesh, host->row.peer);

		if (known && now > host->left_at + LEAVING_MS)
			host->left_at = 0;
		if (has_departed(host))
			continue;
		if (host->seen_at == 0 || now > host->seen_at + MISSED_MS)
			*host = tracked_hosts[--ntracked_hosts];
		else if (known)
			host->seen_at = now;
		else if (nmissing < MISSED_MAX) {
			nmissing++;
			reason_set(&why, CAUSE_PODS_UNREACHABLE,
			    DETAIL("%s(%s)",
				peer_id_format(host->row.peer, name),
				host->row.nickname));
			finding_add(&missing, &why);
		}
	}
	finding_commit(&missing);
}

void
engine_gone_show(uint32_t parts)
{
	if ((parts & CTL_SHOW_CONNECTIONS) == 0)
		return;
	for (size_t i = 0; i < ntracked_hosts; i++)
		if (has_departed(&tracked_hosts[i]))
			engine_emit(NULL, CTL_DEPARTED, &tracked_hosts[i].row,
			    sizeof(tracked_hosts[i].row));
}
