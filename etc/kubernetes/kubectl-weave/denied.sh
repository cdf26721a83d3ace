# The connections that network policies have refused, on all nodes.

ask_denied() {		# node pod
	file=$work/answer/$1
	in_daemon "$2" 'weavectl -j policy denied' >"$file.out" 2>"$file.error" || :
	jq -s --arg node "$1" '.[0] | arrays | {($node): {denied: .}}' \
	    "$file.out" >"$file.json" 2>/dev/null || :
	[ -s "$file.json" ] ||
	    jq -n --arg node "$1" --arg error "$(last_error "$file.error")" \
	    '{($node): {error: $error}}' >"$file.json"
}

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
	mkdir "$work/answer"
	for_each "$work/daemons" ask_denied
	merge_answers denied
	[ $# != 0 ] || query "$jq_denied" --argjson json "$json" --arg only "$only"
	query '.[] | select(.denied == null) | "warning: no answer from \(.node) \(.error)"' >&2
	[ $# = 0 ] || follow_denied
}
