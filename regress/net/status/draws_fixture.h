/*
 * Tests that draw many set-ups at random, each in its own process and network.
 * SOAK_SEED is the seed of the first draw, and SOAK_DRAWS their number.
 */
#ifndef NET_STATUS_DRAWS_FIXTURE_H
#define NET_STATUS_DRAWS_FIXTURE_H

#include <sys/mman.h>
#include <sys/wait.h>

#include <stdlib.h>

#include "regress/lib/hosts/net.h"

#define PICK(...) pick((const char *const[]){__VA_ARGS__, NULL})

static const char *
pick(const char *const *words)
{
	long n = 1;

	while (words[n] != NULL)
		n++;
	return words[random() % n];
}

static unsigned
draws_count(unsigned usual, unsigned in_soak)
{
	const char *count = getenv("SOAK_DRAWS");

	if (count != NULL)
		return (unsigned)strtoul(count, NULL, 10);
	return getenv("SOAK_SECONDS") != NULL ? in_soak : usual;
}

/*
 * Returns an array of n outcomes of this size, which draw() has filled in.
 * A draw that fails makes the test fail.
 */
static void *
draws_run(unsigned n, unsigned parallel, size_t size,
    void (*draw)(unsigned seed, void *outcome))
{
	const char *seed = getenv("SOAK_SEED");
	const unsigned first =
	    seed == NULL ? 1 : (unsigned)strtoul(seed, NULL, 10);
	char *outcomes = mmap(NULL, n * size, PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	unsigned failures = 0;
	int status;

	ATF_REQUIRE(outcomes != MAP_FAILED);
	for (unsigned i = 0; i < n + parallel; i++) {
		if (i >= parallel && wait(&status) != -1)
			failures += status != 0;
		if (i < n && net_fork() == 0) {
			draw(first + i, outcomes + i * size);
			exit(0);
		}
	}
	ATF_CHECK_EQ(0, failures);
	return outcomes;
}

#endif
