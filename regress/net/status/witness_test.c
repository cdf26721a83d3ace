/* Doctor's witness on a kernel that may refuse its sandbox. */
#include <seccomp.h>

#include "regress/lib/hosts/own_host.h"
#include "weavectl/doctor/witness.h"

static bool refuses_filter;

FAKE(int, seccomp_load, scmp_filter_ctx filter)
{
	return refuses_filter ? -EINVAL : 0;
}

static bool
traces(int ns)
{
	const struct nftrace probe = {
	    IPADDR4(0x0a200001), IPADDR4(0x0a200002), 61000, 80};
	struct witness_result result;
	struct witness witness;

	witness_start(&witness, ns, &probe);
	witness_finish(&witness, &result);
	return result.traced;
}

TEST(child_reads_nothing_unless_it_is_isolated_and_confined)
{
	own_host();
	ATF_CHECK(traces(own.ns));
	ATF_CHECK(!traces(STDERR_FILENO));
	refuses_filter = true;
	ATF_CHECK(!traces(own.ns));
}
