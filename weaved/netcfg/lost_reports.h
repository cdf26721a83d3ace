/*
 * With snooping, has the engine query all listeners again if an IGMP or MLD
 * report may have been lost. To notice a firewall's drops, rules count queries
 * and reports before the firewall in the set "sent", and after it in the set
 * "passed". They are in TABLE_MULTICAST and TABLE_HOST_REPORTS.
 */
#ifndef NETCFG_LOST_REPORTS_H
#define NETCFG_LOST_REPORTS_H

#include "weaved/netcfg/nft/nft.h"
#include "weaved/weaved.h"

/* Keeps the pointer. Writes or removes TABLE_HOST_REPORTS. */
void lost_reports_configure(const struct imsg_conf *conf);
/* Adds a chain whose further rules see no unicast frames. */
void lost_reports_add_hook(
    struct nft_batch *batch, const char *chain, uint32_t hook);
/* Adds the rules of the bridge's table, which has the chain "forward". */
void lost_reports_write(struct nft_batch *batch);
/* Call this when the kernel has taken those rules. */
void lost_reports_begin_counting(void);
/* Asks the engine to query the listeners. */
void lost_reports_probe(void);
/* Does so if a firewall, the TAP or the guard has dropped frames. */
void lost_reports_poll(void);

#endif
