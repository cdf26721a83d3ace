/*
 * Keeps what netcfg has seen on the host, and cannot see early in the next
 * boot: the MTU of virtual machines, and the routes into the pods' range.
 */
#ifndef STATE_NEXT_BOOT_H
#define STATE_NEXT_BOOT_H

#include "weaved/parent/state/state.h"

/* Needs no lock. Gives zeros without the file, and skips malformed lines. */
void next_boot_read(const char *directory, struct imsg_next_boot *saved);
void next_boot_open(const struct state *state, const char *directory);
uint32_t next_boot_guest_mtu(void);
/* Saves netcfg's report. Returns false if that is invalid. */
bool next_boot_update(const struct imsg_next_boot *report);

#endif
