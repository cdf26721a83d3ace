/* Internal helpers of the files that implement pod.h. */
#ifndef COMMON_NET_POD_INTERNAL_H
#define COMMON_NET_POD_INTERNAL_H

#include "common/net/pod.h"

/* Writes up to POD_ERROR_MAX bytes to "error", keeps errno, and returns -1. */
int pod_fail(char *error, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns -1 unless the id has exactly one port. */
int pod_find_port(
    struct netlink *host, const char *id, struct netlink_link *port);

#endif
