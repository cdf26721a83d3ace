# "doctor POD TARGET". The client's own attempt decides (doctor_client.sh). The
# steps here explain it, or stand in for it. Each adds objects to the file
# "lines", and fails if it has found a problem. They use these variables:
#
#   target, port                      as typed; the port may have a protocol
#   client, server                    NAMESPACE/POD, or an outside address
#   client_address, server_address
#   client_node, server_node          empty for an outside address
#   client_attached, server_attached  true for a pod on weaved's bridge
#   client_mesh, server_mesh          the pod's service mesh, if it has one
#   masqueraded                       true if kube-proxy hides the client

# Adds the lines that a function of jq/doctor_way.jq makes of the standard input.
judge() {		# function [option...]
	function=$1
	shift
	jq -s "$@" --slurpfile cluster "$work/cluster.json" --arg port "$port" \
	    "$jq_doctor_way $function" >>"$work/lines" &&
	    holds -s 'all(.Result != "problem")' "$work/lines"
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

doctor_on() {		# node argument...
	at=$1
	shift
	on_node "$at" 'steps($error)' doctor "$@"
}

# Prints the port through which the proxies of the two pods send all TCP, if any.
tunnel_port() {
	case $client_mesh,$server_mesh in
	ambient,ambient | ambient,istio | istio,ambient) echo 15008 ;;
	linkerd,linkerd) echo 4143 ;;
	esac
}

# Sets the server's forms for weavectl, quoted for the shell of weaved's pod.
spell_server() {
	host=$(bracketed "$server_address") tcp=$(tcp_port)
	server_at_port="'$host${port:+:$port}'" server_at_tcp="'$host${tcp:+:$tcp}'"
	# An address tells weaved the family. Pods with hostNetwork share theirs.
	case $server_attached,$server_address in
	false,*.*) server_in_policies="'$server${port:+:$port}'" ;;
	*) server_in_policies=$server_at_port ;;
	esac
	tunnel=${tcp:+$(tunnel_port)}
	[ -z "$tunnel" ] || server_in_policies="'$host:$tunnel'"
}

# Says whether traffic to another node's own address is encrypted. If it is not,
# sets "in_clear", because the overlay's path then says nothing about it.
judge_encryption() {
	in_clear=false
	holds --arg node "$client_node" --arg address "$server_address" \
	    '(.at[$address] // $node) != $node' "$work/cluster.json" || return 0
	on_node "$client_node" "encryption($client_attached; \$error)" \
	    doctor "$client_address" "$server_at_port" || return
	holds -s 'last.Result == "ok"' "$work/lines" || in_clear=true
}

judge_ingress() {
	source=
	if $masqueraded && [ "$client_node" != "$server_node" ]; then
		source=$(pick 'node_address($node; $like)' cluster.json \
		    --arg node "$client_node" --arg like "$server_address")
	fi
	on_node "$server_node" "policy(\"Server\"; \$error) ${source:+| from_node}" \
	    policy explain "${source:-$client}" "$server_in_policies"
}

# Probes the server from the client's node, after the server's policies have been
# judged. Also succeeds if that node finds that the fault is not its own.
probe_server() {
	way='steps($error)'
	! holds -s 'map(select(.Check == "policy")) | last.Isolated == false' "$work/lines" ||
	    way='steps_to_open_pod($error)'
	on_node "$client_node" "$way" doctor "$server_address" ||
	    holds -s 'last.Suspect == "elsewhere"' "$work/lines"
}

# Tries a port of a pod with hostNetwork from the client's node. With only that
# argument, weavectl would examine the pod's node as a peer.
try_host_port() {
	on_node "$client_node" '[steps($error) | select(.Result == "problem" or .Check == "answer")][-1:][]' \
	    doctor "$client_address" "$server_at_tcp"
}

# Succeeds if a policy isolates the client for ingress.
client_is_closed() {
	on_node "$client_node" empty policy explain "$server" "$client" &&
	    holds '.Server | .IsolatedBy[0] // .ClusterRules[0] | . != null' "$work/said"
}

# An isolated pod would refuse a node's probes, which tells nothing, and is logged.
# So for such a pod, the path to its node is examined.
follow_to_pod() {
	judge_ingress || return
	server_is_closed=$(jq -s 'last.Isolated == true' "$work/lines")
	if ! $server_attached && [ -n "$tcp" ]; then
		try_host_port || return
	fi
	[ "$client_node" != "$server_node" ] && ! $in_clear || return 0
	if $server_is_closed; then
		on_node "$client_node" 'path_to_node($error)' doctor "$server_node"
	else
		probe_server && { client_is_closed || doctor_on "$server_node" "$client_address"; }
	fi
}

# Each node knows best about its own pod, so both are asked before the path.
follow() {
	spell_server
	[ -z "$server_mesh" ] || [ -z "$tcp" ] ||
	    judge 'meshed($name; $tunnel)' --arg name "$server" --arg tunnel "$tunnel" </dev/null
	! $client_attached || doctor_on "$client_node" "$client_address" || return
	! $server_attached || doctor_on "$server_node" "$server_at_tcp" || return
	on_node "$client_node" 'policy("Client"; $error)' policy explain "$client" "$server_in_policies" || return
	judge_encryption || return
	if holds -s '.[0].Server.Group != null' "$work/said"; then
		doctor_on "$client_node" "$client_address" "$server_in_policies"
	elif [ -z "$server_node" ]; then
		doctor_on "$client_node" "$server_at_tcp"
	else
		follow_to_pod
	fi
}

find_server() {		# pod-or-address [address of the pod]
	if is_address "$1"; then
		server=$1 server_address=$(bare "$1") server_node='' server_attached=false server_mesh=''
	else
		find_pod "$@" && read -r server server_address server_node server_attached server_mesh <"$work/end"
	fi
}

# Succeeds if the target is a DNS name, and the client has rules for such names.
has_domain_rule() {
	case $target in */*) return 1 ;; *.*[a-z]*) ;; *) return 1 ;; esac
	on_node "$client_node" empty policy explain "$client" "$target${port:+:$port}" &&
	    holds '.Client.DomainRule != null' "$work/said"
}

follow_outside() {
	report_unresolved problem ''
	[ -z "$unresolved" ] || check_dns || return
	if has_domain_rule; then
		connect "$address"
		judge 'policy("Client"; "")' <"$work/said"
	else
		find_server "$(bracketed "${address:-$target}")" && connect "$address" && follow
	fi
}

follow_workload() {
	case $target in
	*.*) report_unresolved problem '' ;;
	*) report_unresolved note 'it must use an address, or a Service' ;;
	esac
	find_members "$target" || return
	while read -r member <&3; do
		! get_named pod "$member" || connect "${address:-$(pick '.status.podIP // ""' object)}"
	done 3<"$work/members"
	while read -r member <&3; do
		find_server "$member" "$address" && follow || return
	done 3<"$work/members"
}

# Unless the user has typed what the client would use, the client gets the
# Service's full name. It connects several times, to meet several of the pods.
try_service() {
	if [ -z "$address" ] && $uses_dns &&
	    [ "$(pick 'is_called($name; $client)' service --arg name "$looked_up" --arg client "$client")" = false ]; then
		look_up "$(pick '.metadata | "\(.name).\(.namespace).svc"' service)"
	fi
	report_unresolved problem ''
	[ -n "$port" ] || port=$(pick '.spec.ports[0] // empty | "\(.port)/\(.protocol)"' service)
	connect "${address:-$(pick '.spec.clusterIP | values | select(. != "None")' service)}" \
	    "$(pick 'if any(.items[]; .endpoints[1]) then 3 * $n else 1 end' list --argjson n $BACKENDS)"
}

# The node itself can try kube-proxy's rules only if no policy isolates the pods.
follow_service() {
	mv "$work/object" "$work/service"
	get_slices || give_up "$(last_error "$work/error")"
	try_service
	masqueraded=$(pick 'masquerades($address)' service --arg address "$address")
	cat "$work/service" "$work/list" | judge service || return
	front=$(jq -r -s last.Address "$work/lines")
	jq -r -s 'last.Backends[:$n][]' --argjson n $BACKENDS "$work/lines" >"$work/backends"
	while read -r backend port <&3; do
		find_server "$backend" && follow || return
	done 3<"$work/backends"
	[ -z "$front" ] || holds -s 'any(.Isolated)' "$work/lines" ||
	    on_node "$client_node" 'proxy($error)' doctor "'$front'"
}

# Sets "cache" to the pod of NodeLocal DNSCache on the client's node, or fails.
find_dns_cache() {
	get_list pods -n kube-system --field-selector "spec.nodeName=$client_node" &&
	    cache=$(pick 'dns_cache($server)' list --arg server "$server") && [ -n "$cache" ]
}

# No NetworkPolicy keeps a pod from its node. The cache asks as that node, by TCP.
follow_dns_cache() {
	source=$(pick 'node_address($node; $like)' cluster.json --arg node "$client_node" --arg like "$client_address")
	on_node "${there:-$client_node}" "cached_dns(\"$cache\"; \$error)" \
	    policy explain "$source" "'${server%/*}/TCP'"
}

# Asks whether the policies let the client reach a pod of the name server.
follow_dns() {
	get_list services -n kube-system && pick name_server list >"$work/service" &&
	    [ -s "$work/service" ] && get_slices || return 0
	port=$(pick '"53/\([.spec.ports[] | select(.port == 53).protocol] | max)"' service)
	cat "$work/service" "$work/list" | judge 'service | .Check = "dns"' || return
	server=$(jq -r -s 'last.Backends[0] | sub(" "; ":")' "$work/lines")
	there=$(pick 'node_of($server)' list --arg server "$server")
	! find_dns_cache || { follow_dns_cache; return; }
	on_node "$client_node" 'dns("Client"; $error)' policy explain "$client" "'$server'" &&
	    on_node "${there:-$client_node}" 'dns("Server"; $error)' policy explain "$client" "'$server'"
}

# Takes back what follow_dns has found if the client gets answers all the same.
# Only a lookup shows whether a cache works. The subshell keeps the variables of
# the target.
confirm_dns() (
	cp "$work/lines" "$work/before"
	cache=
	follow_dns && [ -z "$cache" ] && exit
	[ -z "$address" ] || exit
	look_up kubernetes.default.svc
	report_unresolved problem ''
	[ -n "$resolved" ] && mv "$work/before" "$work/lines"
)

# Looks for a fault of the cluster's DNS, once, unless a lookup has worked.
check_dns() {
	[ -z "$resolved" ] && $uses_dns || return 0
	uses_dns=false
	confirm_dns
}

find_client() {		# text
	get_typed "$1" || { judge 'pod($name)' --arg name "$1" </dev/null; return; }
	find_members "$1" && find_pod "$(head -n 1 "$work/members")" "$1" || return
	read -r client client_address client_node client_attached client_mesh <"$work/end"
	uses_dns=$(pick uses_dns object)
}

# Succeeds if the client could use the target as it was typed. A single word
# after "-n OTHER" means an object of that namespace.
is_host_name() {
	case $target in
	*/*) return 1 ;;
	*.*) ;;
	*) [ -z "$only" ] || [ "$only" = "${client%%/*}" ] ;;
	esac
}

# If a pod and a Service have one name, the resolver would have given the Service.
get_own_service() {
	get_named service "${client%%/*}/$target" &&
	    holds --arg port "${port%/*}" 'any(.spec.ports[]?; "\(.port)" == $port)' "$work/object"
}

# Writes the target to the file "object", or fails if it is none of the cluster.
# Sets "address" if the user or the client's resolver has given one.
find_target() {
	looked_up='' resolved='' unresolved=''
	if is_address "$target"; then
		address=$(bare "$target")
		get_typed "$target"
		return
	fi
	! is_host_name || look_up "$target"
	address=$resolved
	if [ -n "$address" ]; then
		get_resolved "$target" "$address"
	elif [ -z "$looked_up" ] || ! get_own_service; then
		get_typed "$target" || get_named service "${client%%/*}/$target"
	fi
}

doctor_way() {		# client target[:port[/protocol]]
	target=$2 port='' masqueraded=false
	case $target in *\]) ;; *:*) port=${target##*:} target=${target%:*} ;; esac
	printf '%s\n' "$1 $target $port" |
	    grep -qxE '(([a-z0-9][a-z0-9./-]*|\[[0-9a-f:]+\]) ){2}([0-9]+(/[A-Za-z]+)?)?' ||
	    die "write doctor [NAMESPACE/]POD [NAMESPACE/]NAME[:PORT[/PROTOCOL]]"
	find_client "$1" || return
	if ! find_target; then
		follow_outside
	elif is_service; then
		follow_service
	else
		follow_workload
	fi || return
	check_dns
}
