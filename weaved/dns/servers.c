#include "weaved/dns/servers.h"

#include <string.h>

static bool parse_line(char *, struct server *);

static bool
parse_line(char *line, struct server *server)
{
	const char *key = strtok_r(line, " \t", &line), *addr;
	char *zone = key == NULL ? NULL : strtok_r(NULL, " \t\r;#", &line);

	*server = (struct server){.at.port = 53};
	if (zone == NULL || strcmp(key, "nameserver") != 0)
		return false;
	addr = strsep(&zone, "%");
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

struct server *
servers_next(struct servers *servers, unsigned *tried, uint64_t now)
{
	for (int silent = 0; silent < 2; silent++)
		for (size_t i = 0; i < servers->n; i++) {
			struct server *server = &servers->list[i];

			if ((*tried & 1u << i) != 0 ||
			    (now < server->retry && !silent))
				continue;
			/* One query tests whether a silent server is back. */
			if (server->retry != 0)
				server->retry = now + SERVERS_RETRY;
			*tried |= 1u << i;
			return server;
		}
	return NULL;
}

void
server_answered(struct server *server, uint64_t now)
{
	server->answered = now;
	server->retry = 0;
}

/*
 * A server that has answered other queries meanwhile keeps its rank, because it
 * may know names that the next server does not.
 */
void
server_failed(struct server *server, uint64_t asked, uint64_t now)
{
	if (server->answered <= asked)
		server->retry = now + SERVERS_RETRY;
}
