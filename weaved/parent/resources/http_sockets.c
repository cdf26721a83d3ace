/*
 * The listening sockets of "metrics" and "status" (http_sockets.h). They change
 * in two steps, so that a refused reload changes nothing.
 * http_sockets_prepare() fills http.next, and reuses each socket of http.now
 * whose address is still wanted. Then http_sockets_commit() makes http.next the
 * sockets in use, or http_sockets_abandon() closes the newly opened ones.
 */
#include <sys/socket.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/finding.h"
#include "common/log.h"
#include "weaved/parent/resources/context.h"
#include "weaved/parent/resources/http_sockets.h"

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

/*
 * Returns the socket in use that has this address, or -1. It may be the other
 * endpoint's socket, because a reload can swap the addresses of "metrics" and
 * "status".
 */
static int
http_find(struct endpoint address)
{
	for (size_t i = 0; i < HTTP_ENDPOINTS; i++)
		if (http.now[i].address.port != 0 &&
		    endpoint_equal(http.now[i].address, address))
			return http.now[i].fd;
	return -1;
}

/* Closes the newly opened sockets among the first "count" in http.next. */
static void
http_discard(size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (http.next[i].address.port != 0 &&
		    http_find(http.next[i].address) == -1)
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
http_sockets_prepare(
    const struct conf *conf, bool starting, char error[CONF_ERROR_MAX])
{
	const struct endpoint wanted[HTTP_ENDPOINTS] = {
	    [HTTP_METRICS] = conf->set.metrics,
	    [HTTP_STATUS] = conf->set.status};

	for (size_t i = 0; i < HTTP_ENDPOINTS; i++) {
		bool shared;

		http.next[i] = (struct http_socket){wanted[i], -1};
		if (wanted[i].port == 0)
			continue;
		if ((http.next[i].fd = http_find(wanted[i])) != -1)
			continue;
		shared = http_share_port(wanted[i].port, 1);
		http.next[i].fd = descriptors_open_http(
		    wanted[i], shared, starting, keys[i], error);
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

/* Returns true if the new configuration uses this socket, too. */
static bool
http_is_kept(int fd)
{
	for (size_t i = 0; i < HTTP_ENDPOINTS; i++)
		if (http.next[i].fd == fd)
			return true;
	return false;
}

bool
http_sockets_commit(void)
{
	bool changed = false;

	for (size_t i = 0; i < HTTP_ENDPOINTS; i++) {
		if (http.now[i].address.port != 0 &&
		    !http_is_kept(http.now[i].fd))
			close(http.now[i].fd);
		if (!endpoint_equal(http.now[i].address, http.next[i].address))
			changed = true;
	}
	memcpy(http.now, http.next, sizeof(http.now));
	return changed;
}

void
http_sockets_warn(void)
{
	static struct finding_slot slot;
	char text[IPADDR_STRLEN];
	struct reason warning;

	for (size_t i = 0; i < HTTP_ENDPOINTS; i++) {
		const struct endpoint at = http.now[i].address;

		if (at.port == 0 || !descriptors_address_is_missing(at.addr))
			continue;
		reason_set(&warning, CAUSE_HTTP_ADDRESS, keys[i],
		    ipaddr_format(at.addr, text));
		finding_add(&slot, &warning);
	}
	finding_commit(&slot);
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
