# shellcheck shell=sh disable=SC2154 # variables of measure.sh
# Holds each thread of a peer to a tenth of a core, as if it had a slow core to
# itself. That shows on a small machine how throughput grows with the threads.
# measure.sh sources this file.

quota=2000 period=20000		# microseconds
groups=/sys/fs/cgroup/wb$$
[ ! -e /sys/fs/cgroup/cpu/cpu.cfs_quota_us ] || groups=/sys/fs/cgroup/cpu/wb$$

quota_thread() {	# process thread
	group=$groups/$2
	mkdir -p "$group" || return
	if [ -e "$groups/cgroup.threads" ]; then		# version 2
		echo threaded >"$group/cgroup.type" &&
		    echo +cpu >"$groups/cgroup.subtree_control" &&
		    echo "$quota $period" >"$group/cpu.max" &&
		    { grep -qx "$1" "$groups/cgroup.procs" ||
			echo "$1" >"$groups/cgroup.procs"; } &&
		    echo "$2" >"$group/cgroup.threads"
	else
		echo "$period" >"$group/cpu.cfs_period_us" &&
		    echo "$quota" >"$group/cpu.cfs_quota_us" &&
		    echo "$2" >"$group/tasks"
	fi
}

quota_set() {
	while read -r process; do
		for thread in "/proc/$process/task"/*; do
			quota_thread "$process" "${thread##*/}" || return
		done
	done <"$work/processes"
}

# A group can be removed only after its thread has ended.
quota_end() {
	for group in "$groups"/*/ "$groups"; do
		[ ! -d "$group" ] || await 5 rmdir "$group"
	done
}
