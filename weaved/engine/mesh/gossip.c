/*
 * The sending side of gossip; gossip.h describes the queues. gossip_pass_on()
 * chooses the neighbours, enqueue() merges the data into the queue of each, and
 * gossip_drain() encodes queued items as the connection's output buffer
 * empties. While the routes are out of date, messages wait in a deferred queue.
 *
 * What an item holds and sends depends on its channel:
 *
 *   topology    names of peers; send_records() encodes their records
 *   local       nothing; send_state() fetches the present data of this
 *               channel, "our own", from struct mesh_channel
 *   all others  blobs, the bytes of whole messages; send_blob() sends them
 *
 * A "source" or "except" of 0 is PEER_ID_UNKNOWN, and means none.
 */
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "common/ratelimit.h"
#include "weaved/engine/mesh/gossip_internal.h"

#define FANOUT_MAX \
	64 /* maximum number of random neighbours to send gossip to */
/* bytes; GOSSIP_PASS_TOTAL does not limit messages shorter than this */
#define GOSSIP_SMALL 65536

static void defer(struct mesh *, struct channel *, uint8_t, uint64_t, uint64_t,
    const struct payload *);
static void encoded_forget(struct gossip_encoded *);
static bool send_records(
    struct mesh *, struct connection *, struct gossip_item *);
static bool send_blob(struct mesh *, struct connection *, struct gossip_item *);
static bool send_state(
    struct mesh *, struct connection *, const struct gossip_item *);

static uint32_t
random_below(void *arg, uint32_t bound)
{
	return randombytes_uniform(bound);
}

struct blob *
gossip_blob_new(const uint8_t *data, size_t len)
{
	struct blob *blob = malloc(sizeof(*blob) + len);

	if (blob == NULL)
		return NULL;
	blob->refs = 1;
	blob->len = len;
	if (len > 0)
		memcpy(blob->data, data, len);
	return blob;
}

void
gossip_blob_release(struct blob *blob)
{
	if (--blob->refs == 0)
		free(blob);
}

static struct gossip_item *
item_new(struct channel *channel, uint8_t tag, uint64_t source, uint64_t except)
{
	struct gossip_item *item = calloc(1, sizeof(*item));

	if (item == NULL)
		return NULL;
	item->channel = channel;
	item->tag = tag;
	item->source = source;
	item->except = except;
	TAILQ_INIT(&item->blobs);
	return item;
}

static void
item_free(struct gossip_item *item)
{
	struct blob_link *link;

	while ((link = TAILQ_FIRST(&item->blobs)) != NULL) {
		TAILQ_REMOVE(&item->blobs, link, entry);
		gossip_blob_release(link->blob);
		free(link);
	}
	nameset_free(&item->names);
	free(item);
}

/*
 * Finds the queued item into which new data can be merged. Topology gossip has
 * only one item, whatever "except" is, so that updates from several neighbours
 * are relayed in one message.
 */
static struct gossip_item *
item_find(const struct gossip_queue *queue, const struct channel *channel,
    uint8_t tag, uint64_t source, uint64_t except)
{
	struct gossip_item *item;

	TAILQ_FOREACH(item, queue, entry)
		if (item->channel == channel && item->tag == tag &&
		    item->source == source &&
		    (channel->topology || item->except == except))
			return item;
	return NULL;
}

/* Returns the number of bytes by which the item has grown. */
static size_t
item_add(struct gossip_item *item, const struct payload *payload)
{
	struct blob_link *link;
	size_t before = item->names.count;

	if (payload->blob == NULL) {
		nameset_add_all(
		    &item->names, payload->peer_ids, payload->nnames);
		return (item->names.count - before) * sizeof(uint64_t);
	}
	link = malloc(sizeof(*link));
	if (link == NULL)
		return 0;
	link->blob = payload->blob;
	payload->blob->refs++;
	TAILQ_INSERT_TAIL(&item->blobs, link, entry);
	return payload->blob->len + sizeof(*link);
}

bool
gossip_init(struct gossip *gossip, uint64_t now)
{
	memset(gossip, 0, sizeof(*gossip));
	strlcpy(gossip->topology.name, TOPOLOGY, sizeof(gossip->topology.name));
	gossip->topology.topology = true;
	strlcpy(
	    gossip->multicast.name, MULTICAST, sizeof(gossip->multicast.name));
	strlcpy(gossip->pods.name, PODS, sizeof(gossip->pods.name));
	/*
	 * Add the known channels first. Otherwise peers could fill the list
	 * with other names, and crowd these out.
	 */
	strlcpy(gossip->channels[gossip->nchannels++].name, IPAM,
	    sizeof(gossip->channels[0].name));
	strlcpy(gossip->channels[gossip->nchannels++].name, "nameserver",
	    sizeof(gossip->channels[0].name));
	TAILQ_INIT(&gossip->deferred);
	gossip->periodic = now + GOSSIP_INTERVAL;
	gossip->seen = surrogate_new();
	return gossip->seen != NULL;
}

void
gossip_free(struct gossip *gossip)
{
	struct gossip_item *item;

	while ((item = TAILQ_FIRST(&gossip->deferred)) != NULL) {
		TAILQ_REMOVE(&gossip->deferred, item, entry);
		item_free(item);
	}
	surrogate_free(gossip->seen);
	encoded_forget(&gossip->encoded[false]);
	encoded_forget(&gossip->encoded[true]);
}

void
gossip_queue_free(struct connection *conn)
{
	struct gossip_item *item;

	while ((item = TAILQ_FIRST(&conn->queue)) != NULL) {
		TAILQ_REMOVE(&conn->queue, item, entry);
		item_free(item);
	}
	conn->queued = 0;
	delta_wants_free(&neighbour_of(conn)->wants);
}

/*
 * Returns the channel with this name, and adds it first if it is new. Returns
 * NULL if there are too many channels to add one.
 */
struct channel *
gossip_find_or_add_channel(struct mesh *mesh, const char *name)
{
	struct gossip *gossip = &mesh->gossip;
	struct channel *channel;

	if (strcmp(name, TOPOLOGY) == 0)
		return &gossip->topology;
	if (strcmp(name, MULTICAST) == 0)
		return &gossip->multicast;
	if (strcmp(name, PODS) == 0)
		return &gossip->pods;
	if (gossip->local.local && strcmp(name, gossip->local.name) == 0)
		return &gossip->local;
	for (size_t i = 0; i < gossip->nchannels; i++)
		if (strcmp(gossip->channels[i].name, name) == 0)
			return &gossip->channels[i];
	if (gossip->nchannels == GOSSIP_CHANNELS_MAX) {
		mesh->gossip_refused++;
		return NULL;
	}
	channel = &gossip->channels[gossip->nchannels++];
	strlcpy(channel->name, name, sizeof(channel->name));
	return channel;
}

/*
 * Returns true if len more bytes may wait for this neighbour. Each neighbour's
 * output buffer gets its own copy of a message, so there is also a limit for
 * all output buffers together. Small messages are exempt from that limit.
 */
static bool
has_space(const struct mesh *mesh, const struct connection *to, size_t len)
{
	struct connection_tree tree = mesh->connections;
	struct connection *conn;
	size_t total = len;

	if (to->queued + len > GOSSIP_PASS_QUEUE)
		return false;
	if (len < GOSSIP_SMALL)
		return true;
	RB_FOREACH(conn, connection_tree, &tree)
		total += connection_pending(conn);
	return total <= GOSSIP_PASS_TOTAL;
}

/*
 * Merges the payload into a neighbour's queue, and sends what the connection
 * can take. A neighbour whose queue grows too long is disconnected.
 */
static void
enqueue(struct mesh *mesh, struct connection *conn, struct channel *channel,
    uint8_t tag, uint64_t source, const struct payload *payload)
{
	struct gossip_item *item;

	if (!connection_live(conn) ||
	    (channel == &mesh->gossip.channels[GOSSIP_NAMES] &&
		gossip_dns_is_skewed(mesh, conn)))
		return;
	if (payload->blob != NULL &&
	    !has_space(mesh, conn, payload->blob->len)) {
		mesh->gossip_dropped++;
		return;
	}
	item = item_find(&conn->queue, channel, tag, source, 0);
	if (item == NULL) {
		item = item_new(channel, tag, source, 0);
		if (item == NULL)
			return;
		TAILQ_INSERT_TAIL(&conn->queue, item, entry);
		conn->queued += sizeof(*item);
	}
	conn->queued += item_add(item, payload);
	if (conn->queued > GOSSIP_QUEUE_MAX) {
		connection_close_later(conn, CAUSE_SLOW_GOSSIP);
		mesh->urgent = true;
	}
	gossip_drain(mesh, conn);
}

static void
enqueue_to(struct mesh *mesh, uint64_t peer, struct channel *channel,
    uint8_t tag, uint64_t source, const struct payload *payload)
{
	struct connection *conn = mesh_connection_to(mesh, peer);

	if (conn != NULL)
		enqueue(mesh, conn, channel, tag, source, payload);
}

static void
pass_gossip(struct mesh *mesh, struct channel *channel, uint64_t except,
    const struct payload *payload)
{
	uint64_t hops[FANOUT_MAX];
	size_t i, n;

	n = routes_random_neighbours(
	    mesh->routes, except, random_below, NULL, hops, FANOUT_MAX);
	mesh->gossip.passing = true;
	for (i = 0; i < n; i++)
		enqueue_to(mesh, hops[i], channel, WIRE_GOSSIP, 0, payload);
	mesh->gossip.passing = false;
	mesh->gossip.state = NULL;
}

static void
pass_broadcast(struct mesh *mesh, struct channel *channel, uint64_t source,
    const struct payload *payload)
{
	const uint64_t *hops;
	size_t i, n;

	n = routes_broadcast(mesh->routes, ROUTES_ALL, source, &hops);
	mesh->gossip.passing = true;
	for (i = 0; i < n; i++)
		enqueue_to(mesh, hops[i], channel, WIRE_GOSSIP_BROADCAST,
		    source, payload);
	mesh->gossip.passing = false;
	mesh->gossip.state = NULL;
}

/* Passes the payload on by the present routes, even if they are out of date. */
static void
pass_now(struct mesh *mesh, struct channel *channel, uint8_t tag,
    uint64_t source, uint64_t except, const struct payload *payload)
{
	if (tag == WIRE_GOSSIP)
		pass_gossip(mesh, channel, except, payload);
	else
		pass_broadcast(mesh, channel, source, payload);
}

/*
 * Gossip and broadcasts need up-to-date routes (protocol-weave.md 4.2), so
 * they are deferred if the routes must first be computed again.
 */
void
gossip_pass_on(struct mesh *mesh, struct channel *channel, uint8_t tag,
    uint64_t source, uint64_t except, const struct payload *payload)
{
	if (mesh->routes_due != 0)
		defer(mesh, channel, tag, source, except, payload);
	else
		pass_now(mesh, channel, tag, source, except, payload);
}

/*
 * Keeps a message until gossip_flush_deferred(). If too much waits, sends it
 * all by the old routes.
 */
static void
defer(struct mesh *mesh, struct channel *channel, uint8_t tag, uint64_t source,
    uint64_t except, const struct payload *payload)
{
	struct gossip *gossip = &mesh->gossip;
	struct gossip_item *item;

	item = item_find(&gossip->deferred, channel, tag, source, except);
	/* Merged updates from different neighbours are news to each of them. */
	if (item != NULL && item->except != except)
		item->except = PEER_ID_UNKNOWN;
	if (item == NULL) {
		item = item_new(channel, tag, source, except);
		if (item == NULL)
			return;
		TAILQ_INSERT_TAIL(&gossip->deferred, item, entry);
		gossip->ndeferred++;
	}
	gossip->deferred_bytes += item_add(item, payload);
	if (gossip->ndeferred > GOSSIP_DEFERRED_MAX ||
	    gossip->deferred_bytes > GOSSIP_DEFERRED_BYTES)
		gossip_flush_deferred(mesh);
}

/* Passes on each blob of the item, or passes on once if the item has none. */
static void
pass_deferred(struct mesh *mesh, struct gossip_item *item)
{
	struct payload payload = {
	    .peer_ids = item->names.peer_ids, .nnames = item->names.count};
	struct blob_link *link;

	if (TAILQ_EMPTY(&item->blobs)) {
		pass_now(mesh, item->channel, item->tag, item->source,
		    item->except, &payload);
		return;
	}
	TAILQ_FOREACH(link, &item->blobs, entry) {
		payload.blob = link->blob;
		pass_now(mesh, item->channel, item->tag, item->source,
		    item->except, &payload);
	}
}

void
gossip_flush_deferred(struct mesh *mesh)
{
	struct gossip_item *item;

	mesh->gossip.deferred_bytes = 0;
	while ((item = TAILQ_FIRST(&mesh->gossip.deferred)) != NULL) {
		pass_deferred(mesh, item);
		TAILQ_REMOVE(&mesh->gossip.deferred, item, entry);
		mesh->gossip.ndeferred--;
		item_free(item);
	}
}

void
gossip_send_records(
    struct mesh *mesh, const struct nameset *names, uint64_t except)
{
	struct payload payload = {
	    .peer_ids = names->peer_ids, .nnames = names->count};

	gossip_pass_on(
	    mesh, &mesh->gossip.topology, WIRE_GOSSIP, 0, except, &payload);
}

void
gossip_send_self(struct mesh *mesh, struct connection *conn)
{
	const struct payload payload = {
	    .peer_ids = &mesh->conf.peer_id, .nnames = 1};

	if (conn->has_delta)
		gossip_delta_self(mesh, conn);
	else
		enqueue(mesh, conn, &mesh->gossip.topology, WIRE_GOSSIP, 0,
		    &payload);
}

void
gossip_send_all(struct mesh *mesh, struct connection *conn)
{
	struct payload payload = {0};
	uint64_t *peer_ids = NULL;

	if (conn->has_delta)
		gossip_delta_digest(mesh, conn);
	else
		peer_ids = topology_peer_ids(mesh->topology, &payload.nnames);
	payload.peer_ids = peer_ids;
	if (peer_ids != NULL)
		enqueue(mesh, conn, &mesh->gossip.topology, WIRE_GOSSIP, 0,
		    &payload);
	free(peer_ids);
	gossip_dns_send(mesh, conn);
	if (mesh->gossip.local.local)
		enqueue(mesh, conn, &mesh->gossip.local, WIRE_GOSSIP, 0,
		    &(struct payload){0});
}

/*
 * Periodic gossip: sends the whole topology to some neighbours, as Weave Net
 * does. Skips a neighbour that already got it if nothing has changed since,
 * because TCP does not lose data.
 */
static void
send_periodic_topology(struct mesh *mesh, uint64_t now)
{
	uint64_t changes = topology_changes(mesh->topology);
	struct payload payload;
	uint64_t hops[FANOUT_MAX], *peer_ids;
	size_t n;

	peer_ids = topology_peer_ids(mesh->topology, &payload.nnames);
	if (peer_ids == NULL)
		return;
	payload.peer_ids = peer_ids;
	payload.blob = NULL;
	n = routes_random_neighbours(
	    mesh->routes, 0, random_below, NULL, hops, FANOUT_MAX);
	while (n-- > 0) {
		struct connection *conn = mesh_connection_to(mesh, hops[n]);

		if (conn == NULL ||
		    (conn->topology_sent == changes &&
			now < conn->topology_due))
			continue;
		conn->topology_sent = changes;
		conn->topology_due = now + GOSSIP_REPEAT;
		if (conn->has_delta)
			gossip_delta_digest(mesh, conn);
		else
			enqueue(mesh, conn, &mesh->gossip.topology, WIRE_GOSSIP,
			    0, &payload);
	}
	free(peer_ids);
}

uint64_t
gossip_tick(struct mesh *mesh, uint64_t now)
{
	uint64_t next = gossip_delta_tick(mesh, now);

	encoded_forget(&mesh->gossip.encoded[false]);
	encoded_forget(&mesh->gossip.encoded[true]);
	if (now >= mesh->gossip.periodic) {
		mesh->gossip.periodic = now + GOSSIP_INTERVAL;
		send_periodic_topology(mesh, now);
		gossip_dns_send(mesh, NULL);
		if (mesh->gossip.local.local)
			gossip_pass_on(mesh, &mesh->gossip.local, WIRE_GOSSIP,
			    0, 0, &(struct payload){0});
	}
	return next < mesh->gossip.periodic ? next : mesh->gossip.periodic;
}

void
gossip_broadcast(struct mesh *mesh, uint64_t source)
{
	gossip_pass_on(mesh, &mesh->gossip.local, WIRE_GOSSIP_BROADCAST, source,
	    0, &(struct payload){0});
}

void
gossip_put_names(struct mesh *mesh, struct connection *conn, uint64_t source,
    uint64_t except, const uint8_t *data, size_t len)
{
	struct channel *channel = &mesh->gossip.channels[GOSSIP_NAMES];
	const struct payload payload = {.blob = gossip_blob_new(data, len)};

	if (payload.blob == NULL)
		return;
	if (conn != NULL)
		enqueue(mesh, conn, channel, WIRE_GOSSIP, 0, &payload);
	else if (source == PEER_ID_UNKNOWN)
		gossip_pass_on(mesh, channel, WIRE_GOSSIP, 0, except, &payload);
	else
		gossip_pass_on(
		    mesh, channel, WIRE_GOSSIP_BROADCAST, source, 0, &payload);
	gossip_blob_release(payload.blob);
}

void
gossip_broadcast_data(
    struct mesh *mesh, struct channel *channel, const uint8_t *data, size_t len)
{
	const struct payload payload = {.blob = gossip_blob_new(data, len)};

	if (payload.blob == NULL)
		return;
	mesh->urgent = true;
	gossip_pass_on(mesh, channel, WIRE_GOSSIP_BROADCAST, mesh->conf.peer_id,
	    0, &payload);
	gossip_blob_release(payload.blob);
}

void
mesh_multicast_send(struct mesh *mesh, const uint8_t *data, size_t len)
{
	gossip_broadcast_data(mesh, &mesh->gossip.multicast, data, len);
}

bool
gossip_unicast(struct mesh *mesh, const char *channel, uint64_t peer,
    const uint8_t *data, size_t len)
{
	struct envelope env = {.tag = WIRE_GOSSIP_UNICAST,
	    .source = mesh->conf.peer_id,
	    .destination = peer,
	    .data = data,
	    .len = len};
	struct connection *conn;
	struct gob_encoder enc;
	bool ok;

	if ((conn = path_next_hop_conn(&mesh->paths, peer, NULL)) == NULL)
		return false;
	strlcpy(env.channel, channel, sizeof(env.channel));
	ok = envelope_encode(&enc, &env);
	if (ok)
		connection_send(conn, enc.data[0], enc.data + 1, enc.len - 1);
	gob_encode_free(&enc);
	return ok;
}

/*
 * Returns the oldest item that is not a broadcast or, if only broadcasts wait,
 * the oldest broadcast.
 */
static struct gossip_item *
next_item(const struct connection *conn)
{
	struct gossip_item *item;

	TAILQ_FOREACH(item, &conn->queue, entry)
		if (item->tag == WIRE_GOSSIP)
			return item;
	return TAILQ_FIRST(&conn->queue);
}

void
gossip_drain(void *mesh, struct connection *conn)
{
	struct gossip_item *item;
	bool done;

	while (conn->state == CONNECTION_UP &&
	    conn->close_cause == CAUSE_NONE &&
	    connection_pending(conn) < CONNECTION_OUTPUT_LOW &&
	    (item = next_item(conn)) != NULL) {
		if (item->channel->topology)
			done = send_records(mesh, conn, item);
		else if (item->channel->local)
			done = send_state(mesh, conn, item);
		else
			done = send_blob(mesh, conn, item);
		if (!done)
			continue;
		TAILQ_REMOVE(&conn->queue, item, entry);
		conn->queued -= sizeof(*item);
		item_free(item);
	}
}

static bool
send_envelope(struct connection *conn, const struct gossip_item *item,
    uint64_t self, const uint8_t *data, size_t len)
{
	struct envelope env = {.tag = item->tag, .data = data, .len = len};
	struct gob_encoder enc;
	bool ok;

	strlcpy(env.channel, item->channel->name, sizeof(env.channel));
	env.source = item->tag == WIRE_GOSSIP ? self : item->source;
	ok = envelope_encode(&enc, &env);
	if (ok)
		connection_send(conn, enc.data[0], enc.data + 1, enc.len - 1);
	gob_encode_free(&enc);
	return ok;
}

static void
encoded_forget(struct gossip_encoded *encoded)
{
	if (encoded->changes == 0)
		return;
	nameset_free(&encoded->names);
	gob_encode_free(&encoded->enc);
	memset(encoded, 0, sizeof(*encoded));
}

/*
 * Returns a message with as many records of these peers as fit into it. If the
 * last message was about the same peers, and the topology has not changed
 * since, returns that message again. Returns NULL if there is no memory.
 */
static const struct gossip_encoded *
encode_topology(struct mesh *mesh, const struct nameset *names, bool delta)
{
	struct gossip_encoded *encoded = &mesh->gossip.encoded[delta];
	uint8_t kind = DELTA_RECORDS;
	bool ok;

	if (encoded->changes == topology_changes(mesh->topology) &&
	    names->count > 0 && encoded->names.count == names->count &&
	    memcmp(encoded->names.peer_ids, names->peer_ids,
		names->count * sizeof(*names->peer_ids)) == 0)
		return encoded;
	encoded_forget(encoded);
	gob_encode_init(&encoded->enc, WIRE_BODY_MAX);
	if (delta) {
		gob_encode_raw(&encoded->enc, &kind, sizeof(kind));
		ok = delta_encode(mesh->topology, names->peer_ids, names->count,
		    &encoded->done, false, &encoded->enc);
	} else {
		ok = topology_encode(mesh->topology, names->peer_ids,
		    names->count, &encoded->done, &encoded->enc);
	}
	nameset_add_all(&encoded->names, names->peer_ids, names->count);
	encoded->changes = topology_changes(mesh->topology);
	if (ok && encoded->names.count == names->count)
		return encoded;
	encoded_forget(encoded);
	return NULL;
}

/*
 * Sends one message with as many records as fit. Returns true if no records are
 * left.
 */
static bool
send_records(
    struct mesh *mesh, struct connection *conn, struct gossip_item *item)
{
	bool delta = conn->has_delta && item->tag == WIRE_GOSSIP;
	const struct gossip_encoded *encoded =
	    encode_topology(mesh, &item->names, delta);
	size_t done = encoded == NULL ? item->names.count : encoded->done;

	if (encoded != NULL && delta)
		connection_send(
		    conn, WIRE_DELTA, encoded->enc.data, encoded->enc.len);
	else if (encoded != NULL)
		send_envelope(conn, item, mesh->conf.peer_id, encoded->enc.data,
		    encoded->enc.len);
	nameset_drop(&item->names, done);
	conn->queued -= done * sizeof(uint64_t);
	return item->names.count == 0;
}

/*
 * Sends the current data of our own channel. While "passing" is set, one
 * message goes to several neighbours, so the data is fetched only once. Returns
 * true, because the item is done.
 */
static bool
send_state(
    struct mesh *mesh, struct connection *conn, const struct gossip_item *item)
{
	struct gossip *gossip = &mesh->gossip;

	if (!gossip->passing || gossip->state == NULL)
		gossip->state =
		    gossip->ops->gossip(gossip->arg, &gossip->state_len);
	if (gossip->state != NULL)
		send_envelope(conn, item, mesh->conf.peer_id, gossip->state,
		    gossip->state_len);
	if (!gossip->passing)
		gossip->state = NULL;
	return true;
}

/* Sends the item's oldest blob. Returns true if none is left. */
static bool
send_blob(struct mesh *mesh, struct connection *conn, struct gossip_item *item)
{
	struct blob_link *link = TAILQ_FIRST(&item->blobs);

	if (link == NULL)
		return true;
	send_envelope(
	    conn, item, mesh->conf.peer_id, link->blob->data, link->blob->len);
	TAILQ_REMOVE(&item->blobs, link, entry);
	conn->queued -= link->blob->len + sizeof(*link);
	gossip_blob_release(link->blob);
	free(link);
	return TAILQ_EMPTY(&item->blobs);
}
