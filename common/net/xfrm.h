/*
 * ESP for the VXLAN packets of encrypted connections (protocol-weave.md
 * 8.4), through netlink.
 *
 * The guard consists of two policies that block the VXLAN port for all hosts.
 * For each peer, policies of higher priority let packets pass if ESP protects
 * them. So no packet passes unencrypted if a key is missing.
 * netcfg's vxlan_filter.h covers the cases in which the kernel does not
 * apply these policies.
 *
 * Each function that returns int returns 0, or -1 with the kernel's errno.
 * Addresses and SPIs are in host byte order.
 */
#ifndef COMMON_NET_XFRM_H
#define COMMON_NET_XFRM_H

#include <stdbool.h>
#include <stdint.h>

#include "common/cause.h"

#define XFRM_KEY_LEN 36 /* an AES-256 key and a salt of 4 bytes */
/* The upper half of the reqid of our keys is the VXLAN port. */
#define XFRM_REQID(port) ((uint32_t)(port) << 16)

/* One direction of the connection to a peer. */
struct xfrm_peer {
	uint32_t local;
	uint32_t remote;
	/*
	 * Different for each connection. It binds a policy to the security
	 * associations of the same connection.
	 */
	uint16_t number;
	bool inbound; /* true for packets that the peer sends to us */
};

/* A security association: the key for one direction. */
struct xfrm_sa {
	struct xfrm_peer peer;
	uint32_t spi;
	/* seconds until the kernel deletes the key, or 0 if it never does */
	uint32_t life;
	uint8_t key[XFRM_KEY_LEN];
};

/* Opens the netlink socket. Call this before the sandbox forbids it. */
bool xfrm_open(void);
void xfrm_close(void);
/*
 * Installs the guard, which blocks this UDP port. Call this before the VXLAN
 * device is up, and xfrm_stop() after the device has been removed.
 */
int xfrm_start(uint16_t port);
/*
 * Removes all policies and keys that this daemon or an earlier one has
 * installed for this port. The guard, which blocks the port, is removed last.
 */
void xfrm_stop(uint16_t port);
/*
 * Returns a descriptor that becomes readable when a program has removed IPsec
 * policies, or -1 if the kernel has no IPsec. Call this before the sandbox
 * forbids it.
 */
int xfrm_watch(void);
/*
 * Reads the messages at this descriptor. Returns true if a program has removed
 * all IPsec policies from the kernel, as other IPsec daemons do when they
 * start.
 */
bool xfrm_read_flush(int fd);
/*
 * Returns true if this kernel supports ESP with the cipher that xfrm_add()
 * uses. Otherwise returns false with the reason in "why".
 */
bool xfrm_test(struct reason *why);

/*
 * Installs a key, and the policy that lets packets with ESP pass. Packets that
 * the peer sends may use any installed key of the connection, while packets
 * that we send always use the key installed last. Fails with EEXIST if the SPI
 * is in use.
 */
int xfrm_add(const struct xfrm_sa *sa);
/* Removes only the key. The policy stays until xfrm_block(). */
int xfrm_delete(const struct xfrm_peer *peer, uint32_t spi);
/* Lets the packets of this peer and direction pass without encryption. */
int xfrm_allow_clear(const struct xfrm_peer *peer);
/*
 * Removes the policy that lets the packets of this peer and direction pass, so
 * that the guard (see xfrm_start()) blocks them again.
 */
int xfrm_block(const struct xfrm_peer *peer);

#endif
