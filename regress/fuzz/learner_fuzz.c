/* The input is a DNS answer, and IP packets that each follow their length. */
#include <stdlib.h>
#include <string.h>

#include "weaved/learner/replies.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void
take(const struct learned *learned)
{
	if (learned->nids - 1u >= LEARNED_MAX ||
	    learned->naddrs - 1u >= LEARNED_MAX || learned->ttl > INT32_MAX)
		abort();
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	if (answer_read(data, len, take) > len)
		abort();
	for (size_t at = 0; at < len && data[at] > 0 && at + data[at] < len;
	    at += 1u + data[at]) {
		uint8_t *packet = malloc(data[at]);

		if (packet == NULL)
			abort();
		replies_read(
		    memcpy(packet, data + at + 1, data[at]), data[at], take);
		free(packet);
	}
	return 0;
}
