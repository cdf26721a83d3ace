/*
 * Ranges of addresses, and the zones that the record never mixes in one range:
 * the pods' range, each private network, and all public addresses.
 */
#ifndef KUBE_FLOWS_SPAN_H
#define KUBE_FLOWS_SPAN_H

#include "common/twin.h"

#define SPAN_BITS 128 /* bits of struct ipaddr; IPv4 uses the last 32 */
#define ZONE_NETWORKS 12

struct span {
	struct ipaddr low, high; /* inclusive */
};

enum zone {
	ZONE_PUBLIC,
	ZONE_ANY, /* "other addresses" in a record of weaved 0.3 */
	ZONE_PODS /* higher numbers are private networks */
};

/* All zones but ZONE_PUBLIC. The first two are the pods' ranges, or unset. */
struct zones {
	struct span networks[ZONE_NETWORKS];
};

void zones_init(
    struct zones *zones, struct subnet range, const struct twins *twins);
uint8_t zone_of(const struct zones *zones, struct ipaddr addr);

/* Returns how many leading bits all addresses of the range share. */
int span_length(struct span span);
/* Returns all addresses of the longest prefix that covers the range. */
struct span span_prefix(struct span span);
/* Writes that prefix as "10.1.0.0/16", and returns buf. */
const char *span_format(struct span span, char buf[IPNET_STRLEN]);
struct span span_join(struct span a, struct span b);
bool span_covers(struct span outer, struct span inner);
/* Returns the address after this one. The last one is followed by ::. */
struct ipaddr span_next(struct ipaddr addr);

#endif
