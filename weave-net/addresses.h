/*
 * Addresses of attachments, from weaved's IPAM or from the IPAM plugin that the
 * configuration names.
 */
#ifndef WEAVE_NET_ADDRESSES_H
#define WEAVE_NET_ADDRESSES_H

#include "weave-net/call.h"

/*
 * Fills result->ips, result->routes and result->dns. They then contain pointers
 * into *held. When the caller no longer needs "result", it must call
 * json_decref(*held), even if this function has failed.
 */
int addresses_add(struct call *call, struct result *result, json_t **held,
    struct cni_error *error);
/* Releases what a failed addresses_add() has left in weaved's IPAM. */
void addresses_abandon(struct call *call);
/* Releases the attachment's addresses. Having none is not an error. */
int addresses_del(struct call *call, struct cni_error *error);
/*
 * Fails if an address in prev belongs to another attachment. Asks weaved only
 * if the call is connected to it.
 */
int addresses_check(
    struct call *call, const struct result *prev, struct cni_error *error);
/* Returns 0 if addresses can be assigned. */
int addresses_status(struct call *call, struct cni_error *error);
/*
 * Releases all addresses of this network except those of attachments in
 * conf->valid.
 */
int addresses_gc(struct call *call, struct cni_error *error);
/*
 * Returns true if the attachment with this id is in conf->valid or belongs to
 * another network.
 */
bool addresses_must_keep(const struct call *call, const char *id);
/*
 * Returns -1 if conf->valid, the list of attachments to keep, is missing or
 * malformed.
 */
int addresses_check_attachments(
    const struct netconf *conf, struct cni_error *error);

#endif
