# The connections that network policies have refused, on all nodes.

follow_denied() {
	! $json || die "policy denied --follow has no output in JSON"
	pattern=' refused ([^ ]+ to [^ ]+ [(]|[0-9]+ more connections)'
	[ -z "$only" ] || pattern=" refused ($only/[^ ]+ to |[^ ]+ to $only/|[0-9]+ more connections)"
	kube -n kube-system logs -l name=weave-net -c weave --follow --tail=0 --prefix \
	    --ignore-errors --max-log-requests="$(jq '.pods * 2' "$work/cluster.json")" |
	    grep --line-buffered -E "$pattern"
}

command_denied() {	# [--follow]
	find_nodes
	ask_daemons denied 'weavectl -j policy denied'
	[ $# != 0 ] || query "$jq_denied" --argjson json "$json" --arg only "$only"
	query '.[] | select(.denied == null) | "warning: no answer from \(.node) \(.error)"' >&2
	[ $# = 0 ] || follow_denied
}
