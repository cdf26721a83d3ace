#!/bin/sh
# Measures all that the manual shows, and writes the figures into its pages and into
# docs/reference/cost.svg. docs/internals/benchmarks.md explains the variables BENCH_*.
# Needs root; leaves its results in BUILD/bench.
#
#   bench.sh BUILD
#
# Each function part_NAME prints lines "SUBJECT METRIC VALUE". The lines of all
# parts together are raw.txt.
set -u
export LC_ALL=C

build=$(realpath "$1") || exit 2
cd "$(dirname "$0")/../.." || exit 2
out=$build/bench
here=regress/bench
rounds=${BENCH_ROUNDS:-3}
# A ratio gets more rounds, until its quartiles are narrow or up to this limit.
limit=$((5 * rounds))
range=$((2 * rounds + 1))-$limit
seconds=${BENCH_SECONDS:-1}
parts=${BENCH_PARTS:-${BENCH_PEERS:+overlays}}
parts=${parts:-${BENCH_OLD:+compare}}
# The last parts have many pods, which the kernel needs a while to remove.
parts=${parts:-apps pinned busy lanes quota overlays way ipv6 punched shared links \
names ciphers policies flows meshes scope commands attach guard multicast}
peers=${BENCH_PEERS:-weaved vxlan weaved-plain weaved-daemon fastd nebula \
openvpn tinc wireguard-go ${WEAVER:+weave} \
$($here/kernel_peers.sh)}
export WEAVED_SRCDIR="$PWD" WEAVED_BUILDDIR="$build"

# Prints the variables that are set, if their line in env(1) begins like this.
variables() {		# pattern
	env | grep -E "^($1)" | grep -v '^[A-Z_]*=$' | sort | paste -sd ' '
}

# Prints the version of the program, or else of Debian's package.
version() {		# package program
	if [ -n "$2" ]; then "$2" --version; else dpkg-query -W -f '${source:Upstream-Version}' "$1"; fi |
	    grep -om 1 '[0-9]\+\.[0-9][^ +]*' || echo of an unknown version
}

machine() {
	echo "cores $(nproc)"
	echo "processor $(lscpu | sed -n '/^Model name/ { s/[^:]*: *//p; q; }')"
	echo "instructions $(lscpu | grep -owE 'aes|avx2|avx512f|vaes' |
	    paste -sd ' ' | grep . || echo none)"
	echo "kernel $(uname -sr | sed 's/-.*//')"
	echo "tcp $(sysctl -n net.ipv4.tcp_congestion_control)"
	echo "weaved $("$build/weaved" -V)"
	echo "packages $(dpkg-query -W -f '${Package} ${Version}, ' fastd \
	    openvpn tinc iperf3 nginx redis-server | sed 's/, $//')"
	echo "wireguard $(version wireguard-go "${WIREGUARD_GO:-}")"
	echo "nebula $(version nebula "${NEBULA:-}")"
	echo "command $(variables 'BENCH_(ROUNDS|SECONDS)=')" \
	    "${WEAVER:+WEAVER=PATH} ${NEBULA:+NEBULA=PATH} ${WIREGUARD_GO:+WIREGUARD_GO=PATH} make bench"
	# What the page does not describe; page.sh refuses such a run.
	variables 'BENCH_(PARTS|PEERS|OLD|UNDERLAY|WEAVED|MESHES|LIMITED)=|'\
'OPT=|SANITIZE=|CFLAGS=.*-O' | sed -n 's/^./unusual &/p'
}

measure() {		# rounds tests peer...
	count=$1
	shift
	$here/measure.sh "$build" "$count" "$seconds" "$@"
}

# Compares with BENCH_OLD. Every three rounds have new daemons, so that no build
# keeps a chance advantage, such as the place of its memory.
compare() {		# tests peer...
	for left in $(seq "$limit" -3 1); do
		measure $((left < 3 ? left : 3)) "$@" || return
	done
}

part_apps() {
	tests=$(printf 'app_%s ' gigabit lossy ten keepalive redis \
	    connect download single)
	if [ -n "${BENCH_OLD:-}" ]; then
		compare "$tests" old-weaved-guard weaved-guard ${NEBULA:+nebula-nat}
	else
		measure "$range" "$tests" vxlan-nat weaved-guard nebula-nat wireguard-go-nat
	fi
}

part_pinned() {
	taskset -c 1 $here/measure.sh "$build" "$range" "$seconds" \
	    "pinned app_redis app_single load" pinned-weaved-guard \
	    rps-weaved-guard pinned-wireguard-go-nat rps-wireguard-go-nat
}

part_busy() {
	taskset -c 0 $here/measure.sh "$build" "$range" "$seconds" \
	    "app_download app_keepalive beside" busy-250-vxlan-nat \
	    busy-250-weaved-guard busy-250-nebula-nat busy-50-weaved-guard \
	    ${BENCH_OLD:+busy-50-old-weaved-guard}
}

# One stream gets the most rounds. A median needs three rounds.
# shellcheck disable=SC2086 # a list of words
part_overlays() {
	measure "$range" tcp1 $peers &&
	    measure $((rounds < 3 ? 3 : rounds)) "rest tcp8 udp64 load" $peers
}

part_lanes() {
	measure "$range" "rest tcp1 tcp8 both memory" \
	    workers-1 workers-2 workers-4
}

part_quota() {
	measure "$range" slow slow-1 slow-2 slow-4
}

part_compare() {
	compare "rest request crowded tcp1 tcp8 udp64" \
	    old-1 workers-1 old-4 workers-4
}

part_way() {
	measure "$range" "packet kilobyte" vxlan weaved-plain
}

part_ipv6() {
	measure "$range" tcp1 weaved-ipv4 weaved-ipv6
}

part_punched() {
	measure "$range" tcp1 ordinary punched
}

part_shared() {
	measure "$range" tcp8 shared-1 shared-4
}

# These links need little processor time, so all are measured side by side.
part_links() {
	running=
	for link in 20-0 20-1 20-5 20-10 300-0 300-1 300-5 300-10; do
		for peer in bare weaved wireguard-go; do
			measure "$limit" link "link-$link-$peer" \
			    >"$out/link-$link-$peer.txt" &
			running="$running $!"
		done
	done
	result=0
	for pid in $running; do
		wait "$pid" || result=$?
	done
	grep -h '^link-' "$out"/link-*.txt
	rm "$out"/link-*.txt
	return $result
}

part_guard() {
	measure "$range" tcp1 unguarded-2 guard-2 &&
	    measure "$range" local unguarded-2 guard-2 guard-500
}

part_attach() {
	(cd "$out" && ../regress/bench/attach_bench times) \
	    >"$out/attach.txt" 2>&1 &&
	    grep -E '^(weaved|bridge)-[0-9]+ ' "$out/attach.txt"
}

part_commands() {
	for case in usual_host usual_node tenfold_host tenfold_node; do
		(cd "$out" && ../regress/bench/commands_bench $case) || return
	done >"$out/commands.txt" 2>&1
	grep -E '^(usual|tenfold) ' "$out/commands.txt" &&
	    $here/plugin.sh "$build/kubectl-weave"
}

part_scope() {
	(cd "$out" && ../regress/bench/scope_bench throughput) \
	    >"$out/scope.txt" 2>&1 && grep '^scope-' "$out/scope.txt"
}

part_names() {
	$here/names.sh "$build" "$limit"
}

# The last three columns are for batches.
part_ciphers() {
	"$build/regress/bench/cipher_bench" >"$out/ciphers.txt" &&
	    awk -F '[ /]+' 'NR > 1 {
		split("74 142 1404", bytes, " ")
		for (i = 1; i <= 3; i++) {
			print $1, "encrypt" bytes[i], $(6 + 2 * i)
			print $1, "decrypt" bytes[i], $(7 + 2 * i)
		}
	    }' "$out/ciphers.txt"
}

part_policies() {
	(cd "$out" &&
	    ../regress/net/kube/policy_size_test large_policy_sets_load &&
	    ../regress/net/kube/policy_cluster_test \
		ten_thousand_pods_sync_within_limits) \
	    >"$out/policies.txt" 2>&1 && awk '
	/^policies / {
		for (i = 3; i < NF; i += 2)
			print "policies-" $2, $i, $(i + 1)
	}
	/^change in force/ { print "cluster change_ms", $5 }
	/^change in force/ { print "cluster worst_ms", $8 }
	/^memory now/ { print "cluster kube_kib", $5 }' "$out/policies.txt"
}

part_flows() {
	(cd "$out" && ../regress/net/kube/policy_size_test flow_recording_passes_traffic) \
	    >"$out/flows.txt" 2>&1 && grep -E '^flows-(on|off) ' "$out/flows.txt"
}

part_multicast() {
	(cd "$out" && MULTICAST_MBITS=100 ../regress/net/traffic/multicast_test \
	    stream_reaches_only_listeners) >"$out/multicast.txt" 2>&1 &&
	    grep -E '^multicast-[0-9]+ ' "$out/multicast.txt"
}

# In the phase "rest", mesh_bench measures two minutes.
part_meshes() {
	# shellcheck disable=SC2086 # lists of sizes
	{
		"$build/regress/bench/mesh_bench" ${BENCH_MESHES:-10 30 100} &&
		    "$build/regress/bench/mesh_bench" -l 30 -p rest \
			${BENCH_LIMITED:-200}
	} >"$out/meshes.txt" &&
	    gnuplot -e "data='$out/meshes.txt'; svg='$out/meshes.svg'" \
		$here/meshes.gp && awk '
	$1 == "hosts" { kind = kind ? "limited-" : "mesh-"; next }
	{ print kind $1, $2, $2 == "rest" ? $4 / 120000 * 100 : $4 }
	$2 == "form" { print kind $1, "formed", $3 }
	$2 == "form" { print kind $1, "busiest", $5 }
	$2 == (kind == "mesh-" ? "heal" : "rest") {
		print kind $1, "memory", $9
		print kind $1, "links", $10
		print kind $1, "hops", $11
	}' "$out/meshes.txt"
}

# shellcheck disable=SC2086 # a list of words
chart() {
	for peer in $peers; do
		printf "$peer%s\n" "$(printf "\t{$peer %s}" tcp1 udp64_rate \
		    rest_p50 load_p99 tcp1_cpu)"
	done | awk -f $here/figures.awk "$out/raw.txt" - >"$out/chart.tsv" &&
	    gnuplot -e "data='$out/chart.tsv'; svg='$out/chart.svg'" \
		$here/chart.gp
}

[ "$(id -u)" = 0 ] || { echo "bench.sh: needs root" >&2; exit 1; }
mkdir -p "$out" || exit 1
machine | sed 's/^/machine /' >"$out/raw.txt"
failed=
for part in $parts; do
	began=$(date +%s)
	printf '\n%s:\n' "$part"
	"part_$part" >"$out/part.txt"
	case $? in
	0) ;;
	130) exit 130 ;;
	*) failed="$failed $part" ;;
	esac
	cat "$out/part.txt" >>"$out/raw.txt"
	awk -v summary=1 -f $here/figures.awk "$out/part.txt"
	[ "$part" != overlays ] || chart
	echo "$part took $(($(date +%s) - began)) s"
done
rm "$out/part.txt"
echo
if [ -n "$failed" ]; then
	echo "machine unusual failed parts:$failed" >>"$out/raw.txt"
	echo "bench.sh: the pages stay as they are; failed:$failed" >&2
	exit 1
elif unusual=$(grep '^machine unusual ' "$out/raw.txt"); then
	echo "The pages stay as they are, because of ${unusual#* * }."
else
	$here/page.sh "$out/raw.txt" README.md docs/reference/performance.md \
	    docs/internals/benchmarks.md &&
	    $here/cost_chart.sh "$out/raw.txt" docs/reference/cost.svg &&
	    echo "The pages have the new figures."
fi
