# shellcheck shell=sh disable=SC2154 # variables of measure.sh
# The peer "busy-REQUEST-NAME" is NAME, with host b as a node that has only core
# 1. Its pods have the weights that the kubelet gives: the daemon for REQUEST
# millicores, the servers for 250, and a job that never rests for 500. bench.sh
# runs all else on core 0. measure.sh sources this file.

# Moves the calling shell, which must be a subshell, into a pod of the node.
enter_pod() {		# name millicores
	group=$groups/$1 shares=$(($2 * 1024 / 1000))
	read -r self _ </proc/self/stat
	mkdir -p "$group" || return
	if [ -e "$group/cpu.shares" ]; then
		echo $shares >"$group/cpu.shares"
	else		# version 2
		echo +cpu >"$groups/cgroup.subtree_control" &&
		    echo $((1 + (shares - 2) * 9999 / 262142)) >"$group/cpu.weight"
	fi && echo "$self" >"$group/cgroup.procs" && taskset -pc 1 "$self" >/dev/null
}

# Does that for a process of this namespace, if it belongs to a busy node.
enter_node() {		# namespace
	case $peer,$1 in
	busy-*,"$b") enter_pod "$b" "$(echo "$peer" | cut -d - -f 2)" ;;
	busy-*,"$id-pb") enter_pod "$id-pb" 250 ;;
	esac
}

# Each host's own core receives from the underlay.
busy_hosts() {
	start_named "${peer#busy-*-}" && steer_to_core "$a" under 0 &&
	    steer_to_core "$b" under 1
}

start_busy_job() {
	(enter_pod job 500 && exec sh -c 'while :; do :; done') >/dev/null &
	pids="$pids $!"
}

# Round trips of 200 packets a second beside a download of 200 Mbit/s, us.
test_beside() {
	tcp $((2 * seconds + 1)) -R -b 200M >/dev/null &
	sleep 0.5		# leaves out the download's start
	within "$from" ping -i 0.005 -c $((400 * seconds)) "$over_b" >"$work/ping.log"
	wait $! && sed -n 's/.* time=\([0-9.]*\) ms/\1/p' "$work/ping.log" | sort -n |
	    awk '{ ms[NR] = $1 } END { print "beside_p99", ms[int(NR * 0.99)] * 1000; exit NR < 100 }'
}
