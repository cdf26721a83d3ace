/* Random numbers that are the same in each run, in place of the kernel's. */
#ifndef TEST_SEEDED_H
#define TEST_SEEDED_H

#include <stdint.h>

/* Starts the sequence of this seed, and makes libsodium draw from it. */
void seeded_init(uint64_t seed);
/* Returns the next number of the sequence. */
uint64_t seeded_next(void);

#endif
