# "doctor": the problems that the nodes and the cluster show, or the way from one
# pod to another. Each step of that way adds objects to the file "lines", and
# fails if it has found a problem.

BACKENDS=3 # so many pods of a Service or workload are examined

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

# Prints the Secret's name, whether it has a password, and the nodes that were
# started with another one. Fails if there is no such Secret to read, as for a
# user who may not read Secrets.
compare_secret() {
	find_secret && read_secret && survey || return
	query '{name: $name, gone: ($has == ""), differs: map(select(.answers and .stale).node)}' \
	    --arg name "$secret" --arg has "${wanted:+yes}"
}

doctor_cluster() {
	secret_state=$(compare_secret 2>/dev/null) || secret_state=null
	kubelets='{"other": false, "range": false}'
	! holds 'any(.items[].spec.containers[].command[]?; . == "host-ranges=kubernetes")' "$work/pods.json" ||
	    kubelets="{\"other\": $(kubelet_registers weaved-other '{}'),
		\"range\": $(kubelet_registers weaved-doctor '{"podCIDR":"192.0.2.0/24"}')}"
	ask_nodes 'weavectl -j doctor;'
	# Most clusters do not have this kind.
	tiers=$(kube get $CLUSTER_POLICIES -o json 2>/dev/null | jq '.items != []')
	query "$jq_doctor" --argjson tiers "${tiers:-false}" --argjson kubelets "$kubelets" \
	    --argjson secret "$secret_state" --argjson json "$json"
}

# Adds the lines that a function of jq/doctor_way.jq makes of the standard input.
judge() {		# function [option...]
	function=$1
	shift
	jq -s "$@" --slurpfile cluster "$work/cluster.json" --arg port "$port" \
	    "$jq_doctor_way $function" >>"$work/lines" &&
	    holds -s 'all(.Result != "problem")' "$work/lines"
}

# Writes the file "object". Fails if there is no such object.
get_named() {		# kind [namespace/]name
	case $2 in
	*/*/*) return 1 ;;
	*/*) set -- "$1" "${2#*/}" "${2%%/*}" ;;
	*) set -- "$1" "$2" "$only" ;;
	esac
	kube ${3:+-n "$3"} get --ignore-not-found -o json -- "$1" "$2" >"$work/object" || exit 1
	[ -s "$work/object" ]
}

# Runs a function of jq/doctor_find.jq.
pick() {		# function file [option...]
	function=$1 file=$2
	shift 2
	jq -r "$@" "$jq_doctor_find $function" "$work/$file"
}

# Writes the file "list". Adds a line if the user may not list these objects.
get_list() {		# argument...
	kube get "$@" -o json >"$work/list" 2>"$work/error" && return
	judge 'line("unknown"; "cluster"; $error; "")' --arg error "$(last_error "$work/error")" </dev/null
	return 1
}

get_at() {		# address kind [option]
	get_list "$2" -A ${3:+"$3"} && pick 'having($address)' list --arg address "$1" >"$work/object" &&
	    [ -s "$work/object" ]
}

# A name of the cluster's DNS: [POD.]SERVICE.NAMESPACE[.svc[.DOMAIN]]
get_by_dns() {		# name
	short=$(echo "$1" | sed -E 's/\.svc(\..*)?$//')
	case $short in
	*/* | *. | *.*.*.*) return 1 ;;
	*.*.*) get_named pod "${short##*.}/${short%%.*}" ;;
	*.*) get_named service "${short#*.}/${short%.*}" ;;
	*) return 1 ;;
	esac
}

# Writes the pod, Service or workload that the user means to the file "object".
get_typed() {		# text
	if is_address "$1"; then
		set -- "$(echo "$1" | tr -d '[]')"
		# The server can select only by a pod's first address.
		get_at "$1" pods "--field-selector=status.podIP=$1" || get_at "$1" services ||
		    get_at "$1" pods
		return
	fi
	kind=${1%%/*}
	case $kind/$1 in
	po/*/* | pod/*/* | pods/*/*) kind=pod ;;
	svc/*/* | service/*/* | services/*/*) kind=service ;;
	*/*/*) echo "$kind" | grep -qxE 'deploy|sts|ds|rs|(deployment|(stateful|daemon|replica)set|job)s?(\.apps|\.batch)?' || kind= ;;
	*) kind= ;;
	esac
	{ [ -n "$kind" ] && get_named "$kind" "${1#*/}"; } || get_named pod "$1" ||
	    get_by_dns "$1" || get_named service "$1" || get_named deployment "$1" ||
	    get_named statefulset "$1" || get_named daemonset "$1"
}

# Writes the names of the pods of "object" to the file "members".
find_members() {	# text
	if holds '.status.phase != null' "$work/object"; then
		pick name object >"$work/members"
		return
	fi
	selector=$(pick selector object)
	if [ -n "$selector" ]; then
		kube -n "$(pick .metadata.namespace object)" get pods -l "$selector" -o json || exit 1
	fi >"$work/list"
	pick 'members[:$n][]' list --argjson n $BACKENDS >"$work/members"
	[ -s "$work/members" ] ||
	    judge 'line("problem"; "pod"; "\($name) has no pod"; "see kubectl describe")' --arg name "$1" </dev/null
}

# Sets "pod_end" to the pod's name, address and node, and whether it is on weaved.
find_pod() {		# [namespace/]name [address]
	get_named pod "$1" || : >"$work/object"
	judge "pod(\$name)" --arg name "$1" <"$work/object" || return
	pod_end=$(pick 'end_at($typed)' object --arg typed "${2:-}")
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

# Says whether traffic to another node's own address is encrypted. If it is not,
# sets "in_clear", because the overlay's path then says nothing about it.
judge_encryption() {	# node client attached address address[:port]
	in_clear=false
	holds --arg node "$1" --arg address "$4" '(.at[$address] // $node) != $node' \
	    "$work/cluster.json" || return 0
	on_node "$1" "encryption($3; \$error)" doctor "$2" "'$5'" || return
	holds -s 'last.Result == "ok"' "$work/lines" || in_clear=true
}

# Probes the server from the client's node, after the server's policies have been
# judged. Also succeeds if that node finds that the fault is not its own.
probe_server() {	# node address
	way='steps($error)'
	! holds -s 'map(select(.Check == "policy")) | last.Isolated == false' "$work/lines" ||
	    way='steps_to_open_pod($error)'
	on_node "$1" "$way" doctor "$2" || holds -s 'last.Advice // "" |
	    test("the packet has left this host|run weavectl doctor .* on |^no policy isolates")' "$work/lines"
}

# Tries a port of a pod with hostNetwork from the client's node. With only that
# argument, weavectl would examine the pod's node as a peer.
try_host_port() {	# node client address:port
	on_node "$1" '[steps($error) | select(.Result == "problem" or .Check == "answer")][-1:][]' \
	    doctor "$2" "'$3'"
}

# Each node knows best about its own pod, so both are asked before the path.
follow() {		# client address node attached  server address node attached
	tcp=${port%/[Tt][Cc][Pp]} to=$6
	case $to in *:*) to="[$to]" ;; esac
	# An address tells weaved the family. Pods with hostNetwork share theirs.
	asked=$to${port:+:$port}
	case $8,$6 in false,*.*) asked=$5${port:+:$port} ;; esac
	case $tcp in */* | '') ;; *) to="$to:$tcp" ;; esac
	{ ! $4 || on_node "$3" 'steps($error)' doctor "$2"; } &&
	    { ! $8 || on_node "$7" 'steps($error)' doctor "'$to'"; } &&
	    on_node "$3" 'policy("Client"; $error)' policy explain "$1" "'$asked'" &&
	    judge_encryption "$3" "$2" "$4" "$6" "${to%:"$tcp"}${port:+:$port}" &&
	    if holds -s '.[0].Server.Group != null' "$work/said"; then
		on_node "$3" 'steps($error)' doctor "$2" "'$asked'"
	    elif [ "$7" = - ]; then
		on_node "$3" 'steps($error)' doctor "'$to'"
	    else
		on_node "$7" 'policy("Server"; $error)' policy explain "$1" "'$asked'" &&
		    { $8 || [ "${to%:"$tcp"}" = "$to" ] || try_host_port "$3" "$2" "$to"; } &&
		    { [ "$3" = "$7" ] || $in_clear || { probe_server "$3" "$6" &&
			on_node "$7" 'steps($error)' doctor "$2"; }; }
	    fi
}

is_address() {
	echo "$1" | grep -qxE '[0-9.]+|\[.*\]'
}

# shellcheck disable=SC2086 # lists of words
follow_target() {	# pod-or-address [address of the pod]
	if is_address "$1"; then
		follow $client "$1" "$(echo "$1" | tr -d '[]')" - false
	else
		find_pod "$@" && follow $client $pod_end
	fi
}

# Succeeds if the target is a DNS name, and the client has rules for such names.
has_domain_rule() {	# client address node
	case $target in */*) return 1 ;; *.*[a-z]*) ;; *) return 1 ;; esac
	on_node "$3" empty policy explain "$1" "$target${port:+:$port}" &&
	    holds '.Client.DomainRule != null' "$work/said"
}

get_slices() {
	get_list endpointslices -n "$(pick .metadata.namespace service)" \
	    -l "kubernetes.io/service-name=$(pick .metadata.name service)"
}

# The node itself can try kube-proxy's rules only if no policy isolates the pods.
follow_service() {
	mv "$work/object" "$work/service"
	get_slices || give_up "$(last_error "$work/error")"
	cat "$work/service" "$work/list" | judge service || return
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

# Asks whether the policies let the client reach a pod of the name server.
# shellcheck disable=SC2086 # lists of words
follow_dns() {
	get_list services -n kube-system && pick name_server list >"$work/service" &&
	    [ -s "$work/service" ] && get_slices || return 0
	port=$(pick '"53/\([.spec.ports[] | select(.port == 53).protocol] | max)"' service)
	cat "$work/service" "$work/list" | judge 'service | .Check = "dns"' || return
	server=$(jq -r -s 'last.Backends[0] | sub(" "; ":")' "$work/lines")
	there=$(pick 'node_of($server)' list --arg server "$server")
	set -- $client
	on_node "$3" 'dns("Client"; $error)' policy explain "$1" "'$server'" &&
	    on_node "${there:-$3}" 'dns("Server"; $error)' policy explain "$1" "'$server'"
}

doctor_way() {		# client target[:port[/protocol]]
	target=$2 port=
	case $target in *\]) ;; *:*) port=${target##*:} target=${target%:*} ;; esac
	printf '%s\n' "$1 $target $port" |
	    grep -qxE '(([a-z0-9][a-z0-9./-]*|\[[0-9a-f:]+\]) ){2}([0-9]+(/[A-Za-z]+)?)?' ||
	    die "write doctor [NAMESPACE/]POD [NAMESPACE/]NAME[:PORT[/PROTOCOL]]"
	get_typed "$1" || { judge 'pod($name)' --arg name "$1" </dev/null; return; }
	find_members "$1" && find_pod "$(head -n 1 "$work/members")" "$1" || return
	client=$pod_end resolves=$(pick uses_dns object)
	# Like the client's resolver, also try the client's namespace.
	if ! get_typed "$target" && { is_address "$target" || ! get_named service "${client%%/*}/$target"; }; then
		# shellcheck disable=SC2086 # a list of words
		if has_domain_rule $client; then
			judge 'policy("Client"; "")' <"$work/said"
		else
			follow_target "$target"
		fi
	elif holds '.kind == "Service" or .spec.clusterIP != null' "$work/object"; then
		follow_service
	else
		find_members "$target" && while read -r member; do
			follow_target "$member" "$target" </dev/null || return
		done <"$work/members"
	fi && $resolves && follow_dns
}

command_doctor() {	# [client target]
	set -f # an IPv6 address in brackets is no pattern
	find_nodes
	[ $# != 0 ] || { doctor_cluster; return; }
	doctor_way "$@" || :
	jq -r -s --argjson json "$json" "$jq_doctor_lines" "$work/lines"
}
