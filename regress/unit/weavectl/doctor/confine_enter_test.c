/*
 * A witness must not go on in half a sandbox. All calls that would confine
 * this process are fakes.
 */
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <linux/capability.h>

#include <errno.h>
#include <limits.h>
#include <seccomp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/files/landlock.h"
#include "regress/lib/test.h"
#include "weavectl/doctor/confine.h"

#define CREATE_RULESET 444 /* older headers lack this system call */
#define ADMIN (1u << CAP_NET_ADMIN)
#define RAW (1u << CAP_NET_RAW)

static int granted = INT_MAX;
static uid_t uid;
static int abi = 5; /* of Landlock */
static uint32_t permitted = UINT32_MAX, kept, ambient;

/* The kernel grants "granted" requests, and refuses the next one. */
static int
answer(void)
{
	errno = EPERM;
	return granted-- == 0 ? -1 : 0;
}

FAKE(uid_t, geteuid, void)
{
	return uid;
}

FAKE(int, prctl, int option, unsigned long value, unsigned long cap)
{
	if (option != PR_CAP_AMBIENT)
		return answer();
	ambient |= 1u << (cap & 31);
	return 0;
}

FAKE(int, setgroups, size_t n, const gid_t *list)
{
	return answer();
}

FAKE(int, setresgid, gid_t real, gid_t effective, gid_t saved)
{
	return answer();
}

FAKE(int, setresuid, uid_t real, uid_t effective, uid_t saved)
{
	uid = effective;
	return answer();
}

FAKE(long, syscall, long number, void *header,
    struct __user_cap_data_struct *data)
{
	if (number == CREATE_RULESET && header == NULL)
		return abi;
	if (number == CREATE_RULESET)
		return answer() == -1 ? -1 : 100;
	if (number == SYS_capget)
		data[0].permitted = permitted;
	else if (number == SYS_capset)
		kept = data[0].permitted;
	return answer();
}

FAKE(void, landlock_allow, int rules, const char *path, uint64_t files)
{
}

FAKE(scmp_filter_ctx, seccomp_init, uint32_t action)
{
	return answer() == -1 ? NULL : &abi;
}

FAKE(int, seccomp_rule_add, scmp_filter_ctx filter, uint32_t action, int number)
{
	return answer();
}

FAKE(int, seccomp_load, scmp_filter_ctx filter)
{
	return answer();
}

FAKE(void, seccomp_release, scmp_filter_ctx filter)
{
}

TEST(any_failed_step_fails_the_sandbox)
{
	bool entered = false;

	for (int n = 0; !entered; n++) {
		uid = 0;
		granted = n;
		entered = confine_enter(CONFINE_NFTABLES);
		ATF_REQUIRE_EQ_MSG(granted >= 0, entered, "request %d", n);
	}
	ATF_CHECK(uid != 0);
}

TEST(witness_has_only_its_capabilities_and_a_fixed_path)
{
	static char secret[] = "WEAVE_PASSWORD=secret",
		    path[] = "PATH=/first:/second";

	environ = (char *[]){secret, path, NULL};
	ATF_CHECK(confine_enter(CONFINE_NFTABLES));
	ATF_CHECK(kept == ADMIN && ambient == ADMIN);
	ATF_CHECK(memchr(secret, 's', sizeof(secret)) == NULL);
	CHECK_HAS(getenv("PATH"), ":/usr/sbin:");
	CHECK_LACKS(getenv("PATH"), "/first");
	ATF_CHECK(confine_enter(CONFINE_LEGACY));
	ATF_CHECK_EQ(ADMIN | RAW, kept);
	ATF_CHECK(confine_enter(CONFINE_LOOKUP));
	ATF_CHECK_EQ(0, kept);

	/* An ordinary user, on a kernel without Landlock. */
	uid = 1000;
	permitted = abi = 0;
	ATF_CHECK(confine_enter(CONFINE_LEGACY));
	ATF_CHECK_EQ(0, kept);
	ATF_CHECK_EQ(1000, uid);
}
