# The report. It never reads a Secret.

report_node() {		# node pod
	folder=$work/weave-report/$1
	mkdir "$folder"
	in_daemon "$2" 'weavectl report' >"$folder/report.json" 2>&1 || :
	in_daemon "$2" "$pod_report" >"$folder/host.txt" 2>&1 || :
	# Other networks keep tokens and keys there, so only ours is copied.
	in_installer "$2" 'ls -l . /host/opt/cni/bin; tail -v -n 200 10-weave.conflist*' \
	    >"$folder/cni.txt" 2>&1 || :
	for log in "weave" "weave --previous" weave-cni; do
		# shellcheck disable=SC2086 # container and option
		kube -n kube-system logs "$2" --tail=20000 -c $log \
		    >"$folder/$(echo "$log" | sed 's/ -//').log" 2>&1 || :
	done
}

report_objects() {	# file argument...
	file=$work/weave-report/$1
	shift
	kube get "$@" -o json 2>"$file.error" | jq "$jq_report_scrub" >"$file.json"
	[ -s "$file.error" ] || rm "$file.error"
}

command_report() {	# [file]
	archive=${1:-weave-report-$(date -u +%Y%m%d-%H%M%S).tar.gz}
	find_nodes
	ask_nodes
	mkdir "$work/weave-report"
	print_status >"$work/weave-report/status.txt" || :
	kube version >"$work/weave-report/version.txt" 2>&1 || :
	report_objects nodes nodes
	report_objects daemonset -n kube-system daemonsets,pods -l name=weave-net
	report_objects peers -n kube-system configmap weave-net
	report_objects events -n kube-system events
	report_objects policies -A networkpolicies
	report_objects cluster-policies $CLUSTER_POLICIES
	for_each "$work/daemons" report_node
	(umask 077 && tar -C "$work" -czf - weave-report >"$archive")
	echo "wrote $archive; it has names and addresses of nodes and pods, but no password"
}
