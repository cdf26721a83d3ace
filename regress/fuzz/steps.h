/*
 * Splits the input of a fuzzer into steps. Each has a byte for its kind, a
 * big-endian length of two bytes, and that many bytes of data.
 */
#ifndef REGRESS_FUZZ_STEPS_H
#define REGRESS_FUZZ_STEPS_H

#include <sys/endian.h>
#include <sys/param.h>

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define STEP_HEADER 3
#define STEPS_MAX 200

struct step {
	unsigned kind;
	/* an allocation of its own, so that a read past its end is detected */
	void *data;
	size_t len;
};

static inline void
require(bool good)
{
	if (!good)
		abort();
}

/* Calls take() for each step, with a kind below "kinds". */
static inline void
steps_run(const uint8_t *input, size_t size, unsigned kinds,
    void (*take)(const struct step *))
{
	for (unsigned i = 0; i < STEPS_MAX && size >= STEP_HEADER; i++) {
		const size_t len = MIN(be16dec(input + 1), size - STEP_HEADER);
		const struct step step = {
		    input[0] % kinds, malloc(MAX(len, 1)), len};

		require(step.data != NULL);
		memcpy(step.data, input + STEP_HEADER, len);
		take(&step);
		free(step.data);
		input += STEP_HEADER + len;
		size -= STEP_HEADER + len;
	}
}

/* Fills a structure with the step's data, which is cut or padded with zeros. */
static inline void
step_fill(const struct step *step, void *object, size_t size)
{
	memset(object, 0, size);
	memcpy(object, step->data, MIN(step->len, size));
}

#endif
