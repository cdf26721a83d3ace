/*
 * Tests whether the peer receives packets from the lanes' own source ports
 * (docs/protocol.md 15). NAT or a firewall may let only the mesh's port pass.
 * The test of lane k has the size of an MTU of PORT_TEST + k, which no search
 * for the MTU tries.
 */
#include <string.h>

#include "weaved/engine/sleeve/sleeve_internal.h"

#define PORT_TEST 32
/*
 * An answer lets a lane use its port for this many rounds. A port is not given
 * up after one lost test, because each change of port can reorder packets.
 */
#define PORT_ROUNDS 4

/*
 * While the mesh's port gets no answers, the others are not tested, and so are
 * given up. Otherwise their packets would hide from liveness.c that the packets
 * of lane 0 get lost.
 */
void
sleeve_test_ports(struct sleeve *sleeve, uint64_t now)
{
	for (unsigned lane = 1; lane <= sleeve->conf.ports; lane++) {
		if (sleeve->port_rounds[lane] > 0)
			sleeve->port_rounds[lane]--;
		if (!sleeve->unanswered)
			sleeve_send_special_from(sleeve, lane,
			    PORT_TEST + lane + FRAME_ETHERNET, now);
	}
	sleeve->unanswered = true;
}

bool
sleeve_port_answered(struct sleeve *sleeve, uint32_t mtu)
{
	if (mtu <= PORT_TEST || mtu > PORT_TEST + sleeve->conf.ports) {
		sleeve->unanswered = false;
		return false;
	}
	sleeve->port_rounds[mtu - PORT_TEST] = PORT_ROUNDS;
	return true;
}

void
sleeve_forget_ports(struct sleeve *sleeve)
{
	memset(sleeve->port_rounds, 0, sizeof(sleeve->port_rounds));
	sleeve->unanswered = false;
}

bool
sleeve_port_works(const struct sleeve *sleeve, unsigned lane)
{
	return sleeve->port_rounds[lane] > 0;
}
