/*
 * Docker's containers reach the name server by their default route. Beside a
 * macvlan or ipvlan network that route leads past this host, and beside an
 * IPv6-only one there is none. No query then arrives that we could answer, so
 * the status names such a container. The kernel shows us its links and
 * addresses, but not its routes.
 */
#ifndef NETCFG_DNS_BYPASS_H
#define NETCFG_DNS_BYPASS_H

/* Looks at the next few containers, and updates the finding. */
void dns_bypass_tick(void);

#endif
