/* Senders and listeners of multicast groups, of IPv4 or IPv6. */
#ifndef LIB_TRAFFIC_GROUPS_H
#define LIB_TRAFFIC_GROUPS_H

#include <sys/socket.h>

#include "regress/lib/traffic/traffic.h"

#define GROUPS_PER_SOCKET 20 /* Linux's default limit */

/*
 * Gives the pod a route to groups and a link-local IPv6 address. It then
 * repeats a join's report immediately, so that only a query can repair a loss.
 */
void group_prepare(struct pod *pod);
struct sockaddr_storage group_address(const char *group);
/* Returns a socket of the pod that has joined the group. */
int group_join(struct pod *pod, const char *group);
/* Joins consecutive IPv4 groups, with a socket for each GROUPS_PER_SOCKET. */
void group_join_many(
    struct pod *pod, const char *first, unsigned count, int sockets[]);
int group_sender(struct pod *pod, const char *group);
/* Sends a datagram from one socket. Returns true if the other gets it. */
bool group_arrives(int from, int to);
/* Sends frames of up to 4,800 bytes to a group that nobody has joined. */
void group_flood(struct pod *pod, unsigned count, size_t size);
/* Moves a port of net_pod() to another host. The pod keeps its groups. */
void group_move_port(struct pod *pod, struct host *host);

#endif
