/*
 * Linked into the weaved that "make coverage" builds. Each process maps its
 * counters from a file before main(), so they survive its sandbox and SIGKILL.
 * But a child is already under the parent's rules by then, which must therefore
 * allow the directory of these files.
 */
#include <stdlib.h>
#include <string.h>

#include "common/files/landlock.h"

int __real_landlock_enforce(int);
int __wrap_landlock_enforce(int);

int
__wrap_landlock_enforce(int rules)
{
	extern const char __llvm_profile_filename[];
	const char *end = strrchr(__llvm_profile_filename, '/');
	char *directory = strndup(
	    __llvm_profile_filename, (size_t)(end - __llvm_profile_filename));

	landlock_allow(rules, directory, LANDLOCK_WRITE | LANDLOCK_MAKE_FILE);
	free(directory);
	return __real_landlock_enforce(rules);
}
