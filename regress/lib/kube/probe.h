/*
 * Single packets with any addresses and protocol between pods of enforced.h.
 * They are sent and seen as frames, so the pods' kernels need not agree.
 */
#ifndef LIB_KUBE_PROBE_H
#define LIB_KUBE_PROBE_H

#include "regress/lib/kube/enforced.h"

/* An interface of a pod or a node. */
struct tap {
	int s;
	uint8_t mac[6];
};

struct probe {
	const struct tap *from;
	const uint8_t *to_mac;
	struct ipaddr source, destination;
	uint8_t protocol; /* only UDP and TCP get a header */
	uint16_t port, source_port; /* source_port 0: one that is not in use */
	uint16_t ether_type; /* 0 for IP */
	const char *tag; /* the 4 bytes of a VLAN tag, or NULL */
};

struct tap tap_open(struct net *net, int ns, const char *link);
/* Returns true if the packet arrives at the interface "at". */
bool probe_passes(const struct probe *probe, const struct tap *at);
/* The same for any one of several taps. */
bool probe_reaches(
    const struct probe *probe, const struct tap *taps, size_t ntaps);
/* Parses an address of either family. */
struct ipaddr probe_address(const char *text);

#endif
