# "compliance": the evidence for an audit. Each daemon judges its own node.

# Fails if a node has a problem, or does not answer.
command_compliance() {
	# Status 1 is only for a report that has problems.
	trap 'rm -rf "$work"; exit 2' EXIT
	find_nodes
	ask_daemons report 'weavectl -j config compliance'
	verdict=0
	query "$jq_compliance" --argjson json "$json" --slurpfile nodes "$work/nodes.json" \
	    --arg context "${context:-$(kube config current-context 2>/dev/null || :)}" || verdict=$?
	trap 'rm -rf "$work"' EXIT
	exit $((verdict < 2 ? verdict : 2))
}
