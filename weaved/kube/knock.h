/*
 * Tests whether an address accepts TCP connections. Unlike a target of the
 * daemon, an address that fails here causes no warning.
 */
#ifndef KUBE_KNOCK_H
#define KUBE_KNOCK_H

#include "common/addr.h"

enum knock {
	KNOCK_PENDING, /* ask again in the next round */
	KNOCK_SILENT,
	KNOCK_REFUSED,
	KNOCK_OPEN
};

/* Begins a round of tests of this port, and ends those of the last round. */
void knock_round(uint16_t port);
/* Returns the result of the last round. Without one, begins a test. */
enum knock knock(struct ipaddr addr);

#endif
