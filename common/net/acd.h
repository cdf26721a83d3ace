/* Address conflict detection by ARP probes (RFC 5227). */
#ifndef COMMON_NET_ACD_H
#define COMMON_NET_ACD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/ctl.h"

/*
 * Sends up to "probes" ARP probes, 150 ms apart. Returns 1 and sets "mac" if a
 * host replies, 0 if none does, and -1 if probing is impossible.
 */
int acd_probe(
    const struct ctl_status *status, uint32_t addr, int probes, uint8_t mac[6]);
/*
 * Returns true, with a message in "error", if somebody behind the daemon's
 * bridge answers for the address. That takes 0.3 s if nobody does. Returns
 * false at once if the host has no peer, or if probing is impossible: without
 * CAP_NET_RAW, or outside the daemon's network namespace.
 */
bool acd_detect_conflict(
    const struct ctl_status *status, uint32_t addr, char *error, size_t size);

#endif
