/* Linked into the tests that are built with AddressSanitizer. */
#include <stdbool.h>
#include <string.h>

int __lsan_is_turned_off(void);

static void leaks_init(int, char **) __attribute__((constructor));

static bool wanted;

/*
 * Only unit tests must free all their memory, so that a leak of the product
 * shows. ATF itself leaks when it lists the cases.
 */
static void
leaks_init(int argc, char **argv)
{
	wanted = argc > 1 && strcmp(argv[1], "-l") != 0 &&
	    strstr(argv[0], "regress/unit/") != NULL;
}

int
__lsan_is_turned_off(void)
{
	return !wanted;
}
