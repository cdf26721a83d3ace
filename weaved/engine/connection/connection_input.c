/* Gives received bytes to a connection that has no socket. */
#include <string.h>

#include "weaved/engine/connection/connection_internal.h"

/* Limit of buffered input, bytes. Such a connection has only short messages. */
#define INPUT_MAX 16384

void
connection_input(
    struct connection *conn, const uint8_t *data, size_t len, uint64_t now)
{
	if (len == 0 || !connection_live(conn))
		return;
	if (buffer_len(&conn->in) + len > INPUT_MAX ||
	    !buffer_reserve(&conn->in, len)) {
		connection_end(conn, CAUSE_PATH_STREAM, now);
		return;
	}
	memcpy(conn->in.data + conn->in.end, data, len);
	conn->in.end += len;
	connection_run(conn, now);
	connection_update_watch(conn);
}
