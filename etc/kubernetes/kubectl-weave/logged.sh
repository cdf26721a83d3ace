# For a user who may not run programs in weaved's pods, "status" and "compliance"
# read the report that each daemon writes to its log.

REPORT_SECONDS=360 # a daemon repeats its report after 300 s at most

last_report() {
	grep -a '^{"Report":' | tail -n 1
}

# Like find_nodes, but also for the role "view", which cannot list nodes. They then
# come from weaved's pods, and from the report of one daemon.
find_nodes_as_viewer() {
	list_daemons
	if ! kube get nodes -o json >"$work/nodes.json" 2>"$work/error"; then
		grep -q Forbidden "$work/error" || die "$(last_error "$work/error")"
		jq -r '.items[] | select(any(.status.conditions[]?; .type == "Ready" and .status == "True")).metadata.name' \
		    "$work/pods.json" >"$work/ready"
		: >"$work/report.json"
		while [ ! -s "$work/report.json" ] && read -r name; do
			kube -n kube-system logs "$name" -c weave --since=${REPORT_SECONDS}s </dev/null 2>/dev/null |
			    last_report | jq .Nodes >"$work/report.json" 2>/dev/null || :
		done <"$work/ready"
		jq --slurpfile known "$work/report.json" "$jq_nodes_of_pods" "$work/pods.json" >"$work/nodes.json"
	fi
	join_nodes
}

read_report() {		# node pod
	file=$work/answer/$1
	{ kube -n kube-system logs "$2" -c weave --since=${REPORT_SECONDS}s 2>"$file.error.txt" ||
	    echo true >"$file.unreachable.json"; } | last_report >"$file.logged.json"
}

# Adds what install-cni has found, or else its last words.
read_reports() {	# node pod
	read_report "$1" "$2"
	kube -n kube-system logs "$2" -c weave-cni 2>/dev/null >"$file.all" || :
	sed -n 's/^for kubectl weave: //p' "$file.all" | tail -n 1 >"$file.cni.txt"
	installer_last_words <"$file.all" >"$file.installer.txt"
}

# Like ask_nodes.
read_logged_nodes() {
	find_update
	find_failed_sandboxes
	ask_each read_reports
	read_answers "$jq_logged_status" --argjson seconds $REPORT_SECONDS >"$work/answers.json"
	find_covered_speakers
}
