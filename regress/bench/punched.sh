#!/bin/sh
# Compares TCP over a punched path with TCP over an ordinary connection, in
# turns. Prints the medians and their ratio. Needs root, iperf3 and nft.
#
#   punched.sh BUILD [ROUNDS [SECONDS]]
#
# Four hosts on one bridge dial host 1. Host 3 drops TCP from and to host 2, so
# these two need a shortcut. Host 2 sends to host 3 and to host 4.
set -eu
export LC_ALL=C

build=$(realpath "$1") rounds=${2:-5} seconds=${3:-3}
work=$(mktemp -d) id=wp$$ pids='' spaces=''
chmod 755 "$work"

clean() {
	# shellcheck disable=SC2086 # a list of pids
	[ -z "$pids" ] || kill $pids 2>/dev/null || :
	wait
	for space in $spaces; do
		ip netns delete "$space"
	done
	rm -rf "$work"
}
trap clean EXIT
trap 'exit 1' INT TERM HUP

space() {		# name
	ip netns add "$id-$1"
	spaces="$id-$1 $spaces"
}

ctl() {			# host command...
	host=$1
	shift
	ip netns exec "$id-$host" "$build/weavectl" -s "$work/$host.sock" "$@"
}

await() {		# command...
	for _ in $(seq 300); do
		"$@" >/dev/null 2>&1 && return
		sleep 0.1
	done
	echo "punched.sh: in vain: $*" >&2
	exit 1
}

shows() {		# host pattern
	ip netns exec "$id-pod2" ping -c 1 -W 1 "10.91.0.$1" &&
	    ctl 2 status connections | grep "$2.*(host$1)"
}

median() {		# host
	sort -n "$work/to$1" | sed -n "$(((rounds + 1) / 2))p"
}

(umask 077; head -c 24 /dev/urandom | base64 >"$work/password")
space wire
ip -n "$id-wire" link add wire up type bridge
for i in 1 2 3 4; do
	space $i
	space pod$i
	ip -n "$id-wire" link add h$i up master wire type veth \
	    peer name under netns "$id-$i"
	ip -n "$id-$i" address add 10.90.0.$i/24 dev under
	ip -n "$id-$i" link set under up
	# All hosts have a rule, so that it costs the same everywhere.
	ip netns exec "$id-$i" nft "table ip f { chain c {
	    type filter hook input priority 0;
	    ip saddr 10.90.0.$((i == 3 ? 2 : 9)) meta l4proto tcp drop; }; }"
	ip netns exec "$id-$i" "$build/weaved" -d -o nickname=host$i \
	    -o "password-file=$work/password" -o "state-directory=$work/$i" \
	    -o "control-socket=$work/$i.sock" 10.90.0.1 2>"$work/$i.log" &
	pids="$pids $!"
	await ctl $i attach 10.91.0.$i/24 "$id-pod$i"
	ip netns exec "$id-pod$i" iperf3 -s >/dev/null 2>&1 &
	pids="$pids $!"
done
await shows 3 '^-- .* direct '
await shows 4 ' established '

for _ in $(seq "$rounds"); do
	for i in 3 4; do
		ip netns exec "$id-pod2" iperf3 -c 10.91.0.$i -t "$seconds" -f m |
		    awk '/receiver/ { print $7 }' >>"$work/to$i"
	done
done
await shows 3 '^-- .* direct '
echo "$(median 3) $(median 4)" | awk '{
    printf "punched %d Mbit/s, ordinary %d Mbit/s, ratio %.2f\n", $1, $2, $1 / $2 }'
