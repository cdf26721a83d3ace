/* Recognises, writes and completes partial checksums; see csum_partial.h. */
#include "weaved/engine/frame/csum_partial.h"

#include <string.h>

#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/frame/frame.h"

static uint16_t
pseudo_sum(const uint8_t *data, size_t len, const struct inet *inet)
{
	return checksum_fold(checksum_pseudo(data + inet->ip, inet->ipv6,
	    inet->protocol, len - inet->transport));
}

bool
csum_partial_possible(const struct inet *inet)
{
	return inet->protocol == INET_TCP && inet->ip == FRAME_ETHERNET &&
	    inet->transport == inet->ip + (inet->ipv6 ? INET_IPV6 : INET_IPV4);
}

bool
csum_partial_is(const uint8_t *data, size_t len, const struct inet *inet)
{
	uint16_t sum = pseudo_sum(data, len, inet);

	return csum_partial_possible(inet) &&
	    memcmp(data + inet->transport + inet_checksum_offset(inet), &sum,
		sizeof(sum)) == 0;
}

void
csum_partial_put(uint8_t *data, size_t len, const struct inet *inet)
{
	uint16_t sum = pseudo_sum(data, len, inet);

	memcpy(data + inet->transport + inet_checksum_offset(inet), &sum,
	    sizeof(sum));
}

void
csum_partial_complete(uint8_t *data, size_t len)
{
	struct inet inet;
	uint8_t *tcp;

	if (!inet_find_whole(data, len, &inet) || inet.protocol != INET_TCP ||
	    !inet_find_payload(data, len, &inet) ||
	    !csum_partial_is(data, len, &inet))
		return;
	/*
	 * Include the checksum field in the sum, because it holds the sum of
	 * the pseudo header.
	 */
	tcp = data + inet.transport;
	checksum_put(tcp + inet_checksum_offset(&inet),
	    checksum_add(0, tcp, len - inet.transport), false);
}
