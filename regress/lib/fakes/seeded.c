#include <err.h>
#include <string.h>

#include <sodium.h>

#include "regress/lib/fakes/seeded.h"

static uint64_t random_state;

static const char *
random_name(void)
{
	return "seeded";
}

/* splitmix64: fast, and the same numbers each time. */
uint64_t
seeded_next(void)
{
	uint64_t z = random_state += UINT64_C(0x9e3779b97f4a7c15);

	z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
	return z ^ z >> 31;
}

static uint32_t
random_number(void)
{
	return (uint32_t)seeded_next();
}

static void
random_fill(void *buf, const size_t len)
{
	uint64_t next;

	for (size_t i = 0; i < len; i += sizeof(next)) {
		next = seeded_next();
		memcpy((uint8_t *)buf + i, &next,
		    len - i < sizeof(next) ? len - i : sizeof(next));
	}
}

static randombytes_implementation random_source = {
    .implementation_name = random_name,
    .random = random_number,
    .buf = random_fill,
};

void
seeded_init(uint64_t seed)
{
	if (randombytes_set_implementation(&random_source) != 0 ||
	    sodium_init() == -1)
		errx(1, "cannot use libsodium");
	random_state = seed; /* set it after sodium_init(), which changes it */
}
