/*
 * Tests whether the peer receives packets from the lanes' own source ports
 * (protocol.md 15). NAT or a firewall may let only the mesh's port pass,
 * and a router may choose a link with a smaller MTU by the port. So a test is
 * as large as the largest packet with frames.
 *
 * The peer answers with the length of the test's frame, and that length must
 * name the lane. So the frame is short, and empty frames, which every peer
 * ignores, fill the packet. Each lane has SLEEVE_FRAME_HEADER lengths, so that
 * the packet can have any size.
 *
 * Tests go in rounds. Each test takes one from the lane's "port_rounds", and an
 * answer refills it to PORT_ROUNDS. A lane uses its own port while this count
 * is above 0. Each round also sets "mesh_port_silent", which the answer to a
 * test from the mesh's port clears.
 */
#include <string.h>

#include "weaved/engine/sleeve/sleeve_internal.h"

#define PORT_TEST 32 /* the shortest test of lane 1, as an MTU */
/* Below this MTU, a test of the path could be taken for that of a port. */
#define PORT_MTU_MIN (PORT_TEST + CTL_LANES_MAX * SLEEVE_FRAME_HEADER)
/*
 * An answer lets a lane use its port for this many rounds. A port is not given
 * up after one lost test, because each change of port can reorder packets.
 */
#define PORT_ROUNDS 4
#define PORT_IDLE 600000 /* between two rounds while no frames are sent, ms */

/*
 * While the mesh's port gets no answers, the lanes' own ports are not tested,
 * and so fall out of use. Otherwise their packets would hide that the packets
 * of lane 0 get lost.
 */
static void
test_port(struct sleeve *sleeve, unsigned lane, bool large, uint64_t now)
{
	uint32_t mtu = sleeve->pmtu.mtu == PMTU_UNLIMITED
	    ? *sleeve->conf.pod_mtu
	    : sleeve->pmtu.mtu;
	uint32_t shortest = PORT_TEST + (lane - 1) * SLEEVE_FRAME_HEADER;
	/* Choose the lane's length that empty frames can pad to the MTU. */
	uint32_t len = shortest + (mtu - PORT_TEST) % SLEEVE_FRAME_HEADER;
	uint32_t empty_frames = large ? (mtu - len) / SLEEVE_FRAME_HEADER : 0;

	if (sleeve->port_rounds[lane] > 0)
		sleeve->port_rounds[lane]--;
	if (!sleeve->mesh_port_silent && mtu >= PORT_MTU_MIN)
		sleeve_send_special_from(
		    sleeve, lane, len + FRAME_ETHERNET, empty_frames, now);
}

void
sleeve_test_ports(struct sleeve *sleeve, uint64_t now)
{
	sleeve->ports_due = now + PORT_IDLE;
	for (unsigned lane = 1; lane <= sleeve->conf.ports; lane++)
		test_port(sleeve, lane, true, now);
	sleeve->mesh_port_silent = true;
}

/* A small test keeps a port in use only if its last test was answered. */
void
sleeve_test_used_ports(struct sleeve *sleeve, bool large, uint64_t now)
{
	for (unsigned lane = 1; lane <= sleeve->conf.ports; lane++) {
		bool used = (sleeve->ports_used >> lane & 1) != 0;
		bool last_unanswered = sleeve->port_rounds[lane] < PORT_ROUNDS;

		if (used && (large || sleeve_port_works(sleeve, lane)))
			test_port(sleeve, lane, large || last_unanswered, now);
	}
	sleeve->ports_used = 0;
	sleeve->mesh_port_silent = true;
}

bool
sleeve_port_recv_answer(struct sleeve *sleeve, uint32_t mtu)
{
	uint32_t lane = 1 + (mtu - PORT_TEST) / SLEEVE_FRAME_HEADER;

	if (mtu < PORT_TEST || lane > sleeve->conf.ports ||
	    sleeve->pmtu.mtu < PORT_MTU_MIN) {
		sleeve->mesh_port_silent = false;
		return false;
	}
	sleeve->port_rounds[lane] = PORT_ROUNDS;
	return true;
}

void
sleeve_forget_ports(struct sleeve *sleeve)
{
	memset(sleeve->port_rounds, 0, sizeof(sleeve->port_rounds));
	sleeve->ports_due = 0;
	sleeve->mesh_port_silent = false;
}

bool
sleeve_port_works(const struct sleeve *sleeve, unsigned lane)
{
	return sleeve->port_rounds[lane] > 0;
}

bool
sleeve_port_use(struct sleeve *sleeve, unsigned lane)
{
	sleeve->ports_used |= UINT32_C(1) << lane;
	return sleeve_port_works(sleeve, lane);
}
