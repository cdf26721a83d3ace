/*
 * Ranges of addresses, and the zones that the record never mixes in one range:
 * the pods' range, each private network, and all public addresses.
 */
#ifndef KUBE_FLOWS_ADDR_RANGE_H
#define KUBE_FLOWS_ADDR_RANGE_H

#include "common/ip6map.h"

#define ADDR_RANGE_BITS 128 /* bits of struct ipaddr; IPv4 uses the last 32 */
#define ZONE_NETWORKS 12
#define POD_NETWORKS 2 /* how many of those are the pods' ranges: IPv4, IPv6 */

struct addr_range {
	struct ipaddr low, high; /* inclusive */
};

enum zone {
	ZONE_PUBLIC,
	ZONE_ANY, /* "other addresses" in a record of format 4 */
	ZONE_PODS /* higher numbers are private networks */
};

/* All zones but ZONE_PUBLIC. The first two are the pods' ranges, or unset. */
struct zones {
	struct addr_range networks[ZONE_NETWORKS];
};

void zones_init(
    struct zones *zones, struct subnet range, const struct ip6map *ip6map);
uint8_t zone_of(const struct zones *zones, struct ipaddr addr);
/* Returns true for a multicast group, and for the pods' broadcast addresses. */
bool zones_is_group(const struct zones *zones, struct ipaddr addr);

/* Returns how many leading bits all addresses of the range share. */
int addr_range_prefix_len(struct addr_range addr_range);
/* Returns all addresses of the longest prefix that covers the range. */
struct addr_range addr_range_prefix(struct addr_range addr_range);
/* Writes that prefix as "10.1.0.0/16", and returns buf. */
const char *addr_range_format(
    struct addr_range addr_range, char buf[IPNET_STRLEN]);
struct addr_range addr_range_join(struct addr_range a, struct addr_range b);
bool addr_range_covers(struct addr_range outer, struct addr_range inner);
/* Returns the address after this one. The last one is followed by ::. */
struct ipaddr addr_after(struct ipaddr addr);

#endif
