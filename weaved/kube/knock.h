/*
 * Tests whether an address accepts TCP connections. Unlike a target of the
 * daemon, an address that fails here causes no warning.
 */
#ifndef KUBE_KNOCK_H
#define KUBE_KNOCK_H

#include "common/addr.h"

enum knock {
	KNOCK_PENDING, /* result comes in the next round */
	KNOCK_SILENT,
	KNOCK_REFUSED,
	KNOCK_OPEN
};

/*
 * Begins a round of TCP probes of this port, and collects the results of the
 * previous round.
 */
void knock_round(uint16_t port);
/*
 * Returns the result from the previous round. If there is none, starts a probe.
 */
enum knock knock(struct ipaddr addr);

#endif
