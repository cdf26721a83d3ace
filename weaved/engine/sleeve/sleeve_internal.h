/*
 * Shared by the files that work on struct sleeve:
 *
 *   sleeve.c        received packets, heartbeats, the state of the connection
 *   sleeve_path.c   the pair of addresses between which packets go
 *   sleeve_ping.c   pings, which measure the path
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
#define SLEEVE_TEST_MAX 60000 /* longest frame of a test of the MTU */
#define SLEEVE_HEARTBEAT 10000 /* ms between heartbeats once established */
#define SLEEVE_TINY 16 /* value of pings.tiny that makes a path suspect */

enum sleeve_path {
	PATH_NODF,
	PATH_DF,
	PATHS
};

/* The state of sleeve_ping.c. Times are in ms. */
struct pings {
	struct estimate direct, fallback;
	struct frame_loss frames; /* by UDP */
	uint64_t began; /* since when this pair of addresses is in use */
	uint64_t pinged; /* when the last ping was sent */
	uint64_t last_rx; /* when the last packet came by UDP */
	uint64_t received; /* sleeve_received() at that time */
	uint32_t reported; /* the peer's sleeve_received(), as last reported */
	uint64_t active; /* when a frame was last sent or received */
	uint64_t burst; /* when frames began after a pause */
	bool frame_received; /* a frame has been received since then */
	/* when a frame last passed after frames had flowed for a while */
	uint64_t streaming;
	bool asked; /* ping soon, even without frames */
	bool full_test_wanted; /* also test the MTU and all ports */

	/*
	 * pings since the peer last confirmed a packet, and when the first of
	 * them was sent
	 */
	unsigned unanswered;
	uint64_t unanswered_since;
	unsigned stale_reports; /* messages since then that confirmed nothing */
	unsigned recovered; /* confirmed pings since the path became suspect */
	/* When we last called ops->silent(), and what that has shown. */
	uint64_t tcp_probed;
	uint64_t reached; /* the peer's count of our packets, as told by TCP */
	bool reaching; /* that count has risen */
	bool tcp_silent;
	unsigned retries; /* of tests of the MTU, since one has passed */
	unsigned tiny; /* small pings that have passed meanwhile */

	/* when a large packet with frames was last sent */
	uint64_t last_large_tx;
	uint64_t kernel_asked; /* when ask_kernel_for_mtu() last asked */
	uint64_t large_tested; /* when the large tests last ran */
	uint64_t bytes_large_tested; /* stats.bytes_sent at that time */
	uint64_t counted; /* when the next two were copied from "stats" */
	uint64_t bytes_sent, bytes_received;
	uint64_t loaded_until; /* see struct estimates */
};

struct sleeve {
	struct sleeve_conf conf;
	const struct sleeve_ops *ops;
	void *arg;
	struct packet_pool *const *pool;
	struct overlay_counters *counters;

	bool confirmed;
	bool has_rx; /* a heartbeat of the peer has arrived */
	bool established;
	bool failed;
	/* The peer got the last fragmentation test, so fragments arrive. */
	bool stack_fragments;

	struct sleeve_cipher cipher;
	struct {
		/* Datagrams waiting for sleeve_flush(). */
		struct packet *packet;
		/* Bytes in the datagram being filled, or 0 if there is none. */
		size_t filled;
		unsigned frames; /* frames in the datagram being filled */
	} path[PATHS];
	enum sleeve_path last_ipv4_path;
	/* counts the identifications that we have given to pods' packets */
	uint32_t next_ip_id;
	/* limits our ICMPv6 errors; see common/ratelimit.h */
	uint64_t too_big_ratelimit;

	/* number of heartbeats sent since sleeve_confirm() */
	unsigned heartbeats;
	uint64_t heartbeat_due;
	uint64_t silence_due;
	uint64_t probe_due;
	struct pmtu pmtu;
	uint32_t fallback_mtu; /* see sleeve_set_fallback() */
	uint32_t advertised_mtu; /* what we last sent as SLEEVE_POD_MTU */
	uint32_t peer_mtu; /* what the peer last sent as SLEEVE_POD_MTU */
	enum cause suspicion; /* see ops->suspect() */
	struct pings pings; /* if conf.pings is set */
	struct liveness liveness; /* otherwise */
	uint32_t ports_used; /* bit n: lane n has sent since the last round */
	/* For how many more rounds of tests each lane may use its own port. */
	uint8_t port_rounds[CTL_LANES_MAX];
	uint64_t ports_due; /* when to test the ports of an idle connection */
	/* No test from the mesh's port was answered since the last round. */
	bool mesh_port_silent;
	bool busy; /* frames were sent since the last test of the path */
	bool sent_large; /* one of their packets was large */
	bool frame_received; /* frames were received since then */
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
void sleeve_send_heartbeat(struct sleeve *sleeve, uint64_t now);
void sleeve_heartbeat(struct sleeve *sleeve, uint64_t now);
void sleeve_set_established(struct sleeve *sleeve, uint64_t now);
void sleeve_probe(struct sleeve *sleeve, uint64_t now);
void sleeve_mtu_search_ended(struct sleeve *sleeve, uint64_t now);
/* Sets sleeve->suspicion, and reports a change. */
void sleeve_suspect(struct sleeve *sleeve, enum cause cause, uint64_t now);
/* Forgets all that tests have shown about the path, except its MTU. */
void sleeve_start_tests(struct sleeve *sleeve, uint64_t now);

/* sleeve_ping.c */
void sleeve_ping_start(struct sleeve *sleeve, uint64_t now);
/* Handles a special frame. Returns false if it is no ping and no answer. */
bool sleeve_ping_receive(struct sleeve *sleeve,
    const struct sleeve_frame *frame, bool fallback, uint64_t now);
/* Call this with each heartbeat of an established connection. */
void sleeve_ping_on_heartbeat(struct sleeve *sleeve, uint64_t now);
/* Tests whether fragments arrive. */
void sleeve_ping_fragments(struct sleeve *sleeve, uint64_t now);
/* See sleeve_tick() and sleeve_tested(). */
uint64_t sleeve_ping_tick(struct sleeve *sleeve, uint64_t now);
bool sleeve_ping_tested(const struct sleeve *sleeve);

/* sleeve_path.c */
/* Takes the addresses of a heartbeat. Returns false if they are not allowed. */
bool sleeve_follow(struct sleeve *sleeve, struct ipaddr to,
    struct endpoint from, uint64_t now);

/* sleeve_send.c */
/* Returns the length of the header of a packet. */
size_t sleeve_header_len(const struct sleeve *sleeve);
/*
 * Sends a special frame (protocol-weave.md 7.3) in a packet of its own.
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
 * Sends a special frame of len bytes, which begins with "head" and ends with
 * zeros, by UDP or by ops->send_fallback().
 */
void sleeve_send_padded(struct sleeve *sleeve, enum sleeve_path path,
    bool fallback, const uint8_t *head, size_t head_len, size_t len,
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
/*
 * The same for the lanes that have sent frames. With "large", the packets are
 * large.
 */
void sleeve_test_used_ports(struct sleeve *sleeve, bool large, uint64_t now);
/* Takes the answer to any test. Returns true if it was a port's test. */
bool sleeve_port_recv_answer(struct sleeve *sleeve, uint32_t mtu);
void sleeve_forget_ports(struct sleeve *sleeve);

#endif
