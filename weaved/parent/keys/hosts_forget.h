/* Forgets the key of a host, as soon as that change is on the disk. */
#ifndef PARENT_KEYS_HOSTS_FORGET_H
#define PARENT_KEYS_HOSTS_FORGET_H

#include <stdbool.h>
#include <stdint.h>

/* For the operator. Calls forgot() before it answers the request. */
void hosts_forget(uint32_t request, uint64_t peer_id, void (*forgot)(void));
/*
 * Forgets a peer that some member reports as removed, unless it is connected or
 * evicted, the report is not verified, or this host lets no other host decide
 * about keys. Calls done(), which may be NULL, with what is left to do, as in
 * struct ctl_removal_host.
 */
void hosts_forget_removed(uint64_t peer_id, bool verified,
    void (*done)(void *arg, uint32_t left), void *arg);

#endif
