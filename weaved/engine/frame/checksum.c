/* The Internet checksum, with vector instructions; see checksum.h. */
#include "weaved/engine/frame/checksum.h"

#include <string.h>

/*
 * Number of 32-bit lanes in a vector. Four lanes, or 128 bits, fit into one
 * vector register on every machine. Wider vectors would take several registers
 * each on some machines, which have too few registers for that.
 */
#define LANES 4
#define IPV4_CHECKSUM 10
#define IPV4_HEADER 20 /* without options */

typedef uint32_t checksum_vector __attribute__((vector_size(4 * LANES)));

/*
 * Adds len bytes to the sum and, if "copy" is true, copies them to "to". This
 * function is always inlined, so that its loops need not test "copy" each time.
 */
static inline __attribute__((always_inline)) uint64_t
add(uint64_t sum, bool copy, uint8_t *to, const uint8_t *data, size_t len)
{
	checksum_vector all = {0}, high = {0}, all2 = {0}, high2 = {0};
	checksum_vector a, b, low;
	uint32_t word;

	/*
	 * Each lane adds up whole words of 32 bits, which may overflow, and
	 * their upper halves. The sum of the lower halves is the difference
	 * between the two. This is faster than adding up the lower halves.
	 *
	 * Each lane can add 2^16 halves without overflow. So the four lanes
	 * together can add 2^19 bytes, which is the maximum of len.
	 */
#pragma GCC unroll 2
	for (; len >= 2 * sizeof(a); len -= 2 * sizeof(a)) {
		memcpy(&a, data, sizeof(a));
		memcpy(&b, data + sizeof(a), sizeof(b));
		data += 2 * sizeof(a);
		if (copy) {
			memcpy(to, &a, sizeof(a));
			memcpy(to + sizeof(a), &b, sizeof(b));
			to += 2 * sizeof(a);
		}
		all += a;
		high += a >> 16;
		all2 += b;
		high2 += b >> 16;
	}
	high += high2;
	low = all + all2 - (high << 16);
	low += high;
	for (int i = 0; i < LANES; i++)
		sum += low[i];
	for (; len >= sizeof(word); len -= sizeof(word)) {
		memcpy(&word, data, sizeof(word));
		data += sizeof(word);
		if (copy) {
			memcpy(to, &word, sizeof(word));
			to += sizeof(word);
		}
		sum += (word & 0xffff) + (word >> 16);
	}
	if (len != 0) {
		word = 0;
		memcpy(&word, data, len);
		if (copy)
			memcpy(to, data, len);
		sum += (word & 0xffff) + (word >> 16);
	}
	return sum;
}

uint64_t
checksum_add(uint64_t sum, const uint8_t *data, size_t len)
{
	return add(sum, false, NULL, data, len);
}

uint64_t
checksum_copy(uint64_t sum, uint8_t *to, const uint8_t *from, size_t len)
{
	return add(sum, true, to, from, len);
}

void
checksum_put(uint8_t *p, uint64_t sum, bool udp)
{
	uint16_t value = (uint16_t)~checksum_fold(sum);

	if (udp && value == 0)
		value = 0xffff;
	memcpy(p, &value, sizeof(value));
}

void
checksum_ipv4(uint8_t *ip, size_t len)
{
	memset(ip + IPV4_CHECKSUM, 0, 2);
	checksum_put(ip + IPV4_CHECKSUM,
	    len == IPV4_HEADER ? checksum_words(ip, IPV4_HEADER)
			       : checksum_add(0, ip, len),
	    false);
}
