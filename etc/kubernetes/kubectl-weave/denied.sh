# The connections that network policies have refused, on all nodes.

follow_denied() {
	! $json || die "policy denied --follow has no output in JSON"
	[ -z "$since" ] || die "policy denied takes either --since or --follow"
	pattern=' refused ([^ ]+ to [^ ]+ [(]|[0-9]+ more connections)'
	[ -z "$only" ] || pattern=" refused ($only/[^ ]+ to |[^ ]+ to $only/|[0-9]+ more connections)"
	kube -n kube-system logs -l name=weave-net -c weave --follow --tail=0 --prefix \
	    --ignore-errors --max-log-requests="$(jq '.pods * 2' "$work/cluster.json")" |
	    grep --line-buffered -E "$pattern"
}

list_denied() {
	query "$jq_denied" --argjson json "$json" --arg only "$only"
	if $json; then query "$jq_denied_period" >&2; else query "$jq_denied_period"; fi
}

command_denied() {	# [--follow]
	find_nodes
	ask_each ask weavectl -j policy denied --since "${since:-10m}"
	read_answers "$jq_field_answers" --arg field denied >"$work/answers.json"
	[ $# != 0 ] || list_denied
	query 'findings(select(.denied == null) | first(absence)) | grouped | "incomplete: " + .' >&2
	[ $# = 0 ] || follow_denied
	[ "$(query 'all(.denied)')" = true ]
}
