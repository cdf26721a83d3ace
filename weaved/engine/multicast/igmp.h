/*
 * Reads and writes IGMP (RFC 2236, 3376) and its IPv6 form, MLD (RFC 2710,
 * 3810). Source filters are ignored: a record means that its sender listens to
 * the group, or that it may have left.
 */
#ifndef ENGINE_MULTICAST_IGMP_H
#define ENGINE_MULTICAST_IGMP_H

#include "common/addr.h"
#include "weaved/engine/frame/frame.h"

#define IGMP_QUERY_MAX 90 /* longest frame with a query, bytes */

enum igmp_kind {
	IGMP_OTHER,
	IGMP_REPORT, /* a listener joins, stays or leaves */
	IGMP_ROUTER /* a query, a router advertisement, DVMRP or PIM */
};

enum igmp_change {
	IGMP_LEFT, /* the sender may have stopped listening */
	IGMP_JOINED,
	IGMP_JOINED_OLD /* by IGMPv1 or IGMPv2 */
};

typedef void igmp_record(void *arg, struct ipaddr group, enum igmp_change);

/*
 * Classifies a frame that frame_decode() has seen. For a report, calls
 * on_group() for each group that is not link-local.
 */
enum igmp_kind igmp_read(
    const struct frame *frame, igmp_record *on_group, void *arg);
/*
 * Finds the group to which a frame goes. Returns false for the frames that all
 * hosts must get (RFC 4541, 2.1.2): link-local groups, IGMP and MLD, and
 * whatever is not plain IP multicast.
 */
bool igmp_data_group(const struct frame *frame, struct ipaddr *group);
/*
 * Write a general query that is to be answered within "delay" ms, at most
 * 12700, and return its length.
 */
size_t igmp_query_ipv4(
    uint8_t out[IGMP_QUERY_MAX], uint64_t mac, uint32_t source, uint32_t delay);
size_t igmp_query_ipv6(
    uint8_t out[IGMP_QUERY_MAX], uint64_t mac, uint32_t delay);

#endif
