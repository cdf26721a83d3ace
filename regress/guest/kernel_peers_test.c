/* The benchmark can measure the peers that need modules of the kernel. */
#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"

TEST_WITH(benchmark_measures_wireguard_and_esp, "require.progs",
    "ethtool iperf3 jq wg")
{
	struct net *net = net_new(NET_PLAIN);

	if (net_try(net->host_ns,
		"[ $(\"$WEAVED_SRCDIR\"/regress/bench/kernel_peers.sh | wc -l) = 2 ]") !=
	    0)
		atf_tc_skip("this kernel lacks WireGuard or ESP");
	net_run(net->host_ns,
	    "\"$WEAVED_SRCDIR\"/regress/bench/measure.sh \"$WEAVED_BUILDDIR\" "
	    "1 1 tcp1 wireguard-kernel weaved-esp >figures && cat figures && "
	    "grep -q '^wireguard-kernel tcp1 ' figures && "
	    "grep -q '^weaved-esp tcp1 ' figures");
}
