#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/ctl_policy.h"
#include "common/names.h"
#include "weavectl/command.h"
#include "weavectl/docker_networks.h"

#define SCHEME "unix://"
#define REQUEST "GET %s HTTP/1.0\r\nHost: docker\r\n\r\n"
#define TIMEOUT_S 5
#define ANSWER_MAX (4u << 20) /* bytes */
#define WHY \
	"each start of Docker will wait a minute or more for weaved's driver"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

static int open_docker(const char *);
static json_t *ask_docker(const char *);
static bool is_ours(const json_t *);
static const char *shell_safe_name(const json_t *);

/*
 * Connects to Docker and sends the request. Returns -1 on failure, and without
 * trying if Docker is not running, because a connection would make systemd
 * start Docker.
 */
static int
open_docker(const char *path)
{
	const struct timeval timeout = {TIMEOUT_S};
	struct sockaddr_un sun = {AF_UNIX, "/run/docker.sock"};
	const char *host = getenv("DOCKER_HOST");
	char request[256];
	int fd;

	snprintf(request, sizeof(request), REQUEST, path);
	if (host != NULL && strncmp(host, SCHEME, strlen(SCHEME)) == 0)
		strlcpy(
		    sun.sun_path, host + strlen(SCHEME), sizeof(sun.sun_path));
	else if (access("/run/docker.pid", F_OK) == -1)
		return -1;
	if ((fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) == -1)
		return -1;
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
	if (connect(fd, (const struct sockaddr *)&sun, sizeof(sun)) == 0 &&
	    send(fd, request, strlen(request), MSG_NOSIGNAL) != -1)
		return fd;
	close(fd);
	return -1;
}

/* Returns Docker's answer, or NULL. */
static json_t *
ask_docker(const char *path)
{
	static char answer[ANSWER_MAX];
	int fd = open_docker(path);
	const char *body;
	ssize_t len;

	if (fd == -1)
		return NULL;
	len = recv(fd, answer, sizeof(answer) - 1, MSG_WAITALL);
	close(fd);
	if (len <= 0 || (body = strstr(answer, "\r\n\r\n")) == NULL)
		return NULL;
	return json_loads(body, JSON_ALLOW_NUL, NULL);
}

/* The object is a network, or its member IPAM. */
static bool
is_ours(const json_t *object)
{
	const char *driver =
	    json_string_value(json_object_get(object, "Driver"));

	return driver != NULL &&
	    (strcmp(driver, "weave") == 0 || strcmp(driver, "weavemesh") == 0);
}

/*
 * Returns the network's name, or its id if a shell would interpret the name.
 * Returns NULL if neither is safe.
 */
static const char *
shell_safe_name(const json_t *network)
{
	for (int i = 0; i < 2; i++) {
		const char *word = json_string_value(
		    json_object_get(network, i == 0 ? "Name" : "Id"));

		if (word != NULL && strspn(word, LETTERS) > 0 &&
		    word[strspn(word, LETTERS "_.-")] == '\0')
			return word;
	}
	return NULL;
}

void
docker_networks_warn(void)
{
	json_t *networks = ask_docker("/networks"), *network;
	size_t i, n = 0;

	if (!json_is_array(networks))
		print_error(
		    "if Docker has networks of the driver weave, " WHY
		    "; find them with: docker network ls -f driver=weave -f driver=weavemesh");
	json_array_foreach(networks, i, network) {
		if ((!is_ours(network) &&
			!is_ours(json_object_get(network, "IPAM"))) ||
		    shell_safe_name(network) == NULL)
			continue;
		if (n++ == 0)
			fputs("weavectl: " WHY
			      " until its networks are gone; remove "
			      "their containers, and run: docker network rm",
			    stderr);
		fprintf(stderr, " %s", shell_safe_name(network));
	}
	if (n > 0)
		fputc('\n', stderr);
	json_decref(networks);
}

void
docker_networks_name(struct report *report)
{
	const struct ctl_ipam *ipam = report->rows[CTL_IPAM].data;
	json_t *list = NULL, *container, *networks, *network;
	const struct ctl_process *process;
	const char *id, *name, *address, *key;
	struct ctl_name row = {.primary = 1};
	size_t i;

	REPORT_FOREACH(process, report, CTL_PROCESS)
		if (ipam != NULL && strcmp(process->name, "docker") == 0)
			list = ask_docker("/containers/json");
	for (i = 0;
	    list != NULL && (container = json_array_get(list, i)) != NULL;
	    i++) {
		if (json_unpack(container, "{s:s, s:[s], s:{s:o}}", "Id", &id,
			"Names", &name, "NetworkSettings", "Networks",
			&networks) == -1 ||
		    !names_complete_label(name + (name[0] == '/'), row.name))
			continue;
		strlcpy(row.id, id, sizeof(row.id));
		json_object_foreach(networks, key, network)
			if (json_unpack(
				network, "{s:s}", "IPAddress", &address) == 0 &&
			    ipv4_parse(address, &row.addr) &&
			    row.addr - ipam->range_addr < ipam->total)
				report_add(report, CTL_NAME, &row, sizeof(row));
	}
	json_decref(list);
}

void
docker_networks_name_pods(struct ctlclient *link, struct report *report)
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
		docker_networks_name(&own);
	REPORT_FOREACH(name, &own, CTL_NAME) {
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
docker_networks_pid(const char *container)
{
	char path[192];
	json_int_t pid = 0;
	json_t *answer;

	if (strspn(container, LETTERS) == 0 || strlen(container) > 128 ||
	    container[strspn(container, LETTERS "_.-")] != '\0')
		return 0;
	snprintf(path, sizeof(path), "/containers/%s/json", container);
	answer = ask_docker(path);
	json_unpack(answer, "{s:{s:I}}", "State", "Pid", &pid);
	json_decref(answer);
	return (long)pid;
}
