# The Events about refused connections, for users who may not ask the nodes.

may_ask_nodes() {
	may_exec && ! is_forbidden list nodes
}

get_refusal_events() {	# [option...]
	if [ -n "$only" ]; then set -- -n "$only" "$@"; else set -- -A "$@"; fi
	kube get events "$@" --field-selector=reason=RefusedByPolicy,source=weaved -o json
}

# Writes events.json, and a cluster.json without nodes.
read_refusal_events() {
	get_refusal_events >"$work/events.json" ||
	    give_up "you may neither ask the nodes nor read these Events; name a namespace of yours with -n"
	echo '{"nodes": []}' >"$work/cluster.json"
}

warn_of_events() {
	cat <<-END
	incomplete: this is from Events, because the nodes' records are not available to you.
	  Events expire, usually after an hour, and their counts and times lag by a minute or more.
	  They name one pod of each peer workload, no policy of another namespace, and little of a scan.
	  With the chart's value policyEvents=false, there are none.
	END
}
