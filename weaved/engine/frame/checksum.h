/*
 * The Internet checksum (RFC 1071). It sums 16-bit words as they lie in memory.
 * So store a folded sum without swapping its bytes, and convert numbers to
 * network order before adding them.
 */
#ifndef ENGINE_FRAME_CHECKSUM_H
#define ENGINE_FRAME_CHECKSUM_H

#include <arpa/inet.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/*
 * Adds the len bytes at "data" to "sum" and returns the result. len is at most
 * 2^19. If a checksum is added up from several pieces of data, each piece
 * except the last must have an even length.
 */
uint64_t checksum_add(uint64_t sum, const uint8_t *data, size_t len);
/*
 * Like checksum_add(), but also copies the bytes to "to". This is faster than a
 * separate memcpy().
 */
uint64_t checksum_copy(
    uint64_t sum, uint8_t *to, const uint8_t *from, size_t len);
/*
 * Stores the complement of sum at p. For UDP, 0 is stored as 0xffff, because 0
 * means that there is no checksum.
 */
void checksum_put(uint8_t *p, uint64_t sum, bool udp);
/* Recomputes the checksum of an IPv4 header of len bytes. */
void checksum_ipv4(uint8_t *ip, size_t len);

/* Sums a few words quickly. len must be a constant multiple of 4. */
static inline uint64_t
checksum_words(const uint8_t *data, size_t len)
{
	uint64_t sum = 0;
	uint32_t word;

#pragma GCC unroll 8
	for (size_t i = 0; i < len; i += sizeof(word)) {
		memcpy(&word, data + i, sizeof(word));
		sum += word;
	}
	return sum;
}

/* Folds a sum to 16 bits without complementing it. */
static inline uint16_t
checksum_fold(uint64_t sum)
{
	/* Adding the swapped halves leaves their sum and its carry on top. */
	uint32_t half = (uint32_t)((sum + (sum << 32 | sum >> 32)) >> 32);

	return (uint16_t)((half + (half << 16 | half >> 16)) >> 16);
}

/*
 * Returns the sum of the pseudo header for len bytes of TCP (6) or UDP (17).
 * The addresses come from the IP header at ip.
 */
static inline uint64_t
checksum_pseudo(const uint8_t *ip, bool ipv6, uint8_t protocol, size_t len)
{
	uint64_t sum =
	    ipv6 ? checksum_words(ip + 8, 32) : checksum_words(ip + 12, 8);

	return sum + htons(protocol) + htonl((uint32_t)len);
}

#endif
