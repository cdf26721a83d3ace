/* Formats a connection and its peer for the log. */
#include <stdio.h>
#include <string.h>

#include "common/vis.h"
#include "weaved/engine/connection/connection.h"

void
connection_escape(char *out, size_t size, const char *text)
{
	encode_text(
	    out, size, text, VIS_NL | VIS_TAB | VIS_NOSLASH | VIS_CSTYLE);
}

const char *
connection_format(const struct connection *conn, char buf[CONNECTION_STRLEN])
{
	char at[ENDPOINT_STRLEN], name[PEER_ID_STRLEN], nick[160];

	if (conn->shortcut)
		strlcpy(at, "shortcut", sizeof(at));
	else
		endpoint_format(conn->remote, at);
	if (conn->features.peer_id == PEER_ID_UNKNOWN) {
		snprintf(buf, CONNECTION_STRLEN, "->[%s]", at);
		return buf;
	}
	connection_escape(nick, sizeof(nick), conn->features.nickname);
	snprintf(buf, CONNECTION_STRLEN, "->[%s|%s(%s)]", at,
	    peer_id_format(conn->features.peer_id, name), nick);
	return buf;
}
