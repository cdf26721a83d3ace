/*
 * The fast path's programs, which run in the kernel. They pass frames between
 * pods of this host and pods of other hosts if the engine has entered both MAC
 * addresses and the peer into the table (weaved/ipc/fast.h). The engine gets
 * all other frames.
 *
 *	pod -> bridge -> TAP -- fast_out --> VXLAN device -> peer
 *	                               '--> engine
 *	pod <- bridge <- TAP <-- fast_in --- VXLAN device <- peer
 *	        engine <- other TAP <--'
 *
 * They are compiled for BPF, and weaved/parent/fast.c contains the result.
 * Without CAP_PERFMON, older kernels refuse every comparison of two pointers.
 * So the programs copy what they need of a frame, and never use skb->data.
 */
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/pkt_cls.h>
#include <stddef.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#include "weaved/ipc/fast.h"

/* struct bpf_tunnel_key of Linux 6.0, which older headers lack */
struct key {
	__u32 tunnel_id;
	__u32 remote_ipv4, remote_rest[3];
	__u8 tunnel_tos;
	__u8 tunnel_ttl;
	__u16 tunnel_flags;
	__u32 tunnel_label;
	__u32 local_ipv4, local_rest[3];
};

#define KEY_OLD_SIZE offsetof(struct key, local_ipv4) /* its size before 6.0 */
#define KEY_FLAGS (BPF_F_ZERO_CSUM_TX | BPF_F_DONT_FRAGMENT)
#define KEY_TTL 64
#define ID_BITS 12 /* a VNI is: receiver's short id << ID_BITS | sender's */
#define GROUP_BIT 1 /* in the first byte of a multicast MAC address */
#define LEN_UNKNOWN 0xffff /* makes is_too_long() true */
#define IPV4_PROTOCOL (ETH_HLEN + 9) /* offsets in a frame, bytes */
#define IPV6_NEXT (ETH_HLEN + 6)
#define IPV6_HEADER_LEN 40
#define TCP_DATA_OFFSET_AT 12 /* offset of that field in a TCP header */
#define UDP_HEADER_LEN 8
/* Keeps the compiler from computing a value again in another way. */
#define OPAQUE(x) asm volatile("" : "+r"(x))

struct fast fast; /* becomes the map ".bss" */

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct fast_links);
} links SEC(".maps");

static __always_inline __u64
mac_read(const unsigned char *p)
{
	return (__u64)p[0] << 40 | (__u64)p[1] << 32 | (__u64)p[2] << 24 |
	    (__u64)p[3] << 16 | (__u64)p[4] << 8 | p[5];
}

/*
 * Returns the short id of the peer that has the MAC address at p, or FAST_IDS
 * if the address is unknown. Sets *found to its slot.
 *
 * Each computed index doubles the work of Linux 5.10's verifier, which then
 * gives up. So only the first slot is computed, and the others follow it.
 */
static __always_inline __u32
mac_find(const unsigned char *p, struct fast_mac **found)
{
	__u64 mac = mac_read(p), slot = fast_slot(mac);
	struct fast_mac *ways;

	OPAQUE(slot);
	ways = &fast.macs[slot];
	OPAQUE(ways);
#pragma unroll
	for (int i = 0; i < FAST_WAYS; i++) {
		__u64 entry = *(volatile __u64 *)&ways[i].entry;

		*found = &ways[i];
		/* An entry is MAC address << 16 | short id, or 0. */
		if (entry >> 16 == mac && entry != 0)
			return entry & (FAST_IDS - 1);
	}
	return FAST_IDS;
}

static __always_inline void
count_and_mark_used(struct __sk_buff *skb, struct fast_mac *source,
    __u64 *packets, __u64 *bytes)
{
	__u64 now = bpf_ktime_get_ns() >> FAST_TIME_SHIFT;

	if (source->used != now)
		source->used = now;
	__sync_fetch_and_add(packets, skb->gso_segs > 1 ? skb->gso_segs : 1);
	__sync_fetch_and_add(bytes, skb->len);
}

/*
 * Returns the protocol of the frame's IP packet, or 0 if it has none. Sets *at
 * to the offset of that protocol's header.
 */
static __always_inline __u8
find_transport(struct __sk_buff *skb, __u32 *at)
{
	__u8 protocol = 0, length = 0;

	*at = ETH_HLEN;
	if (skb->protocol == bpf_htons(ETH_P_IP)) {
		bpf_skb_load_bytes(skb, IPV4_PROTOCOL, &protocol, 1);
		bpf_skb_load_bytes(skb, ETH_HLEN, &length, 1);
		*at += (length & 0xf) * 4;
	} else if (skb->protocol == bpf_htons(ETH_P_IPV6)) {
		bpf_skb_load_bytes(skb, IPV6_NEXT, &protocol, 1);
		*at += IPV6_HEADER_LEN;
	}
	return protocol;
}

/*
 * Returns true if the packet may be the mesh's own traffic: it comes from this
 * host, and from the mesh's port or to a peer's (for UDP, the VXLAN port, which
 * is one higher).
 */
static __always_inline int
may_be_mesh_traffic(struct __sk_buff *skb)
{
	__be16 ports[2] = {0};
	__u8 protocol;
	__u32 at;

	if (skb->ingress_ifindex != 0)
		return 0;
	protocol = find_transport(skb, &at);
	return (protocol == IPPROTO_TCP || protocol == IPPROTO_UDP) &&
	    bpf_skb_load_bytes(skb, at, ports, sizeof(ports)) == 0 &&
	    (bpf_ntohs(ports[0]) == fast.port ||
		bpf_ntohs(ports[1]) == fast.port + (protocol == IPPROTO_UDP));
}

/*
 * Returns the length of the headers of a super-frame, or LEN_UNKNOWN if that
 * length is unknown. Each frame that is cut from the super-frame gets headers
 * of the same length.
 */
static __always_inline __u32
headers_len(struct __sk_buff *skb)
{
	__u32 at;
	__u8 protocol = find_transport(skb, &at), length = 0;

	if (protocol == IPPROTO_UDP)
		return at + UDP_HEADER_LEN;
	if (protocol != IPPROTO_TCP ||
	    bpf_skb_load_bytes(skb, at + TCP_DATA_OFFSET_AT, &length, 1) != 0)
		return LEN_UNKNOWN;
	return at + (length >> 4) * 4;
}

static __always_inline int
is_too_long(struct __sk_buff *skb, __u32 mtu)
{
	__u32 len = skb->len;

	if (skb->gso_size != 0)
		len = headers_len(skb) + skb->gso_size;
	return len > mtu + ETH_HLEN;
}

/* Returns true if the engine must fragment or refuse a received frame. */
static __always_inline int
is_too_long_for_pods(struct __sk_buff *skb)
{
	__u32 at;

	return is_too_long(skb, fast.least_mtu) &&
	    (find_transport(skb, &at) != IPPROTO_TCP ||
		is_too_long(skb, fast.mtu));
}

/*
 * Handles a frame that the bridge sends to the TAP. Sends it through the VXLAN
 * device, or returns TC_ACT_OK to leave it to the engine.
 */
SEC("tc")
int
fast_out(struct __sk_buff *skb)
{
	unsigned char data[ETH_HLEN] = {0};
	struct key key = {.tunnel_ttl = KEY_TTL};
	struct fast_mac *source, *destination;
	__u32 zero = 0, self = fast.self, id;
	struct fast_links *to = bpf_map_lookup_elem(&links, &zero);
	struct fast_peer *peer;
	__u64 hop;

	/*
	 * Only untagged unicast frames from a known local MAC address qualify.
	 */
	if (to == NULL || bpf_skb_load_bytes(skb, 0, data, sizeof(data)) != 0 ||
	    self >= FAST_IDS || (data[0] & GROUP_BIT) != 0 ||
	    skb->vlan_present || is_too_long(skb, fast.mtu) ||
	    mac_find(data + ETH_ALEN, &source) != self)
		return TC_ACT_OK;
	id = mac_find(data, &destination);
	if (id >= FAST_IDS || id == self || may_be_mesh_traffic(skb))
		return TC_ACT_OK;
	peer = &fast.peers[id];
	/* "hop" is the peer's address << 32 | ours; 0 selects the engine. */
	hop = *(volatile __u64 *)&peer->hop;
	if (hop == 0)
		return TC_ACT_OK;
	/* The VNI has the short ids of the receiver and of the sender. */
	key.tunnel_id = id << ID_BITS | self;
	key.remote_ipv4 = hop >> 32;
	key.local_ipv4 = (__u32)hop;
	if (bpf_skb_set_tunnel_key(skb, (void *)&key, sizeof(key), KEY_FLAGS) !=
		0 &&
	    bpf_skb_set_tunnel_key(
		skb, (void *)&key, KEY_OLD_SIZE, KEY_FLAGS) != 0)
		return TC_ACT_OK;
	count_and_mark_used(skb, source, &peer->packets_out, &peer->bytes_out);
	/* The host's rules and routes for this mark are not meant for VXLAN. */
	skb->mark = 0;
	skb->priority |= to->priority_flag;
	return bpf_redirect(to->vxlan, 0);
}

/* Handles what the VXLAN device receives. */
SEC("tc")
int
fast_in(struct __sk_buff *skb)
{
	unsigned char data[ETH_HLEN] = {0};
	struct fast_mac *source, *destination;
	struct key key = {0};
	struct fast_miss miss = {0};
	__u32 zero = 0, self = fast.self, id;
	struct fast_links *to = bpf_map_lookup_elem(&links, &zero);
	struct fast_peer *peer;

	/*
	 * This also drops packets that came by IPv6, because
	 * bpf_skb_get_tunnel_key() fails for them.
	 */
	if (to == NULL ||
	    bpf_skb_get_tunnel_key(skb, (void *)&key, KEY_OLD_SIZE, 0) != 0 ||
	    bpf_skb_load_bytes(skb, 0, data, sizeof(data)) != 0)
		return TC_ACT_SHOT;
	/* "id" is the sender's short id. */
	id = key.tunnel_id & (FAST_IDS - 1);
	peer = &fast.peers[id];
	/*
	 * Deliver a unicast frame for this host, if it comes from its peer's
	 * address and both MAC addresses are where the table has them.
	 */
	if (key.tunnel_id >> ID_BITS == self && (data[0] & GROUP_BIT) == 0 &&
	    *(volatile __u64 *)&peer->hop >> 32 == key.remote_ipv4 &&
	    !is_too_long_for_pods(skb) &&
	    mac_find(data, &destination) == self &&
	    mac_find(data + ETH_ALEN, &source) == id) {
		count_and_mark_used(
		    skb, source, &peer->packets_in, &peer->bytes_in);
		skb->mark = 0;
		return bpf_redirect(to->tap, BPF_F_INGRESS);
	}
	/* Pass all other frames to the engine, behind a struct fast_miss. */
	miss.vni = bpf_htonl(key.tunnel_id);
	miss.from = bpf_htonl(key.remote_ipv4);
	if (bpf_skb_change_head(skb, sizeof(miss), 0) != 0 ||
	    bpf_skb_store_bytes(skb, 0, &miss, sizeof(miss), 0) != 0)
		return TC_ACT_SHOT;
	return bpf_redirect(to->miss, 0);
}

char _license[] SEC("license") = "Dual BSD/GPL";
