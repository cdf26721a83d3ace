#include "weaved/dns/servers.h"

#include <string.h>

/*
 * Returns false unless the line is "nameserver ADDRESS", or "nameserver
 * ADDRESS%ZONE" with an IPv6 address.
 */
static bool
parse_line(char *line, struct server *server)
{
	const char *key = strtok_r(line, " \t", &line);
	char *addr, *zone;

	*server = (struct server){.at.port = 53};
	if (key == NULL || strcmp(key, "nameserver") != 0 ||
	    (addr = strtok_r(NULL, " \t\r;#", &line)) == NULL)
		return false;
	if ((zone = strchr(addr, '%')) != NULL)
		*zone++ = '\0';
	return ipaddr_parse(addr, &server->at.addr) &&
	    (zone == NULL ||
		(!ipaddr_is_ipv4(server->at.addr) &&
		    strlcpy(server->zone, zone, sizeof(server->zone)) <
			sizeof(server->zone)));
}

void
servers_parse(struct servers *servers, char *text, struct endpoint self)
{
	struct server server, *slot;
	char *line;

	servers->n = 0;
	while (
	    servers->n < SERVERS_MAX && (line = strsep(&text, "\n")) != NULL) {
		if (!parse_line(line, &server) ||
		    endpoint_equal(server.at, self))
			continue;
		slot = &servers->list[servers->n++];
		if (!endpoint_equal(slot->at, server.at) ||
		    strcmp(slot->zone, server.zone) != 0)
			*slot = server;
	}
}

/*
 * Returns the first server that has not been tried, and marks it in *tried.
 * Skips silent servers unless "also_silent" is true. Returns NULL if none is
 * left.
 */
static struct server *
take_untried(
    struct servers *servers, unsigned *tried, bool also_silent, uint64_t now)
{
	for (size_t i = 0; i < servers->n; i++) {
		struct server *server = &servers->list[i];

		if ((*tried & 1u << i) != 0 ||
		    (now < server->retry_at && !also_silent))
			continue;
		/* One query tests whether a silent server is back. */
		if (server->retry_at != 0)
			server->retry_at = now + SERVERS_RETRY;
		*tried |= 1u << i;
		return server;
	}
	return NULL;
}

struct server *
servers_next(struct servers *servers, unsigned *tried, uint64_t now)
{
	struct server *server = take_untried(servers, tried, false, now);

	return server != NULL ? server
			      : take_untried(servers, tried, true, now);
}

void
server_answered(struct server *server, uint64_t now)
{
	server->answered_at = now;
	server->retry_at = 0;
}

/*
 * A server that has answered other queries meanwhile keeps its rank, because it
 * may know names that the next server does not.
 */
void
server_failed(struct server *server, uint64_t asked, uint64_t now)
{
	if (server->answered_at <= asked)
		server->retry_at = now + SERVERS_RETRY;
}
