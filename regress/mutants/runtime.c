/*
 * Linked into every program that "make mutants" builds. There each condition C
 * of the product has become mutant(NUMBER, C).
 *
 * The soft limit RLIMIT_LOCKS selects what happens. Linux ignores that limit,
 * and children with an empty environment inherit it:
 *
 *	below FIRST_MUTANT: record in the file HITS/LIMIT which values each
 *	    condition has had
 *	FIRST_MUTANT + 3 * NUMBER + CHANGE: make that condition false (0),
 *	    true (1), or its opposite (2)
 */
#include <sys/mman.h>
#include <sys/resource.h>

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "common/files/landlock.h"
#include "regress/mutants/runtime.h"

#ifndef HITS
#define HITS "hits"
#endif
#define FIRST_MUTANT (1 << 20)

int __real_landlock_enforce(int);
int __wrap_landlock_enforce(int);

static unsigned char *hits; /* two bytes a condition: was false, was true */
static rlim_t selected = RLIM_INFINITY;

__attribute__((constructor(101))) static void
mutant_init(void)
{
	char path[sizeof(HITS) + 32];
	struct rlimit limit;
	void *map;
	int fd;

	if (getrlimit(RLIMIT_LOCKS, &limit) == -1)
		return;
	if (limit.rlim_cur >= FIRST_MUTANT) {
		selected = limit.rlim_cur - FIRST_MUTANT;
		return;
	}
	snprintf(path, sizeof(path), HITS "/%lu", limit.rlim_cur);
	if ((fd = open(path, O_RDWR)) == -1)
		return;
	map = mmap(NULL, (size_t)lseek(fd, 0, SEEK_END), PROT_WRITE, MAP_SHARED,
	    fd, 0);
	hits = map == MAP_FAILED ? NULL : map;
	close(fd);
}

_Bool
mutant(unsigned number, _Bool value)
{
	if (hits != NULL)
		hits[2 * number + value] = 1;
	if (selected / 3 != number)
		return value;
	return selected % 3 == 2 ? !value : selected % 3;
}

/* A child starts under the parent's rules, and must open its file in HITS. */
int
__wrap_landlock_enforce(int rules)
{
	landlock_allow(rules, HITS, LANDLOCK_WRITE);
	return __real_landlock_enforce(rules);
}
