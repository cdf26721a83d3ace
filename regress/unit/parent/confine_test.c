/* What the parent reports of its confinement. Fakes stand for the kernel. */
#include <sys/prctl.h>

#include <fcntl.h>
#include <seccomp.h>

#include "regress/unit/process_fixture.h"
#include "weaved/parent/process/confine.h"

#define CREATE_RULESET 444 /* older headers lack this system call */
#define BASE "root, six capabilities"

REAL(open);

FAKE(int, prctl, int option, ...)
{
	return 0;
}

/* Without a ruleset, landlock_create_ruleset(2) returns the version. */
FAKE(long, syscall, long number, const void *ruleset)
{
	if (number != CREATE_RULESET)
		return 0;
	if (ruleset == NULL)
		return refuses("version") ? -1 : 4;
	return refuses("ruleset") ? -1 : dup(STDERR_FILENO);
}

FAKE(int, seccomp_load, const scmp_filter_ctx filter)
{
	if (refuses("seccomp_load"))
		return -1;
	return 0;
}

FAKE(int, open, const char *path, int flags, ...)
{
	return flags & O_PATH ? dup(STDERR_FILENO) : __real_open(path, flags);
}

TEST(missing_measure_is_named_and_fails_unless_the_setting_allows_it)
{
	static const struct {
		const char *call, *text;
		bool enough;
	} cases[] = {{"", BASE ", landlock 4, seccomp", true},
	    {"version", BASE ", seccomp", true},
	    {"ruleset", BASE ", seccomp; missing: landlock", false},
	    {"seccomp_load", BASE ", landlock 4; missing: seccomp", false}};
	static char path[] = "path";
	const char *const passwords[] = {NULL};
	struct conf conf = {.state_directory = path, .control_socket = path};

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		refused_call = cases[i].call;
		ATF_CHECK_EQ(cases[i].enough, confine_parent(&conf, passwords));
		ATF_CHECK_STREQ(cases[i].text, confine_text());
	}
	conf.set.sandbox = CONF_SANDBOX_BEST_EFFORT;
	ATF_CHECK(confine_parent(&conf, passwords));
}
