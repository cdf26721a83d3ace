/* netcfg's part of the health check; see health.c. */
#ifndef NETCFG_HEALTH_HEALTH_H
#define NETCFG_HEALTH_HEALTH_H

#include "common/net/netlink.h"
#include "weaved/netcfg/foreign/foreign_rules.h"
#include "weaved/privsep/dispatch.h"

/* Makes the next tick begin a round. Call this after links_setup(). */
void health_configure(const struct imsg_conf *conf);
/* Takes the pipe to the health process. */
void health_connect(int fd);
/* For IMSG_HEALTH_PORT and IMSG_IPAM_SPARE. */
dispatch_handler health_handle_port, health_handle_spare;
/*
 * Call this every LIMITS_POLL_MS. It evaluates the last round, updates the
 * findings, and begins a round if one is due. Returns true if other programs'
 * rules must be scanned again, because the probes have changed their outcome.
 */
bool health_tick(void);
/* Sets needs->checked and needs->blocked. */
void health_describe(struct foreign_needs *needs);
/*
 * Takes the result of foreign_rules_scan(). Removes its warning about a
 * firewall if later probes have shown that pods get through.
 */
void health_overrule(struct reason found[FOREIGN_KINDS]);
/* Warns for DNS_SILENT_MS that no upstream name server answers. */
void health_record_dns_outage(void);

#endif
