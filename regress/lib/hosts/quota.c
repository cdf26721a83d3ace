#include <sys/stat.h>

#include <atf-c.h>
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/hosts/quota.h"

#define PERIOD 20000 /* microseconds */
/* a link to the group, by which the cleanup routine finds it */
#define LINK "quota"

static bool is_version1(void);
static void put(const char *, const char *, ...)
    __attribute__((format(printf, 2, 3)));

static bool
is_version1(void)
{
	return access("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", F_OK) == 0;
}

static void
put(const char *path, const char *fmt, ...)
{
	FILE *file = fopen(path, "we");
	va_list ap;

	ATF_REQUIRE_MSG(file != NULL, "%s: %s", path, strerror(errno));
	va_start(ap, fmt);
	vfprintf(file, fmt, ap);
	va_end(ap);
	ATF_REQUIRE_MSG(fclose(file) == 0, "%s: %s", path, strerror(errno));
}

void
quota_enter(pid_t pid)
{
	char path[64];

	snprintf(path, sizeof(path), "/sys/fs/cgroup%s/weaved-test-%d",
	    is_version1() ? "/cpu" : "", (int)getpid());
	ATF_REQUIRE(symlink(path, LINK) == 0);
	if (mkdir(path, 0755) == -1 ||
	    (!is_version1() && access(LINK "/cpu.max", F_OK) == -1))
		atf_tc_skip("needs the cpu controller of control groups");
	ATF_REQUIRE(mkdir(LINK "/inner", 0755) == 0);
	put(LINK "/inner/cgroup.procs", "%d", (int)pid);
}

void
quota_set(unsigned percent)
{
	int quota = percent == 0 ? -1 : (int)percent * (PERIOD / 100);

	if (is_version1()) {
		put(LINK "/cpu.cfs_period_us", "%d", PERIOD);
		put(LINK "/cpu.cfs_quota_us", "%d", quota);
	} else if (percent == 0)
		put(LINK "/cpu.max", "max");
	else
		put(LINK "/cpu.max", "%d %d", quota, PERIOD);
}

/* The test's processes have been killed, but may not have ended yet. */
void
quota_remove(void)
{
	char path[PATH_MAX] = "";
	uint64_t begun = net_now();

	if (readlink(LINK, path, sizeof(path) - 1) == -1)
		return;
	while (rmdir(LINK "/inner") == -1 && errno == EBUSY &&
	    net_now() - begun < 30000)
		net_pause();
	rmdir(path);
	unlink(LINK);
}
