/*
 * What older kernels lack or limit. These tests pass on every kernel;
 * "make check-guest RELEASE=bullseye" runs them on Linux 5.10.
 */
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/utsname.h>

#include <errno.h>
#include <linux/capability.h>
#include <seccomp.h>
#include <string.h>

#include "regress/lib/hosts/old_kernel.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"

#define LAST_CALL_OF_5_4 435 /* clone3(2) */

TEST(daemon_runs_with_syscalls_of_5_4)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
	char out[8192];

	ATF_REQUIRE(filter != NULL);
	for (int call = LAST_CALL_OF_5_4 + 1; call < 500; call++)
		ATF_REQUIRE_EQ(0,
		    seccomp_rule_add(filter, SCMP_ACT_ERRNO(ENOSYS), call, 0));
	ATF_REQUIRE_EQ(0, seccomp_load(filter));
	pair_option_all(&pair);
	pair_start(&pair, PAIR_MTU);
	ATF_CHECK_EQ(
	    0, host_ctl(pair.a, out, sizeof(out), "password stage --generate"));
	/* No child has inherited the parent's descriptors. */
	ATF_CHECK_EQ(0,
	    process_descriptors(
		host_process(pair.a, "resolver"), pair.a->directory));
	ATF_CHECK_EQ(
	    0, process_descriptors(host_process(pair.a, "resolver"), "net:"));
}

/*
 * Starts the daemons with the capabilities of weaved.service, and with at most
 * this much locked memory.
 */
static struct pair
start_as_service(rlim_t locked)
{
	static const int kept[] = {CAP_NET_ADMIN, CAP_SETUID, CAP_SETGID,
	    CAP_SETPCAP, CAP_SYS_CHROOT, CAP_KILL, CAP_BPF,
	    CAP_SYS_PTRACE}; /* for ip(8), to open our namespaces */
	const struct rlimit limit = {locked, locked};
	struct pair pair = pair_new(NET_PLAIN);
	uint64_t keep = 0;

	for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++)
		keep |= UINT64_C(1) << kept[i];
	if (setrlimit(RLIMIT_MEMLOCK, &limit) == -1)
		atf_tc_skip("cannot raise the limit on locked memory");
	for (int cap = 0; cap < 64; cap++)
		if ((keep >> cap & 1) == 0)
			prctl(PR_CAPBSET_DROP, cap);
	pair_start(&pair, PAIR_MTU);
	return pair;
}

TEST(service_uses_fast_path)
{
	struct pair pair = start_as_service(8 << 20);

	ATF_REQUIRE(!host_log_has(pair.a, cause_words(CAUSE_FAST_PROGRAM)));
	ATF_REQUIRE(!host_log_has(pair.a, cause_words(CAUSE_FAST_MEMORY)));
	host_await_fast(pair.a);
	host_await_fast(pair.b);
	ATF_CHECK(pod_exchanges_tcp(pair.x, pair.y, 1 << 20));
	/* The kernel has carried them, not the daemon. */
	net_run(pair.a->ns,
	    "awk '/weave-vx:/ { n = $10 } END { exit n < 2 ^ 19 }' /proc/net/dev");
}

/* Before Linux 5.11, the fast path's tables count as locked memory. */
TEST(low_memlock_blocks_fast_path_only_before_5_11)
{
	struct pair pair = start_as_service(64 << 10);
	struct utsname kernel;

	ATF_REQUIRE(uname(&kernel) == 0);
	if (strverscmp(kernel.release, "5.11") < 0)
		ATF_CHECK(host_log_has(pair.a, cause_words(CAUSE_FAST_MEMORY)));
	else
		host_await_fast(pair.a);
}

TEST(low_memlock_is_named_on_imitated_5_10)
{
	old_kernel_imitate("5.10");
	ATF_CHECK(host_log_has(
	    start_as_service(64 << 10).a, cause_words(CAUSE_FAST_MEMORY)));
}
