/*
 * Mesh nodes wired together in one process by socketpairs, under one fake
 * clock. The parent's key exchange of version 2 and the overlay are fakes. The
 * fake overlay reports that it is established as soon as the mesh calls
 * overlay_confirm().
 */
#ifndef LIB_FAKES_MESHES_H
#define LIB_FAKES_MESHES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "regress/lib/causes.h"
#include "weaved/engine/mesh/mesh.h"
#include "weaved/ipc/kx3.h"

#define MESHES_MAX 4
#define MESHES_WATCHES_MAX 256
#define MESHES_CAUSES_MAX 64
#define MESHES_PORT 6783
#define MESHES_NET UINT32_C(0x0a000000) /* node N has 10.0.0.N */

struct meshes;

struct node {
	struct meshes *meshes;
	struct mesh *mesh; /* NULL if not running */
	struct mesh_conf conf;
	struct mesh_ops ops; /* a test may add its own before node_start() */
	uint64_t uid;
	uint32_t addr;
	const char *password; /* NULL if there is no encryption */
	const char *second; /* version 3: a second accepted password, or NULL */
	struct kx3 *kx3; /* version 3: the real key exchange */
	/*
	 * the only address that the key exchange treats as that of a configured
	 * peer, or 0 if there is none
	 */
	uint32_t known;
	/* X25519 secret to use, or NULL for a random one */
	const uint8_t *secret;
	char overlays[64];
	/* the node's overlays never become established */
	bool rx_silent_overlay;
	struct watch_fd {
		uint32_t conn;
		int fd; /* -1 if the entry is free */
		bool read, write;
	} watches[MESHES_WATCHES_MAX];
	/* neighbours reported as up, minus those reported as down */
	uint64_t now_up;
	unsigned dials; /* connections that the node tried to dial */
	unsigned prepared;
	unsigned clear; /* how many of these connections had no key */
	unsigned stopped;
	unsigned controls;
	/* how often these overlay operations were called */
	unsigned rekeys, switches, holds;
	bool aegis; /* the overlay's last keys were for AEGIS-256 */
	bool partial; /* ... and its last connection has partial checksums */
	/* UDP keys last given to the overlay */
	uint8_t udp_keys[2][WIRE_KEY_LEN];
	/* what the fake overlay answers to overlay_volume, overlay_rx_count */
	uint64_t volume, received;
	bool unsettled; /* makes the fake overlay_key_confirmed return false */
	/* number of calls of overlay_punch, and the first of them */
	size_t punches;
	struct {
		struct endpoint to;
		uint8_t ttl;
		int number;
	} punched[8];
	/* number of calls of overlay_use_path, and the last address */
	unsigned uses;
	struct endpoint used;
	uint32_t rtt; /* what all others measure to this node, microseconds */
	unsigned kx_started, kx_finished, kx_cancelled;
	bool kx_slow; /* withhold the answers of the key exchange */
	/* how many more key exchanges of version 2 fail with CAUSE_BUSY */
	unsigned kx_busy;
	/* number of messages that the node gave to its parent, and the last */
	unsigned messages;
	struct imsg_parent_message message;
	uint8_t control[64]; /* last overlay control message: tag and body */
	size_t control_len;
};

struct meshes {
	uint64_t now;
	struct node nodes[MESHES_MAX];
	bool cut[MESHES_MAX][MESHES_MAX];
	/* silent[a][b]: data from node a to b is lost, but neither notices */
	bool silent[MESHES_MAX][MESHES_MAX];
	uint32_t peer_of[1024]; /* remote address, indexed by file descriptor */
	uint16_t ephemeral;
	/* the test itself accepts connections at this address */
	uint32_t raw_listen;
	/* the test's descriptor of a connection to raw_listen */
	int raw_accepted;
	uint64_t raw_uid; /* uid of the peers that node_join_raw() simulates */
	struct task *tasks;
};

/* Names the nodes 0a:00:00:00:00:01 and up, with addresses 10.0.0.1 and up. */
void meshes_init(struct meshes *meshes);
void meshes_free(struct meshes *meshes);
/*
 * Starts this many nodes with this password, or without encryption if the
 * password is NULL. They do not dial yet.
 */
void meshes_start(struct meshes *meshes, size_t count, const char *password);
/* Starts the node with the conf, uid and password set in struct node. */
void node_start(struct meshes *meshes, size_t index);
void node_stop(struct meshes *meshes, size_t index);
/*
 * Sets the protocol option as in weaved.conf: "hardened", "mixed" or "weave".
 * To be called before node_start().
 */
void node_protocol(struct meshes *meshes, size_t index, const char *protocol);
/* Applies a change of the node's passwords while it runs. */
void node_set_passwords(struct node *node);
/*
 * Returns a password's serial number, for IMSG_PASSWORD_GONE. All nodes give
 * a password the same number.
 */
uint32_t node_serial(const char *password);
/* Gives a node a message of its parent. */
#define NODE_RECV(meshes, index, type, ...) \
	mesh_handle_parent(                 \
	    (meshes)->nodes[index].mesh, type, &(__VA_ARGS__), (meshes)->now)
void node_password_gone(struct meshes *meshes, size_t index, uint32_t serial);
void node_reauth_all(struct meshes *meshes, size_t index);
void node_target(struct meshes *meshes, size_t index, size_t to);
void meshes_cut(struct meshes *meshes, size_t a, size_t b);
void meshes_heal(struct meshes *meshes, size_t a, size_t b);
/* Runs all nodes until this much time has passed. */
void meshes_run(struct meshes *meshes, uint64_t ms);
/*
 * Connects the test itself to a node, from this address. Returns the test's
 * descriptor, non-blocking.
 */
int node_raw(struct meshes *meshes, size_t index, uint32_t from);
/*
 * Like node_raw(), and completes an unencrypted handshake as peer
 * 0b:00:00:00:00:NN, where NN is number.
 */
int node_join_raw(struct meshes *meshes, size_t index, uint8_t number);
/*
 * Lets the nodes run until len bytes have arrived at fd, and reads these bytes.
 * Returns false if fewer arrive.
 */
bool raw_read(struct meshes *meshes, int fd, void *buf, size_t len);
void raw_write(int fd, const void *data, size_t len);
/*
 * Returns true if the node has closed or reset the connection. Reads and
 * discards all data that the node has sent.
 */
bool raw_closed(struct meshes *meshes, int fd);

/* Returns true if node a has a route to node b over established connections. */
bool node_reaches(const struct meshes *meshes, size_t a, size_t b);
bool node_neighbours(const struct meshes *meshes, size_t a, size_t b);
bool meshes_full(const struct meshes *meshes, size_t count);
/*
 * Returns true if the node's status reports this cause, or another one that
 * cause_fits() accepts in its place.
 */
bool node_has_cause(
    const struct meshes *meshes, size_t index, enum cause cause);
size_t node_rows(
    const struct meshes *meshes, size_t index, enum ctl_connection_state state);
/*
 * Returns a counter as the status shows it, or UINT64_MAX if there is none of
 * this name.
 */
uint64_t node_counter(
    const struct meshes *meshes, size_t index, const char *name);

#endif
