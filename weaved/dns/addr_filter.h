/*
 * A name can have addresses in several networks, and a container reaches only
 * those in its own networks. This module asks netcfg which networks these are.
 */
#ifndef DNS_ADDR_FILTER_H
#define DNS_ADDR_FILTER_H

#include "weaved/dns/message.h"

struct addr_filter;

/*
 * Gets the addresses to answer with, or NULL if netcfg has not answered in
 * time. The caller must then call addr_filter_free().
 */
typedef void addr_filter_done(void *arg, const struct dns_found *found);

/* Takes over fd, a pipe to netcfg, and closes the previous pipe. */
void addr_filter_connect(int fd);
/* Returns that pipe, or NULL while netcfg is away. */
struct pipe *addr_filter_pipe(void);
/*
 * Calls done() with those of the addresses that are in a network of the
 * container with the address "asker". If its networks are unknown, done() gets
 * all addresses. If no address is in them, done() gets those outside
 * ipalloc-range, which belong to no network, or none if "strict" is true.
 * Returns NULL if netcfg has too many requests already.
 */
struct addr_filter *addr_filter_query(uint32_t asker, bool strict,
    const struct dns_found *found, addr_filter_done *done, void *arg);
/*
 * Calls done() with an empty list if a container of the mesh has the address
 * "asker" and a port of the bridge "link", and otherwise with NULL.
 */
struct addr_filter *addr_filter_identify(
    uint32_t asker, int link, addr_filter_done *done, void *arg);
/* Cancels the request if it is still pending. Accepts NULL. */
void addr_filter_free(struct addr_filter *addr_filter);

#endif
