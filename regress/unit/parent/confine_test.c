/* What the parent reports of its confinement. Fakes stand for the kernel. */
#include <sys/prctl.h>

#include <fcntl.h>
#include <seccomp.h>

#include "common/files/landlock.h"
#include "regress/unit/process_fixture.h"
#include "weaved/parent/confine.h"

#define BASE "root, six capabilities"

REAL(open);

FAKE(int, prctl, int option, ...)
{
	return 0;
}

FAKE(long, syscall, long number, ...)
{
	return 0;
}

FAKE(int, seccomp_load, const scmp_filter_ctx filter)
{
	if (refuses("seccomp_load"))
		return -1;
	return 0;
}

FAKE(int, landlock_version, void)
{
	if (refuses("landlock_version"))
		return 0;
	return 4;
}

FAKE(int, landlock_deny, struct landlock_access denied)
{
	if (refuses("landlock_deny"))
		return -1;
	return dup(STDERR_FILENO);
}

FAKE(void, landlock_allow, int rules, const char *path, uint64_t files)
{
}

FAKE(int, open, const char *path, int flags, ...)
{
	return flags & O_PATH ? STDERR_FILENO : __real_open(path, flags);
}

TEST(missing_measure_is_named_and_fails_unless_the_setting_allows_it)
{
	static const struct {
		const char *call, *text;
		bool enough;
	} cases[] = {{"", BASE ", landlock 4, seccomp", true},
	    {"landlock_version", BASE ", seccomp", true},
	    {"landlock_deny", BASE ", seccomp; missing: landlock", false},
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
