/*
 * Complete overlay layers that communicate over loopback UDP sockets, in a
 * network namespace whose lo has an MTU of 1500, under a fake clock:
 *
 *   tap 1 - overlay 1 - 127.0.0.1 ... 127.0.0.2 - overlay 2 - tap 2
 *                 \- proxy 127.0.0.9 -/
 *
 * Datagrams go directly or through the proxy. The proxy changes their source
 * address like a NAT, can drop them, and records some, which a test can replay
 * as an attacker would.
 *
 * Control messages go through a queue of the test instead of the mesh.
 */
#ifndef LIB_FAKES_OVERLAYS_H
#define LIB_FAKES_OVERLAYS_H

#include <linux/virtio_net.h>
#include <netinet/in.h>

#include "regress/lib/test.h"
#include "weaved/engine/frame/frame.h"
#include "weaved/engine/overlay/overlay.h"
#include "weaved/ipc/offload.h"

#define NODES 3
#define PORT 6783
#define UID UINT64_C(0x1122334455667788)
#define NAME(node) (UINT64_C(0x0a0000000000) + (uint64_t)(node))
#define LOOPBACK 0x7f000000u
#define PROXY (LOOPBACK + 9)
#define UNKNOWN_SRC (LOOPBACK + 66)
#define RECORD_MAX 4096
#define HEARTBEAT (30 + 14 + 22) /* bytes in the packet of a heartbeat */
#define OFFLOADS                                            \
	(OFFLOAD_TAP | OFFLOAD_TAP_UDP | OFFLOAD_UDP_SEND | \
	    OFFLOAD_UDP_RECEIVE | OFFLOAD_COALESCE)

#define OVERLAY_TEST(name, text)                               \
	static void test_##name##_head(atf_tc_t *tc)           \
	{                                                      \
		atf_tc_set_md_var(tc, "descr", text);          \
		atf_tc_set_md_var(tc, "require.user", "root"); \
	}                                                      \
	TEST_CASE(test_##name, #name, test_##name##_head, NULL)

struct node {
	/* 1 to NODES; also the id of all connections to this node */
	int number;
	struct overlay *overlay;
	struct lane *lane; /* the only one */
	int df;
	int tap; /* the overlay's end of the simulated TAP */
	int tap_far; /* the test's end of the TAP device */
	uint64_t due;
	/* descriptor to watch for writing, or -1 if there is none */
	int watched;
	unsigned yielded;
	bool established[NODES + 1];
	enum cause suspect;
	enum cause failed;
};

struct message {
	int to;
	uint32_t conn;
	uint8_t tag;
	uint8_t body[66];
	size_t len;
};

struct world {
	struct node nodes[NODES + 1];
	uint64_t now;
	/* true: nodes are linked 1 - 2 - 3; false: each with all others */
	bool line;
	/*
	 * unencrypted connections accept packets only from trusted addresses;
	 * all addresses are trusted except UNKNOWN_SRC
	 */
	bool trusted;
	/* TCP frames may have partial checksums on encrypted connections */
	bool partial;
	uint32_t offloads;
	bool sealed_only[NODES + 1];
	bool sealed_strictly; /* those nodes have "sealed-only: yes" */
	/* nodes with host-ranges; a key begins with its node's number */
	bool ranged[NODES + 1];
	struct message queue[256];
	size_t head, tail;
	/*
	 * The proxy between nodes 1 and 2, if used. It drops datagrams of more
	 * than "hole" bytes.
	 */
	int proxy[2]; /* sockets towards node 1 and towards node 2 */
	size_t hole;
	bool mute;
	bool no_heartbeats; /* the proxy drops encrypted heartbeats */
	bool tcp_stuck; /* control messages wait in the queue */
	struct sockaddr_in
	    last_seen; /* address of node 1 as the proxy sees it */
	struct {
		uint8_t *data;
		size_t len;
	} record[RECORD_MAX]; /* datagrams from node 1 to node 2 */
	size_t nrecord;
};

struct drop_arg {
	uint64_t peer;
	const char *reason;
	uint64_t count;
	uint64_t sum; /* drops for all reasons together */
};

extern struct world world;
extern const struct endpoint proxy_endpoint;

struct sockaddr_in address(uint32_t addr, uint16_t port);
int udp_socket(uint32_t addr, uint16_t port, int discover);
void world_start(void);
/*
 * Connects node a to node b. If "through" is not NULL, node a sends to that
 * address instead of node b's own.
 */
void world_connect(
    int a, int b, bool encrypted, const struct endpoint *through);
void proxy_start(void);
void super_start(bool encrypted, const struct endpoint *through);
/* Runs until nothing more happens at the current time. */
void converge(void);
/*
 * Does what the event loop does when frames wait and no descriptor is readable.
 */
uint64_t serve_node(struct node *node);
void run_for(uint64_t ms);
bool run_until(bool (*condition)(void), uint64_t ms);
bool both_established(void);
bool mtu_found(void);
struct ctl_connection describe(int node, int peer);
uint64_t counter(int node, const char *name);
struct drop_arg drops(int node, uint64_t peer, const char *reason);
/*
 * Builds an IP packet of len bytes from pod a to pod b. If b is 0, the packet
 * is a broadcast.
 */
size_t make_ipv4(uint8_t *out, int a, int b, size_t len, bool df);
void tap_send(int node, const uint8_t *frame, size_t len);
void tap_send_super(int node, const struct virtio_net_hdr *header,
    const uint8_t *frame, size_t len);
/*
 * Sends "count" large frames, each with "payload" bytes of payload, to the TAP
 * of node 1. Node 1 must cut each frame into segments that have at most 1300
 * bytes of payload.
 */
void tap_send_supers(size_t count, size_t payload, bool broadcast);
/* Returns the length of the next frame from the overlay, 0 if there is none. */
size_t tap_get(int node, uint8_t *frame, size_t size);
void tap_drain(void);
/*
 * Makes the pods of nodes 1 and 2 exchange frames, so that both nodes know both
 * MACs.
 */
void pods_exchange_arp(void);

#endif
