/* The Internet checksum (RFC 1071) for probes. The engine has a faster one. */
#ifndef COMMON_NET_IN_CKSUM_H
#define COMMON_NET_IN_CKSUM_H

#include <stddef.h>
#include <stdint.h>

/* Adds the data to a sum, such as that of a pseudo header. */
uint32_t in_cksum_add(uint32_t sum, const void *data, size_t len);
/* Adds the data too, and returns the checksum in network byte order. */
uint16_t in_cksum(uint32_t sum, const void *data, size_t len);

#endif
