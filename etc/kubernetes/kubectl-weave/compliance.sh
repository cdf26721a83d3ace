# "compliance": the evidence for an audit. Each daemon judges its own node.

# Fails if a node has a problem, or does not answer.
command_compliance() {
	# Status 1 is only for a report that has problems.
	trap 'rm -rf "$work"; exit 2' EXIT
	if may_exec; then
		from_logs=false
		find_nodes
		# 0.11.0 has no option --brief.
		ask_each ask sh -c 'weavectl config compliance --brief 2>/dev/null || weavectl -j config compliance'
	else
		from_logs=true
		find_nodes_as_viewer
		ask_each read_report
	fi
	read_answers "$jq_compliance_answers" --argjson from_logs $from_logs \
	    --argjson seconds $REPORT_SECONDS >"$work/answers.json"
	verdict=0
	# A cluster has no name, but this ID stays for its whole life.
	id=$(kube get namespace kube-system -o json 2>/dev/null | jq -r '.metadata.uid // empty')
	query "$jq_compliance" --argjson json "$json" --slurpfile nodes "$work/nodes.json" --arg id "$id" \
	    --arg context "${context:-$(kube config current-context 2>/dev/null || :)}" || verdict=$?
	trap 'rm -rf "$work"' EXIT
	exit $((verdict < 2 ? verdict : 2))
}
