#!/bin/sh
# Measures a look-up by dig(1) among 10 and among 10,000 names, in turns.
# Prints lines "names-NUMBER lookup MICROSECONDS" with the medians. Needs root.
#
#   names.sh BUILD ROUNDS
set -eu
[ -n "${NAMES_INSIDE:-}" ] || NAMES_INSIDE=1 exec unshare -n "$0" "$@"
build=$1
queries=500
work=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || kill "$pid"; wait; rm -rf "$work"' EXIT
ip link set lo up

for names in $(yes '10 10000' | head -n "$2"); do
	mkdir -p "$work/state"
	chmod 700 "$work/state"
	seq "$names" | awk '{ printf "10.32.%d.%d kept n%d.weave.local. id%d\n",
	    $1 / 256, $1 % 256, $1, $1 }' >"$work/state/dns-names"
	seq "$queries" | awk -v n="$names" '{ print "n" ($1 * 7919 % n + 1) }' \
	    >"$work/queries"
	"$build/weaved" -d -f /dev/null -o encryption=none -o log=error \
	    -o dns=127.0.0.1:53 -o dns-upstream=127.0.0.1:54 \
	    -o "state-directory=$work/state" -o "control-socket=$work/socket" &
	pid=$!
	until "$build/weavectl" -s "$work/socket" status dns >/dev/null 2>&1; do
		kill -0 "$pid"
		sleep 0.1
	done
	dig -r -u @127.0.0.1 -f "$work/queries" >"$work/answers"
	[ "$(grep -c 'ANSWER: 1,' "$work/answers")" = "$queries" ]
	awk '/Query time/ { print $4 }' "$work/answers" | sort -n |
	    sed -n "$((queries / 2))s/.*/names-$names lookup &/p"
	kill "$pid"
	wait "$pid"
	pid=
done
