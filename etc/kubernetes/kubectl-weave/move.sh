# The move from Flannel, which "status" and "doctor" show.

# Adds to answers.json how far the move is. A user who may not read all pods gets
# the usual findings about another network.
follow_move() {
	holds '.move != null' "$work/cluster.json" || return 0
	kube get pods,networkpolicies -A -o json >"$work/everything.json" || return 0
	jq -s "$jq_move" "$work/cluster.json" "$work/nodes.json" "$work/everything.json" >"$work/moved.json"
	mv "$work/moved.json" "$work/cluster.json"
	query "$jq_move_advice" >"$work/moved.json"
	mv "$work/moved.json" "$work/answers.json"
}
