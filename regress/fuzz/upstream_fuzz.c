/*
 * What the relay for outside names reads. The input serves as resolv.conf, and
 * as a TCP stream with a query and the answers of an upstream server.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/dns/message.h"
#include "weaved/dns/servers.h"
#include "weaved/dns/upstream.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void
require(bool condition)
{
	if (!condition)
		abort();
}

/* A query must try each server once, and never this host's own. */
static void
as_resolv_conf(const uint8_t *data, size_t len)
{
	const struct endpoint self = {IPADDR4(0x7f000001), 53};
	char *text = strndup((const char *)data, len);
	struct servers servers = {0};
	struct server *server;
	unsigned tried = 0;
	size_t n = 0;

	require(text != NULL);
	servers_parse(&servers, text, self);
	free(text);
	for (; (server = servers_next(&servers, &tried, 1)) != NULL; n++) {
		require(!endpoint_equal(server->at, self));
		require(server->zone[0] == '\0' ||
		    !ipaddr_is_ipv4(server->at.addr));
		server_failed(server, 1, 1);
	}
	require(n == servers.n && n <= SERVERS_MAX);
}

/* Returns a copy of exactly the message's size, for the sanitizer. */
static uint8_t *
next_message(struct evbuffer *stream, size_t *len)
{
	const uint8_t *message = stream_peek(stream, len);
	uint8_t *copy;

	if (message == NULL)
		return NULL;
	require((copy = malloc(*len + (*len == 0))) != NULL);
	memcpy(copy, message, *len);
	evbuffer_drain(stream, 2 + *len);
	return copy;
}

static void
as_stream(struct evbuffer *stream)
{
	struct dns_question asked, repeated;
	size_t query_len, len;
	uint8_t *query = next_message(stream, &query_len), *answer;

	while (query != NULL && dns_parse(query, query_len, &asked) &&
	    asked.error == DNS_NOERROR &&
	    (answer = next_message(stream, &len)) != NULL) {
		/* Whatever passes as a result has the same question. */
		if (dns_classify(query, query_len, answer, len) == DNS_FINAL &&
		    (answer[3] & 0xf) != DNS_FORMERR) {
			answer[2] = 0;
			require(memcmp(query, answer, 2) == 0 &&
			    dns_parse(answer, len, &repeated) &&
			    repeated.end == asked.end &&
			    repeated.type == asked.type &&
			    repeated.kind == asked.kind);
		}
		free(answer);
	}
	free(query);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct evbuffer *stream = evbuffer_new();

	as_resolv_conf(data, len);
	require(stream != NULL && evbuffer_add(stream, data, len) == 0);
	as_stream(stream);
	evbuffer_free(stream);
	return 0;
}
