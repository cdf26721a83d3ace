/* What the parent reports of its confinement. Fakes stand for the kernel. */
#include <sys/prctl.h>

#include <fcntl.h>
#include <seccomp.h>

#include "common/files/landlock.h"
#include "regress/unit/spy_fixture.h"
#include "weaved/parent/confine.h"

#define BASE "root, six capabilities"

REAL(open);

SPY_AS(int, prctl, 0, -1, int option, ...);
SPY_AS(long, syscall, 0, -1, long number, ...);
SPY_AS(int, seccomp_load, 0, -1, const scmp_filter_ctx filter);
SPY_AS(int, landlock_version, 4, 0, void);
SPY_AS(
    int, landlock_deny, dup(STDERR_FILENO), -1, struct landlock_access denied);

FAKE(void, landlock_allow, int rules, const char *path, uint64_t files)
{
	if (strcmp(path, "/proc/sys/net") == 0)
		spy_record("sysctls");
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
		failing = cases[i].call;
		ATF_CHECK_EQ(cases[i].enough, confine_parent(&conf, passwords));
		ATF_CHECK_STREQ(cases[i].text, confine_text());
	}
	ATF_CHECK_EQ(2, calls("sysctls"));
	conf.set.sandbox = CONF_SANDBOX_BEST_EFFORT;
	ATF_CHECK(confine_parent(&conf, passwords));
}
