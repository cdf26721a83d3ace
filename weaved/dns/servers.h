/*
 * The upstream name servers, and the order in which a query tries them: that of
 * resolv.conf(5), but silent servers last. Times are in ms.
 */
#ifndef DNS_SERVERS_H
#define DNS_SERVERS_H

#include <net/if.h>

#include "common/addr.h"

#define SERVERS_MAX 3 /* as in the C library */
#define SERVERS_RETRY 30000 /* how long a silent server comes last */

struct server {
	struct endpoint at;
	char zone[IF_NAMESIZE]; /* interface of a link-local address, or "" */
	uint64_t answered_at; /* time of the last answer */
	uint64_t retry_at; /* when a silent server regains its rank, or 0 */
};

struct servers {
	struct server list[SERVERS_MAX];
	size_t n;
};

/*
 * Takes the servers from the text of a resolv.conf, and modifies that text.
 * Leaves out the address "self". A server that stays at the same position keeps
 * its state.
 */
void servers_parse(struct servers *servers, char *text, struct endpoint self);
/*
 * Returns the next server for a query, or NULL if it has tried all. *tried,
 * which is 0 at first, has a bit for each server that the query has tried.
 */
struct server *servers_next(
    struct servers *servers, unsigned *tried, uint64_t now);
void server_answered(struct server *server, uint64_t now);
/* Records that the query sent at the time "asked" got no answer. */
void server_failed(struct server *server, uint64_t asked, uint64_t now);

#endif
