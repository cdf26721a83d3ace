#!/bin/sh
# Compares weaved with other overlays ("peers"). Each round measures every peer
# once, so that slow changes of the machine affect all of them alike. The report
# has the medians. Nine more rounds compare what the fast path and a plain VXLAN
# device cost the kernel. Then measures network policies, into policies.txt, and
# the guard with guard.sh, and simulates large meshes with meshes.sh. Needs
# root; leaves only its results, in BUILD/bench.
#
#   bench.sh BUILD
#
#   BENCH_ROUNDS	3
#   BENCH_SECONDS	duration of each single test: 3
#   BENCH_UNDERLAY	"wire-gro veth-offload"; also wire, see measure.sh
#   BENCH_PEERS		default: see below, plus the original Weave router if
#			WEAVER names it, and a second wireguard-go if
#			WIREGUARD_GO names it
#			Only if named: weaved-ipv6, with IPv6 between the hosts,
#			and weaved-old, the build in the directory BENCH_OLD.
#   BENCH_WEAVED	more options of weaved: "-o key=value"
set -u
export LC_ALL=C

cd "$(dirname "$0")/../.." || exit 2
build=$1
out=$build/bench
here=regress/bench
rounds=${BENCH_ROUNDS:-3}
seconds=${BENCH_SECONDS:-3}
underlays=${BENCH_UNDERLAY:-wire-gro veth-offload}
peers=${BENCH_PEERS:-vxlan weaved-plain weaved wireguard-go nebula tinc fastd \
openvpn ${WIREGUARD_GO:+wireguard-go-new} ${WEAVER:+weave weave-plain}}

[ "$(id -u)" = 0 ] || { echo "bench.sh: needs root" >&2; exit 1; }
mkdir -p "$out" && : >"$out/raw.tsv" || exit 1

machine() {
	sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | sort | uniq -c |
	    sed 's/^ *\([0-9]*\) /\1 x /'
	echo "vector instructions: $(grep -m 1 ^flags /proc/cpuinfo |
	    grep -oE '\<(aes|avx2|avx512f|avx512ifma|vaes)\>' | paste -sd ' ')"
	echo "$(uname -sr), TCP $(sysctl -n net.ipv4.tcp_congestion_control)"
	echo "$(date -u +%F), $rounds rounds, $seconds seconds a test"
	dpkg-query -W -f '${Package} ${Version}\n' wireguard-go nebula tinc \
	    fastd openvpn libsodium23 iperf3 2>/dev/null
}

machine >"$out/machine.txt"
"$build/regress/bench/cipher_bench" >"$out/ciphers.txt" || exit 1
for round in $(seq "$rounds"); do
	for underlay in $underlays; do
		for peer in $peers; do
			echo "round $round: $peer, $underlay" >&2
			$here/measure.sh "$build" "$underlay" "$peer" "$round" \
			    "$seconds" "$out/logs-$peer" >>"$out/raw.tsv"
			[ $? -ne 130 ] || exit 130
		done
	done
done
for round in $(seq 9); do
	for peer in vxlan weaved-plain; do
		$here/measure.sh "$build" wire-gro "$peer" "$round" 1 \
		    "$out/logs-$peer" way >>"$out/raw.tsv"
	done
done
$here/report.sh "$build"

"$build/regress/net/kube/policy_size_test" -r /dev/null sizes 2>/dev/null |
    grep '^policies' >"$out/policies.txt"
cat "$out/policies.txt"
$here/guard.sh "$build" | tee "$out/guard.txt"
$here/meshes.sh "$build"
