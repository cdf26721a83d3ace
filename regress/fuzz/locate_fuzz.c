/*
 * Makes the probes for a frame, and the answer to it. A probe must not depend
 * on anything after the frame's headers.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/engine/frame/inet.h"
#include "weaved/engine/frame/arp.h"
#include "weaved/engine/frame/locate.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static size_t
headers_len(const uint8_t *data, size_t len)
{
	struct inet inet;

	if (inet_find_ip(data, len, &inet))
		return inet.ip + (inet.ipv6 ? INET_IPV6 : INET_IPV4);
	return len < ARP_LEN ? len : ARP_LEN;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct frame frame = {data, len},
		     headers = {data, headers_len(data, len)};
	uint8_t probe[LOCATE_LEN_MAX], again[LOCATE_LEN_MAX];

	if (len < FRAME_ETHERNET)
		return 0;
	for (enum locate_probe kind = 0; kind <= LOCATE_QUERY; kind++) {
		size_t made = locate_encode(kind, &frame, 2, probe);

		if (made > LOCATE_LEN_MAX ||
		    made != locate_encode(kind, &headers, 2, again) ||
		    memcmp(probe, again, made) != 0)
			abort();
	}
	/* Two daemons must not answer each other for ever. */
	frame = (struct frame){probe, locate_answer(&frame, probe)};
	if (locate_answer(&frame, again) != 0)
		abort();
	return 0;
}
