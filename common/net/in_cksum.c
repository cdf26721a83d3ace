#include <arpa/inet.h>

#include "common/net/in_cksum.h"

uint32_t
in_cksum_add(uint32_t sum, const void *data, size_t len)
{
	const uint8_t *bytes = data;

	for (size_t i = 0; i < len; i++)
		sum += (uint32_t)bytes[i] << (i % 2 == 0 ? 8 : 0);
	return sum;
}

uint16_t
in_cksum(uint32_t sum, const void *data, size_t len)
{
	sum = in_cksum_add(sum, data, len);
	while (sum >> 16 != 0)
		sum = (sum & 0xffff) + (sum >> 16);
	return htons((uint16_t)~sum);
}
