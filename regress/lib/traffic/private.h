/*
 * One-way flows of numbered datagrams, and spies that notice them on a host.
 * Nothing answers a flow, so it teaches the mesh no MAC address of a receiver.
 */
#ifndef LIB_TRAFFIC_PRIVATE_H
#define LIB_TRAFFIC_PRIVATE_H

#include "regress/lib/hosts/net.h"

#define PRIVATE_FLOWS 32 /* flows that one test can make */

struct private_flow {
	uint32_t number;
	int out, in; /* connected socket of the sender; that of the receiver */
	size_t size; /* payload of each datagram, bytes */
	uint32_t sent, received;
	uint32_t next; /* one more than the highest number received */
	uint32_t late; /* datagrams that came twice or after a later one */
};

/*
 * Makes a host whose daemon will not encrypt its connection to "parent", which
 * it dials, and will have no other connection. The host's spy then sees all
 * that the daemon can read, also while it relays. "parent" is NULL for the
 * first.
 */
struct host *private_host(struct net *net, struct host *parent);
/* Gives the pod a permanent entry, so that it sends no ARP for this address. */
void private_neighbour(
    struct pod *pod, const char *address, const struct pod *owner);
/* The namespace "to" must have this address of IPv4 or IPv6. */
struct private_flow private_open(struct pod *from, int to, const char *address);
void private_send(struct private_flow *flow, uint32_t count);
/* Reads what has arrived, and returns flow->received. */
uint32_t private_receive(struct private_flow *flow);
/* Sends datagrams, and requires that all arrive, in order. */
void private_require(struct private_flow *flow, uint32_t count);
/* Returns a socket that gets the packets of all interfaces of the host. */
int private_spy(struct host *host);
/* Returns a bit for each flow that the spy has seen since the last call. */
uint32_t private_seen(int spy);

#endif
