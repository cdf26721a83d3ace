/*
 * The probes of "weavectl doctor" have a TTL that no operating system uses. By
 * that, the record of flows on any node tells them from the workloads' traffic,
 * so that "policy suggest" opens no port for them.
 */
#ifndef COMMON_NET_PROBE_TTL_H
#define COMMON_NET_PROBE_TTL_H

#define PROBE_TTL 191
/* The bits of the TTL that the first 31 hops leave alone. */
#define PROBE_TTL_MASK 0xe0

#endif
