/*
 * Keeps pods' frames from going around the hooks of nft/port_hooks.h, on the
 * kernels that need these hooks.
 *
 * A limit on what a pod sends redirects its frames through an ifb device (see
 * common/net/shaper.h), and the kernel shows such a frame to no hook of a port.
 * So each pod's port gets a first tc filter that skips all others, and a rule
 * that drops the excess takes the place of the limit's queue. The port then has
 * an ingress qdisc already, so CNI's plugin "bandwidth" fails to add its own.
 */
#ifndef NETCFG_POLICERS_H
#define NETCFG_POLICERS_H

#include "common/cause.h"
#include "weaved/ipc/settings.h"

/* changed() is called when a finding has changed. */
void policers_init(void (*changed)(void));
/* With NULL, undoes everything. The bridge must exist. */
void policers_configure(const struct settings *set);
/* Follows the ports and their limits. */
void policers_update(void);
/* The same, but returns false if the port with this index has no filter. */
bool policers_admit(int index, struct reason *why);

#endif
