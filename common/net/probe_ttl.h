/*
 * The probes of "weavectl doctor" have a TTL that no operating system uses. By
 * that, the record of flows on any node tells them from the workloads' traffic,
 * so that "policy suggest" opens no port for them. The trail has them.
 */
#ifndef COMMON_NET_PROBE_TTL_H
#define COMMON_NET_PROBE_TTL_H

#define PROBE_TTL 191
/* The bits of the TTL that the first 31 hops leave alone. */
#define PROBE_TTL_MASK 0xe0
/* The probes' datagrams go to the port "discard", or are at most this long. */
#define PROBE_PORT 9
#define PROBE_UDP_MAX 25 /* with the header of UDP, bytes */

#endif
