/* A client for the HTTP API of Weave Net's router; see weave_api.h. */
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/output/text.h"
#include "common/sockaddr.h"
#include "weavectl/client/http.h"
#include "weavectl/weave_api.h"

#define HEADER_END "\r\n\r\n"
#define DEFAULT_ADDRESS "127.0.0.1:6784"
/* asks for {{.IPAM.Range}}, encoded for a URL */
#define RANGE_QUERY "/report?format=%7B%7B.IPAM.Range%7D%7D"

/*
 * Sends a request and reads the answer. If that succeeds and body is not NULL,
 * sets *body to the answer's body, which the caller must free.
 */
static int
ask(const struct weave_api *api, const char *method, const char *path,
    char **body, char *error)
{
	char at[ENDPOINT_STRLEN], clean[TEXT_CLEAN_MAX], request[512];
	union sockaddr_ip to;
	const socklen_t len = sockaddr_put(api->address, &to);
	char *answer, *text;
	int status = 0, result = -1;

	endpoint_format(api->address, at);
	snprintf(
	    request, sizeof(request), "%s %s HTTP/1.0\r\n\r\n", method, path);
	answer = http_ask(&to.sa, len, api->seconds, request);
	if (answer == NULL)
		ctlclient_fail(error, "no answer from Weave Net at %s: %s", at,
		    errno == EAGAIN ? "it took too long" : strerror(errno));
	else if ((text = strstr(answer, HEADER_END)) == NULL ||
	    sscanf(answer, "HTTP/1.%*1u %d ", &status) != 1)
		ctlclient_fail(error, "%s does not speak HTTP", at);
	else if (status != 200 && status != 204) {
		text += strlen(HEADER_END);
		text[strcspn(text, "\r\n")] = '\0';
		ctlclient_fail(error, "Weave Net at %s refuses: %d %.300s", at,
		    status, text_clean(text, clean));
	} else {
		result = 0;
		if (body != NULL)
			*body = strdup(text + strlen(HEADER_END));
	}
	free(answer);
	return result;
}

int
weave_api_open(
    struct weave_api *api, int seconds, char error[CTLCLIENT_ERROR_MAX])
{
	const char *address = getenv("WEAVE_HTTP_ADDR");
	char *range = NULL;
	int result;

	if (address == NULL || address[0] == '\0')
		address = DEFAULT_ADDRESS;
	api->seconds = seconds;
	if (!endpoint_parse(address, &api->address) || api->address.port == 0)
		return ctlclient_fail(error,
		    "WEAVE_HTTP_ADDR is not an address such as " DEFAULT_ADDRESS);
	if (ask(api, "GET", RANGE_QUERY, &range, error) == -1)
		return -1;
	result = range != NULL && subnet_parse(range, &api->range)
	    ? 0
	    : ctlclient_fail(error,
		  "%s is not a Weave Net router that assigns addresses",
		  address);
	free(range);
	return result;
}

int
weave_api_list(
    struct weave_api *api, json_t **owned, char error[CTLCLIENT_ERROR_MAX])
{
	json_t *root;
	char *body = NULL;

	if (ask(api, "GET", "/ip", &body, error) == -1)
		return -1;
	root = body == NULL ? NULL : json_loads(body, 0, NULL);
	free(body);
	if (root == NULL)
		return ctlclient_fail(
		    error, "Weave Net's list of addresses is not JSON");
	*owned = json_incref(json_object_get(root, "owned"));
	json_decref(root);
	return 0;
}

int
weave_api_claim(struct weave_api *api, const char *container,
    const char *address, char error[CTLCLIENT_ERROR_MAX])
{
	char path[256];

	snprintf(path, sizeof(path), "/ip/%.128s/%s", container, address);
	return ask(api, "PUT", path, NULL, error);
}

int
weave_api_release(struct weave_api *api, const char *container,
    const char *address, char error[CTLCLIENT_ERROR_MAX])
{
	char path[256];

	snprintf(path, sizeof(path), "/ip/%.128s/%s", container, address);
	return ask(api, "DELETE", path, NULL, error);
}
