/* Finds out whether the peer, or at least its kernel, still answers. */
#include <sys/socket.h>

#include <netinet/in.h>
#include <netinet/tcp.h>

#include "weaved/engine/connection/connection_internal.h"

static bool is_unacknowledged(const struct connection *);

void
connection_probe(struct connection *conn, uint64_t now)
{
	if (conn->probe_deadline != 0 &&
	    (conn->features.answers || now < conn->probe_deadline ||
		is_unacknowledged(conn)))
		return;
	conn->probe_deadline = now + CONNECTION_PROBE;
	connection_send(conn,
	    conn->features.answers ? WIRE_PROBE : WIRE_HEARTBEAT, NULL, 0);
}

/*
 * Returns true if our kernel has retransmitted data at least twice without an
 * acknowledgement. A single retransmission can be due to a lost packet.
 */
static bool
is_unacknowledged(const struct connection *conn)
{
	struct tcp_info info = {0};
	socklen_t len = sizeof(info);

	return getsockopt(conn->fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 &&
	    info.tcpi_retransmits >= 2;
}

bool
connection_silent(const struct connection *conn, uint64_t now)
{
	return conn->probe_deadline != 0 && conn->probe_deadline <= now &&
	    (conn->features.answers || is_unacknowledged(conn));
}

/* Without a route, the kernel counts retransmissions as window probes. */
bool
connection_retransmits(const struct connection *conn)
{
	struct tcp_info info = {0};
	socklen_t len = sizeof(info);

	return getsockopt(conn->fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 &&
	    (info.tcpi_retransmits > 0 || info.tcpi_probes > 0);
}
