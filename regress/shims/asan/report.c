/*
 * Linked into the weaved that is built with AddressSanitizer. The standard
 * error of a child is /dev/null, so this sends the child's reports to the log.
 */
#include <stdbool.h>
#include <string.h>

#include "common/log.h"

const char *__asan_default_options(void);
void __asan_set_error_report_callback(void (*)(const char *));
const char *__ubsan_default_options(void);
void __ubsan_get_current_report_data(const char **, const char **,
    const char **, unsigned *, unsigned *, char **);
void __ubsan_on_report(void);

static void report_init(int, char **) __attribute__((constructor));
static void report_log(const char *);

static bool is_child;

/*
 * Aborts, because the parent may drop lines of a child, but always logs its
 * signal. The search for leaks needs ptrace(2), which no confined process has.
 */
const char *
__asan_default_options(void)
{
	return "abort_on_error=1:detect_leaks=0:print_legend=0";
}

const char *
__ubsan_default_options(void)
{
	return "abort_on_error=1";
}

static void
report_log(const char *text)
{
	while (*(text += strspn(text, "\n")) != '\0') {
		int len = (int)strcspn(text, "\n");

		log_error("%.*s", len, text);
		text += len;
	}
}

void
__ubsan_on_report(void)
{
	const char *kind, *message, *file;
	unsigned line, column;
	char *address;

	if (!is_child)
		return;
	__ubsan_get_current_report_data(
	    &kind, &message, &file, &line, &column, &address);
	log_error("%s:%u: runtime error: %s", file, line, message);
}

static void
report_init(int argc, char **argv)
{
	is_child = argc > 1 && strcmp(argv[1], "-P") == 0;
	if (is_child)
		__asan_set_error_report_callback(report_log);
}
