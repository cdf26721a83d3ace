/* The health check, which sends what a pod would; see health.c. */
#ifndef NETCFG_HEALTH_HEALTH_H
#define NETCFG_HEALTH_HEALTH_H

#include "common/net/netlink.h"
#include "weaved/weaved.h"

/* Opens /dev/net/tun. Call this before the sandbox forbids it. */
void health_open(void);
/* Attaches or removes the port. Call this after links_setup(). */
void health_configure(const struct imsg_conf *conf);
/*
 * Call this every LIMITS_POLL_MS. It evaluates the last round, updates the
 * findings, and begins a round if one is due. "explained" is true if another
 * finding names a firewall that drops pods' packets. Returns a bit for each of
 * the hooks NF_INET_FORWARD and NF_INET_LOCAL_IN at which the probes are lost.
 */
unsigned health_tick(bool explained);
/* Warns for DNS_SILENT_MS that no upstream name server answers. */
void health_record_dns_outage(void);
bool health_is_on(void);
/* Returns true if the link is the port of the health check. */
bool health_is_port(const struct netlink_link *link);
/* Returns the pods' default subnet. Its first address is the check's. */
struct subnet health_subnet(const struct settings *set);

#endif
