# shellcheck shell=sh disable=SC2154 # variables of measure.sh
# The peers "pinned-NAME" and "rps-NAME" are NAME with both hosts' daemons on
# core 0. bench.sh runs all else on core 1, which also receives from the
# underlay. With "rps-", core 1 takes the packets that the daemons write, too.
# measure.sh sources this file.

steer_to_core() {	# namespace device core
	echo $((1 << $3)) | within "$1" sh -c "tee /sys/class/net/$2/queues/rx-*/rps_cpus"
}

pinned_hosts() {	# function that starts NAME
	daemon_core=0 "$1" || return
	for host in "$a" "$b"; do
		offloads "$host" on on && steer_to_core "$host" under 1 || return
	done
}

rps_hosts() {		# function that starts NAME
	pinned_hosts "$1" || return
	for host in "$a" "$b"; do
		for tun in $(ip -n "$host" -j link show type tun |
		    jq -r '.[].ifname // empty'); do
			steer_to_core "$host" "$tun" 1 || return
		done
	done
}

# One stream without its first second, Mbit/s, and the share of their core that
# the daemons have used meanwhile, per cent.
test_pinned() {
	before=$(daemon_ticks) && rate=$(tcp $((2 * seconds)) -O 1) &&
	    after=$(daemon_ticks) || return
	echo "pinned $rate"
	echo "pinned_busy $(calculate \
	    "($after - $before) / $hz / (2 * $seconds + 1) * 100")"
}
