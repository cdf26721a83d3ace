# "doctor": the problems that the nodes and the cluster show.

command_doctor() {
	find_nodes
	ask_nodes 'weavectl -j doctor;'
	# Most clusters do not have this kind.
	tiers=$(kube get $CLUSTER_POLICIES -o json 2>/dev/null | jq '.items != []')
	query "$jq_doctor" --argjson tiers "${tiers:-false}"
}
