#include <sys/socket.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weaved/parent/http_sockets.h"
#include "weaved/parent/parent_internal.h"

struct http_socket {
	struct endpoint address; /* its port is 0 if there is no socket */
	int fd;
};

/* The sockets in use, and those prepared for a new configuration. */
static struct {
	struct http_socket now[HTTP_ENDPOINTS];
	struct http_socket next[HTTP_ENDPOINTS];
} http;

static const char *const keys[HTTP_ENDPOINTS] = {"metrics", "status"};

static bool http_is_open(struct endpoint, int *);
static void http_discard(size_t);
static bool http_share_port(uint16_t, int);

/*
 * If we already have a socket with this address, stores it in *fd and returns
 * true. It may be the other endpoint's socket, because a reload can swap the
 * addresses of "metrics" and "status".
 */
static bool
http_is_open(struct endpoint address, int *fd)
{
	for (size_t i = 0; i < HTTP_ENDPOINTS; i++)
		if (http.now[i].address.port != 0 &&
		    endpoint_equal(http.now[i].address, address)) {
			*fd = http.now[i].fd;
			return true;
		}
	return false;
}

/* Closes the unused sockets among the first "count" in http.next. */
static void
http_discard(size_t count)
{
	int fd;

	for (size_t i = 0; i < count; i++)
		if (http.next[i].address.port != 0 &&
		    !http_is_open(http.next[i].address, &fd))
			close(http.next[i].fd);
}

/*
 * Allows other sockets to share a port of ours, or forbids it again. This is
 * needed when a new socket gets the port of an old one that is still open, and
 * one of the two is for all addresses of the host. Returns true if we have a
 * socket with this port.
 */
static bool
http_share_port(uint16_t port, int on)
{
	bool ours = false;

	for (size_t i = 0; i < HTTP_ENDPOINTS; i++)
		if (http.now[i].address.port == port) {
			setsockopt(http.now[i].fd, SOL_SOCKET, SO_REUSEPORT,
			    &on, sizeof(on));
			ours = true;
		}
	return ours;
}

bool
http_sockets_prepare(const struct conf *conf, char error[CONF_ERROR_MAX])
{
	const struct endpoint wanted[HTTP_ENDPOINTS] = {
	    [HTTP_METRICS] = conf->set.metrics,
	    [HTTP_STATUS] = conf->set.status};

	for (size_t i = 0; i < HTTP_ENDPOINTS; i++) {
		http.next[i] = (struct http_socket){wanted[i], -1};
		if (wanted[i].port == 0 ||
		    http_is_open(wanted[i], &http.next[i].fd))
			continue;
		http.next[i].fd = descriptors_open_http(wanted[i],
		    http_share_port(wanted[i].port, 1), keys[i], error);
		http_share_port(wanted[i].port, 0);
		if (http.next[i].fd == -1) {
			http_discard(i);
			return false;
		}
	}
	return true;
}

void
http_sockets_abandon(void)
{
	http_discard(HTTP_ENDPOINTS);
}

bool
http_sockets_commit(void)
{
	bool changed = false;

	for (size_t i = 0; i < HTTP_ENDPOINTS; i++) {
		bool kept = http.now[i].address.port == 0;

		for (size_t j = 0; j < HTTP_ENDPOINTS; j++)
			kept = kept || http.next[j].fd == http.now[i].fd;
		if (!kept)
			close(http.now[i].fd);
		changed = changed ||
		    !endpoint_equal(http.now[i].address, http.next[i].address);
	}
	memcpy(http.now, http.next, sizeof(http.now));
	return changed;
}

bool
http_sockets_wanted(void)
{
	for (size_t i = 0; i < HTTP_ENDPOINTS; i++)
		if (http.now[i].address.port != 0)
			return true;
	return false;
}

void
http_sockets_send(struct spawn *spawn)
{
	char address[ENDPOINT_STRLEN];

	for (uint32_t i = 0; i < HTTP_ENDPOINTS; i++) {
		struct imsg_http message = {i};

		if (http.now[i].address.port == 0) {
			spawn_send(spawn, IMSG_HTTP_CLOSE, 0, -1, &message,
			    sizeof(message));
			continue;
		}
		log_info("%s on http://%s", keys[i],
		    endpoint_format(http.now[i].address, address));
		spawn_send(spawn, IMSG_HTTP_LISTEN, 0, dup(http.now[i].fd),
		    &message, sizeof(message));
	}
}
