/*
 * The table of the fast path, which the engine shares with the kernel's
 * programs (weaved/bpf/fast.c). It is a BPF map that the engine has mapped into
 * its memory, so the engine changes it without system calls. No value in the
 * table is longer than 64 bits, so each is written in one step, and neither
 * side reads a half-written value.
 *
 * The table says to which peer a pod's frame goes, but not through which
 * device. The devices are in struct fast_links, which the engine cannot change.
 */
#ifndef IPC_FAST_H
#define IPC_FAST_H

#include <linux/types.h>

#define FAST_IDS 4096 /* short ids (protocol-weave.md 2.3) */
#define FAST_SLOTS 16384 /* slots for MAC addresses, a power of two */
#define FAST_WAYS 8 /* number of slots that can hold a given address */
/* fast_mac.used counts units of 2^20 ns, about a millisecond */
#define FAST_TIME_SHIFT 20
/* A bit of a packet's priority that an unprivileged program cannot set. */
#define FAST_PRIORITY_FLAG 0x80000000u

struct fast_mac {
	/* MAC address << 16 | short id of its peer, or 0 if the slot is free */
	__u64 entry;
	/*
	 * when the kernel last forwarded a frame from this address, as
	 * CLOCK_MONOTONIC >> FAST_TIME_SHIFT
	 */
	__u64 used;
};

struct fast_peer {
	/*
	 * IPv4 address of the peer << 32 | our own address towards it, both in
	 * host byte order. 0: the engine carries the frames of this peer.
	 */
	__u64 hop;
	/* counted by the kernel */
	__u64 packets_out;
	__u64 bytes_out;
	__u64 packets_in;
	__u64 bytes_in;
};

struct fast {
	__u32 self; /* our short id, or FAST_IDS to pass no frames at all */
	__u32 mtu; /* IP packets longer than this are left to the engine */
	__u32 least_mtu; /* likewise for received packets other than TCP */
	__u32 port; /* port of the mesh */
	struct fast_peer peers[FAST_IDS]; /* indexed by short id */
	struct fast_mac macs[FAST_SLOTS];
};

/* Interface indexes of the devices between which the programs pass frames. */
struct fast_links {
	__u32 tap; /* TAP device that is a port of the bridge */
	__u32 vxlan;
	/*
	 * TAP device from which the engine reads the received frames that the
	 * BPF programs do not pass to the bridge
	 */
	__u32 miss;
	/* FAST_PRIORITY_FLAG if netcfg's vxlan_filter.c expects it, or 0 */
	__u32 priority_flag;
};

/* Precedes each frame that the engine reads from the device fast_links.miss. */
struct fast_miss {
	/* both in network byte order */
	__be32 vni;
	__be32 from; /* IPv4 address of the sender of the VXLAN packet */
	__u8 zero[8];
};

/*
 * Returns the first of the FAST_WAYS slots in which the address may be. The
 * last of them is still within the table. Fibonacci hashing gives 16 bits,
 * which are then scaled to the number of slots.
 */
static inline __u32
fast_slot(__u64 mac)
{
	__u64 hash = mac * 0x9e3779b97f4a7c15ULL >> 48;

	return (__u32)(hash * (FAST_SLOTS - FAST_WAYS + 1) >> 16);
}

#endif
