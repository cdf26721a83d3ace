# The move from Flannel, which "status" and "doctor" show.

ask_network() {		# node pod
	in_installer "$2" "$pod_move" >"$work/answer/$1.network.txt" 2>/dev/null
}

# Adds to answers.json how far the move is. A user who may not read all pods gets
# the usual findings about another network.
follow_move() {
	holds '.move != null' "$work/cluster.json" || return 0
	ask_each ask_network
	kube get pods,networkpolicies -A -o json >"$work/everything.json" || return 0
	read_answers "$jq_move_answers" |
	    jq -s "$jq_move" "$work/cluster.json" "$work/nodes.json" "$work/everything.json" - >"$work/moved.json"
	mv "$work/moved.json" "$work/cluster.json"
	query "$jq_move_advice" >"$work/moved.json"
	mv "$work/moved.json" "$work/answers.json"
}
