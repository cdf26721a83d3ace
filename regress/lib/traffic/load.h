/*
 * A process that keeps two pods talking in both directions: numbered datagrams
 * in many UDP flows, and a few TCP streams. It checks all that arrives. A flow
 * waits until its data has arrived before it sends more, so a slow daemon is no
 * reason for a loss.
 */
#ifndef LIB_TRAFFIC_LOAD_H
#define LIB_TRAFFIC_LOAD_H

#include "regress/lib/hosts/net.h"

/* With this many flows, each of four queues gets some. */
#define LOAD_FLOWS 64
#define LOAD_DATAGRAM_MIN 300 /* bytes */

struct load *load_start(struct pod *x, struct pod *y);
/*
 * Returns true as soon as every flow and stream has delivered new data, false
 * after some seconds.
 */
bool load_passes(struct load *load);
/* Waits until all flows pass, then forgets what was lost or late so far. */
void load_forgive(struct load *load);
/* Wait until all flows pass. Require that no datagram was lost, or late. */
void load_require_complete(struct load *load);
void load_require_in_order(struct load *load);
/* Requires that nothing has ever arrived damaged or twice. */
void load_stop(struct load *load);

/*
 * Sends this many datagrams of this size to TRAFFIC_PORT in each of LOAD_FLOWS
 * new flows, as fast as possible.
 */
void load_burst(struct pod *from, const char *address, size_t size, int times);

#endif
