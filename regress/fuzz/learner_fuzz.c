/*
 * The input is a DNS answer, and IP packets that each follow a byte with their
 * length. The length 255 stands for the whole rest of the input.
 */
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
	for (size_t at = 0, n; at + 1 < len; at += 1 + n) {
		uint8_t *packet;

		n = data[at] == UINT8_MAX ? len - at - 1 : data[at];
		if (n == 0 || at + n >= len)
			break;
		if ((packet = malloc(n)) == NULL)
			abort();
		replies_read(memcpy(packet, data + at + 1, n), n, take);
		free(packet);
	}
	return 0;
}
