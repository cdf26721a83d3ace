/*
 * The state of the fast path towards one neighbour. Weave Net calls this path
 * fastdp (protocol-weave.md 8.2). Both ends send heartbeats by VXLAN. If
 * one arrives, the receiver reports this over the TCP connection. A heartbeat
 * is as large as the largest frame, to prove that such frames arrive.
 *
 * These functions only decide what to send. Their caller sends the heartbeats
 * and the reports.
 */
#ifndef ENGINE_OVERLAY_FASTDP_H
#define ENGINE_OVERLAY_FASTDP_H

#include <stdbool.h>
#include <stdint.h>

/* Tag of the control message that confirms a heartbeat. It has no body. */
#define FASTDP_RECEIVED 0
/* Tag of the control message by which the parents of both hosts set up ESP. */
#define FASTDP_ESP 1

struct fastdp {
	bool on; /* both ends support the fast path */
	/* the last heartbeat was too large to be sent on this path */
	bool mtu_exceeded;
	/*
	 * IPsec policies or a firewall of this host refused the last heartbeat
	 */
	bool blocked;
	/*
	 * How many of our heartbeats the peer has reported as received; 2 means
	 * two or more. Weave Net's routers report only the first one, weaved
	 * reports each.
	 */
	unsigned reports;
	uint64_t wait_until; /* fastdp_fails() is false until this time, ms */
	uint64_t heartbeat_due;
	/*
	 * number of heartbeats that we have sent since the peer's last report;
	 * 0 if the peer does not report each heartbeat
	 */
	unsigned unreported;
	/*
	 * the peer's last heartbeat counts as recent until this time, ms; 0 if
	 * no heartbeat has come
	 */
	uint64_t rx_valid_until;
	uint64_t bytes; /* see fastdp_update_idle() */
	unsigned idle_heartbeats; /* heartbeats since the last large frames */
	uint64_t report_due; /* earliest time of our next report, ms */
};

void fastdp_start(struct fastdp *fastdp, uint64_t now);
/*
 * Handles a heartbeat of the peer. Returns true if the caller must report this
 * heartbeat to the peer (FASTDP_RECEIVED).
 */
bool fastdp_recv_heartbeat(struct fastdp *fastdp, uint64_t now);
/*
 * Handles the peer's report (FASTDP_RECEIVED) that our heartbeat has arrived.
 */
void fastdp_reported(struct fastdp *fastdp, uint64_t now);
/*
 * Returns true if a heartbeat is due now. Sets *due to the time of the next
 * call.
 */
bool fastdp_tick(struct fastdp *fastdp, uint64_t now, uint64_t *due);
/*
 * Call this for each heartbeat, with the bytes of all frames sent so far.
 * Returns true if a small heartbeat is enough, because the path works and no
 * large frame has been sent for minutes.
 */
bool fastdp_update_idle(struct fastdp *fastdp, uint64_t bytes, uint64_t now);
/* Returns true while frames of all sizes pass in both directions. */
bool fastdp_works(const struct fastdp *fastdp, uint64_t now);
/*
 * Returns true if the path has had enough time to start, but does not work
 * (fastdp_works()).
 */
bool fastdp_fails(const struct fastdp *fastdp, uint64_t now);

#endif
