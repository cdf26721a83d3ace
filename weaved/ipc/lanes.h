/*
 * The descriptors of a lane (engine/overlay/lane.c). The parent makes them, and
 * sends them to the engine in this order. All are non-blocking.
 */
#ifndef IPC_LANES_H
#define IPC_LANES_H

/* The lanes' source ports begin above Linux's ephemeral port range. */
#define LANE_PORT_FIRST 61000

enum lane_fd {
	/* UDP socket of the mesh's port, for output without DF */
	LANE_NODF,
	/*
	 * Like LANE_NODF, for output with DF. It also receives the lane's share
	 * of the input. Both have IP_RECVERR, because either may get an ICMP
	 * error.
	 */
	LANE_DF,
	/*
	 * The same pair on the lane's own source port, only for output. Lane 0
	 * has none.
	 */
	LANE_OWN_NODF,
	LANE_OWN_DF,
	/* Queue of the TAP to write to, only if there are several lanes. */
	LANE_TAP_OUT,
	/* The lane's queue of the TAP; it has IFF_VNET_HDR with OFFLOAD_TAP. */
	LANE_TAP,
	LANE_FDS
};

#define LANE_SOCKETS LANE_TAP_OUT /* number of descriptors that are sockets */

#endif
