/* A pod's address from a peer. If accepted, it encodes to the same bytes. */
#include <stdlib.h>
#include <string.h>

#include "weaved/ipc/pod_address.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	uint8_t again[POD_ADDRESS_WIRE_MAX];
	struct pod_address pod;
	size_t n;

	if (!pod_address_decode(&pod, data, len))
		return 0;
	n = pod_address_encode(&pod, again);
	if (n > len || memcmp(again, data, n) != 0)
		abort();
	return 0;
}
