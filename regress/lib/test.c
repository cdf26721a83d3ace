#include <sys/socket.h>

#include <err.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"

#define CASES_MAX 512

static struct atf_tc_pack packs[CASES_MAX];
static size_t count;

#ifdef WEAVED_SANITIZE
#include <sanitizer/lsan_interface.h>

/* ATF leaks in atf_utils_fork() and atf_utils_wait(), and after a cleanup. */
const char *
__lsan_default_suppressions(void)
{
	return "leak:atf_dynstr_init\nleak:atf_list_\nleak:atf_map_\n";
}

/* Some tests compare what a child has written to its standard error. */
const char *
__lsan_default_options(void)
{
	return "print_suppressions=0";
}
#endif

void
test_add(const char *name, atf_tc_head_t head, atf_tc_body_t body,
    atf_tc_cleanup_t cleanup)
{
	if (count == CASES_MAX)
		errx(1, "more than %d cases", CASES_MAX);
	packs[count++] = (struct atf_tc_pack){.m_ident = name,
	    .m_head = head,
	    .m_body = body,
	    .m_cleanup = cleanup};
}

void
test_check_text(
    const char *file, int line, const char *wanted, const char *text)
{
	if (strcmp(wanted, text) != 0)
		atf_tc_fail_check(file, (size_t)line,
		    "wanted \"%s\", got \"%s\"", wanted, text);
}

void
test_check_has(const char *file, int line, const char *text, const char *part)
{
	if (part[0] == '\0')
		test_check_text(file, line, "", text);
	else
		test_check_has_if(file, line, true, text, part);
}

void
test_check_has_if(
    const char *file, int line, bool wanted, const char *text, const char *part)
{
	if ((strstr(text, part) != NULL) != wanted)
		atf_tc_fail_check(file, (size_t)line, "%s \"%s\" in \"%s\"",
		    wanted ? "no" : "unwanted", part, text);
}

void
test_require_real_root(void)
{
	int s = socket(AF_UNIX, SOCK_DGRAM, 0), size = 1;

	if (setsockopt(s, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size)) ==
	    -1)
		atf_tc_skip("needs real root, not a user namespace");
	close(s);
}

ATF_TP_ADD_TCS(tp)
{
	static atf_tc_t cases[CASES_MAX];
	char **config = atf_tp_get_config(tp);
	atf_error_t error = atf_no_error();

	for (size_t i = 0; i < count && !atf_is_error(error); i++) {
		error = atf_tc_init_pack(
		    &cases[i], &packs[i], (const char *const *)config);
		if (!atf_is_error(error))
			error = atf_tp_add_tc(tp, &cases[i]);
	}
	atf_utils_free_charpp(config);
	return error;
}
