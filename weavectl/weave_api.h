/*
 * Requests to the HTTP interface of Weave Net's router on this host. After the
 * host has moved back to Weave Net, weavectl registers the running pods'
 * addresses with the router.
 */
#ifndef WEAVECTL_WEAVE_API_H
#define WEAVECTL_WEAVE_API_H

#include <jansson.h>

#include "common/addr.h"
#include "common/client/ctlclient.h"

struct weave_api {
	struct endpoint address;
	int seconds; /* how long to wait for an answer, s */
	struct subnet range; /* address range of the router's IPAM */
};

/*
 * Gets the router's address range from its HTTP API. The API is at
 * WEAVE_HTTP_ADDR or, if that is not set, at Weave Net's default address.
 *
 * If this function or one of those below fails, it returns -1 and writes the
 * reason to "error".
 */
int weave_api_open(
    struct weave_api *api, int seconds, char error[CTLCLIENT_ERROR_MAX]);
/*
 * Gets all assigned addresses as a list of objects, which the caller frees with
 * json_decref(). Each object has the keys "containerid" and "addrs". The latter
 * is an array of strings such as "10.32.0.1/12".
 */
int weave_api_list(
    struct weave_api *api, json_t **owned, char error[CTLCLIENT_ERROR_MAX]);
int weave_api_claim(struct weave_api *api, const char *container,
    const char *address, char error[CTLCLIENT_ERROR_MAX]);
/* The parameter "address" must not have a prefix length. */
int weave_api_release(struct weave_api *api, const char *container,
    const char *address, char error[CTLCLIENT_ERROR_MAX]);

#endif
