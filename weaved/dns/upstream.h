/* Relays a query to the upstream name servers, and their answer back. */
#ifndef DNS_UPSTREAM_H
#define DNS_UPSTREAM_H

#include <event2/buffer.h>

#include "common/addr.h"

struct upstream;

/* "answer" is NULL if no server has answered. */
typedef void upstream_done(void *arg, const uint8_t *answer, size_t len);

/*
 * Uses the server "fixed" or, if its port is 0, those of /etc/resolv.conf. A
 * server at our own address "self" is skipped.
 */
void upstream_init(struct endpoint fixed, struct endpoint self);
/*
 * Asks one server after another, until one neither refuses nor fails. The query
 * must have passed dns_parse() without an error, and must stay valid until
 * upstream_free(), which done() may call. Returns NULL if no server can be
 * asked.
 */
struct upstream *upstream_query(
    const uint8_t *query, size_t len, bool tcp, upstream_done *done, void *arg);
void upstream_free(struct upstream *upstream);
/* Returns false if the last query has found that no server is configured. */
bool upstream_exists(void);

/*
 * On a TCP stream, each message follows two bytes with its length.
 * stream_peek() returns the first message without removing it, or NULL if that
 * message is not complete.
 */
const uint8_t *stream_peek(struct evbuffer *stream, size_t *len);
void stream_put(struct evbuffer *stream, const uint8_t *message, size_t len);

#endif
