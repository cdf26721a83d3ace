/*
 * Traffic between pods. All payloads repeat WATCH_MARKER, so that the watch
 * process (watch.h) notices any that cross the underlay unencrypted. Each call
 * makes one attempt that takes about a second at most; tests repeat it with
 * NET_WAIT().
 */
#ifndef LIB_TRAFFIC_TRAFFIC_H
#define LIB_TRAFFIC_TRAFFIC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "regress/lib/hosts/net.h"

#define TRAFFIC_PORT 7777 /* port on which pods listen */

/* Makes a socket inside a namespace, or fails the test. */
int traffic_socket(struct net *net, int ns, int domain, int type, int protocol);
/*
 * Returns a UDP socket of the pod, bound to this port. If port is 0, the kernel
 * chooses one.
 */
int traffic_udp(struct pod *pod, uint16_t port);

/*
 * Returns true if an ICMP echo with this many bytes of payload is answered. The
 * IP packet is 28 bytes longer.
 */
bool pod_pings(struct pod *from, struct pod *to, size_t size);
/*
 * Like pod_pings(), with the flag "don't fragment". Returns false with errno
 * EMSGSIZE if the pod was told that the packet is too big.
 */
bool pod_pings_df(struct pod *from, struct pod *to, size_t size);
/* Returns true if all pods can ping each other. */
bool net_pings_all(struct net *net);
/* Returns true if one datagram arrives unchanged. */
bool pod_sends_udp(struct pod *from, struct pod *to, size_t size);
/*
 * Like pod_sends_udp(), but sends to a broadcast or multicast address, and with
 * the flag "don't fragment".
 */
bool pod_sends_group(
    struct pod *from, struct pod *to, const char *address, size_t size);
/*
 * Sends this many bytes in both directions at once on one TCP connection.
 * Returns true if they arrive unchanged.
 */
bool pod_exchanges_tcp(struct pod *from, struct pod *to, size_t bytes);

/* One end of a TCP exchange. Both ends send the same pattern and expect it. */
struct traffic_stream {
	int s;
	size_t sent;
	size_t received;
	size_t bytes; /* how many to send */
};
/*
 * The steps of pod_exchanges_tcp(). Reading and writing do not wait. They
 * return false if the connection has ended, or if wrong bytes have arrived.
 */
bool traffic_connect(struct pod *from, struct pod *to, size_t bytes,
    struct traffic_stream streams[2]);
bool traffic_read(struct traffic_stream *stream);
bool traffic_write(struct traffic_stream *stream);

/* A frame with this EtherType and, unless vlan is 0, a VLAN tag. */
struct traffic_frame {
	const uint8_t *to; /* destination MAC */
	uint16_t type;
	uint16_t vlan;
	size_t size; /* payload, bytes */
};
bool pod_sends_frame(
    struct pod *from, struct pod *to, const struct traffic_frame *frame);
/*
 * Sends "count" UDP broadcasts, and waits a while for each to arrive. Returns
 * how many datagrams arrived: fewer than "count" if some were lost, more if
 * some arrived twice.
 */
size_t pod_broadcasts(struct pod *from, struct pod *to, size_t count);
/* Returns what the kernel knows as the path MTU from one pod to the other. */
int pod_path_mtu(struct pod *from, struct pod *to);
/* Reads all datagrams waiting in a socket and returns how many there were. */
size_t traffic_drain(int s);

#endif
