#!/bin/sh
# Measures overlays ("peers") in turns, and prints lines "PEER METRIC VALUE".
# Each peer has its own hosts, in network namespaces, for the whole time. Each
# round runs the tests on every peer and begins with another peer, so that slow
# changes of the machine affect all of them alike. Needs root; leaves only logs
# of failures, in BUILD/bench.
#
#   measure.sh BUILD ROUNDS SECONDS "TEST..." PEER...
#
# A TEST is a function test_NAME here or in a sourced file; peers.sh has the peers.
# If ROUNDS is a range such as 5-15, each test ends within it, as soon as the
# quartiles of its ratios to the first peer are narrow.
#
#      eth0 of pod a                     eth0 of pod b    10.91.0.1  .2
#            |                                 |
#        [ weave ]  bridge, TAP            [ weave ]
#        [ daemon]                         [ daemon]
#          host a ------- under -------- host b           10.90.0.1  .2
#
# nebula and wireguard-go carry no Ethernet, so they have no bridge and no pods.
# They have the address on their own interface, which is a shorter path.
set -u
export LC_ALL=C

build=$(realpath "$1") || exit 2
least=${2%-*} most=${2#*-} seconds=$3 tests=$4
shift 4
cd "$(dirname "$0")/../.." || exit 2
top=$(mktemp -d) || exit 1
chmod 755 "$top"
over_a=10.91.0.1 over_b=10.91.0.2
hz=$(getconf CLK_TCK)
pids=

# shellcheck source=/dev/null
. regress/bench/peers.sh
# shellcheck source=/dev/null
. regress/bench/quota.sh
# shellcheck source=/dev/null
. regress/bench/apps.sh
# shellcheck source=/dev/null
. regress/bench/pinned.sh
# shellcheck source=/dev/null
. regress/bench/busy.sh

die() {
	logs=$build/bench/logs-$peer
	mkdir -p "$logs" && cp "$work"/*.log "$logs" 2>/dev/null
	echo "bench: $peer: $*; see $logs" >&2
	exit 1
}

clean() {
	trap '' INT TERM HUP PIPE
	# shellcheck disable=SC2086 # a list of pids
	[ -z "$pids" ] || kill $pids 2>/dev/null
	wait
	ip netns list | sed -n "s/^\(wb$$-[^ ]*\).*/netns delete \1/p" |
	    ip -batch -
	quota_end
	rm -rf "$top"
}
trap clean EXIT
trap 'exit 130' INT TERM HUP PIPE

# Selects the peer that all other functions work on. Traffic runs from the
# namespace $from to the address $over_b in the namespace $to.
use() {			# number peer...
	id=wb$$-$1 work=$top/$1
	shift "$1"
	peer=$1
	a=$id-a b=$id-b
	under_a=10.90.0.1 under_b=10.90.0.2
	from=$a to=$b
	[ ! -e "/run/netns/$id-pa" ] || from=$id-pa to=$id-pb
}

within() {		# namespace command...
	namespace=$1
	shift
	ip netns exec "$namespace" "$@"
}

await() {		# seconds command...
	tries=$(($1 * 10))
	shift
	until "$@" >/dev/null 2>&1; do
		[ $((tries -= 1)) -gt 0 ] || return 1
		sleep 0.1
	done
}

# Each process has its own working directory, because the original Weave router
# reads files that another one leaves there.
start() {		# namespace name command...
	namespace=$1 name=$2
	shift 2
	mkdir "$work/$name"
	(enter_node "$namespace" &&
	    exec env -C "$work/$name" ip netns exec "$namespace" "$@") </dev/null \
	    >"$work/$name.log" 2>&1 &
	pids="$pids $!"
}

# Like start, but the process counts as the peer's.
daemon() {
	namespace=$1 name=$2
	shift 2
	start "$namespace" "$name" ${daemon_core:+taskset -c "$daemon_core"} "$@"
	echo $! >>"$work/daemons"
}

space() {		# name
	ip netns add "$1" || die "no network namespace"
	within "$1" sysctl -qw net.ipv6.conf.all.disable_ipv6=1 \
	    net.ipv6.conf.default.disable_ipv6=1
	ip -n "$1" link set lo up
}

device() {		# namespace name [mtu] [address]
	await 10 ip -n "$1" link show "$2" || return
	[ -z "${3:-}" ] || ip -n "$1" link set "$2" mtu "$3" || return
	[ -z "${4:-}" ] || ip -n "$1" address add "$4/24" dev "$2" || return
	ip -n "$1" link set "$2" up
}

pod() {			# namespace host address
	await 15 ip -n "$2" link show weave || return
	mtu=$(within "$2" cat /sys/class/net/weave/mtu)
	space "$1"
	ip -n "$2" link add pod mtu "$mtu" type veth \
	    peer name eth0 mtu "$mtu" netns "$1" &&
	    ip -n "$2" link set pod master weave up &&
	    device "$1" eth0 '' "$3"
}

pods() {
	pod "$id-pa" "$a" "$over_a" && pod "$id-pb" "$b" "$over_b"
}

# Whether packets of up to 64 KiB pass unsegmented, and whether the receiver
# merges packets. A veth has a feature for each kind of segmentation.
offloads() {		# namespace segmentation gro
	# shellcheck disable=SC2046 # pairs of words
	within "$1" ethtool -K under gso "$2" gro "$3" $(
	    within "$1" ethtool -k under | sed -n \
		"s/^[[:space:]]*\(tx-.*-segmentation\): o[nf]*\$/\1 $2/p") >/dev/null
}

#   wire          no packet is larger than the MTU.
#   wire-gro      the receiver merges packets, as the driver of a real NIC does.
#   veth-offload  packets of up to 64 KiB pass unsegmented.
underlay() {
	case ${BENCH_UNDERLAY:-wire-gro} in
	wire) offloads "$a" off off && offloads "$b" off off ;;
	wire-gro) offloads "$a" off on && offloads "$b" off on ;;
	veth-offload) offloads "$a" on off && offloads "$b" on off ;;
	*) die "no such underlay" ;;
	esac
}

# The peer "link-RTT-LOSS-NAME" is NAME on a link of 20 Mbit/s with a queue of
# 100 ms, this round trip in ms, and this loss in per cent in each direction.
slow_link() {		# rtt loss
	start "$a" link "$build/regress/bench/wire" "$a" "$b" $(($1 / 2)) "$2" \
	    20000 100
	device "$a" under '' "$under_a" && device "$b" under '' "$under_b"
}

hosts() {
	space "$a"
	space "$b"
	case $peer in
	link-*)
		# shellcheck disable=SC2046 # two numbers
		slow_link $(echo "$peer" | cut -d - -f 2,3 | tr - ' ') ||
		    die "no underlay"
		return
		;;
	esac
	ip -n "$a" link add under mtu 1500 type veth \
	    peer name under mtu 1500 netns "$b" || die "no underlay"
	device "$a" under '' "$under_a" || die "no underlay"
	device "$b" under '' "$under_b" || die "no underlay"
	underlay
}

family() {		# pid...
	for pid; do
		echo "$pid"
		# shellcheck disable=SC2046 # a list of pids
		family $(pgrep -P "$pid")
	done
}

# Prints a file of each process of the peer. Fails if one has ended.
processes() {		# file in /proc/PID
	sed "s|.*|/proc/&/$1|" "$work/processes" | xargs -r cat
}

# Prints the CPU time of each process of the peer.
process_ticks() {
	stats=$(processes stat) && echo "$stats" | sed 's/.*) //' |
	    awk '{ print $12 + $13 }'
}

daemon_ticks() {
	ticks=$(process_ticks) && echo "$ticks" | awk '{ n += $1 } END { print n }'
}

machine_ticks() {
	awk '$1 == "cpu" { print $2 + $3 + $4 + $7 + $8 }' /proc/stat
}

calculate() {		# expression
	awk "BEGIN { printf \"%.6g\n\", $1 }"
}

# Prints how much of the machine is in use, percent.
busy() {
	before=$(machine_ticks)
	sleep 0.25
	calculate "($(machine_ticks) - $before) / $hz / 0.25 * 100 / \
	    $(getconf _NPROCESSORS_ONLN)"
}

# Prints Mbit/s that arrive, in all streams and both directions together.
tcp() {			# seconds option...
	within "$from" timeout $(($1 + 40)) iperf3 -c "$over_b" -J \
	    --connect-timeout 10000 -t "$@" >"$work/iperf3-client.log" &&
	    jq -e '.end | .sum_received.bits_per_second +
		.sum_received_bidir_reverse.bits_per_second | . / 1e6 |
		select(. > 0)' "$work/iperf3-client.log"
}

packets() {		# prefix mode milliseconds number
	"$build/regress/bench/packets" "$2" "$from" "$to" "$over_b" "$3" "$4" \
	    >"$work/packets.log" && sed "s/^/$1_/" "$work/packets.log"
}

# Each test prints lines "METRIC VALUE".

# One stream: Mbit/s, and processor seconds per gigabyte of the daemons and of
# the whole machine.
test_tcp1() {
	daemons=$(daemon_ticks) && machine=$(machine_ticks) &&
	    rate=$(tcp "$seconds") &&
	    machine=$(($(machine_ticks) - machine)) &&
	    after=$(daemon_ticks) || return
	bytes=$(jq .end.sum_received.bytes "$work/iperf3-client.log")
	echo "tcp1 $rate"
	echo "tcp1_cpu $(calculate "($after - $daemons) / $hz / $bytes * 1e9")"
	echo "tcp1_machine $(calculate "$machine / $hz / $bytes * 1e9")"
}

test_tcp8() {
	rate=$(tcp "$seconds" -P 8) && echo "tcp8 $rate"
}

test_both() {
	rate=$(tcp "$seconds" --bidir) && echo "both $rate"
}

# Eight streams through slow threads, without the first second. BBR would take
# the pauses of the threads for the speed of the path.
test_slow() {
	rate=$(tcp $((2 * seconds)) -P 8 -O 1 -C cubic) && echo "slow $rate"
}

# One stream on a slow link, kbit/s. BBR would ignore the loss. With much loss,
# iperf3's server can be busy with the end of the last test for seconds.
test_link() {
	for pause in 0 2 4 8; do
		sleep $pause
		rate=$(tcp $((15 * seconds)) -C cubic 2>/dev/null) &&
		    echo "link $(calculate "$rate * 1000")" && return
	done
	return 1
}

test_udp64() {
	packets udp64 rate 500 64
}

test_rest() {
	packets rest echo 1000 200
}

# Requests of 64 bytes on one TCP connection, each after the last answer, us.
test_request() {
	packets request request 1000 64
}

# The same beside a busy loop for each core.
test_crowded() {
	loops=
	for _ in $(seq "$(nproc)"); do
		timeout 10 sh -c 'while :; do :; done' >/dev/null &
		loops="$loops $!"
	done
	packets crowded request 1000 64
	answered=$?
	# shellcheck disable=SC2086 # a list of pids
	kill $loops
	return $answered
}

# Round trips of one flow while a TCP stream uses all the bandwidth.
test_load() {
	tcp $((seconds + 1)) >/dev/null &
	sleep 0.5
	packets load echo $((seconds * 1000)) 5000
	echoed=$?
	wait $! && return $echoed
}

# Processor time of the whole way, ns, if the kernel alone carries the packets.
test_packet() {
	"$build/regress/bench/cost" packet "$from" "$to" "$over_b"
}

test_kilobyte() {
	"$build/regress/bench/cost" kilobyte "$from" "$to" "$over_b"
}

# The same for a packet to another pod of the host.
test_local() {
	"$build/regress/bench/cost" packet "$from" "$id-p2" 10.91.1.2
}

# Prints how many packets pod a has sent, and how many pod b has received.
pod_packets() {
	echo "$(within "$from" cat /sys/class/net/eth0/statistics/tx_packets)" \
	    "$(within "$to" cat /sys/class/net/eth0/statistics/rx_packets)"
}

# For counted.sh, where 1 ns is one instruction: the cost of a ping, of a small
# UDP packet and of a byte of TCP. BBR would leave the CPU idle. "gso" and "gro"
# are the bytes in a packet as the pods send and receive it.
test_counted() {
	within "$from" ping -c 41 -i 0.02 "$over_b" >"$work/ping.log" || return
	sed -n 's/.* time=\([0-9.]*\) ms/\1/p' "$work/ping.log" | sort -n |
	    awk 'NR == 21 { print "ping", $1 * 1e6 }'
	# With a priority, the sender always completes its burst.
	chrt -f 1 "$build/regress/bench/cost" elapsed "$from" "$to" "$over_b" &&
	    before=$(pod_packets) &&
	    within "$from" iperf3 -c "$over_b" -J -n 40M -C cubic \
		>"$work/iperf3-client.log" || return
	echo "$before $(pod_packets) $(sed -n '/"sum_received"/,/}/ {
	    s/.*"bytes"://p; s/.*"bits_per_second"://p; }' \
	    "$work/iperf3-client.log" | tr -d ',\n')" | awk '{
		print "byte", 8e9 / $6
		print "gso", $5 / ($3 - $1)
		print "gro", $5 / ($4 - $2) }'
}

# Resident memory of the largest process, which is an engine, KiB.
test_memory() {
	processes status |
	    awk '/^VmRSS/ && $2 > n { n = $2 } END { print "memory", n }'
}

scattered_tests() {
	for test in $tests; do
		awk -v narrow=1 -f regress/bench/figures.awk "$top/$test" ||
		    echo "$test"
	done
}

for n in $(seq $#); do
	use "$n" "$@"
	mkdir "$work" && : >"$work/daemons"
	(umask 077 && head -c 18 /dev/urandom | base64 >"$work/password")
	hosts
	peer_start >"$work/start.log" 2>&1 || die "does not start"
done
for n in $(seq $#); do
	use "$n" "$@"
	start "$to" iperf3 iperf3 -s
	await 30 within "$from" ping -q -c 1 -W 1 "$over_b" || die "no ping"
	await 60 peer_is_ready || die "takes another path"
	await 10 within "$from" iperf3 -c "$over_b" --connect-timeout 1000 \
	    -n 1 || die "no iperf3"
	case $tests in
	*app_*) app_servers || die "no nginx or Redis" ;;
	esac
	# shellcheck disable=SC2046 # a list of pids
	family $(cat "$work/daemons") >"$work/processes"
	case $peer in
	slow-*) quota_set || die "cannot set quotas of control groups" ;;
	esac
done
sleep 2			# until the path MTUs are known
case $peer in
busy-*) start_busy_job ;;
esac
for round in $(seq "$most"); do
	[ "$peer" != "${peer#busy-}" ] || echo "machine busy $(busy)"
	for turn in $(seq $#); do
		use $(((round + turn - 2) % $# + 1)) "$@"
		for test in $tests; do
			# Some peers lose the end of a test now and then.
			values=$("test_$test") || values=$("test_$test") ||
			    die "test $test failed twice"
			echo "$values" | sed "s/^/$peer /" | tee -a "$top/$test"
		done
		peer_is_ready >/dev/null || die "has changed its path"
	done
	[ "$round" -lt "$least" ] || tests=$(scattered_tests)
	[ -n "$tests" ] || break
done
