/*
 * The parent's part of the driver for Docker. Keeps the driver's sockets, and
 * writes the few requests that the docker process may make to Docker.
 */
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "weaved/parent/parent_internal.h"

/*
 * Limit of queued messages to the docker process. Each may hold a descriptor,
 * so a child that does not read could exhaust ours.
 */
#define PENDING_MAX 64

/* "weavemesh" is the driver name in networks that Weave Net created. */
static const char *const drivers[] = {"weave", "weavemesh"};
#define DRIVERS (sizeof(drivers) / sizeof(drivers[0]))

/* {"event":["start","connect","rename","update","kill","die","destroy"]} */
static const char events[] =
    "/events?filters=%7B%22event%22:%5B%22start%22,%22connect%22,"
    "%22rename%22,%22update%22,%22kill%22,%22die%22,%22destroy%22%5D%7D";

static const char *const paths[DOCKER_QUESTIONS] = {
    [DOCKER_EVENTS] = events,
    [DOCKER_LIST] = "/containers/json",
    [DOCKER_LIST_ALL] = "/containers/json?all=1",
    [DOCKER_NETWORKS] = "/networks",
    [DOCKER_INSPECT] = "/containers/",
};

static int sockets[DRIVERS];
static struct finding_slot nameless;

bool
docker_open(char error[CONF_ERROR_MAX])
{
	const struct conf *conf = parent.conf;
	char path[sizeof(((struct sockaddr_un *)NULL)->sun_path)];

	if (!conf->set.docker)
		return true;
	/* Docker may not have run since the boot. bind(2) reports failures. */
	snprintf(path, sizeof(path), "%s/docker", conf->docker_directory);
	mkdir(path, 0700);
	strlcat(path, "/plugins", sizeof(path));
	mkdir(path, 0700);
	for (size_t i = 0; i < DRIVERS; i++) {
		snprintf(path, sizeof(path), "%s/docker/plugins/%s.sock",
		    conf->docker_directory, drivers[i]);
		sockets[i] =
		    descriptors_open_unix(path, getgid(), "docker", error);
		if (sockets[i] == -1)
			return false;
	}
	return true;
}

/*
 * Sends the docker process its listening sockets. Reports that Docker runs only
 * if docker.pid exists, because connecting would otherwise make systemd start
 * Docker.
 */
void
docker_send_sockets(struct spawn *docker)
{
	char path[sizeof(((struct sockaddr_un *)NULL)->sun_path)];

	finding_set(&nameless, REASON(NONE));
	for (size_t i = 0; i < DRIVERS; i++)
		spawn_send(
		    docker, IMSG_DOCKER_LISTEN, 0, dup(sockets[i]), NULL, 0);
	snprintf(
	    path, sizeof(path), "%s/docker.pid", parent.conf->docker_directory);
	if (access(path, F_OK) == 0)
		spawn_send(docker, IMSG_DOCKER_RUNS, 0, -1, NULL, 0);
}

/*
 * Sends a request to Docker, and returns the socket for the child to read.
 * Access to Docker's socket is equivalent to root, so use HTTP/1.0: Docker then
 * ignores whatever the child writes after our request.
 */
static int
send_request(const struct imsg_docker_ask *message)
{
	struct sockaddr_un sun = {.sun_family = AF_UNIX};
	bool inspect = message->question == DOCKER_INSPECT;
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	char request[256];
	int len = snprintf(request, sizeof(request),
	    "GET %s%s%s HTTP/1.0\r\nHost: docker\r\n\r\n",
	    paths[message->question], inspect ? message->container : "",
	    inspect ? "/json" : "");
	int error;

	snprintf(sun.sun_path, sizeof(sun.sun_path), "%s/docker.sock",
	    parent.conf->docker_directory);
	if (fd == -1)
		return -1;
	if (connect(fd, (const struct sockaddr *)&sun, sizeof(sun)) == 0 &&
	    write(fd, request, (size_t)len) == len)
		return fd;
	error = errno;
	close(fd);
	errno = error;
	return -1;
}

static bool
is_valid_request(const struct imsg_docker_ask *message)
{
	if (message->question == DOCKER_INSPECT)
		return docker_is_id(message->container, DOCKER_ID_DIGITS);
	return message->question < DOCKER_QUESTIONS;
}

void
parent_handle_docker_request(void *arg, struct imsg *imsg)
{
	const struct imsg_docker_ask *message = imsg->data;
	struct pipe *pipe = spawn_pipe(arg);
	struct imsg_docker_failed failed;
	int fd;

	if (pipe == NULL || pipe_pending(pipe) > PENDING_MAX ||
	    !is_valid_request(message)) {
		spawn_protocol_error(arg);
		return;
	}
	if ((fd = send_request(message)) != -1) {
		spawn_send(arg, IMSG_DOCKER_ANSWER, imsg->hdr.id, fd, NULL, 0);
		return;
	}
	failed.error = (uint32_t)errno;
	spawn_send(
	    arg, IMSG_DOCKER_FAILED, imsg->hdr.id, -1, &failed, sizeof(failed));
}

void
parent_handle_docker_nameless(void *arg, struct imsg *imsg)
{
	finding_set(&nameless,
	    imsg->hdr.id != 0 && parent.conf->set.dns.port != 0
		? REASON(DOCKER_NAMELESS, parent.conf->docker_directory)
		: REASON(NONE));
}
