/* The benchmark can measure the peers that need modules of the kernel. */
#include "regress/lib/hosts/net.h"

ATF_TC(measured);
ATF_TC_HEAD(measured, tc)
{
	atf_tc_set_md_var(tc, "require.progs", "ethtool iperf3 jq wg");
}
ATF_TC_BODY(measured, tc)
{
	struct net *net = net_new(NET_PLAIN);

	if (net_try(net->home,
		"[ $(\"$WEAVED_SRCDIR\"/regress/bench/kernel_peers.sh | wc -l) = 2 ]") !=
	    0)
		atf_tc_skip("this kernel lacks WireGuard or ESP");
	net_run(net->home,
	    "\"$WEAVED_SRCDIR\"/regress/bench/measure.sh \"$WEAVED_BUILDDIR\" "
	    "1 1 tcp1 wireguard-kernel weaved-esp >figures && cat figures && "
	    "grep -q '^wireguard-kernel tcp1 ' figures && "
	    "grep -q '^weaved-esp tcp1 ' figures");
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, measured);
	return atf_no_error();
}
