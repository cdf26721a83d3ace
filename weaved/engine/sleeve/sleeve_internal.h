/*
 * Shared by the files that work on struct sleeve:
 *
 *   sleeve.c        received packets, heartbeats, the state of the connection
 *   sleeve_path.c   the pair of addresses between which packets go
 *   sleeve_send.c   frames and packets to be sent
 *   sleeve_ports.c  tests of the lanes' source ports
 */
#ifndef ENGINE_SLEEVE_SLEEVE_INTERNAL_H
#define ENGINE_SLEEVE_SLEEVE_INTERNAL_H

#include "common/ctl.h"
#include "common/log.h"
#include "weaved/engine/sleeve/liveness.h"
#include "weaved/engine/sleeve/pmtu.h"
#include "weaved/engine/sleeve/sleeve.h"

#define SLEEVE_UDP_IP_HEADER 28
#define SLEEVE_UDP_IP6_HEADER 48
#define SLEEVE_CHECK_LEN (FRAME_ETHERNET + 1) /* see sleeve_punch() */

enum sleeve_path {
	PATH_NODF,
	PATH_DF,
	PATHS
};

struct sleeve {
	struct sleeve_conf conf;
	const struct sleeve_ops *ops;
	void *arg;
	struct packet_pool *const *pool;
	struct overlay_counters *counters;

	bool confirmed;
	bool heard; /* a heartbeat of the peer has arrived */
	bool established;
	bool failed;
	/* The peer got the last fragmentation test, so fragments arrive. */
	bool stack_fragments;

	struct sleeve_cipher cipher;
	struct {
		/* Datagrams waiting for sleeve_flush(). */
		struct packet *packet;
		/* Bytes in the datagram being filled, or 0 if there is none. */
		size_t open;
		unsigned frames; /* frames in the datagram being filled */
	} path[PATHS];
	enum sleeve_path last_ipv4_path;
	/* counts the identifications that we have given to pods' packets */
	uint32_t next_ip_id;
	uint64_t too_big_paid; /* limits our ICMPv6 errors; see common/pace.h */

	/* number of heartbeats sent since sleeve_confirm() */
	unsigned heartbeats;
	uint64_t heartbeat_due;
	uint64_t silence_due;
	uint64_t probe_due;
	struct pmtu pmtu;
	uint32_t carrier_mtu; /* see sleeve_carry() */
	uint32_t told_mtu; /* what we last sent as SLEEVE_POD_MTU */
	uint32_t peer_mtu; /* what the peer last sent as SLEEVE_POD_MTU */
	struct liveness liveness;
	/* For how many more rounds of tests each lane may use its own port. */
	uint8_t port_rounds[CTL_LANES_MAX];
	uint64_t ports_due; /* when to test the ports of an idle connection */
	/* No test from the mesh's port was answered since the last round. */
	bool unanswered;
	bool busy; /* frames were sent since the last test of the path */
	/*
	 * start of the one-second interval in which "answers" counts our
	 * answers to the peer's tests, ms
	 */
	uint64_t answers_from;
	unsigned answers;
	struct log_limit move_limit;
	struct log_limit mtu_limit;
	struct sleeve_stats stats;
};

/* sleeve.c */
void sleeve_drop(struct sleeve *sleeve, enum overlay_drop drop);
void sleeve_reset_mtu(struct sleeve *sleeve, struct ipaddr addr);
void sleeve_send_heartbeat(
    struct sleeve *sleeve, struct endpoint to, uint8_t ttl, uint64_t now);
void sleeve_heartbeat(struct sleeve *sleeve, uint64_t now);
void sleeve_peer_hears(struct sleeve *sleeve, uint64_t now);

/* sleeve_path.c */
/* Takes the addresses of a heartbeat. Returns false if they are not allowed. */
bool sleeve_follow(struct sleeve *sleeve, struct ipaddr to,
    struct endpoint from, uint64_t now);

/* sleeve_send.c */
/* Returns the length of the header of a packet. */
size_t sleeve_header(const struct sleeve *sleeve);
/*
 * Sends a special frame (docs/protocol-weave.md 7.3) in a packet of its own.
 * data may be NULL for zeros. The payload limit does not apply, because such
 * frames are used to find it.
 */
void sleeve_send_special(struct sleeve *sleeve, enum sleeve_path path,
    const uint8_t *data, size_t len, uint64_t now);
/* The same to any address, with this TTL, or the default one if it is 0. */
void sleeve_send_special_to(struct sleeve *sleeve, enum sleeve_path path,
    struct endpoint to, uint8_t ttl, const uint8_t *data, size_t len,
    uint64_t now);
/*
 * Sends len zeros as a special frame with DF, from this lane's own port. The
 * packet also gets this many empty frames.
 */
void sleeve_send_special_from(struct sleeve *sleeve, unsigned lane, size_t len,
    size_t empty, uint64_t now);

/* sleeve_ports.c */
/* Call this with each round of tests from the mesh's port. */
void sleeve_test_ports(struct sleeve *sleeve, uint64_t now);
/* Takes the answer to any test. Returns true if it was a port's test. */
bool sleeve_port_answered(struct sleeve *sleeve, uint32_t mtu);
void sleeve_forget_ports(struct sleeve *sleeve);

#endif
