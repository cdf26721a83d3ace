/* Parses the words that a user has typed after "weavectl". */
#ifndef REGRESS_LIB_TYPED_H
#define REGRESS_LIB_TYPED_H

#include "regress/lib/test.h"
#include "weavectl/parse.h"

/* The call points into storage that the next call of this function reuses. */
static inline bool
typed_parse(
    const char *const *words, struct call *call, char error[PARSE_ERROR_MAX])
{
	static char program[] = "weavectl", *argv[128] = {program};
	size_t n = 1;

	for (; *words != NULL; words++) {
		ATF_REQUIRE(n < NROWS(argv) - 1);
		argv[n++] = (char *)(uintptr_t)*words;
	}
	argv[n] = NULL;
	return parse_command(argv, call, error);
}

/* Like main(): runs the command, or prints why not. Returns the exit status. */
static inline int
typed_run(const char *const *words, struct call *call)
{
	char error[PARSE_ERROR_MAX];

	if (typed_parse(words, call, error))
		return call->command->run(call);
	print_error("%s", error);
	return EXIT_USAGE;
}

#endif
