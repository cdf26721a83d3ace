/*
 * Tells the dns process in which networks the container is that sent a query.
 * The query's source need not be in the mesh: Docker asks from the container's
 * address on docker_gwbridge. So we search the namespaces behind the bridge.
 */
#ifndef NETCFG_ASKERS_H
#define NETCFG_ASKERS_H

/* Takes over fd, a pipe to the dns process, and closes the previous pipe. */
void askers_connect(int fd);

#endif
