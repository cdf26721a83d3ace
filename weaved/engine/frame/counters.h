/*
 * Counters of frames and packets, for CTL_SHOW_COUNTERS. Each dropped frame or
 * packet is counted under one reason.
 */
#ifndef ENGINE_FRAME_COUNTERS_H
#define ENGINE_FRAME_COUNTERS_H

#include <stdint.h>

enum overlay_drop {
	/* Reasons to drop received UDP packets: */
	/* the packet is empty, or longer than a datagram can be */
	DROP_TRUNCATED,
	/* The packet names a peer without a confirmed connection. */
	DROP_UNKNOWN_NAME,
	DROP_BAD_PACKET, /* the packet could not be decrypted or parsed */
	DROP_REPLAY,
	/* Reasons to drop frames in received packets: */
	DROP_SHORT_FRAME,
	/* the frame entered or will leave the mesh at an unknown peer */
	DROP_UNKNOWN_PEER,
	/*
	 * A special frame (frame.h) whose source is not the neighbour, whose
	 * destination is not this peer, or whose content is wrong, such as the
	 * UID of another connection.
	 */
	DROP_BAD_SPECIAL,
	/* The outer packet is marked CE, but the frame is not ECN-capable. */
	DROP_CONGESTED,
	DROP_OWN_FRAME, /* the frame claims that it entered the mesh here */
	DROP_MAC_OURS, /* the source MAC is that of this host's bridge */
	/* Reasons to drop frames from the TAP: */
	/* the frame is malformed, or looks like one that only peers may send */
	DROP_LOCAL_BAD,
	DROP_LOCAL_CONFLICT, /* a loop has returned a frame of a peer */
	/* spanning tree, or an IGMP or MLD report that no peer needs */
	DROP_LOCAL_CONTROL,
	/* The queue was full, and this frame's flow filled most of it. */
	DROP_LOCAL_FULL,
	DROP_LOCAL_MESH, /* the host has routed a packet of the mesh to us */
	DROP_LOCAL_LOCAL, /* the destination is on this host's bridge */
	/* The source has sent too many frames to unknown unicast addresses. */
	DROP_LOCAL_FLOOD,
	/* Reasons to drop frames on their way to another peer: */
	DROP_NO_ROUTE,
	/* sealed-only: the frame could wait no longer for keys for its peer */
	DROP_READABLE,
	DROP_UNKNOWN_MAC, /* likewise for an answer from its destination */
	DROP_LOOP, /* the next hop is where the frame came from */
	DROP_NO_CONNECTION, /* there is no connection to the next hop */
	DROP_NO_ADDRESS, /* the neighbour's UDP address is not known yet */
	DROP_TOO_BIG, /* the frame is too big, but no ICMP answer is allowed */
	/* the frame is too big; its sender got ICMP "fragmentation needed" */
	DROP_TOO_BIG_ANSWERED,
	/* a broadcast that is not IP and fits into no datagram */
	DROP_TOO_BIG_BROADCAST,
	DROP_NO_BUFFER,
	/* Errors when sending packets or writing to the TAP: */
	DROP_EMSGSIZE,
	/* Too many packets wait for the socket, in total or for this peer. */
	DROP_SOCKET_FULL,
	DROP_SEND_ERROR,
	DROP_TAP_ERROR,
	/* Reasons to drop control messages: */
	DROP_BAD_CONTROL,
	/* we have already answered too many tests of the peer in this second */
	DROP_CONTROL_RATE,
	/* Reasons to drop frames under the setting host-ranges: */
	/*
	 * a received frame's source is outside its peer's ranges, or its
	 * destination is outside ours
	 */
	DROP_NOT_ITS_OWN,
	DROP_LOCAL_SOURCE, /* a frame from the TAP is not from our addresses */
	/* no host owns the destination, or its owner has not proved its key */
	DROP_NO_OWNER,
	OVERLAY_DROP_MAX
};

struct overlay_counters {
	uint64_t drop[OVERLAY_DROP_MAX];
	uint64_t mac_moves; /* MACs that moved from one peer to another */
	uint64_t local_mac_moves; /* MACs that moved away from this host */
	uint64_t mac_held; /* frames that were not allowed to move their MAC */
	uint64_t relayed;
	uint64_t address_changes;
	uint64_t mtu_searches;
};

/* Returns a name such as "no_route". */
const char *overlay_drop_name(enum overlay_drop drop);

#endif
