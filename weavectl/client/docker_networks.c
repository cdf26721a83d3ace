/* Queries Docker's API over its UNIX socket; see docker_networks.h. */
#include <sys/socket.h>
#include <sys/un.h>

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/ctl_policy.h"
#include "common/names.h"
#include "weavectl/client/call.h"
#include "weavectl/client/docker_networks.h"
#include "weavectl/client/http.h"

#define SCHEME "unix://"
#define HEAD " %s HTTP/1.0\r\nHost: docker\r\n"
#define GET "GET" HEAD "\r\n"
#define POST        \
	"POST" HEAD \
	"Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s"
#define TIMEOUT_S 5
#define CHANGE_TIMEOUT_S 60 /* Docker may wait for the driver */
#define CONTAINER_NAME_MAX 128 /* so that the request fits its buffer */
#define DELAY_WARNING \
	"each start of Docker will wait a minute or more for weaved's driver"
#define ALNUM "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/*
 * Returns Docker's answer, or NULL. Does not try if Docker is not running,
 * because a connection would make systemd start Docker.
 */
static json_t *
exchange(const char *request, int seconds)
{
	struct sockaddr_un sun = {AF_UNIX, "/run/docker.sock"};
	const char *host = getenv("DOCKER_HOST"), *body;
	char *answer;
	json_t *json = NULL;

	if (host != NULL && strncmp(host, SCHEME, strlen(SCHEME)) == 0)
		strlcpy(
		    sun.sun_path, host + strlen(SCHEME), sizeof(sun.sun_path));
	else if (access("/run/docker.pid", F_OK) == -1)
		return NULL;
	answer = http_ask(
	    (const struct sockaddr *)&sun, sizeof(sun), seconds, request);
	if (answer != NULL && (body = strstr(answer, "\r\n\r\n")) != NULL)
		json = json_loads(body, JSON_ALLOW_NUL, NULL);
	free(answer);
	return json;
}

json_t *
docker_get(const char *path)
{
	char request[256];

	snprintf(request, sizeof(request), GET, path);
	return exchange(request, TIMEOUT_S);
}

json_t *
docker_post(const char *path, const char *body)
{
	json_t *answer;
	char *request;

	if (asprintf(&request, POST, path, strlen(body), body) == -1)
		return NULL;
	answer = exchange(request, CHANGE_TIMEOUT_S);
	free(request);
	return answer;
}

bool
docker_names_our_driver(const json_t *object)
{
	const char *driver =
	    json_string_value(json_object_get(object, "Driver"));

	return driver != NULL &&
	    (strcmp(driver, "weave") == 0 || strcmp(driver, "weavemesh") == 0);
}

/* Returns true if the word needs no quoting, in a shell or in a URL. */
static bool
is_plain_word(const char *word)
{
	return word != NULL && strspn(word, ALNUM) > 0 &&
	    word[strspn(word, ALNUM "_.-")] == '\0';
}

/*
 * Returns the network's name, or its id if a shell would interpret the name.
 * Returns NULL if neither is safe.
 */
static const char *
shell_safe_name(const json_t *network)
{
	const char *name = json_string_value(json_object_get(network, "Name"));
	const char *id = json_string_value(json_object_get(network, "Id"));

	if (is_plain_word(name))
		return name;
	return is_plain_word(id) ? id : NULL;
}

void
docker_networks_warn(void)
{
	json_t *networks = docker_get("/networks"), *network;
	size_t i, n = 0;

	if (!json_is_array(networks))
		print_error(
		    "if Docker has networks of the driver weave, " DELAY_WARNING
		    "; find them with: docker network ls -f driver=weave -f driver=weavemesh");
	json_array_foreach(networks, i, network) {
		if ((!docker_names_our_driver(network) &&
			!docker_names_our_driver(
			    json_object_get(network, "IPAM"))) ||
		    shell_safe_name(network) == NULL)
			continue;
		if (n++ == 0)
			fputs(
			    "weavectl: " DELAY_WARNING
			    " until its networks are gone; remove "
			    "their containers, which would send unencrypted "
			    "packets to the mesh's addresses, and run (each "
			    "takes a minute once weaved has ended): docker network rm",
			    stderr);
		fprintf(stderr, " %s", shell_safe_name(network));
	}
	if (n > 0)
		fputc('\n', stderr);
	json_decref(networks);
}

/* Adds the container's name for each of its addresses in IPAM's range. */
static void
add_container_names(
    struct report *report, const struct ctl_ipam *ipam, json_t *container)
{
	const char *id, *name, *address, *key;
	struct ctl_name row = {.primary = 1};
	json_t *networks, *network;

	if (json_unpack(container, "{s:s, s:[s], s:{s:o}}", "Id", &id, "Names",
		&name, "NetworkSettings", "Networks", &networks) == -1)
		return;
	if (name[0] == '/')
		name++;
	if (!names_complete_container(name, row.name))
		return;
	strlcpy(row.id, id, sizeof(row.id));
	json_object_foreach(networks, key, network)
		if (json_unpack(network, "{s:s}", "IPAddress", &address) == 0 &&
		    ipv4_parse(address, &row.addr) &&
		    row.addr - ipam->range_addr < ipam->total)
			report_add(report, CTL_NAME, &row, sizeof(row));
}

void
docker_add_names(struct report *report)
{
	const struct ctl_ipam *ipam = report->rows[CTL_IPAM].data;
	json_t *list = NULL, *container;
	const struct ctl_process *process;
	size_t i;

	/* Ask Docker only if weaved runs its Docker driver. */
	if (ipam == NULL)
		return;
	REPORT_FOREACH(process, report, CTL_PROCESS)
		if (strcmp(process->name, "docker") == 0)
			list = docker_get("/containers/json");
	json_array_foreach(list, i, container)
		add_container_names(report, ipam, container);
	json_decref(list);
}

void
docker_add_pod_names(struct ctlclient *link, struct report *report)
{
	const struct ctl_show show = {
	    CTL_SHOW_STATUS | CTL_SHOW_IPAM | CTL_SHOW_ADDRESSES};
	char ignored[CTLCLIENT_ERROR_MAX];
	const struct ctl_address *address;
	const struct ctl_name *name;
	struct report own = {0};
	struct ctl_port row = {0};

	if (ctlclient_query(link, CTL_SHOW, &show, sizeof(show), report_add,
		&own, ignored) == 0)
		docker_add_names(&own);
	REPORT_FOREACH(name, &own, CTL_NAME) {
		/* Strip the domain, and the dot before it. */
		snprintf(row.name, sizeof(row.name), "%.*s",
		    (int)(strlen(name->name) - sizeof(NAMES_DOMAIN)),
		    name->name);
		REPORT_FOREACH(address, &own, CTL_ADDRESS)
			if (address->addr == name->addr) {
				strlcpy(row.id, address->id, sizeof(row.id));
				report_add(report, CTL_PORT, &row, sizeof(row));
			}
	}
	report_free(&own);
}

long
docker_container_pid(const char *container)
{
	char path[192];
	json_int_t pid = 0;
	json_t *answer;

	if (!is_plain_word(container) || strlen(container) > CONTAINER_NAME_MAX)
		return 0;
	snprintf(path, sizeof(path), "/containers/%s/json", container);
	answer = docker_get(path);
	json_unpack(answer, "{s:{s:I}}", "State", "Pid", &pid);
	json_decref(answer);
	return (long)pid;
}
