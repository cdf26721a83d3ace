/* Frames that pods send to the port of the health check. */
#include "weaved/health/packets.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	uint8_t frame[HEALTH_FRAME_MAX];
	struct health_packet packet;

	if (health_decode(data, len, &packet))
		health_encode(&packet, frame);
	return 0;
}
