# The recorded flows.

# Writes the node's answer. "policy try" prints one also if its status is not 0.
ask_record() {		# node pod argument...
	name=$1 pod=$2 file=$work/answer/$1
	shift 2
	kube -n kube-system exec "$pod" -i -c weave -- timeout $ANSWER_SECONDS \
	    weavectl -j "$@" <"$work/input" >"$file.out" 2>"$file.error" || :
	jq -s --arg node "$name" '.[0] | select(.Flows) | {($node): {record: .}}' \
	    "$file.out" >"$file.json" 2>/dev/null || :
	[ -s "$file.json" ] ||
	    jq -n --arg node "$name" --arg error "$(last_error "$file.error")" \
	    '{($node): {error: $error,
		refusal: (($error | select(startswith("weavectl: "))[10:]) // null)}}' >"$file.json"
}

ask_records() {		# argument...
	find_nodes
	mkdir "$work/answer"
	touch "$work/input"
	for_each "$work/daemons" ask_record "$@"
	merge_answers record
}

# Sets "only" and "json". Not "namespace": remove_pods deletes that one.
flow_options() {	# letters argument...
	letters=$1 only='' json=false
	shift
	while getopts ":$letters" letter; do
		case $letter in
		n) only=$OPTARG ;;
		j) json=true ;;
		*) die "wrong option -$OPTARG; see kubectl weave help" ;;
		esac
	done
	[ $OPTIND -gt $# ] || die "too many arguments; see kubectl weave help"
}

warn_of_gaps() {
	query "$jq_flows_gaps" >&2
}

command_flows() {
	flow_options jn: "$@"
	ask_records flows ${only:+-n "$only"}
	query "$jq_flows" --argjson json $json
	warn_of_gaps
}
