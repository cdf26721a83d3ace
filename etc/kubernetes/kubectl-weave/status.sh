# "status": warnings, and a line for each node.

# Fails if there is a warning.
print_status() {
	query "$jq_status" --argjson json "$json"
}

command_status() {
	find_nodes
	ask_nodes
	print_status
}
