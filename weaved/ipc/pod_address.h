/*
 * The announcement that a node broadcasts when one of its pods gets or loses an
 * address (protocol.md, "Pods' addresses"). It passes from kube to the
 * engine, and from the other nodes' engines to their kube.
 */
#ifndef IPC_POD_ADDRESS_H
#define IPC_POD_ADDRESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct pod_address {
	uint32_t addr;
	uint32_t gone; /* 1 if the pod has lost the address */
	/* The pod as the sender's API server shows it: */
	uint32_t listed; /* its address there, or 0 */
	uint32_t created; /* creation time, because pod names are reused */
	char namespace[64];
	char name[256];
	char
	    node[256]; /* the sender's nickname; the receiving engine sets it */
};

#define POD_ADDRESS_WIRE_MAX 336 /* bytes */

bool pod_address_valid(const struct pod_address *pod);
/* Returns the length. "pod" must be valid. */
size_t pod_address_encode(
    const struct pod_address *pod, uint8_t data[POD_ADDRESS_WIRE_MAX]);
/* Leaves "node" empty. Returns false if the data is malformed. */
bool pod_address_decode(
    struct pod_address *pod, const uint8_t *data, size_t len);

#endif
