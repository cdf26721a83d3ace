/*
 * Requests to the API server: HTTPS by libcurl on the event loop, with the
 * service account's token, and only to the configured server. Only the kube
 * process loads libcurl and the libraries that it needs.
 */
#ifndef KUBE_API_API_H
#define KUBE_API_API_H

#include <event2/event.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/addr.h"

#define API_ERROR_MAX 256
#define API_CA_MAX (1u << 20) /* maximum size of the CA certificates, bytes */
#define API_TOKEN_MAX 65536
#define API_WAIT_MAX 600 /* longest Retry-After to obey, s */

struct api;
struct api_call;
struct api_channel;

struct api_ops {
	/*
	 * Passes on a part of a successful answer (2xx); the first part is
	 * empty. Must not call api_start().
	 */
	void (*data)(void *arg, const void *data, size_t len);
	/*
	 * Reports the end of the call. "status" is the HTTP status, or 0 if
	 * there is no answer. "error" is NULL or says in one line what failed.
	 * "wait" is the time in seconds after which the server allows the next
	 * try (Retry-After), or 0.
	 */
	void (*done)(
	    void *arg, unsigned status, unsigned wait, const char *error);
};

/*
 * Loads and starts libcurl. Call this before the sandbox forbids it. stale() is
 * called before done() whenever a request has failed in a way that a new token,
 * CA or address of the server may cure. On failure, returns NULL with a
 * message in "error".
 */
struct api *api_new(
    struct event_base *base, void (*stale)(void), char error[API_ERROR_MAX]);
/*
 * Sets the API server. host is a name or an address. Call this before
 * api_start().
 */
void api_set_server(struct api *api, const char *host, uint16_t port);
/* If the server has a name, sets the addresses that the name stands for. */
void api_set_addresses(struct api *api, const struct ipaddr *addrs, size_t n);
/* Returns true if the server has a name, and its addresses are unknown. */
bool api_is_unresolved(const struct api *api);
/*
 * Read the service account's files. If the content is invalid, return false
 * with a message in "error".
 */
bool api_read_ca(struct api *api, int fd, char error[API_ERROR_MAX]);
bool api_read_token(struct api *api, int fd, char error[API_ERROR_MAX]);
bool api_has_account(const struct api *api);
/* Returns true if we have all that api_start() needs. */
bool api_ready(const struct api *api);

/*
 * Starts a request. Copies "body", which is NULL or text of the content type
 * "type". The call is freed after done() or by api_cancel(); after api_cancel()
 * no function of ops is called. On failure, returns NULL with a message in
 * "error".
 */
struct api_call *api_start(struct api *api, const char *method,
    const char *path, const char *type, const char *body, unsigned seconds,
    const struct api_ops *ops, void *arg, char error[API_ERROR_MAX]);
/*
 * A channel has a connection of its own, so that one request after the other
 * reaches the same server, also behind a load balancer. A refusal closes that
 * connection. Channels are never freed. Returns NULL if there is no memory.
 */
struct api_channel *api_channel_new(struct api *api);
/* Like api_start() for a GET, on a channel unless that is NULL. */
struct api_call *api_get(struct api *api, struct api_channel *channel,
    const char *path, unsigned seconds, const struct api_ops *ops, void *arg,
    char error[API_ERROR_MAX]);
void api_cancel(struct api *api, struct api_call *call);

#endif
