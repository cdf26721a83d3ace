/*
 * Graceful restart (protocol.md 10). The neighbours of a daemon that
 * restarts leave the connection in their topology records. The new daemon
 * announces its own record only when it has its neighbours back. So a restart
 * changes one record once, instead of every record three times.
 */
#ifndef ENGINE_MESH_RESTART_H
#define ENGINE_MESH_RESTART_H

#include "weaved/engine/mesh/paths/paths.h"

/* maximum number of restarting neighbours that we wait for */
#define RESTARTS_MAX 64

/* A neighbour whose daemon has stopped. */
struct awaited {
	uint64_t peer;
	uint64_t uid; /* UID of the daemon that has stopped */
	uint64_t until; /* end of the grace period */
	struct endpoint at; /* where the peer could be dialled */
	bool kept; /* our record still has the old connection */
	bool by_tcp; /* the old connection used the TCP fallback */
};

struct restarts {
	struct awaited awaited[RESTARTS_MAX];
	size_t count;
	/* The other fields are about this host's own restart. */
	uint64_t begun; /* when we dialled our previous neighbours */
	bool quiet; /* we do not announce our own record yet */
	bool over; /* end_quiet() has run, so "quiet" stays false */
	bool joined; /* a connection has been established */
};

/* Handles DELTA_STOP or DELTA_RESTART_ACK, whose kind is the first byte. */
void restart_recv(struct mesh *mesh, struct connection *conn,
    const uint8_t *body, size_t len, uint64_t now);
/*
 * Call these when a connection ends, is to be added, and is established. They
 * return true if our record must stay as it is.
 */
bool restart_left(struct mesh *mesh, struct connection *conn, uint64_t now);
bool restart_joins(struct mesh *mesh, struct connection *conn, uint64_t now);
bool restart_established(
    struct mesh *mesh, struct connection *conn, uint64_t now);
/* Sends DELTA_RESTART_ACK if we have waited for this neighbour. */
void restart_send_ack(struct mesh *mesh, struct connection *conn);
/* Returns true if our record keeps the connection to a restarting peer. */
bool restart_keeps(const struct mesh *mesh, uint64_t peer);
uint64_t restart_tick(struct mesh *mesh, uint64_t now);

#endif
