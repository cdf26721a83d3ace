#include <sys/socket.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <atf-c.h>
#include <sodium.h>

#include "regress/lib/fakes/meshes_parent.h"
#include "weaved/engine/mesh/mesh_internal.h"
#include "weaved/engine/connection/features.h"
#include "weaved/engine/connection/wire.h"
#include "weaved/parent/exchange/kx3.h"

static void
op_watch(void *arg, uint32_t conn, int fd, bool read, bool write)
{
	struct node *node = arg;
	struct watch_fd *watch, *pos = NULL;

	for (watch = node->watches; watch < node->watches + MESHES_WATCHES_MAX;
	    watch++) {
		if (watch->fd == -1) {
			pos = pos == NULL ? watch : pos;
		} else if (watch->conn == conn) {
			pos = watch;
			break;
		}
	}
	ATF_REQUIRE(pos != NULL);
	pos->conn = conn;
	pos->fd = read || write ? fd : -1;
	pos->read = read;
	pos->write = write;
}

static enum cause
op_prepare(struct overlay *overlay, uint32_t conn, const struct mesh_link *link)
{
	struct node *node = (void *)overlay;

	if (link->has_overlays && strstr(link->overlays, "sleeve") == NULL)
		return CAUSE_NO_OVERLAY;
	node->prepared++;
	node->clear += !link->has_key;
	node->aegis = link->aegis;
	node->partial = link->partial;
	memcpy(node->udp_keys, link->keys, sizeof(node->udp_keys));
	return CAUSE_NONE;
}

static void
op_confirm(struct overlay *overlay, uint32_t conn, uint64_t now)
{
	static const uint8_t body[] = {0, 1};
	struct node *node = (void *)overlay;

	if (connection_find(&node->mesh->connections, conn)->shortcut) {
		mesh_overlay_send(
		    node->mesh, conn, WIRE_DATAGRAM, NULL, 0, now);
		return;
	}
	if (node->rx_silent_overlay)
		return;
	mesh_overlay_send(node->mesh, conn, 7, body, sizeof(body), now);
	mesh_overlay_established(node->mesh, conn, now);
}

static void
op_control(struct overlay *overlay, uint32_t conn, uint8_t tag,
    const uint8_t *body, size_t len, uint64_t now)
{
	struct node *node = (void *)overlay;

	node->controls++;
	node->control[0] = tag;
	if (len > sizeof(node->control) - 1)
		len = sizeof(node->control) - 1;
	memcpy(node->control + 1, body, len);
	node->control_len = len + 1;
}

static void
op_stop(struct overlay *overlay, uint32_t conn)
{
	struct node *node = (void *)overlay;

	node->stopped++;
}

static void
op_describe(struct overlay *overlay, uint32_t conn, struct ctl_connection *row)
{
	const struct node *node = (void *)overlay;
	size_t to =
	    connection_find(&node->mesh->connections, conn)->features.peer_id -
	    node->meshes->nodes[0].conf.peer_id;

	strlcpy(row->overlay, "sleeve", sizeof(row->overlay));
	row->rtt = to < MESHES_MAX ? node->meshes->nodes[to].rtt : 0;
}

static void
op_peers_gone(struct overlay *overlay, const uint64_t *peers, size_t count)
{
}

static void
op_rekey(struct overlay *overlay, uint32_t conn,
    const uint8_t keys[2][WIRE_KEY_LEN], uint64_t now)
{
	struct node *node = (void *)overlay;

	node->rekeys++;
	memcpy(node->udp_keys, keys, sizeof(node->udp_keys));
}

static void
op_switch(struct overlay *overlay, uint32_t conn, uint64_t now)
{
	struct node *node = (void *)overlay;

	node->switches++;
}

static void
op_hold(struct overlay *overlay, uint32_t conn)
{
	struct node *node = (void *)overlay;

	node->holds++;
}

static uint64_t
op_volume(struct overlay *overlay, uint32_t conn)
{
	const struct node *node = (void *)overlay;

	return node->volume;
}

static bool
op_key_confirmed(struct overlay *overlay, uint32_t conn)
{
	const struct node *node = (void *)overlay;

	return !node->unsettled;
}

static uint64_t
op_rx_count(struct overlay *overlay, uint32_t conn)
{
	const struct node *node = (void *)overlay;

	return node->received;
}

static void
op_punch(struct overlay *overlay, uint32_t conn, struct ipaddr local,
    struct endpoint to, uint8_t ttl, uint8_t number, uint64_t now)
{
	struct node *node = (void *)overlay;
	size_t i = node->punches++;

	if (i >= sizeof(node->punched) / sizeof(node->punched[0]))
		return;
	node->punched[i].to = to;
	node->punched[i].ttl = ttl;
	node->punched[i].number = number;
}

static void
op_use_path(struct overlay *overlay, uint32_t conn, struct ipaddr local,
    struct endpoint remote, uint64_t now)
{
	struct node *node = (void *)overlay;

	node->uses++;
	node->used = remote;
	mesh_overlay_established(node->mesh, conn, now);
}

static void
op_nothing(struct overlay *overlay, uint32_t conn, uint64_t now)
{
}

static const struct mesh_ops ops = {
    .watch = op_watch,
    .services.send_parent = meshes_send_parent,
    .overlay_prepare = op_prepare,
    .overlay_confirm = op_confirm,
    .overlay_recv_message = op_control,
    .overlay_stop = op_stop,
    .services.overlay_rekey = op_rekey,
    .services.overlay_switch_keys = op_switch,
    .services.overlay_hold = op_hold,
    .services.overlay_volume = op_volume,
    .services.overlay_key_confirmed = op_key_confirmed,
    .overlay_rx_count = op_rx_count,
    .overlay_describe = op_describe,
    .overlay_punch = op_punch,
    .overlay_use_path = op_use_path,
    .overlay_test = op_nothing,
    .overlay_forget_path = op_nothing,
    .overlay_peers_gone = op_peers_gone,
};

void
meshes_init(struct meshes *meshes)
{
	struct node *node;
	size_t i, j;

	ATF_REQUIRE(sodium_init() != -1);
	memset(meshes, 0, sizeof(*meshes));
	meshes->now = 1000000;
	meshes->ephemeral = 40000;
	meshes->raw_uid = 5;
	for (i = 0; i < MESHES_MAX; i++) {
		node = &meshes->nodes[i];
		node->meshes = meshes;
		node->ops = ops;
		node->conf.peer_id = UINT64_C(0x0a0000000001) + i;
		snprintf(node->conf.nickname, sizeof(node->conf.nickname),
		    "host%zu", i + 1);
		node->conf.port = MESHES_PORT;
		node->conf.discovery = true;
		node->conf.version_min = node->conf.version_max = 2;
		node->conf.rekey_interval = 120000;
		node->conf.reauth_interval = 3600000;
		node->uid = 1000 + i;
		node->addr = MESHES_NET + (uint32_t)i + 1;
		strlcpy(node->overlays, "sleeve", sizeof(node->overlays));
		for (j = 0; j < MESHES_WATCHES_MAX; j++)
			node->watches[j].fd = -1;
	}
}

void
meshes_free(struct meshes *meshes)
{
	for (size_t i = 0; i < MESHES_MAX; i++)
		node_stop(meshes, i);
	meshes_run_tasks(meshes); /* only frees them */
}

void
meshes_start(struct meshes *meshes, size_t count, const char *password)
{
	meshes_init(meshes);
	for (size_t i = 0; i < count; i++) {
		meshes->nodes[i].password = password;
		node_start(meshes, i);
	}
}

void
node_start(struct meshes *meshes, size_t index)
{
	struct node *node = &meshes->nodes[index];

	node->conf.encrypted = node->password != NULL;
	node->kx3 = kx3_new(node->conf.peer_id, "weave");
	ATF_REQUIRE(node->kx3 != NULL);
	node->mesh = mesh_new(&node->conf, node->overlays, node->uid,
	    &node->ops, node, meshes->now);
	/*
	 * The fake overlay has no data of its own, so its functions get the
	 * node instead.
	 */
	mesh_set_overlay(node->mesh, (void *)node);
	ATF_REQUIRE(node->mesh != NULL);
	node_set_passwords(node);
}

void
node_protocol(struct meshes *meshes, size_t index, const char *protocol)
{
	struct mesh_conf *conf = &meshes->nodes[index].conf;

	conf->version_min = strcmp(protocol, "hardened") == 0 ? 3 : 2;
	conf->version_max = strcmp(protocol, "weave") == 0 ? 2 : 3;
	conf->listen_first = strcmp(protocol, "mixed") == 0;
}

void
node_stop(struct meshes *meshes, size_t index)
{
	struct node *node = &meshes->nodes[index];

	meshes_cancel_tasks(node);
	mesh_free(node->mesh);
	node->mesh = NULL;
	kx3_free(node->kx3);
	node->kx3 = NULL;
	node->now_up = 0;
}

void
node_password_gone(struct meshes *meshes, size_t index, uint32_t serial)
{
	NODE_RECV(meshes, index, IMSG_PASSWORD_GONE,
	    (struct imsg_password_gone){serial});
}

void
node_reauth_all(struct meshes *meshes, size_t index)
{
	mesh_handle_parent(
	    meshes->nodes[index].mesh, IMSG_REAUTH_ALL, NULL, meshes->now);
}

void
node_target(struct meshes *meshes, size_t index, size_t to)
{
	struct imsg_target target = {(uint32_t)to + 1};

	ipv4_format(meshes->nodes[to].addr, target.text);
	NODE_RECV(meshes, index, IMSG_TARGET_ADD, target);
}

static void
pair(int fds[2])
{
	ATF_REQUIRE_EQ(
	    0, socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds));
	ATF_REQUIRE(fds[0] < 1024 && fds[1] < 1024);
}

static struct endpoint
ephemeral(struct meshes *meshes, uint32_t addr)
{
	struct endpoint at = {
	    .addr = IPADDR4(addr), .port = meshes->ephemeral++};

	return at;
}

void
meshes_dial(struct node *from, const struct imsg_dial *dial)
{
	struct meshes *meshes = from->meshes;
	struct node *to;
	struct endpoint local = ephemeral(meshes, from->addr);
	size_t a = (size_t)(from - meshes->nodes), b;
	int fds[2];

	if (ipaddr_ipv4(dial->to.addr) == meshes->raw_listen) {
		pair(fds);
		meshes->raw_accepted = fds[1];
		mesh_dialled(
		    from->mesh, dial->dial, fds[0], local, 0, meshes->now);
		return;
	}
	b = ipaddr_ipv4(dial->to.addr) - MESHES_NET - 1;
	if (b >= MESHES_MAX || dial->to.port != MESHES_PORT ||
	    meshes->nodes[b].mesh == NULL || meshes->cut[a][b] ||
	    meshes->silent[a][b]) {
		mesh_dialled(from->mesh, dial->dial, -1, local,
		    b < MESHES_MAX && meshes->cut[a][b] ? EHOSTUNREACH
							: ECONNREFUSED,
		    meshes->now);
		return;
	}
	to = &meshes->nodes[b];
	pair(fds);
	meshes->peer_of[fds[0]] = to->addr;
	meshes->peer_of[fds[1]] = from->addr;
	mesh_accepted(to->mesh, fds[1], dial->to, local, meshes->now);
	mesh_dialled(from->mesh, dial->dial, fds[0], local, 0, meshes->now);
}

static bool
is_silent(const struct node *node, int fd)
{
	const struct meshes *meshes = node->meshes;
	size_t to = meshes->peer_of[fd] - MESHES_NET - 1;

	return to < MESHES_MAX && meshes->silent[node - meshes->nodes][to];
}

static bool
run_watch(struct node *node, struct watch_fd *watch)
{
	struct pollfd pfd = {.fd = watch->fd,
	    .events = (short)((watch->read ? POLLIN : 0) |
		(watch->write ? POLLOUT : 0))};
	uint32_t conn = watch->conn;

	if (watch->fd == -1 || node->mesh == NULL ||
	    is_silent(node, watch->fd) || poll(&pfd, 1, 0) <= 0)
		return false;
	if (watch->write && pfd.revents & (POLLOUT | POLLERR | POLLHUP))
		mesh_writable(node->mesh, conn, node->meshes->now);
	if (watch->read && watch->fd != -1 && watch->conn == conn &&
	    pfd.revents & (POLLIN | POLLERR | POLLHUP))
		mesh_readable(node->mesh, conn, node->meshes->now);
	return true;
}

static bool
run_sockets(struct meshes *meshes)
{
	struct node *node;
	bool any = false;
	size_t i, j;

	for (i = 0; i < MESHES_MAX; i++) {
		node = &meshes->nodes[i];
		for (j = 0; j < MESHES_WATCHES_MAX; j++)
			any = run_watch(node, &node->watches[j]) || any;
	}
	return any;
}

static uint64_t
run_ticks(struct meshes *meshes)
{
	uint64_t at, next = UINT64_MAX;
	size_t i;

	for (i = 0; i < MESHES_MAX; i++) {
		if (meshes->nodes[i].mesh == NULL)
			continue;
		at = mesh_tick(meshes->nodes[i].mesh, meshes->now);
		next = at < next ? at : next;
	}
	return next;
}

void
meshes_run(struct meshes *meshes, uint64_t ms)
{
	uint64_t end = meshes->now + ms, next;
	unsigned rounds = 0;
	bool any;

	for (;;) {
		next = run_ticks(meshes);
		any = meshes_run_tasks(meshes);
		any = run_sockets(meshes) || any;
		if (any || next <= meshes->now) {
			/*
			 * Fail instead of looping forever if the mesh never
			 * becomes idle.
			 */
			ATF_REQUIRE(++rounds < 100000);
			continue;
		}
		rounds = 0;
		if (next > end)
			break;
		meshes->now = next;
	}
	meshes->now = end;
}

static void
shut_between(struct meshes *meshes, struct node *node, uint32_t addr)
{
	struct watch_fd *watch;

	for (watch = node->watches; watch < node->watches + MESHES_WATCHES_MAX;
	    watch++) {
		if (watch->fd != -1 && meshes->peer_of[watch->fd] == addr)
			shutdown(watch->fd, SHUT_RDWR);
	}
}

void
meshes_cut(struct meshes *meshes, size_t a, size_t b)
{
	meshes->cut[a][b] = meshes->cut[b][a] = true;
	shut_between(meshes, &meshes->nodes[a], meshes->nodes[b].addr);
	shut_between(meshes, &meshes->nodes[b], meshes->nodes[a].addr);
}

void
meshes_heal(struct meshes *meshes, size_t a, size_t b)
{
	meshes->cut[a][b] = meshes->cut[b][a] = false;
}

int
node_raw(struct meshes *meshes, size_t index, uint32_t from)
{
	struct node *node = &meshes->nodes[index];
	struct endpoint local = {
	    .addr = IPADDR4(node->addr), .port = MESHES_PORT};
	int fds[2];

	pair(fds);
	meshes->peer_of[fds[1]] = from;
	mesh_accepted(
	    node->mesh, fds[1], local, ephemeral(meshes, from), meshes->now);
	return fds[0];
}

bool
raw_read(struct meshes *meshes, int fd, void *buf, size_t len)
{
	uint8_t *to = buf;
	unsigned rounds;
	ssize_t n;

	for (rounds = 0; len > 0 && rounds < 1000; rounds++) {
		meshes_run(meshes, 0);
		n = recv(fd, to, len, MSG_DONTWAIT);
		if (n == 0 || (n == -1 && errno != EAGAIN))
			return false;
		if (n > 0) {
			to += n;
			len -= (size_t)n;
		}
	}
	return len == 0;
}

void
raw_write(int fd, const void *data, size_t len)
{
	if (len > 0)
		ATF_REQUIRE_EQ((ssize_t)len, send(fd, data, len, MSG_NOSIGNAL));
}

bool
raw_closed(struct meshes *meshes, int fd)
{
	uint8_t buf[4096];
	ssize_t n;

	meshes_run(meshes, 0);
	do {
		n = recv(fd, buf, sizeof(buf), MSG_DONTWAIT);
	} while (n > 0);
	return n == 0 || errno != EAGAIN;
}

int
node_join_raw(struct meshes *meshes, size_t index, uint8_t number)
{
	struct features features = {
	    .peer_id = UINT64_C(0x0b0000000000) + number,
	    .uid = meshes->raw_uid,
	    .conn_id = number,
	    .has_overlays = true,
	    .overlays = "sleeve"};
	uint8_t intro[12 + FEATURES_MAX] = "weave\2\2\0", got[8];
	size_t len;
	int fd;

	len = features_encode(&features, intro + 12, FEATURES_MAX);
	ATF_REQUIRE(len > 0);
	wire_length_put(len, intro + 8);
	fd = node_raw(meshes, index, MESHES_NET + 90 + number);
	raw_write(fd, intro, 12 + len);
	ATF_REQUIRE(raw_read(meshes, fd, got, sizeof(got)));
	meshes_run(meshes, 2000);
	return fd;
}

bool
node_reaches(const struct meshes *meshes, size_t a, size_t b)
{
	return mesh_next_hop(meshes->nodes[a].mesh,
		   meshes->nodes[b].conf.peer_id) != PEER_ID_UNKNOWN;
}

bool
node_neighbours(const struct meshes *meshes, size_t a, size_t b)
{
	uint64_t peer_id = meshes->nodes[b].conf.peer_id;

	return mesh_next_hop(meshes->nodes[a].mesh, peer_id) == peer_id;
}

bool
meshes_full(const struct meshes *meshes, size_t count)
{
	size_t a, b;

	for (a = 0; a < count; a++) {
		for (b = 0; b < count; b++) {
			if (a != b && !node_neighbours(meshes, a, b))
				return false;
		}
	}
	return true;
}

struct search {
	enum cause cause;
	bool found;
	enum ctl_connection_state state;
	size_t rows;
};

static void
search_row(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct ctl_connection *row = data;
	const struct ctl_cause *cause = data;
	struct search *search = arg;

	if (type == CTL_CAUSE && cause_fits(cause->cause, search->cause))
		search->found = true;
	if (type != CTL_CONNECTION)
		return;
	ATF_REQUIRE_EQ(sizeof(*row), len);
	if (row->state == search->state)
		search->rows++;
}

static void
search_finding(void *arg, const struct reason *why)
{
	struct search *search = arg;

	search->found |= cause_fits(why->cause, search->cause);
}

bool
node_has_cause(const struct meshes *meshes, size_t index, enum cause cause)
{
	struct search search = {.cause = cause, .state = CTL_STATE_MAX};

	mesh_show(meshes->nodes[index].mesh, CTL_SHOW_REPORT, search_row,
	    &search, meshes->now);
	mesh_findings(
	    meshes->nodes[index].mesh, search_finding, &search, meshes->now);
	return search.found;
}

size_t
node_rows(
    const struct meshes *meshes, size_t index, enum ctl_connection_state state)
{
	struct search search = {.state = state};

	mesh_show(meshes->nodes[index].mesh, CTL_SHOW_REPORT, search_row,
	    &search, meshes->now);
	return search.rows;
}

struct counter_search {
	const char *name;
	uint64_t value;
};

static void
counter_row(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct ctl_counter *row = data;
	struct counter_search *search = arg;

	if (type == CTL_COUNTER && strcmp(row->name, search->name) == 0)
		search->value = row->value;
}

uint64_t
node_counter(const struct meshes *meshes, size_t index, const char *name)
{
	struct counter_search search = {.name = name, .value = UINT64_MAX};

	mesh_show(meshes->nodes[index].mesh, CTL_SHOW_COUNTERS, counter_row,
	    &search, meshes->now);
	return search.value;
}
