/*
 * Sends and receives datagrams on the UDP sockets (protocol-weave.md
 * 7.9). The caller chooses the source address of each packet. Path MTUs are
 * read from the sockets' error queues.
 */
#ifndef ENGINE_OVERLAY_UDP_H
#define ENGINE_OVERLAY_UDP_H

#include <stdbool.h>
#include <stdint.h>

#include "weaved/engine/frame/packet.h"

/* An error that the network or the kernel reported for an earlier packet. */
struct udp_error {
	/* destination of the packet; the address is unset if unknown */
	struct endpoint to;
	uint32_t path_mtu; /* 0 if the error does not contain one */
	bool refused; /* "port unreachable" */
};

/*
 * Sends the next "count" datagrams that *packet contains, len bytes in total.
 * They go from packet->local (unset: any) to packet->to. If count is above
 * 1, count and len must come from packet_run(). Returns 0 or errno.
 */
int udp_send(int fd, const struct packet *packet, unsigned count, size_t len);
/*
 * Receives one datagram or, with UDP_GRO, several from the same sender. If
 * there are several, each except the last has packet->segment bytes. Returns 1
 * if packet was filled, 0 if there was nothing, and -1 with errno on errors.
 */
int udp_receive(int fd, struct packet *packet, struct endpoint *from);
/* Returns the port to which a socket is bound. */
uint16_t udp_port(int fd);
/* Takes one entry off the error queue. Returns false if the queue is empty. */
bool udp_receive_error(int fd, struct udp_error *error);

#endif
