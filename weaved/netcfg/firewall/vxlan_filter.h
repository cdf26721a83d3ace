/*
 * Firewall rules that let a packet pass the VXLAN port only if one of our ESP
 * keys protects it, or if the peer is trusted. Our IPsec policies
 * (common/net/xfrm.h) demand the same, but the kernel skips them on a link with
 * the sysctls disable_xfrm and disable_policy, and other programs can remove or
 * outrank them.
 *
 * The rules are part of the bridge's table (rules.h), so that any later daemon
 * replaces those that a crash has left.
 */
#ifndef NETCFG_FIREWALL_VXLAN_FILTER_H
#define NETCFG_FIREWALL_VXLAN_FILTER_H

#include "weaved/netcfg/nft/nft.h"
#include "weaved/weaved.h"

/*
 * A UDP packet to the given port that has the header of VXLAN. "@th,64,32" is
 * the 32 bits after the UDP header, in which VXLAN sets only the flag I.
 */
#define MATCH_VXLAN "udp dport %u @th,64,32 0x08000000"

/* Adds the rules for this VXLAN port to a new table. */
void vxlan_filter_write(struct nft_batch *batch, uint16_t port);
/* Returns true if the table in the kernel has these rules. */
bool vxlan_filter_exists(void);
/* Sets whether the packets of this connection may pass in clear. */
void vxlan_filter_trust(const struct imsg_esp_peer *peer, bool trusted);

#endif
