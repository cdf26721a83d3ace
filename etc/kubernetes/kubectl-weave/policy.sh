# "policy try" and "policy suggest", which work on the recorded flows.

# The API server checks the file and turns it into JSON, but stores nothing.
try_file() {
	flow_options f:n: "$@"
	[ -n "$path" ] || die "policy try needs -f FILE"
	# Status 1 is only for flows that would be refused.
	trap 'rm -rf "$work"; exit 2' EXIT
	kube ${only:+-n "$only"} apply --dry-run=server -o json -f "$path" >"$work/checked"
	jq -c -s "$jq_policy_objects" "$work/checked" >"$work/input"
	ask_records policy try -f -
	verdict=0
	query "$jq_policy_try" || verdict=$?
	trap 'rm -rf "$work"' EXIT
	exit $((verdict < 2 ? verdict : 2))
}

suggest() {
	flow_options n: "$@"
	[ -n "$only" ] || die "policy suggest needs -n NAMESPACE"
	ask_records flows -n "$only"
	query "$jq_policy_suggest" --arg only "$only" | tee "$work/suggested"
	warn_of_gaps
	[ -s "$work/suggested" ] || give_up "no flow of the namespace $only has been recorded"
}

command_policy() {	# try|suggest argument...
	case $1 in
	try) shift; try_file "$@" ;;
	suggest) shift; suggest "$@" ;;
	esac
}
