#!/bin/sh
# Counts the instructions that two hosts together need for their pods' traffic,
# in an emulated machine, and prints the table of docs/internals/benchmarks.md. That page
# explains the variables.
#
#   counted.sh BUILD
set -eu
export LC_ALL=C RELEASE="${RELEASE:-trixie}"

build=$(realpath "$1")
old=${BENCH_OLD:+$(realpath "$BENCH_OLD")}
cd "$(dirname "$0")/../.."
peers=
for peer in ${BENCH_PEERS:-vxlan weaved-plain weaved weaved-esp wireguard-pods wireguard-threaded}; do
	case $peer in
	weaved*) peers="$peers ${old:+old-$peer} $peer" ;;
	*) peers="$peers $peer" ;;
	esac
done

# One peer at a time, because the timers of the others would be counted, too.
GUEST_ACCEL=count GUEST_CPUS=${GUEST_CPUS:-1} regress/run/guest.sh "$build" "
	uname -sr && modprobe aesni_intel || exit
	for peer in $peers; do
		echo counting \$peer
		BENCH_OLD='$old' regress/bench/measure.sh '$build' \
		    ${BENCH_ROUNDS:-3} 1 counted \$peer >>/mnt/raw.txt || exit
	done"
{
	echo '| overlay | byte of TCP | ping | small UDP packet | kB in a packet, sent / received |'
	echo '|---|--:|--:|--:|--:|'
	for peer in $peers; do
		echo '| @ | {@ byte} | {@ ping} | {@ packet} | {@ gso 1000} / {@ gro 1000} |' |
		    sed "s/@/$peer/g"
	done
} | awk -v digits=3 -f regress/bench/figures.awk "$build/guest-$RELEASE/result/raw.txt" -
