#include <sys/socket.h>
#include <sys/wait.h>

#include <glob.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/docker.h"

#define NETWORKS                                                         \
	"[{\"Name\":\"bridge\",\"Driver\":\"bridge\"},7,"                \
	"{\"Name\":\"shop_front\",\"Driver\":\"weave\"},"                \
	"{\"Name\":\"a;b\",\"Id\":\"c0ffee\",\"Driver\":\"weavemesh\"}," \
	"{\"Name\":\"mixed\",\"Driver\":\"bridge\",\"IPAM\":{\"Driver\":\"weave\"}}]"
#define OK "HTTP/1.0 200 OK\r\nServer: test\r\n\r\n"

char docker_answer[8192];

static struct {
	pid_t pid;
	int events; /* carries events to that process */
} apis[NET_HOSTS_MAX + 1];
static int numbers; /* of containers and endpoints */

struct host *
docker_host(struct net *net, int hosts)
{
	struct host *host = guarded_host(net, hosts);

	host_option(host, "docker", "yes");
	host_option(host, "docker-directory", "%s", host->directory);
	return host;
}

struct sockaddr_un
docker_socket(const struct host *host, const char *name)
{
	struct sockaddr_un sun = {.sun_family = AF_UNIX};

	snprintf(
	    sun.sun_path, sizeof(sun.sun_path), "%s/%s", host->directory, name);
	return sun;
}

int
docker_begin(struct host *host, const char *method, const char *body)
{
	struct sockaddr_un sun = docker_socket(host,
	    host->number == 2 ? "docker/plugins/weavemesh.sock"
			      : "docker/plugins/weave.sock");
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	const struct timeval timeout = {60L * net_slowness()};
	char text[2048];

	snprintf(text, sizeof(text),
	    "POST /%s HTTP/1.1\r\nHost: \r\nContent-Length: %zu\r\n\r\n%s",
	    method, strlen(body), body);
	for (char *c = text; (c = strchr(c, '\'')) != NULL;)
		*c = '"';
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
	if (connect(fd, (struct sockaddr *)&sun, sizeof(sun)) == 0)
		send(fd, text, strlen(text), MSG_NOSIGNAL);
	return fd;
}

const char *
docker_finish(int fd)
{
	size_t len = 0;
	ssize_t n;

	while ((n = read(fd, docker_answer + len,
		    sizeof(docker_answer) - 1 - len)) > 0)
		len += (size_t)n;
	docker_answer[len] = '\0';
	for (char *c = docker_answer; (c = strpbrk(c, "\r\n")) != NULL;)
		*c = ' ';
	close(fd);
	return docker_answer;
}

const char *
docker_call(struct host *host, const char *method, const char *fmt, ...)
{
	char body[1024];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(body, sizeof(body), fmt, ap);
	va_end(ap);
	return docker_finish(docker_begin(host, method, body));
}

/* The list begins with what must not disturb the watcher. */
static void
send_list(const struct host *host, int fd)
{
	char pattern[256];
	glob_t found;

	dprintf(fd, OK "[{\"Id\":\"../x\",\"Labels\":{\"\\u0000\":\"\"}}");
	if (access(docker_socket(host, "babble").sun_path, F_OK) == 0)
		dprintf(fd, "%*s", 65 << 20, "");
	snprintf(pattern, sizeof(pattern), "%s/container.*", host->directory);
	glob(pattern, 0, NULL, &found);
	for (size_t i = found.gl_pathc; i-- > 0;)
		dprintf(fd, ",{\"Id\":\"%s%055d\"}",
		    strrchr(found.gl_pathv[i], '.') + 1, 0);
	globfree(&found);
	dprintf(fd, "]");
}

/* Lists each container as Docker does with "all=1". */
static void
send_all(const struct host *host, int fd)
{
	json_t *list = json_array();
	char pattern[256], id[80];
	glob_t found;

	snprintf(pattern, sizeof(pattern), "%s/container.*", host->directory);
	glob(pattern, 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		json_t *root = json_load_file(found.gl_pathv[i], 0, NULL);
		const bool runs = json_is_true(
		    json_object_get(json_object_get(root, "State"), "Running"));

		snprintf(id, sizeof(id), "%s%055d",
		    strrchr(found.gl_pathv[i], '.') + 1, 0);
		json_array_append_new(list,
		    json_pack("{sss[O]sssO}", "Id", id, "Names",
			json_object_get(root, "Name"), "State",
			runs ? "running" : "exited", "NetworkSettings",
			json_object_get(root, "NetworkSettings")));
		json_decref(root);
	}
	globfree(&found);
	dprintf(fd, OK);
	json_dumpfd(list, fd, 0);
	json_decref(list);
}

/* Docker locks a container while it joins a network. */
static struct sockaddr_un
lock_file(const struct host *host, int number)
{
	char name[32];

	snprintf(name, sizeof(name), "lock.%d", number);
	return docker_socket(host, name);
}

static bool
is_locked(const struct host *host, const char *id)
{
	char digits[10];
	int number;

	strlcpy(digits, id, sizeof(digits));
	number = (int)strtol(digits, NULL, 10);
	return number == DOCKER_LOCKED ||
	    access(lock_file(host, number).sun_path, F_OK) == 0;
}

static void
send_description(const struct host *host, int fd, const char *id)
{
	char path[256], text[16384];
	FILE *file;

	snprintf(path, sizeof(path), "%s/container.%.9s", host->directory, id);
	if ((file = fopen(path, "r")) == NULL) {
		dprintf(fd, "HTTP/1.0 404 Not Found\r\n\r\n{}");
		return;
	}
	dprintf(fd, OK "%.*s", (int)fread(text, 1, sizeof(text), file), text);
	fclose(file);
}

/* Events go to the latest reader. Those without a reader are lost. */
static void
serve(const struct host *host, int listener, int events)
{
	static const char inspect[] = "GET /containers/";
	struct pollfd ready[] = {{events, POLLIN}, {listener, POLLIN}};
	int fd, reader = -1;
	char text[1024];
	ssize_t n;

	signal(SIGPIPE, SIG_IGN);
	while (poll(ready, 2, -1) > 0) {
		fd = ready[0].revents != 0 ? events
					   : accept(listener, NULL, NULL);
		n = read(fd, text, sizeof(text) - 1);
		text[n < 0 ? 0 : n] = '\0';
		if (fd == events)
			dprintf(reader, "%s", text);
		else if (strstr(text, " HTTP/1.0\r\n") == NULL)
			_exit(1);
		else if (strstr(text, "GET /events?") != NULL) {
			close(reader);
			dprintf(reader = fd, OK);
		} else if (strstr(text, "GET /containers/json ") != NULL) {
			send_list(host, fd);
			close(fd);
		} else if (strstr(text, "GET /containers/json?all=1 ") !=
		    NULL) {
			send_all(host, fd);
			close(fd);
		} else if (strstr(text, "GET /networks ") != NULL) {
			dprintf(fd, OK NETWORKS);
			close(fd);
		} else if (!is_locked(host, text + strlen(inspect))) {
			send_description(host, fd, text + strlen(inspect));
			close(fd);
		}
	}
	_exit(1);
}

void
docker_start(struct host *host)
{
	struct sockaddr_un sun = docker_socket(host, "docker.sock");
	int listener = socket(AF_UNIX, SOCK_STREAM, 0), events[2];
	pid_t *pid = &apis[host->number].pid;

	if (*pid != 0) {
		kill(*pid, SIGKILL);
		waitpid(*pid, NULL, 0);
		close(apis[host->number].events);
	}
	unlink(sun.sun_path);
	ATF_REQUIRE(pipe(events) == 0 &&
	    bind(listener, (struct sockaddr *)&sun, sizeof(sun)) == 0 &&
	    listen(listener, 16) == 0);
	if ((*pid = net_fork()) == 0)
		serve(host, listener, events[0]);
	close(listener);
	close(events[0]);
	apis[host->number].events = events[1];
	net_write_file(docker_socket(host, "docker.pid").sun_path, "1\n");
	docker_call(host, "Plugin.Activate", "%s", "");
}

void
docker_freeze(const struct host *host, bool on)
{
	ATF_REQUIRE(kill(apis[host->number].pid, on ? SIGSTOP : SIGCONT) == 0);
}

void
docker_describe(const struct host *host, int number, const char *json)
{
	char path[256], next[256];

	snprintf(
	    path, sizeof(path), "%s/container.%09d", host->directory, number);
	snprintf(next, sizeof(next), "%s/next", host->directory);
	if (json == NULL) {
		unlink(path);
		return;
	}
	net_write_file(next, json);
	ATF_REQUIRE(rename(next, path) == 0);
}

void
docker_babble(const struct host *host)
{
	net_write_file(docker_socket(host, "babble").sun_path, "");
}

void
docker_send_event(const struct host *host, const char *text)
{
	if (apis[host->number].pid != 0)
		dprintf(apis[host->number].events, "%s\n", text);
}

/* Describes the container, and sends the event unless "action" is NULL. */
static void
notify(const struct container *container, const char *action)
{
	json_t *networks = json_object(), *root;
	char event[512], *text;

	for (size_t i = 0; i < CONTAINER_NETWORKS; i++)
		if (container->in[i].subnet[0] != '\0')
			json_object_set_new(networks, container->in[i].subnet,
			    json_pack("{sssis[s]}", "IPAddress",
				container->in[i].address, "IPPrefixLen",
				(int)strtol(
				    strchr(container->in[i].subnet, '/') + 1,
				    NULL, 10),
				"Aliases", container->alias));
	root = json_pack("{ss+s{sb}s{ssss}s{so}s{s{ss}}}", "Name", "/",
	    container->name, "State", "Running", container->running, "Config",
	    "Hostname", container->hostname, "Domainname", "",
	    "NetworkSettings", "Networks", networks, "HostConfig",
	    "RestartPolicy", "Name", container->restarts ? "always" : "no");
	docker_describe(
	    container->host, container->number, text = json_dumps(root, 0));
	free(text);
	json_decref(root);
	if (action == NULL)
		return;
	snprintf(event, sizeof(event),
	    strcmp(action, "connect") == 0
		? "{\"Type\":\"network\",\"Action\":\"%s\",\"Actor\":{\"ID\":\"n\",\"Attributes\":{\"container\":\"" DOCKER_ID
		  "\"}}}"
		: "{\"Type\":\"container\",\"Action\":\"%s\",\"Actor\":{\"ID\":\"" DOCKER_ID
		  "\"}}",
	    action, container->number, 0);
	docker_send_event(container->host, event);
}

void
container_init(struct container *container, struct host *host, const char *name,
    const char *subnet)
{
	*container =
	    (struct container){host, ++numbers, net_namespace(host->net)};
	strlcpy(container->name, name, sizeof(container->name));
	strlcpy(
	    container->in[0].subnet, subnet, sizeof(container->in[0].subnet));
}

static bool
succeeded(const char *answer)
{
	return strstr(answer, " 200 ") != NULL &&
	    strstr(answer, "\"Err\"") == NULL;
}

static void
give_back(struct host *host, struct joined *in)
{
	docker_call(host, "NetworkDriver.DeleteEndpoint",
	    "{'EndpointID':'" DOCKER_ID "'}", in->endpoint, 0);
	docker_call(host, "IpamDriver.ReleaseAddress",
	    "{'PoolID':'weave-%s-%s','Address':'%s'}", in->subnet, in->subnet,
	    in->address);
	in->address[0] = '\0';
}

bool
container_connect(struct container *container, size_t i)
{
	struct joined *in = &container->in[i];
	const char *len = strchr(in->subnet, '/');
	struct host *host = container->host;
	const struct sockaddr_un lock = lock_file(host, container->number);
	char why[sizeof(docker_answer)];

	notify(container, NULL);
	net_write_file(lock.sun_path, "");
	docker_call(host, "IpamDriver.RequestAddress",
	    "{'PoolID':'weave-%s-%s','Address':'%s','Options':null}",
	    in->subnet, in->subnet, in->wanted);
	unlink(lock.sun_path);
	if (!succeeded(docker_answer))
		return false;
	ATF_REQUIRE(sscanf(strchr(docker_answer, '{'),
			"{\"Address\":\"%15[0-9.]", in->address) == 1);
	in->endpoint = ++numbers;
	if (!succeeded(docker_call(host, "NetworkDriver.CreateEndpoint",
		"{'EndpointID':'" DOCKER_ID
		"','Interface':{'Address':'%s%s','MacAddress':'%s'}}",
		in->endpoint, 0, in->address, len, in->mac)) ||
	    !succeeded(docker_call(host, "NetworkDriver.Join",
		"{'EndpointID':'" DOCKER_ID "','SandboxKey':'/n/%d'}",
		in->endpoint, 0, container->number))) {
		memcpy(why, docker_answer, sizeof(why));
		give_back(host, in);
		memcpy(docker_answer, why, sizeof(why));
		return false;
	}
	net_run(host->ns, "ip link set vethwg%09d netns %s name ethwe%zu up",
	    in->endpoint, net_path(container->ns), i);
	net_run(container->ns, "ip address add %s%s dev ethwe%zu", in->address,
	    len, i);
	notify(container, "connect");
	return true;
}

void
container_disconnect(struct container *container, size_t i)
{
	struct joined *in = &container->in[i];

	if (in->address[0] == '\0')
		return;
	net_run(container->ns, "ip link set ethwe%zu netns %s name vethwg%09d",
	    i, net_path(container->host->ns), in->endpoint);
	give_back(container->host, in);
	notify(container, NULL);
}

bool
container_start(struct container *container)
{
	char why[sizeof(docker_answer)];

	for (size_t i = 0; i < CONTAINER_NETWORKS; i++)
		if (container->in[i].subnet[0] != '\0' &&
		    !container_connect(container, i)) {
			memcpy(why, docker_answer, sizeof(why));
			container_stop(container);
			memcpy(docker_answer, why, sizeof(why));
			return false;
		}
	container->running = true;
	notify(container, "start");
	return true;
}

void
container_stop(struct container *container)
{
	container->running = false;
	for (size_t i = 0; i < CONTAINER_NETWORKS; i++)
		container_disconnect(container, i);
}

void
container_rename(struct container *container, const char *name)
{
	strlcpy(container->name, name, sizeof(container->name));
	notify(container, "rename");
}

void
container_remove(struct container *container)
{
	container_stop(container);
	docker_describe(container->host, container->number, NULL);
	close(container->ns);
	container->host = NULL;
}
