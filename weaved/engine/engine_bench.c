/*
 * Runs benchmarks for clients of the control process, one at a time. Each lasts
 * until the overlay has the result or the client disconnects.
 */
#include <sodium.h>
#include <string.h>

#include "weaved/privsep/child.h"
#include "weaved/engine/engine_internal.h"

struct search {
	const char *text;
	/* "text" as a peer ID, or PEER_ID_UNKNOWN if it is not one */
	uint64_t peer_id;
	unsigned peers; /* number of peers whose name or nickname is "text" */
	bool self;
	bool connected;
	struct ctl_connection connection;
};

static bool
search_matches(
    const struct search *search, uint64_t peer_id, const char *nickname)
{
	if (search->peer_id != PEER_ID_UNKNOWN)
		return peer_id == search->peer_id;
	return strcmp(nickname, search->text) == 0;
}

static void
search_row(void *arg, uint32_t type, const void *row, size_t len)
{
	const struct ctl_connection *connection = row;
	const struct ctl_peer *peer = row;
	struct search *search = arg;

	if (type == CTL_PEER &&
	    search_matches(search, peer->peer_id, peer->nickname)) {
		search->peers++;
		search->self = peer->self;
	} else if (type == CTL_CONNECTION &&
	    connection->state == CTL_ESTABLISHED && connection->has_peer &&
	    search_matches(search, connection->peer, connection->nickname)) {
		search->connected = true;
		search->connection = *connection;
	}
}

/*
 * Finds the neighbour with this name or nickname, and copies its connection to
 * *peer. Returns CAUSE_NONE, or the reason why no benchmark with this peer is
 * possible.
 */
static enum cause
find_neighbour(const char *text, struct ctl_connection *peer, uint64_t now)
{
	struct search search = {.text = text};

	if (!peer_id_parse(text, &search.peer_id))
		search.peer_id = PEER_ID_UNKNOWN;
	mesh_show(engine.mesh, CTL_SHOW_PEERS | CTL_SHOW_CONNECTIONS,
	    search_row, &search, now);
	*peer = search.connection;
	if (search.peers == 0)
		return CAUSE_NO_PEER;
	if (search.peers > 1)
		return CAUSE_SHARED_NICKNAME;
	if (search.self)
		return CAUSE_THIS_HOST;
	if (!search.connected)
		return CAUSE_NOT_CONNECTED;
	return search.connection.weaved ? CAUSE_NONE : CAUSE_NOT_WEAVED;
}

static enum cause
start_measuring(const struct ctl_bench *bench)
{
	uint64_t session, now = proc_now();
	struct ctl_connection peer;
	enum cause cause;

	if (engine.mesh == NULL)
		return CAUSE_STARTING;
	if ((cause = find_neighbour(bench->peer, &peer, now)) != CAUSE_NONE)
		return cause;
	randombytes_buf(&session, sizeof(session));
	cause =
	    overlay_bench_start(engine.overlay, peer.peer, session, bench, now);
	if (cause == CAUSE_NONE)
		memcpy(engine.bench_nickname, peer.nickname,
		    sizeof(engine.bench_nickname));
	return cause;
}

void
engine_handle_bench(void *arg, struct imsg *imsg)
{
	struct ctl_bench *bench = imsg->data;
	struct reason why;

	bench->peer[sizeof(bench->peer) - 1] = '\0';
	reason_set_detail(&why, start_measuring(bench), bench->peer);
	if (why.cause != CAUSE_NONE)
		engine_reply_end(imsg->hdr.id, &why);
	else
		engine.bench_id = imsg->hdr.id;
	engine_tick();
}

void
engine_bench_poll(void)
{
	uint32_t id = engine.bench_id;
	struct ctl_bench_result row;

	if (id == 0 || !overlay_bench_result(engine.overlay, &row))
		return;
	engine.bench_id = 0;
	if (row.sent == 0) {
		engine_reply_end(id, REASON(BENCH_SILENT));
		return;
	}
	memcpy(row.nickname, engine.bench_nickname, sizeof(row.nickname));
	engine.reply_id = id;
	engine_emit(NULL, CTL_BENCH_RESULT, &row, sizeof(row));
	engine_reply_end(id, NULL);
}

void
engine_bench_cancel(void)
{
	if (engine.bench_id == 0)
		return;
	engine.bench_id = 0;
	overlay_bench_cancel(engine.overlay);
}
