#!/bin/sh
# Measures what the guard costs: a small packet between two pods of one host,
# with few and with many pods there, and TCP between two hosts. There are two
# equal meshes, one with the guard, which take turns. Prints the medians. Needs
# root; leaves nothing behind.
#
#   guard.sh BUILD
#
#   GUARD_PODS		the larger number of pods: 500
#   GUARD_ROUNDS	9
#   BENCH_SECONDS	duration of each test of TCP: 3; 0 skips them
set -u
export LC_ALL=C

build=$(realpath "$1") || exit 2
work=$(mktemp -d) || exit 1
id=wg$$
pids=
spaces=

clean() {
	trap - EXIT INT TERM HUP
	# shellcheck disable=SC2086 # a list of pids
	[ -z "$pids" ] || kill $pids 2>/dev/null
	wait
	for space in $spaces; do
		echo "netns delete $space"
	done | ip -batch -
	rm -rf "$work"
}
trap clean EXIT
trap 'clean; exit 130' INT TERM HUP PIPE

die() {
	echo "guard.sh: $*" >&2
	tail -n 5 "$work"/*.log >&2
	exit 1
}

space() {		# name
	ip netns add "$id-$1" || die "no network namespace"
	spaces="$spaces $id-$1"
}

await() {		# command...
	tries=300
	until "$@" >/dev/null 2>&1; do
		[ $((tries -= 1)) -gt 0 ] || die "not in time: $*"
		sleep 0.1
	done
}

ctl() {			# host argument...
	host=$1
	shift
	nsenter --net="/run/netns/$id-$host" "$build/weavectl" \
	    -s "$work/$host.sock" "$@"
}

# The host has an address in the overlay, as each has that runs the CNI plugin.
host() {		# guard number peer...
	name=$1$2 guard=$1 number=$2
	shift 2
	ip -n "$id-$name" address add "10.90.0.$number/24" dev u0
	ip -n "$id-$name" link set u0 up
	ip netns exec "$id-$name" "$build/weaved" -d -o "guard=$guard" \
	    -o "password-file=$work/password" -o "expose=10.91.9.$number/16" \
	    -o "control-socket=$work/$name.sock" \
	    -o "state-directory=$work/$name" "$@" >"$work/$name.log" 2>&1 &
	pids="$pids $!"
	await ctl "$name" ps
}

pod() {			# host number
	space "$1-$2"
	ctl "$1" attach "10.91.$(($2 / 250)).$(($2 % 250 + 1))/16" "$id-$1-$2" \
	    >/dev/null || die "cannot attach a pod"
}

packet() {		# guard
	"$build/regress/bench/cost" "$id-${1}1-1" "$id-${1}1-2" 10.91.0.3 |
	    sed -n 's/^packet //p'
}

tcp() {			# guard
	ip netns exec "$id-${1}1-1" iperf3 -c 10.91.0.1 -f m -t "$seconds" |
	    awk '/receiver/ { print $(NF - 2) }'
}

median() {
	sort -n | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'
}

# The difference is the median of the rounds' own, which slow changes of the
# machine affect least.
compare() {		# title test
	for _ in $(seq "${GUARD_ROUNDS:-9}"); do
		echo "$($2 no) $($2 yes)"
	done >"$work/rounds"
	printf '%-34s %8.0f %8.0f %+7.1f %%\n' "$1" \
	    "$(cut -d ' ' -f 1 "$work/rounds" | median)" \
	    "$(cut -d ' ' -f 2 "$work/rounds" | median)" \
	    "$(awk '{ print 100 * ($2 / $1 - 1) }' "$work/rounds" | median)"
}

seconds=${BENCH_SECONDS:-3}
many=${GUARD_PODS:-500}
(umask 077; head -c 24 /dev/urandom | base64 >"$work/password")
for mesh in no yes; do
	space "${mesh}1"
	space "${mesh}2"
	ip -n "$id-${mesh}1" link add u0 type veth peer name u0 \
	    netns "$id-${mesh}2"
	host $mesh 1
	host $mesh 2 10.90.0.1
	pod ${mesh}2 0
	pod ${mesh}1 1
	pod ${mesh}1 2
	await ip netns exec "$id-${mesh}1-1" ping -c 1 -W 1 10.91.0.1
	ip netns exec "$id-${mesh}2-0" iperf3 -s >/dev/null 2>&1 &
	pids="$pids $!"
done
printf '%-34s %8s %8s\n' guard no yes
compare "packet on one host, 2 pods, ns" packet
[ "$seconds" = 0 ] || compare "TCP between hosts, Mbit/s" tcp
for n in $(seq 3 "$many"); do
	pod no1 "$n"
	pod yes1 "$n"
done
compare "packet on one host, $many pods, ns" packet
