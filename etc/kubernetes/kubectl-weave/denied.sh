# The connections that network policies have refused, on all nodes.

follow_denied() {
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

denied_from_events() {	# [--follow]
	read_refusal_events
	if [ $# != 0 ]; then
		warn_of_events >&2
		get_refusal_events --watch-only --output-watch-events | jq --unbuffered -r "$jq_denied_follow"
		return
	fi
	jq --arg since "${since:-10m}" "$jq_denied_events" "$work/events.json" >"$work/answers.json"
	query "$jq_denied" --argjson json "$json" --arg only "$only"
	warn_of_events >&2
}

command_denied() {	# [--follow]
	if [ $# != 0 ]; then
		! $json || die "policy denied --follow has no output in JSON"
		[ -z "$since" ] || die "policy denied takes either --since or --follow"
	fi
	if ! may_ask_nodes; then
		denied_from_events "$@"
		return
	fi
	find_nodes
	ask_each ask weavectl -j policy denied --since "${since:-10m}"
	read_answers "$jq_field_answers" --arg field denied >"$work/answers.json"
	[ $# != 0 ] || list_denied
	query 'findings(select(.denied == null) | first(absence)) | grouped | "incomplete: " + .' >&2
	[ $# = 0 ] || follow_denied
	[ "$(query 'all(.denied)')" = true ]
}
