/*
 * A witness must not go on in half a sandbox. All calls that would confine
 * this process are fakes.
 */
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <linux/capability.h>

#include <seccomp.h>
#include <unistd.h>

#include "common/files/landlock.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/doctor/confine.h"

#define ADMIN (1u << CAP_NET_ADMIN)
#define RAW (1u << CAP_NET_RAW)

static uid_t uid;
static int abi = 5; /* of Landlock */
static uint32_t permitted = UINT32_MAX, kept, ambient;
static bool allows_nft;

static int
result_of(const char *name)
{
	return step_fails("%s", name) ? -1 : 0;
}

FAKE(uid_t, geteuid, void)
{
	return uid;
}

FAKE(int, prctl, int option, unsigned long value, unsigned long cap)
{
	if (option != PR_CAP_AMBIENT)
		return result_of(option == PR_SET_KEEPCAPS ? "keep" : "prctl");
	ambient |= 1u << (cap & 31);
	return 0;
}

FAKE(int, setgroups, size_t n, const gid_t *list)
{
	return result_of("groups");
}

FAKE(int, setresgid, gid_t real, gid_t effective, gid_t saved)
{
	return result_of("gid");
}

FAKE(int, setresuid, uid_t real, uid_t effective, uid_t saved)
{
	return result_of("uid");
}

FAKE(long, syscall, long number, void *header,
    struct __user_cap_data_struct *data)
{
	if (number == SYS_capget)
		data[0].permitted = permitted;
	else if (number == SYS_capset)
		kept = data[0].permitted;
	else
		return result_of("enforce");
	return result_of("capabilities");
}

FAKE(int, landlock_version, void)
{
	return abi;
}

FAKE(int, landlock_deny, struct landlock_access denied)
{
	return step_fails("landlock") ? -1 : 100;
}

FAKE(void, landlock_allow, int rules, const char *path, uint64_t files)
{
	allows_nft |= strcmp(path, "/second/nft") == 0;
}

FAKE(scmp_filter_ctx, seccomp_init, uint32_t action)
{
	return step_fails("filter") ? NULL : &abi;
}

FAKE(int, seccomp_rule_add, scmp_filter_ctx filter, uint32_t action, int number)
{
	return result_of("rule");
}

FAKE(int, seccomp_load, scmp_filter_ctx filter)
{
	return result_of("load");
}

FAKE(void, seccomp_release, scmp_filter_ctx filter)
{
}

TEST(any_failed_step_fails_the_sandbox)
{
	for (unsigned n = 1; n == 1 || failed_at(""); n++) {
		bool entered;

		steps_begin("", n);
		entered = confine_enter(false);
		ATF_CHECK_EQ_MSG(!failed_at(""), entered, "%s", steps.list);
		CHECK_TEXT("", steps.later);
	}
	CHECK_HAS(steps.list, "keep;groups;gid;uid;capabilities;");
	CHECK_HAS(steps.list, "enforce;filter;");
	CHECK_HAS(steps.list, "rule;load;");
}

TEST(witness_keeps_only_its_capabilities_and_the_path)
{
	static char secret[] = "WEAVE_PASSWORD=secret",
		    path[] = "PATH=/first:/second";

	environ = (char *[]){secret, path, NULL};
	ATF_CHECK(confine_enter(false));
	ATF_CHECK(kept == ADMIN && ambient == ADMIN);
	ATF_CHECK(memchr(secret, 's', sizeof(secret)) == NULL);
	ATF_CHECK(allows_nft);
	ATF_CHECK(confine_enter(true));
	ATF_CHECK_EQ(ADMIN | RAW, kept);

	/* An ordinary user, on a kernel without Landlock. */
	uid = 1000;
	permitted = abi = 0;
	steps_begin(NULL, 0);
	ATF_CHECK(confine_enter(true));
	ATF_CHECK_EQ(0, kept);
	CHECK_LACKS(steps.list, "uid");
	CHECK_LACKS(steps.list, "landlock");
}
