/*
 * Finds out whether the peer, or at least its kernel, still answers.
 * connection_probe() sends a message and sets conn->probe_deadline. Any message
 * from the peer resets that field to 0 (connection.c). What a missed deadline
 * means depends on the peer:
 *
 *   answers probes   It gets WIRE_PROBE, and is silent once the deadline has
 *                    passed.
 *   does not         It gets a heartbeat, which only its kernel acknowledges.
 *                    So it is silent only if the deadline has passed and TCP
 *                    keeps retransmitting.
 */
#include <sys/socket.h>

#include <netinet/in.h>
#include <netinet/tcp.h>

#include "weaved/engine/connection/connection_internal.h"

/* Returns true if the last probe has not succeeded, or not yet. */
static bool
is_probe_pending(const struct connection *conn, uint64_t now)
{
	if (conn->probe_deadline == 0)
		return false;
	return now < conn->probe_deadline || connection_silent(conn, now);
}

void
connection_probe(struct connection *conn, uint64_t now)
{
	if (is_probe_pending(conn, now))
		return;
	conn->probe_deadline = now + CONNECTION_PROBE;
	connection_send(conn,
	    features_weaved(&conn->features) ? WIRE_PROBE : WIRE_HEARTBEAT,
	    NULL, 0);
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
	if (conn->probe_deadline == 0 || now < conn->probe_deadline)
		return false;
	/* The answer would have reset the deadline. */
	if (features_weaved(&conn->features))
		return true;
	return is_unacknowledged(conn);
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
