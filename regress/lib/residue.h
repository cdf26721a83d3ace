/*
 * Finds secrets that a function leaves behind on the stack. The function runs
 * on a stack of its own, which is searched after it has returned.
 */
#ifndef REGRESS_RESIDUE_H
#define REGRESS_RESIDUE_H

#include <stddef.h>
#include <stdint.h>

/*
 * After residue_init() the random generator returns only these bytes, over
 * and over.
 */
extern const uint8_t residue_random[32];

/* Must be called instead of sodium_init(). */
void residue_init(void);
void residue_run(void (*function)(void));
/*
 * Returns how often these bytes occur on the stack of the last residue_run().
 */
size_t residue_count(const void *bytes, size_t len);
/*
 * Fails the test if the first 16 bytes of secret are on the stack of the last
 * residue_run(). Even such a part of a secret must not be left there.
 */
void residue_check(const char *what, const void *secret);

/*
 * Returns a child process that was never started. Messages that the parent
 * sends to it are dropped.
 */
struct spawn *residue_child(void);

#endif
