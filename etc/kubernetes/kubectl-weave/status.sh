# "status": warnings, and a line for each node.

# Fails if there is a warning.
print_status() {
	query "$jq_status" --argjson json "$json"
}

command_status() {
	if may_exec; then
		find_nodes
		ask_nodes
	else
		find_nodes_as_viewer
		read_logged_nodes
	fi
	print_status
}
