/*
 * Gossip (protocol-weave.md 4): what is queued for each connection, when
 * it is encoded, and to whom it is passed on.
 *
 * For each channel, a connection's queue has at most one item with gossip, and
 * at most one more for each peer whose broadcasts wait. Later data is merged
 * into the item that waits. An item of the topology channel holds only names of
 * peers, whose records are encoded when the item is sent. An item of another
 * channel holds the bytes that were received.
 */
#ifndef ENGINE_MESH_GOSSIP_H
#define ENGINE_MESH_GOSSIP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/engine/connection/connection.h"
#include "weaved/engine/mesh/envelope.h"
#include "weaved/engine/mesh/nameset.h"
#include "weaved/engine/mesh/surrogate.h"
#include "weaved/engine/topology/delta.h"

#define GOSSIP_INTERVAL 30000 /* ms between rounds of periodic gossip */
/* ms until we repeat an unchanged topology to a neighbour */
#define GOSSIP_REPEAT 600000
/* maximum number of channels that we do not use, but whose data we pass on */
#define GOSSIP_CHANNELS_MAX 16
/* maximum number of bytes queued for one connection */
#define GOSSIP_QUEUE_MAX (24u << 20)
/*
 * We drop data instead of passing it on to a neighbour in two cases: more than
 * GOSSIP_PASS_QUEUE bytes would then wait in the neighbour's queue, or more
 * than GOSSIP_PASS_OUTPUT bytes already wait in its output buffer. Both limits
 * are well below those at which a slow neighbour is disconnected.
 */
#define GOSSIP_PASS_QUEUE (16u << 20)
#define GOSSIP_PASS_OUTPUT (4u << 20)
/*
 * Data to pass on is also dropped if the bytes that wait to be sent, added up
 * over all neighbours, would exceed this.
 */
#define GOSSIP_PASS_TOTAL (64u << 20)
/*
 * Rate limit (ratelimit.h) for the messages that we pass on for a neighbour,
 * ms. It allows bursts of about 1,000 messages.
 */
#define GOSSIP_PASS_PAUSE 15
#define GOSSIP_PASS_CREDIT 15000
/* maximum number of gossip items that wait for new routes */
#define GOSSIP_DEFERRED_MAX 256
#define GOSSIP_DEFERRED_BYTES (32u << 20)

#define GOSSIP_NAMES 1 /* index of "nameserver" in gossip.channels */
#define GOSSIP_SKEWED_MAX 16 /* size of gossip.skewed */

struct mesh;

struct channel {
	char name[ENVELOPE_CHANNEL_SIZE];
	bool topology;
	/* handled by a struct mesh_channel of this host, not just passed on */
	bool local;
};

/* Gossip data to pass on, shared by all queues in which it waits. */
struct blob {
	size_t refs;
	size_t len;
	uint8_t data[];
};

struct blob_link {
	TAILQ_ENTRY(blob_link) entry;
	struct blob *blob;
};
TAILQ_HEAD(gossip_blobs, blob_link);

struct gossip_item {
	TAILQ_ENTRY(gossip_item) entry;
	struct channel *channel;
	uint8_t tag; /* WIRE_GOSSIP or WIRE_GOSSIP_BROADCAST */
	uint64_t source; /* source of a broadcast, otherwise 0 */
	/*
	 * for deferred gossip: the peer that must not get it, or
	 * PEER_ID_UNKNOWN
	 */
	uint64_t except;
	/* for the topology channel: names of the peers whose records to send */
	struct nameset names;
	/* for channels that we only pass on: data to send */
	struct gossip_blobs blobs;
};

/*
 * An encoded topology message. We keep the last one in each format, because
 * several neighbours get the same message.
 */
struct gossip_encoded {
	struct nameset names; /* peers whose records we wanted to encode */
	/*
	 * value of topology_changes() when we encoded the message, or 0 if
	 * there is no message
	 */
	uint64_t changes;
	size_t done; /* how many names the message contains */
	struct gob_encoder enc;
};

struct gossip {
	struct channel topology;
	/* channels that this host both reads and relays */
	struct channel multicast, pods;
	/*
	 * the channel that this host handles; its name is empty if there is
	 * none
	 */
	struct channel local;
	/* functions that handle the data of the channel "local" */
	const struct mesh_channel *ops;
	void *arg;
	/*
	 * "passing" is set while we send one message to several neighbours. If
	 * it is a message of our own channel, we call ops->gossip() only for
	 * the first neighbour, and keep the returned data in "state" for the
	 * others.
	 */
	bool passing;
	const uint8_t *state;
	size_t state_len;
	struct channel channels[GOSSIP_CHANNELS_MAX];
	size_t nchannels;
	const struct mesh_names *names; /* NULL if we only pass names on */
	/* the latest Weave Net routers whose clocks were far from ours */
	uint64_t skewed[GOSSIP_SKEWED_MAX];
	size_t nskewed; /* number ever added; the array is a ring buffer */
	struct surrogate *seen;
	struct gossip_queue deferred;
	size_t ndeferred;
	size_t deferred_bytes;
	uint64_t periodic; /* time of the next periodic gossip */
	/*
	 * encoded[0] is the last message that we encoded in the format of Weave
	 * Net, encoded[1] the last one that we encoded as a topology delta
	 */
	struct gossip_encoded encoded[2];

	/*
	 * hash of our list of records, as it was when topology_changes()
	 * returned "digest_changes"
	 */
	uint8_t digest[DELTA_DIGEST_LEN];
	uint64_t digest_changes;
	/* the connection on which we last asked for records, and when */
	uint32_t asked;
	uint64_t asked_at;
	uint64_t asked_after; /* we asked about names above this one */
	uint64_t ask_again; /* when we may ask another neighbour */
};

bool gossip_init(struct gossip *gossip, uint64_t now);
void gossip_free(struct gossip *gossip);

/*
 * Handles a gossip message (WIRE_GOSSIP, WIRE_GOSSIP_UNICAST or
 * WIRE_GOSSIP_BROADCAST). If the connection must end, returns false and writes
 * the cause to *reason.
 */
bool gossip_receive(struct mesh *mesh, struct connection *conn,
    const uint8_t *body, size_t len, struct reason *reason, uint64_t now);
/* Sends everything we know to one new connection. */
void gossip_send_all(struct mesh *mesh, struct connection *conn);
/* Does the work of mesh_broadcast(), which mesh.h describes. */
void gossip_broadcast(struct mesh *mesh, uint64_t source);
/*
 * Sends a message of the channel "nameserver" to this neighbour. If conn is
 * NULL, sends it as mesh_names_send() describes.
 */
void gossip_put_names(struct mesh *mesh, struct connection *conn,
    uint64_t source, uint64_t except, const uint8_t *data, size_t len);
/* Sends a broadcast of this host on the channel "multicast" or "pods". */
void gossip_broadcast_data(struct mesh *mesh, struct channel *channel,
    const uint8_t *data, size_t len);
/* Sends a message to one peer. Returns false if there is no route to it. */
bool gossip_unicast(struct mesh *mesh, const char *channel, uint64_t peer,
    const uint8_t *data, size_t len);
/*
 * Sends these records of the topology to random neighbours, but not to the peer
 * "except".
 */
void gossip_send_records(
    struct mesh *mesh, const struct nameset *names, uint64_t except);
/* Sends our own topology record to this peer. */
void gossip_send_self(struct mesh *mesh, struct connection *conn);
/*
 * Call this when a peer's records were merged into the topology. It reacts to
 * what is new, for example by updating the routes, but the caller must send the
 * new records to other peers.
 */
void gossip_learnt(
    struct mesh *mesh, const struct topology_update *update, uint64_t now);
/* Sends the gossip that waited for new routes. */
void gossip_flush_deferred(struct mesh *mesh);
/* Sends periodic gossip when it is due. Returns when the next is due. */
uint64_t gossip_tick(struct mesh *mesh, uint64_t now);
/* Encodes as much of the connection's queue as fits into its output buffer. */
void gossip_drain(void *mesh, struct connection *conn);
void gossip_queue_free(struct connection *conn);

/* In gossip_dns.c: the channel "nameserver", if this host serves names. */
void gossip_dns_receive(struct mesh *mesh, const struct connection *conn,
    const struct envelope *env, uint64_t now);
/* Sends all names to this neighbour or, if conn is NULL, to some neighbours. */
void gossip_dns_send(struct mesh *mesh, struct connection *conn);
/*
 * Returns true if this peer would close the connection on seeing our timestamp,
 * because of clock skew.
 */
bool gossip_dns_is_skewed(
    const struct mesh *mesh, const struct connection *conn);

/*
 * In gossip_delta.c: exchanges topology deltas with the neighbours that
 * understand them (protocol.md 10). gossip_delta() handles a WIRE_DELTA
 * message without its tag, and returns false if the connection must end.
 */
bool gossip_delta(struct mesh *mesh, struct connection *conn,
    const uint8_t *body, size_t len, struct reason *reason, uint64_t now);
/*
 * Sends the neighbour the hash of our records, so that it can request deltas.
 */
void gossip_delta_digest(struct mesh *mesh, struct connection *conn);
/* Sends our own record, not only its changes. */
void gossip_delta_self(struct mesh *mesh, struct connection *conn);
/*
 * If a neighbour seems to know more about the topology than we do, requests a
 * delta from it. Returns when to call again.
 */
uint64_t gossip_delta_tick(struct mesh *mesh, uint64_t now);

#endif
