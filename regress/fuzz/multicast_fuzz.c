/* Each input is a frame from a pod, and also the announcement of a peer. */
#include <sys/endian.h>

#include <stdlib.h>

#include "weaved/engine/multicast/listeners.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static uint64_t
gone(uint64_t peer)
{
	return 0;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static struct listeners listeners;
	static struct snoop snoop;
	struct frame frame = {data, len};
	struct ipaddr group = {0};

	frame_decode(&frame);
	snoop_start(&snoop, 1);
	snoop_frame(&snoop, &frame, true, 1);
	for (size_t i = 1; i < snoop.n; i++)
		if (ipaddr_compare(
			snoop.groups[i - 1].addr, snoop.groups[i].addr) >= 0)
			abort();
	if (igmp_data_group(&frame, &group) && snoop.n > 0)
		abort();
	listeners_receive(
	    &listeners, 1, len < 8 ? 0 : be64dec(data), data, len, 1);
	listeners_want(&listeners, 1, group);
	listeners_sweep(&listeners, gone, 1);
	return 0;
}
