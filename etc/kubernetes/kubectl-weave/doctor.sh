# "doctor": the problems that the nodes and the cluster show, or the way from one
# pod to another. Each step of that way adds objects to the file "lines", and
# fails if it has found a problem.

BACKENDS=3 # so many pods of a Service are examined

# Prints whether a new kubelet may register this Node: true, false, or null if we
# may not act as a kubelet. Nothing is stored.
kubelet_registers() {	# name spec
	if said=$(printf '{"apiVersion":"v1","kind":"Node","metadata":{"name":"%s"},"spec":%s}' "$1" "$2" |
	    kube --as system:node:weaved-doctor --as-group system:nodes \
	    create --dry-run=server --validate=false -f - 2>&1); then
		echo true
	else
		case $said in *impersonate*) echo null ;; *[Ff]orbidden* | *denied*) echo false ;; *) echo null ;; esac
	fi
}

doctor_cluster() {
	kubelets='{"other": false, "range": false}'
	! holds 'any(.items[].spec.containers[].command[]?; . == "host-ranges=kubernetes")' "$work/pods.json" ||
	    kubelets="{\"other\": $(kubelet_registers weaved-other '{}'),
		\"range\": $(kubelet_registers weaved-doctor '{"podCIDR":"192.0.2.0/24"}')}"
	ask_nodes 'weavectl -j doctor;'
	# Most clusters do not have this kind.
	tiers=$(kube get $CLUSTER_POLICIES -o json 2>/dev/null | jq '.items != []')
	query "$jq_doctor" --argjson tiers "${tiers:-false}" --argjson kubelets "$kubelets" \
	    --argjson json "$json"
}

# Adds the lines that a function of jq/doctor_way.jq makes of the standard input.
judge() {		# function [option...]
	function=$1
	shift
	jq -s "$@" --slurpfile cluster "$work/cluster.json" --arg port "$port" \
	    "$jq_doctor_way $function" >>"$work/lines" &&
	    holds -s 'all(.Result != "problem")' "$work/lines"
}

# Writes the file that is named like the kind. It is empty if there is no object.
get_named() {		# kind [namespace/]name
	case $2 in
	*/*) set -- "$1" "${2#*/}" "${2%%/*}" ;;
	*) set -- "$1" "$2" "$only" ;;
	esac
	kube ${3:+-n "$3"} get --ignore-not-found -o json -- "$1" "$2" >"$work/$1" || exit 1
}

# Sets "pod_end" to the pod's name, address and node, and whether it is on weaved.
find_pod() {		# [namespace/]name
	get_named pod "$1"
	judge "pod(\$name)" --arg name "$1" <"$work/pod" || return
	pod_end=$(jq -r '"\(.metadata.namespace)/\(.metadata.name) \(.status.podIP) " +
	    "\(.spec.nodeName) \(.spec.hostNetwork | not)"' "$work/pod")
}

# Judges the answer of weavectl on a node.
on_node() {		# node function argument...
	at=$1 how=$2
	shift 2
	daemon=$(awk -v node="$at" '$1 == node { print $2 }' "$work/daemons")
	in_daemon "$daemon" "weavectl -j $*" </dev/null >"$work/said" 2>"$work/error" || :
	judge "$how | {Node: \$node} + ." --arg node "$at" \
	    --arg error "$(last_error "$work/error")" <"$work/said"
}

# Each node knows best about its own pod, so both are asked before the path.
follow() {		# client address node attached  server address node attached
	tcp=${port%/[Tt][Cc][Pp]} to=$6
	case $to in *:*) to="[$to]" ;; esac
	case $tcp in */* | '') ;; *) to="$to:$tcp" ;; esac
	{ ! $4 || on_node "$3" 'steps($error)' doctor "$2"; } &&
	    { ! $8 || on_node "$7" 'steps($error)' doctor "'$to'"; } &&
	    on_node "$3" 'policy("Client"; $error)' policy explain "$1" "'$5${port:+:$port}'" &&
	    if [ "$7" = - ]; then
		on_node "$3" 'steps($error)' doctor "'$to'"
	    else
		on_node "$7" 'policy("Server"; $error)' policy explain "$1" "$5${port:+:$port}" &&
		    { [ "$3" = "$7" ] || { on_node "$3" 'steps($error)' doctor "$6" &&
			on_node "$7" 'steps($error)' doctor "$2"; }; }
	    fi
}

is_address() {
	echo "$1" | grep -qxE '[0-9.]+|\[.*\]'
}

# shellcheck disable=SC2086 # lists of words
follow_target() {	# pod or address
	if is_address "$1"; then
		follow $client "$1" "$(echo "$1" | tr -d '[]')" - false
	else
		find_pod "$1" && follow $client $pod_end
	fi
}

# The node itself can try kube-proxy's rules only if no policy isolates the pods.
follow_service() {
	kube -n "$(jq -r .metadata.namespace "$work/service")" get endpointslices -o json \
	    -l "kubernetes.io/service-name=$(jq -r .metadata.name "$work/service")" \
	    >"$work/slices" || exit 1
	cat "$work/service" "$work/slices" | judge service || return
	jq -r -s 'last | .Address, .Backends[:$n][]' --argjson n $BACKENDS "$work/lines" \
	    >"$work/backends"
	{
		read -r front
		while read -r backend port; do
			follow_target "$backend" </dev/null || return
		done
	} <"$work/backends"
	# shellcheck disable=SC2086 # a list of words
	set -- $client
	[ -z "$front" ] || holds -s 'any(.Isolated)' "$work/lines" ||
	    on_node "$3" 'proxy($error)' doctor "'$front'"
}

doctor_way() {		# client target[:port[/protocol]]
	target=$2 port=
	case $target in *\]) ;; *:*) port=${target##*:} target=${target%:*} ;; esac
	printf '%s\n' "$1 $target $port" |
	    grep -qxE '[a-z0-9][a-z0-9./-]* ([a-z0-9][a-z0-9./-]*|\[[0-9a-f:]+\]) ([0-9]+(/[A-Za-z]+)?)?' ||
	    die "write doctor [NAMESPACE/]POD [NAMESPACE/]NAME[:PORT[/PROTOCOL]]"
	find_pod "${1#pod/}" || return
	client=$pod_end
	case $target in
	svc/* | service/*) get_named service "${target#*/}" ;;
	pod/*) ;;
	*) is_address "$target" ||
		{ get_named pod "$target"; [ -s "$work/pod" ] || get_named service "$target"; } ;;
	esac
	if [ -s "$work/service" ]; then follow_service; else follow_target "${target#pod/}"; fi
}

command_doctor() {	# [client target]
	set -f # an IPv6 address in brackets is no pattern
	find_nodes
	[ $# != 0 ] || { doctor_cluster; return; }
	doctor_way "$@" || :
	jq -r -s --argjson json "$json" "$jq_doctor_lines" "$work/lines"
}
