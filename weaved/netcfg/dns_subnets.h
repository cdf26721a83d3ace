/*
 * Reports to the dns process the networks of the container that has sent a
 * query. The query's source need not be in the mesh: Docker asks from the
 * container's address on docker_gwbridge. So we search the namespaces behind
 * the bridge.
 */
#ifndef NETCFG_DNS_SUBNETS_H
#define NETCFG_DNS_SUBNETS_H

/* Takes over fd, a pipe to the dns process, and closes the previous pipe. */
void dns_subnets_connect(int fd);

#endif
