/*
 * Compiles our AEGIS-256 code for vectors of 256 and 512 bits so that tests can
 * run it on every machine: the compiler emulates the vectors, and plain C
 * replaces the CPU's AES instructions.
 */
#ifndef LIB_VECTORS_EMULATED_AEGIS_H
#define LIB_VECTORS_EMULATED_AEGIS_H

#include "weaved/engine/cipher/aegis_code.h"

extern const struct aegis_code emulated_aegis256;
extern const struct aegis_code emulated_aegis512;

#endif

#ifdef EMULATED

#include <string.h>

#include "regress/lib/vectors/plain_aegis.h"

#define TARGET
#define ROUND(a, b) emulated_round(a, b)
#define IN_REGISTER(v)

typedef uint64_t emulated_vector
    __attribute__((vector_size(SLOTS * PLAIN_AEGIS_BLOCK)));

/*
 * Not inline, because the compiler would need many seconds if it copied this
 * code to each place that calls the function.
 */
static __attribute__((noinline)) emulated_vector
emulated_round(emulated_vector a, emulated_vector b)
{
	uint8_t in[SLOTS][PLAIN_AEGIS_BLOCK], key[SLOTS][PLAIN_AEGIS_BLOCK];

	memcpy(in, &a, sizeof(in));
	memcpy(key, &b, sizeof(key));
	for (int i = 0; i < SLOTS; i++)
		plain_aegis_round(in[i], key[i], in[i]);
	memcpy(&a, in, sizeof(in));
	return a;
}

#include "weaved/engine/cipher/aegis_slots.h"

const struct aegis_code EMULATED = {
    .name = "emulated",
    .width = WIDTH,
    .seal = seal,
    .open = open,
};

#endif
