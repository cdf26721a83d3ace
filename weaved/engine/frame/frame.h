/*
 * What the overlay needs to know about Ethernet frames (protocol-weave.md
 * 7.2, 7.6 to 7.8): their class, "fragmentation needed" answers, and IPv4
 * fragments.
 */
#ifndef ENGINE_FRAME_FRAME_H
#define ENGINE_FRAME_FRAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FRAME_MAC 6
/* length of an Ethernet header, bytes; frames have no FCS */
#define FRAME_ETHERNET 14
#define FRAME_TOO_BIG_MAX (FRAME_ETHERNET + 20 + 8 + 60 + 8)
#define FRAME_FRAGMENT_MIN 68 /* smallest MTU for fragments, RFC 791 */

struct segments;

enum frame_class {
	FRAME_BAD, /* shorter than an Ethernet header */
	/*
	 * Begins with 14 zero bytes. This is a heartbeat or a test between two
	 * neighbours, not a frame of a pod (protocol-weave.md 7.3).
	 */
	FRAME_SPECIAL,
	FRAME_IPV4, /* the IPv4 header is valid */
	FRAME_OTHER
};

/*
 * A frame on its way through the mesh. "data" points into a buffer that this
 * struct does not own.
 */
struct frame {
	const uint8_t *data;
	size_t len;
	/*
	 * The peers where the frame entered the mesh and where it will
	 * leave it.
	 */
	uint64_t first;
	uint64_t last;
	bool broadcast; /* this is one copy of a flooded frame */
	/* the frame may have a partial checksum (csum_partial.h) */
	bool partial;
	/*
	 * The received frame goes to this host's bridge and nowhere else.
	 * forward_remote() sets this, and the sleeve passes it on to the frames
	 * with the same headers that follow in the batch.
	 */
	bool for_bridge;
	uint16_t waited; /* ms that the frame has spent in a lane's backlog */
	/*
	 * If not NULL, this is a super-frame, which must be cut into these
	 * segments.
	 */
	const struct segments *segments;
	/* The fields below are set by frame_decode(). */
	enum frame_class class;
	/* df, ip_header and ip_total are only valid for FRAME_IPV4. */
	bool df;
	size_t ip_header; /* length of the IP header with options, bytes */
	/*
	 * length of the packet as its IP header says; the frame may be shorter
	 */
	size_t ip_total;
};

/* Sets class, df, ip_header and ip_total. */
void frame_decode(struct frame *frame);

/*
 * Returns true if an ICMP error may answer this FRAME_IPV4. RFC 1122, 3.2.2,
 * forbids that for ICMP errors, for all fragments except the first, and if the
 * source or destination is not a single host.
 */
bool frame_answerable(const struct frame *frame);

/*
 * Makes the answer to a FRAME_IPV4 that is too big: a frame with the ICMP error
 * "fragmentation needed" (type 3, code 4; protocol-weave.md 7.7). Writes
 * the answer to "out" and returns its length, at most FRAME_TOO_BIG_MAX.
 */
size_t frame_make_too_big(
    const struct frame *frame, uint32_t mtu, uint8_t out[FRAME_TOO_BIG_MAX]);

/* What an IP packet that is too big gets, if it forbids fragments. */
enum frame_sizing {
	SIZING_DATAGRAM, /* fragments, because nobody would send it again */
	SIZING_PING, /* an ICMP error if the path is to be measured */
	SIZING_TCP /* an ICMP error, after which it comes in smaller segments */
};

/* Looks at the first header after that of IP. Takes any decoded frame. */
enum frame_sizing frame_sizing(const struct frame *frame);

/* Clears DF in a FRAME_IPV4, and sets its id unless it is a fragment. */
void frame_clear_df(uint8_t *data, uint16_t id);

/*
 * Writes the next IPv4 fragment of a frame to "out", as a frame of its own.
 * *offset is the fragment's position in the payload: 0 at first, advanced by
 * each call. mtu is the largest length of an IP packet, at least
 * FRAME_FRAGMENT_MIN. "out" has room for FRAME_ETHERNET + mtu bytes. Returns
 * the length of the new frame, or 0 if there are no more fragments.
 */
size_t frame_fragment(
    const struct frame *frame, uint32_t mtu, size_t *offset, uint8_t *out);

#endif
