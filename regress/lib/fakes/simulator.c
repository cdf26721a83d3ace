#include <sys/socket.h>
#include <err.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/lib/fakes/seeded.h"
#include "regress/lib/fakes/simulator.h"
#include "weaved/ipc/kx3.h"
#include "weaved/parent/resources/dial.h"

#define PORT 6783
#define ANSWER 1 /* how long the parent takes to answer, ms */

enum task_kind {
	TASK_DIAL,
	TASK_TIMEOUT, /* of a dial */
	TASK_ACCEPT,
	TASK_START,
	TASK_FINISH,
	TASK_REAUTH_START,
	TASK_REAUTH_FINISH
};

/*
 * Something to be done at the time "at": the parent answers a request, or the
 * host accepts a connection.
 */
struct sim_task {
	TAILQ_ENTRY(sim_task) entry;
	uint64_t at;
	enum task_kind kind;
	uint32_t id; /* id of the connection or the dial */
	uint32_t handle;
	uint32_t count;
	struct endpoint to; /* address of the other host */
	int fd; /* for TASK_ACCEPT: descriptor of the new connection */
	bool outbound;
};

/* What the parent keeps for each key exchange. */
struct exchange {
	struct handle handle;
};

static uint64_t
cpu_ns(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &ts);
	return (uint64_t)ts.tv_sec * 1000000000 + (uint64_t)ts.tv_nsec;
}

static void
heap_put(struct sim *sim, size_t pos, struct sim_host *host)
{
	sim->heap[pos] = host;
	host->pos = pos;
}

/*
 * Sets the time when the host next has something to do, and moves the host to
 * its new place in the heap.
 */
static void
host_due(struct sim_host *host, uint64_t at)
{
	struct sim *sim = host->sim;
	size_t pos = host->pos, child;

	host->due = at;
	while (pos > 0 && sim->heap[(pos - 1) / 2]->due > at) {
		heap_put(sim, pos, sim->heap[(pos - 1) / 2]);
		pos = (pos - 1) / 2;
	}
	while ((child = pos * 2 + 1) < sim->count) {
		if (child + 1 < sim->count &&
		    sim->heap[child + 1]->due < sim->heap[child]->due)
			child++;
		if (sim->heap[child]->due >= at)
			break;
		heap_put(sim, pos, sim->heap[child]);
		pos = child;
	}
	heap_put(sim, pos, host);
}

static void
host_wake(struct stream_owner *owner, uint64_t at)
{
	struct sim_host *host = (struct sim_host *)(void *)owner;

	if (at < host->due)
		host_due(host, at);
}

static struct sim_task *
task_new(struct sim_host *host, enum task_kind kind, uint32_t id, uint64_t wait)
{
	struct sim_task *task = calloc(1, sizeof(*task)), *before;

	if (task == NULL)
		err(1, "no memory for a request");
	task->kind = kind;
	task->id = id;
	task->at = host->sim->now + wait + host->sim->delay;
	before = TAILQ_LAST(&host->tasks, sim_tasks);
	while (before != NULL && before->at > task->at)
		before = TAILQ_PREV(before, sim_tasks, entry);
	if (before == NULL)
		TAILQ_INSERT_HEAD(&host->tasks, task, entry);
	else
		TAILQ_INSERT_AFTER(&host->tasks, before, task, entry);
	return task;
}

static void
op_watch(void *arg, uint32_t conn, int fd, bool read, bool write)
{
	struct sim_host *host = arg;
	struct stream *stream = stream_find(fd);

	if (stream == NULL)
		errx(1, "the mesh watches an unknown descriptor");
	stream->conn = conn;
	stream->read = read;
	stream->write = write;
	if ((read && stream_readable(stream)) ||
	    (write && stream_writable(stream)))
		stream_wake(stream, host->sim->now);
}

static void
op_send_parent(void *arg, uint32_t type, const void *data, size_t len)
{
	const union parent_request *is = data;
	const struct imsg_kx3_start *start = data;
	const struct imsg_kx3_finish *finish = data;
	const struct imsg_reauth_start *again = data;
	struct sim_host *host = arg;
	struct sim_task *task;

	switch (type) {
	case IMSG_DIAL:
		host->dials++;
		task_new(host, TASK_DIAL, is->IMSG_DIAL.dial, ANSWER)->to =
		    is->IMSG_DIAL.to;
		break;
	case IMSG_NEIGHBOUR:
		host->up += is->IMSG_NEIGHBOUR.up ? 1 : UINT32_MAX;
		break;
	case IMSG_KX2_START:
		errx(1, "the mesh uses protocol version 2");
	case IMSG_KX3_START:
		task = task_new(host, TASK_START, start->conn, ANSWER);
		task->to.addr = start->addr;
		task->outbound = start->outbound;
		break;
	case IMSG_KX3_FINISH:
		task_new(host, TASK_FINISH, finish->conn, ANSWER)->handle =
		    finish->handle;
		break;
	case IMSG_KX3_CANCEL:
		handles_cancel(&host->handles, is->IMSG_KX3_CANCEL.handle);
		break;
	case IMSG_REAUTH_START:
		task_new(host, TASK_REAUTH_START, again->conn, ANSWER)->count =
		    again->count;
		break;
	case IMSG_REAUTH_FINISH:
		task_new(host, TASK_REAUTH_FINISH, finish->conn, ANSWER);
		break;
	default:
		break;
	}
}

static enum cause
op_prepare(struct overlay *overlay, uint32_t conn, const struct mesh_link *link)
{
	return CAUSE_NONE;
}

/*
 * Immediately tells the peer and the mesh layer that the connection works. The
 * real overlay does so only after test packets have arrived.
 */
static void
op_confirm(struct overlay *overlay, uint32_t conn, uint64_t now)
{
	static const uint8_t body[] = {0, 1};
	struct sim_host *host = (void *)overlay;

	mesh_overlay_send(host->mesh, conn, 7, body, sizeof(body), now);
	mesh_overlay_established(host->mesh, conn, now);
}

static void
op_control(struct overlay *overlay, uint32_t conn, uint8_t tag,
    const uint8_t *body, size_t len, uint64_t now)
{
}

static void
op_stop(struct overlay *overlay, uint32_t conn)
{
}

static void
op_rekey(struct overlay *overlay, uint32_t conn,
    const uint8_t keys[2][WIRE_KEY_LEN], uint64_t now)
{
}

static void
op_switch(struct overlay *overlay, uint32_t conn, uint64_t now)
{
}

static uint64_t
op_volume(struct overlay *overlay, uint32_t conn)
{
	return 0;
}

static bool
op_key_confirmed(struct overlay *overlay, uint32_t conn)
{
	return true;
}

static void
op_describe(struct overlay *overlay, uint32_t conn, struct ctl_connection *row)
{
}

static void
op_peers_gone(struct overlay *overlay, const uint64_t *peers, size_t count)
{
}

static const struct mesh_ops ops = {
    .watch = op_watch,
    .services.send_parent = op_send_parent,
    .overlay_prepare = op_prepare,
    .overlay_confirm = op_confirm,
    .overlay_recv_message = op_control,
    .overlay_stop = op_stop,
    .services.overlay_rekey = op_rekey,
    .services.overlay_switch_keys = op_switch,
    .services.overlay_hold = op_stop,
    .services.overlay_volume = op_volume,
    .services.overlay_key_confirmed = op_key_confirmed,
    .overlay_rx_count = op_volume,
    .overlay_test = op_switch,
    .overlay_describe = op_describe,
    .overlay_peers_gone = op_peers_gone,
};

/* Ends a dial. If the dial failed, fd is -1 and "error" is the errno. */
static void
dialled(struct sim_host *host, uint32_t dial, int fd, int error)
{
	struct endpoint local = {
	    IPADDR4(host->addr), (uint16_t)(32768 + dial % 16384)};

	host->dials--;
	mesh_dialled(host->mesh, dial, fd, local, error, host->sim->now);
}

/* Connects one host to another, within the limits of the parent's dial.h. */
static void
do_dial(struct sim_host *host, const struct sim_task *task)
{
	struct sim *sim = host->sim;
	size_t index = ipaddr_ipv4(task->to.addr) - SIM_NET - 1;
	struct sim_host *to = &sim->hosts[index < sim->count ? index : 0];
	struct sim_task *accepted;
	int fds[2];

	if (sim->now - host->dial_window >= 1000) {
		host->dial_window = sim->now;
		host->dial_starts = 0;
	}
	if (host->dials > DIAL_MAX || ++host->dial_starts > DIAL_PER_S) {
		dialled(host, task->id, -1, EAGAIN);
		return;
	}
	if (host->streams.network != to->streams.network) {
		task_new(host, TASK_TIMEOUT, task->id, DIAL_TIMEOUT_S * 1000);
		return;
	}
	if (index >= sim->count || task->to.port != PORT || to->mesh == NULL) {
		dialled(host, task->id, -1, ECONNREFUSED);
		return;
	}
	streams_connect(&host->streams, &to->streams, fds);
	accepted = task_new(to, TASK_ACCEPT, 0, 0);
	accepted->fd = fds[1];
	accepted->to = (struct endpoint){IPADDR4(host->addr), 32768};
	host_wake(&to->streams, sim->now);
	dialled(host, task->id, fds[0], 0);
}

static void
do_timeout(struct sim_host *host, const struct sim_task *task)
{
	dialled(host, task->id, -1, ETIMEDOUT);
}

static void
do_accept(struct sim_host *host, const struct sim_task *task)
{
	struct endpoint local = {IPADDR4(host->addr), PORT};

	if (mesh_may_accept(host->mesh, host->sim->now))
		mesh_accepted(
		    host->mesh, task->fd, local, task->to, host->sim->now);
	else
		close(task->fd);
}

static bool
is_target(const struct sim_host *host, struct ipaddr addr)
{
	for (size_t i = 0; i < host->ntargets; i++)
		if (host->sim->hosts[host->targets[i]].addr ==
		    ipaddr_ipv4(addr))
			return true;
	return false;
}

/*
 * Answers with a frame of zeros. It is as long as the frame of a real host that
 * accepts only one password.
 */
static void
do_start(struct sim_host *host, const struct sim_task *task)
{
	struct imsg_kx3_started started = {.conn = task->id};
	struct kx_remote remote = {
	    task->to.addr, task->outbound, is_target(host, task->to.addr)};
	enum penalty_verdict refused;
	struct exchange *exchange = handles_start(
	    &host->handles, &remote, !task->outbound, host->sim->now, &refused);

	if (exchange == NULL)
		started.result =
		    refused == PENALTY_SOURCE ? KX3_FAILURES : KX3_BUSY;
	else {
		started.handle = exchange->handle.id;
		started.len = task->outbound ? KX3_SHARE_LEN
					     : 1 + KX3_SHARE_LEN + KX3_TAG_LEN;
	}
	mesh_handle_parent(
	    host->mesh, IMSG_KX3_STARTED, &started, host->sim->now);
}

static void
do_finish(struct sim_host *host, const struct sim_task *task)
{
	struct imsg_kx3_finished finished = {.conn = task->id, .serial = 1};
	uint64_t now = host->sim->now;
	struct exchange *exchange =
	    handles_find(&host->handles, task->handle, now);

	if (exchange == NULL)
		finished.result = KX3_EXPIRED;
	else {
		if (exchange->handle.outbound) {
			finished.len = KX3_CONFIRM_LEN;
			if (handles_charge(&host->handles, &exchange->handle,
				now) != PENALTY_NONE)
				finished.result = KX3_BUSY;
		}
		handles_end(&host->handles, &exchange->handle,
		    finished.result == KX3_DONE, now);
	}
	finished.session = ++host->last_session;
	mesh_handle_parent(host->mesh, IMSG_KX3_FINISHED, &finished, now);
}

static void
do_reauth_start(struct sim_host *host, const struct sim_task *task)
{
	struct imsg_reauth_started started = {
	    .conn = task->id, .handle = 1, .count = task->count};

	mesh_handle_parent(
	    host->mesh, IMSG_REAUTH_STARTED, &started, host->sim->now);
}

static void
do_reauth_finish(struct sim_host *host, const struct sim_task *task)
{
	struct imsg_reauth_finished finished = {.conn = task->id, .serial = 1};

	mesh_handle_parent(
	    host->mesh, IMSG_REAUTH_FINISHED, &finished, host->sim->now);
}

static void
do_task(struct sim_host *host, const struct sim_task *task)
{
	static void (*const done[])(
	    struct sim_host *, const struct sim_task *) = {
	    [TASK_DIAL] = do_dial,
	    [TASK_TIMEOUT] = do_timeout,
	    [TASK_ACCEPT] = do_accept,
	    [TASK_START] = do_start,
	    [TASK_FINISH] = do_finish,
	    [TASK_REAUTH_START] = do_reauth_start,
	    [TASK_REAUTH_FINISH] = do_reauth_finish,
	};

	done[task->kind](host, task);
}

void
sim_init(struct sim *sim, size_t hosts, uint64_t seed)
{
	struct sim_host *host;

	seeded_init(seed);
	streams_init(host_wake);
	memset(sim, 0, sizeof(*sim));
	sim->now = 1000000;
	streams_set_time(sim->now);
	sim->count = hosts;
	sim->hosts = calloc(hosts, sizeof(*sim->hosts));
	sim->heap = calloc(hosts, sizeof(struct sim_host *));
	if (sim->hosts == NULL || sim->heap == NULL)
		err(1, "no memory for hosts");
	for (size_t i = 0; i < hosts; i++) {
		host = &sim->hosts[i];
		stream_owner_init(&host->streams);
		TAILQ_INIT(&host->tasks);
		host->sim = sim;
		host->due = UINT64_MAX;
		heap_put(sim, i, host);
		host->addr = SIM_NET + (uint32_t)i + 1;
		host->conf.peer_id = UINT64_C(0x0a0000000001) + i;
		snprintf(host->conf.nickname, sizeof(host->conf.nickname),
		    "host%zu", i + 1);
		host->conf.port = PORT;
		host->conf.encrypted = host->conf.discovery = true;
		host->conf.version_min = host->conf.version_max = 3;
		host->conf.aegis = true;
		host->conf.rekey_interval = 120000;
		host->conf.reauth_interval = 3600000;
	}
}

void
sim_free(struct sim *sim)
{
	for (size_t i = 0; i < sim->count; i++)
		sim_stop(sim, i);
	free(sim->hosts);
	free(sim->heap);
	streams_free();
}

size_t
sim_random(struct sim *sim, size_t bound)
{
	return seeded_next() % bound;
}

void
sim_target(struct sim *sim, size_t host, size_t to)
{
	struct sim_host *from = &sim->hosts[host];

	if (from->ntargets < SIM_TARGETS_MAX && host != to)
		from->targets[from->ntargets++] = (uint32_t)to;
}

void
sim_start(struct sim *sim, size_t index)
{
	struct sim_host *host = &sim->hosts[index];
	struct imsg_target target = {0};

	if (!handles_init(&host->handles, sizeof(struct exchange)))
		errx(1, "no memory for key exchanges");
	host->mesh = mesh_new(
	    &host->conf, "sleeve", seeded_next() | 1, &ops, host, sim->now);
	if (host->mesh == NULL)
		errx(1, "no memory for a mesh");
	/*
	 * There is no struct overlay here, so the functions of the fake overlay
	 * get the host instead.
	 */
	mesh_set_overlay(host->mesh, (void *)host);
	for (size_t i = 0; i < host->ntargets; i++) {
		ipv4_format(sim->hosts[host->targets[i]].addr, target.text);
		target.target++;
		mesh_handle_parent(
		    host->mesh, IMSG_TARGET_ADD, &target, sim->now);
	}
	host_due(host, sim->now);
}

void
sim_stop(struct sim *sim, size_t index)
{
	struct sim_host *host = &sim->hosts[index];
	struct sim_task *task;

	if (host->mesh == NULL)
		return;
	mesh_free(host->mesh);
	host->mesh = NULL;
	host->up = host->dials = 0;
	handles_free(&host->handles);
	while ((task = TAILQ_FIRST(&host->tasks)) != NULL) {
		TAILQ_REMOVE(&host->tasks, task, entry);
		if (task->kind == TASK_ACCEPT)
			close(task->fd);
		free(task);
	}
	host_due(host, UINT64_MAX);
}

static uint64_t
host_tick(struct sim_host *host)
{
	host->ticks++;
	return mesh_tick(host->mesh, host->sim->now);
}

/* Handles one stream. Returns false if no stream has anything to do now. */
static bool
run_stream(struct sim_host *host)
{
	struct stream *stream = streams_take(&host->streams);
	uint64_t now = host->sim->now;
	uint32_t conn;
	int fd;

	if (stream == NULL)
		return false;
	conn = stream->conn;
	fd = stream->fd;
	if (stream->write && stream_writable(stream))
		mesh_writable(host->mesh, conn, now);
	stream = stream_find(fd);
	if (stream != NULL && stream->read && stream_readable(stream))
		mesh_readable(host->mesh, conn, now);
	stream = stream_find(fd);
	if (stream == NULL)
		return true;
	if ((stream->read && stream_readable(stream)) ||
	    (stream->write && stream_writable(stream)))
		stream_wake(stream, now);
	else if (stream_next(stream) != UINT64_MAX)
		stream_wake(stream, stream_next(stream));
	return true;
}

static bool
run_task(struct sim_host *host)
{
	struct sim_task *task = TAILQ_FIRST(&host->tasks);

	if (task == NULL || task->at > host->sim->now)
		return false;
	TAILQ_REMOVE(&host->tasks, task, entry);
	do_task(host, task);
	free(task);
	return true;
}

/* Does all that this host has to do at this time. */
static void
run_host(struct sim_host *host)
{
	uint64_t now = host->sim->now, next;
	struct sim_task *task;
	unsigned rounds = 0;

	streams_arrive(&host->streams);
	next = host_tick(host);
	while (run_task(host) || run_stream(host) || next <= now) {
		next = host_tick(host);
		if (++rounds > 1000000)
			errx(1, "a host never comes to rest");
	}
	task = TAILQ_FIRST(&host->tasks);
	if (task != NULL && task->at < next)
		next = task->at;
	if (!TAILQ_EMPTY(&host->streams.later))
		next = now + 1;
	host_due(host, next);
}

void
sim_run(struct sim *sim, uint64_t ms)
{
	uint64_t end = sim->now + ms, began = cpu_ns(), ended;
	struct sim_host *host;

	while ((host = sim->heap[0])->due <= end) {
		if (host->due > sim->now)
			sim->now = host->due;
		streams_set_time(sim->now);
		run_host(host);
		ended = cpu_ns();
		host->cpu += ended - began;
		began = ended;
	}
	sim->now = end;
	streams_set_time(end);
}

void
sim_divide(struct sim *sim, size_t first)
{
	for (size_t i = 0; i < sim->count; i++)
		sim->hosts[i].streams.network = i < first;
	streams_heal();
}

static bool
is_full(const struct sim *sim, size_t running)
{
	for (size_t i = 0; i < sim->count; i++)
		if (sim->hosts[i].mesh != NULL &&
		    sim->hosts[i].up != running - 1)
			return false;
	return true;
}

/*
 * Returns true if all running hosts have routes to each other. First checks the
 * two hosts that had no route last time, because they may still have none.
 */
static bool
is_connected(struct sim *sim)
{
	size_t pairs = sim->count * sim->count;
	const struct sim_host *from, *to;

	for (size_t i = 0; i < pairs; i++) {
		from = &sim->hosts[sim->from];
		to = &sim->hosts[sim->to];
		if (from != to && from->mesh != NULL && to->mesh != NULL &&
		    mesh_next_hop(from->mesh, to->conf.peer_id) ==
			PEER_ID_UNKNOWN)
			return false;
		sim->to = (sim->to + 1) % sim->count;
		if (sim->to == 0)
			sim->from = (sim->from + 1) % sim->count;
	}
	return true;
}

bool
sim_is_formed(struct sim *sim)
{
	uint32_t limit = sim->hosts[0].conf.limit;
	size_t running = 0;

	for (size_t i = 0; i < sim->count; i++)
		running += sim->hosts[i].mesh != NULL;
	return limit == 0 || running <= limit + 1 ? is_full(sim, running)
						  : is_connected(sim);
}

size_t
sim_hops(const struct sim *sim, size_t from, size_t to)
{
	uint64_t peer_id = sim->hosts[to].conf.peer_id, next;
	size_t hops;

	for (hops = 0; from != to && hops < sim->count; hops++) {
		if (sim->hosts[from].mesh == NULL)
			return 0;
		next = mesh_next_hop(sim->hosts[from].mesh, peer_id);
		if (next == PEER_ID_UNKNOWN)
			return 0;
		from = next - sim->hosts[0].conf.peer_id;
	}
	return from == to ? hops : 0;
}

void
sim_reset(struct sim *sim)
{
	for (size_t i = 0; i < sim->count; i++) {
		sim->hosts[i].cpu = sim->hosts[i].ticks = 0;
		memset(&sim->hosts[i].streams.sent, 0,
		    sizeof(struct stream_count));
		memset(&sim->hosts[i].streams.received, 0,
		    sizeof(struct stream_count));
	}
}

struct sim_cost
sim_cost(const struct sim *sim, size_t first)
{
	const struct sim_host *host;
	struct sim_cost sum = {0};
	double n = 0;

	for (size_t i = 0; i < first && i < sim->count; i++) {
		host = &sim->hosts[i];
		if (host->mesh == NULL)
			continue;
		n++;
		sum.cpu += (double)host->cpu / 1e6;
		if ((double)host->cpu / 1e6 > sum.most)
			sum.most = (double)host->cpu / 1e6;
		sum.ticks += (double)host->ticks;
		sum.messages += (double)host->streams.sent.messages;
		sum.bytes += (double)host->streams.sent.bytes;
		sum.neighbours += host->up;
	}
	sum.cpu /= n;
	sum.ticks /= n;
	sum.messages /= n;
	sum.bytes /= n;
	sum.neighbours /= n;
	return sum;
}
