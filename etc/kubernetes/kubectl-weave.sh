#!/bin/sh
# "kubectl weave": looks at weaved on all nodes of a cluster. Install this file
# as kubectl-weave in a directory of PATH. It needs kubectl and jq.
# kubectl-weave(8) is its manual.
#
# shellcheck disable=SC2016 # jq and the pods' shells expand their own variables
set -eu

PARALLEL=16 # nodes that are asked at the same time
ANSWER_SECONDS=60 # for one command in a pod
START_SECONDS=${KUBECTL_WEAVE_WAIT:-120} # for pods to start
CLUSTER_POLICIES=clusternetworkpolicies.policy.networking.k8s.io

usage() {
	cat <<-END
	usage: kubectl weave [--context NAME] [--kubeconfig FILE] COMMAND

	  status                  show a line for each node, warnings first
	  doctor                  find out what is wrong, on all nodes
	  test                    start pods on all nodes and try the network
	  report [FILE]           write an archive for a bug report, without secrets
	  flows [-j] [-n NS]      show which workloads have talked to each other
	  policy try -f FILE      show which flows these policies would refuse
	  policy suggest -n NS    print policies that allow the recorded flows
	  rotate-key              change the password on all nodes
	  rotate-key finish       bring the password of the Secret to all nodes
	  --node NODE COMMAND...  run weavectl on that node, such as "status ipam"
	END
}

die() {
	echo "kubectl weave: $*" >&2
	exit 2
}

give_up() {
	echo "kubectl weave: $*" >&2
	exit 1
}

kube() {
	kubectl ${context:+"--context=$context"} \
	    ${kubeconfig:+"--kubeconfig=$kubeconfig"} "$@"
}

# Functions for jq. A finding is {node, text}; equal texts share one line.
LIBRARY='
def clean: gsub("[[:cntrl:]]"; " ");
def names: unique | if length > 8
	then (.[:8] | join(", ")) + " and \(length - 8) more" else join(", ") end;
def grouped: group_by(.text) | map("\(map(.node) | names): \(.[0].text | clean)")
	| sort[];
def table: map(map(tostring | clean)) | (transpose | map(map(length) | max)) as $widths |
	.[] | [., $widths] | transpose | map(.[0] + " " * (.[1] + 2 - (.[0] | length))) |
	add | sub(" +$"; "");
def host: sub(":[0-9]+$"; "") | ltrimstr("[") | rtrimstr("]");
def node_at: $cluster[0].at[host];
def peer_node: if .NickName != "" then .NickName else .Address | node_at end;
def established: [.connections[]? | select(.State == "established")];
def guard_findings: select(.status) | .status.Guard |
	if .On != true then "the guard is off, so a pod can pose as any other; " +
		"set guard=true in the chart"
	elif .InForce == false then "the guard is not in force" else empty end;
def absence: select(.status | not) | if .up | not then "the node is down: \(.unready)"
	else "weaved \(.state)\(.error | if . == "" then "" else ": " + . end)" end;
def unconnected: .node as $self | [established[] | peer_node] as $good |
	[.connections[]? | peer_node as $peer |
		select($peer != null and $peer != $self and
			($good | index([$peer]) | not)) | . + {peer: $peer}] |
	group_by(.peer)[] | "no connection to \(.[0].peer): " +
		((map(select(.Cause != "")) | sort_by(.Outbound) | last.Cause) //
		if any(.State == "pending") then "no UDP packet has passed yet"
		else "still connecting" end);
def cleartext: select(.status) |
	if .status.Router.Encryption | not then "encryption is off"
	else established[] | select(.Attrs.encrypted != true) |
		"the connection to \(peer_node) is not encrypted" end;
def pods_network: select(.status) |
	(.unready // empty | "the node is NotReady: " + .),
	(select(.installer) | "the container weave-cni is not running (\(.installer))" +
		(.installer_log // "" | if . == "" then "" else ": " + . end)),
	(.foreign // "" | select(. != "") | "the CNI configuration \(.) comes before " +
		"that of weaved, so new pods get another network; remove it");
def warnings: absence, .status.Warnings[]?, unconnected, cleartext, guard_findings,
	pods_network,
	(select(.status and .state == "is not ready") | "the pod \(.pod) is not ready");
def findings(f): [.[] | .node as $node | f | {node: $node, text: .}];
'

# Runs a program of jq with these functions on what ask_nodes has collected.
query() {		# program [option...]
	program=$1
	shift
	jq -r -s "$@" --slurpfile cluster "$work/cluster.json" \
	    "$LIBRARY $program" "$work/answers.json"
}

# Writes cluster.json: the nodes with their pods of weaved, and which node has
# which address. Like the daemon, it leaves out nodes that cannot run weaved.
find_nodes() {
	kube get nodes -o json >"$work/nodes.json"
	kube -n kube-system get pods -l name=weave-net -o json >"$work/pods.json"
	jq -s '(.[1].items | sort_by(.metadata.creationTimestamp) |
	    map(select(.spec.nodeName) | {(.spec.nodeName): .}) | add // {}) as $pods |
	    .[0].items | map(select(.status.nodeInfo.operatingSystem != "windows" and
		(.metadata.labels | (.["kubernetes.io/os"] // "linux") == "linux" and
		.type != "virtual-kubelet" and
		.["eks.amazonaws.com/compute-type"] != "fargate"))) | {
		pods: $pods | length,
		at: [.[] | {(.status.addresses[]?.address): .metadata.name}] | add,
		nodes: map(.metadata.name as $node | $pods[$node] as $pod |
		    [.status.conditions[]? | select(.type == "Ready")][0] as $ready |
		    [$pod.status.containerStatuses[]? | select(.name == "weave")][0] as $c | {
			node: $node,
			up: ($ready.status != "Unknown"),
			unready: ($ready | if .status == "False" or .status == "Unknown"
			    then .message // .reason // "" else null end),
			installer: [$pod.status.containerStatuses[]? |
			    select(.name == "weave-cni") | .state | del(.running)[] |
			    .reason // "starting"][0],
			pod: $pod.metadata.name,
			image: [$pod.spec.containers[]? | select(.name == "weave")][0].image,
			state: (if $pod == null then "has no pod on this node"
			    elif $c.ready then "is ready"
			    elif $c.state.running then "is not ready"
			    else "is not running (\($c.state[]?.reason // "starting"))" end)
		})}' "$work/nodes.json" "$work/pods.json" >"$work/cluster.json"
	[ "$(jq .pods "$work/cluster.json")" != 0 ] ||
	    die "there is no pod of weaved in kube-system; is it installed?"
	jq -r '.nodes[] | select(.pod and .up) | "\(.node) \(.pod)"' "$work/cluster.json" \
	    >"$work/daemons"
}

# Calls "FUNCTION NODE POD ARGUMENT..." for each line of a list, several at a
# time.
for_each() {		# list function [argument...]
	list=$1 function=$2 running=0
	shift 2
	while read -r each_node each_pod; do
		"$function" "$each_node" "$each_pod" "$@" </dev/null &
		running=$((running + 1))
		[ $((running % PARALLEL)) != 0 ] || wait
	done <"$list"
	wait
}

last_error() {		# file
	grep -v '^command terminated with' "$1" | tail -n 1
}

# Creates the objects that it reads. The server's warnings are no faults.
create() {
	said=$(kube -n "$namespace" create -f - 2>&1 >/dev/null) ||
	    { echo "$said"; return 1; }
}

in_daemon() {		# pod script
	kube -n kube-system exec "$1" -c weave -- \
	    timeout $ANSWER_SECONDS sh -c "$2"
}

in_installer() {	# pod script
	kube -n kube-system exec "$1" -c weave-cni -- sh -c "cd /host/etc/cni/net.d || exit; $2"
}

# Prints an object that tells whether a node's next pods get our network; the
# daemon knows it of those that run. The runtime takes the first configuration,
# which may pass pods on to us, as Multus does.
ask_cni() {		# pod
	if foreign=$(in_installer "$1" 'first=$(ls | grep -E "\.(conf|conflist|json)$" | head -n 1)
	    [ -z "$first" ] || grep -qE "weave|multus" "$first" || echo "$first"' 2>/dev/null)
	then
		jq -n --arg foreign "$foreign" '{foreign: $foreign}'
	else
		kube -n kube-system logs "$1" -c weave-cni --tail=1 2>/dev/null |
		    jq -R '{installer_log: .}'
	fi
}

# Writes the node's answer as one JSON object. If weaved does not answer, the
# end of its log usually says why.
ask_node() {		# node pod more
	file=$work/answer/$1
	in_daemon "$2" "weavectl -j status && weavectl -j status connections && { $3 :; }" \
	    >"$file.out" 2>"$file.error" &&
	    jq -e -s 'select(length >= 2) | {status: .[0], connections: .[1], doctor: .[2]}' \
	    "$file.out" >"$file.daemon" 2>>"$file.error" &&
	    ask_cni "$2" | jq -s --arg node "$1" '{($node): add}' "$file.daemon" - \
	    >"$file.json" && return
	! kube -n kube-system logs "$2" -c weave --tail=1 >"$file.log" 2>&1 ||
	    ! grep -q '^weaved: ' "$file.log" || mv "$file.log" "$file.error"
	jq -n --arg node "$1" --arg error "$(last_error "$file.error")" \
	    '{($node): {error: $error | ltrimstr("weaved: ")}}' >"$file.json"
}

# Writes answers.json, with an object for each node.
ask_nodes() {		# [command;]
	rm -rf "$work/answer"
	mkdir "$work/answer"
	for_each "$work/daemons" ask_node "${1:-}"
	merge_answers status
}

merge_answers() {	# the field that each good answer has
	find "$work/answer" -name '*.json' -exec cat {} + |
	    jq -s --slurpfile cluster "$work/cluster.json" --arg field "$1" 'add as $answers |
		$cluster[0].nodes[] | . + ($answers[.node] // {error: ""}) |
		if .[$field] == null and (.state | startswith("is") and endswith("ready"))
		then .state = "does not answer" else . end' >"$work/answers.json"
}

print_status() {
	query '(findings(warnings) | grouped | "warning: " + .),
	    (select(findings(warnings) != []) | ""),
	    ([["NODE", "STATE", "VERSION", "CONNECTED", "ENCRYPTED", "GUARD", "POLICIES"]] +
	    (map(. + {count: [warnings] | length}) | sort_by(.count == 0, .node) |
		map([.node] + if .status then [
		    (if .count == 0 then "ok" else "warning" end), .status.Version,
		    (established | length),
		    (established | map(select(.Attrs.encrypted)) | length),
		    (if .status.Guard.On then "on" else "off" end),
		    .status.Policy.State // "off"]
		else ["down", "-", "-", "-", "-", "-"] end)) | table)'
}

command_status() {
	find_nodes
	ask_nodes
	print_status
	query 'findings(warnings) == []' -e >/dev/null
}

command_doctor() {
	find_nodes
	ask_nodes 'weavectl -j doctor;'
	# Most clusters do not have this kind.
	tiers=$(kube get $CLUSTER_POLICIES -o json 2>/dev/null | jq '.items != []')
	query 'def told($result): .doctor.Checks[]? | select(.Result == $result) |
		(.Peer // "" | if . == "" then ""
		else "to \((sub(".* at "; "") | node_at) // .): " end) +
		.Text + (.Advice | if . == "" then "" else "; " + . end);
	    (findings(absence, told("problem"), cleartext, guard_findings, pods_network,
		(select(any(.connections[]?; (.Cause // "" | test("^password mismatch")) and peer_node)) |
		    "nodes have different passwords; run: kubectl weave rotate-key finish"),
		(select($tiers and .status and ([.status.Policy.ClusterPolicies[]?] | add // 0) == 0) |
		    "the ClusterNetworkPolicies are not in force; weaved needs the chart of " +
		    "this version with policies=true, and their API version v1alpha2"),
		(select(.status and .doctor == null) | "weavectl doctor did not answer")) |
	    if . == [] then "ok       no problem found on \($cluster[0].nodes | length) nodes"
	    else "problem  " + grouped end),
	    (findings(told("note")) | "note     " + grouped)' \
	    --argjson tiers "${tiers:-false}" >"$work/doctor"
	cat "$work/doctor"
	! grep -q '^problem' "$work/doctor"
}

# The test. Each node gets a client and a server, of weaved's own image, which
# the node has already. A server has the ports 8080 and 8081, and notes what it
# hears on UDP port 9.

test_objects() {
	query '{apiVersion: "v1", kind: "List", items: [
	    {apiVersion: "v1", kind: "ServiceAccount", metadata: {name: "test"}},
	    {apiVersion: "v1", kind: "Service", metadata: {name: "server"}, spec: {
		selector: {role: "server"}, ipFamilyPolicy: "PreferDualStack",
		ports: [{port: 80, targetPort: 8080}]}},
	    (map(select(.status)) | to_entries[] | .key as $number | .value |
		("client", "server") as $role | {apiVersion: "v1", kind: "Pod",
		metadata: {name: "\($role)-\($number)", labels: {role: $role}},
		spec: {nodeName: .node, tolerations: [{operator: "Exists"}],
		    serviceAccountName: "test", automountServiceAccountToken: false,
		    terminationGracePeriodSeconds: 1, activeDeadlineSeconds: 3600,
		    containers: [{name: "test", image, imagePullPolicy: "IfNotPresent"} +
			if $role == "client" then {command: ["sleep", "3600"],
			    securityContext: {capabilities: {add: ["NET_ADMIN", "NET_RAW"]}}}
			else {command: ["sh", "-c", $server]} end]}})]}' \
	    --arg server 'cd /tmp && head -c 262144 /dev/urandom >large && : >heard &&
		if grep -qs eth0 /proc/net/if_inet6; then any="-6 ::"; else any=0.0.0.0; fi &&
		httpd -p 8080 && httpd -p 8081 && exec nc -d -u -l -k $any 9 >>heard'
}

begin_line() {
	printf '%-44s' "$1"
}

# Runs a command that prints faults, one a line, and shows the verdict.
step() {		# title command...
	begin_line "$1"
	shift
	"$@" >"$work/faults" 2>&1 || echo "the step did not finish" >>"$work/faults"
	if [ -s "$work/faults" ]; then
		echo FAILED
		sed 's/^/    /' "$work/faults"
		: >"$work/failed"
	else
		echo ok
	fi
}

# Lists the clients that run in the file "clients".
start_pods() {
	: >"$work/clients"
	jq -n --arg name "$namespace" '{apiVersion: "v1", kind: "Namespace",
	    metadata: {name: $name, labels:
		{"pod-security.kubernetes.io/enforce": "privileged"}}}' | create || return
	test_objects | create || return
	end=$(($(date +%s) + START_SECONDS))
	until kube -n "$namespace" get pods -o json >"$work/test.json" &&
	    jq -e 'all(.items[]; .status.phase == "Running" and .status.podIP)' \
	    "$work/test.json" >/dev/null || [ "$(date +%s)" -ge $end ]; do
		sleep 1
	done
	kube -n "$namespace" get events -o json >"$work/events.json"
	query '$events[0].items as $events | [$test[0].items[] |
	    select(.status.phase != "Running") | .metadata.name as $pod |
	    {node: .spec.nodeName, text: ("pods do not start: " + (([$events[] |
		select(.involvedObject.name == $pod and .type == "Warning")] |
		last.message) // .status.message // "the node does not run them"))}] |
	    unique_by(.node) | grouped' --slurpfile test "$work/test.json" \
	    --slurpfile events "$work/events.json"
	# Leaves out nodes that lack one of their pods.
	jq '[.items[] | select(.status.phase == "Running")] |
	    group_by(.spec.nodeName) | map(select(length == 2)[])' \
	    "$work/test.json" >"$work/running.json"
	jq -r '.[] | select(.metadata.labels.role == "client") |
	    "\(.spec.nodeName) \(.metadata.name)"' "$work/running.json" >"$work/clients"
	servers=$(jq -r '.[] | select(.metadata.labels.role == "server") |
	    "\(.spec.nodeName)=\(.status.podIPs[]?.ip)"' "$work/running.json")
	services=$(kube -n "$namespace" get service server \
	    -o 'jsonpath={.spec.clusterIPs[*]}')
}

# What the clients run. Each function prints its faults, one a line.
CLIENT='
url() { case $1 in *:*) echo "http://[$1]:$2" ;; *) echo "http://$1:$2" ;; esac; }
get() { timeout 4 wget -q -Y off -O - "$(url "$1" "$2")/${3:-heard}" 2>/dev/null; }
within() {
	end=$(($(date +%s) + $1))
	shift
	until "$@" >/dev/null 2>&1; do
		[ "$(date +%s)" -lt $end ] || return 1
		sleep 0.3
	done
}
# Calls a function with node and address of each server, 100 at a time.
all() {
	n=0
	for server in $SERVERS; do
		"$1" "${server%=*}" "${server#*=}" &
		[ $((n += 1)) -lt 100 ] || { wait; n=0; }
	done
	wait
}
own() { for s in $SERVERS; do [ "${s%=*}" != "$NODE" ] || echo "${s#*=}"; done; }
reach() { within 10 get "$2" 8080 || echo "cannot reach the pod on $1 ($2)"; }
whole() { [ "$(get "$1" 8080 large | wc -c)" = 262144 ]; }
large() {
	mtu=$(cat /sys/class/net/eth0/mtu)
	case $2 in *:*) header=48 ;; *) header=28 ;; esac
	for size in "$mtu" $((mtu < 20000 ? 3 * mtu : mtu)); do
		within 3 ping -c 1 -W 1 -s $((size - header)) "$2" ||
		    echo "packets of $size bytes do not reach the pod on $1 ($2)"
	done
	within 3 whole "$2" || echo "a download from the pod on $1 ($2) stalls"
}
services() {
	for address in $SERVICES; do
		within 20 get "$address" 80 || { echo "cannot reach the Service at $address"; continue; }
		for _ in 1 2 3 4 5 6 7 8; do
			get "$address" 80 >/dev/null ||
			    { echo "some connections to the Service at $address fail"; break; }
		done
	done
}
dns() { within 20 get server 80 || echo "cannot reach the Service by its name"; }
unprotected() { within 5 get "$2" 8081 || echo "cannot reach port 8081 on $1 ($2) without a policy"; }
refused() { ! nc -z -w 1 "$1" 8081; }
policy() {
	within 15 refused "$2" || echo "reaches the pod on $1 ($2) although a policy forbids it"
	within 3 get "$2" 8080 || echo "cannot reach the pod on $1 ($2) although a policy allows it"
}
admitted() {
	for address in $SERVICES; do
		for _ in 1 2 3 4 5 6 7 8; do
			get "$address" 80 >/dev/null && continue
			echo "a client that a policy allows cannot use the Service at $address;" \
			    "kube-proxy hides clients unless its --cluster-cidr is the range of weaved"
			break
		done
	done
}
say() { echo "$1" | nc -u -q 0 ${3:+-s "$3"} "$2" 9; }
heard() { say "own $1" "$1" && get "$1" 8080 | grep -q "own $1"; }
# Sends from an address for documentation, and then from its own. The server has
# the first message, if at all, before the second.
guard() {
	for to in $(own); do
		case $to in
		*:*) from=2001:db8::1 flag=nodad ;;
		*) from=192.0.2.1 flag= ;;
		esac
		get "$to" 8080 >/dev/null
		ip address add $from dev eth0 $flag && say "forged $to" "$to" $from &&
		    ip address del $from dev eth0 2>/dev/null ||
		    { echo "cannot try to send from $from"; continue; }
		within 10 heard "$to" || echo "the pod at $to hears nothing by UDP"
		! get "$to" 8080 | grep -q "forged $to" ||
		    echo "a pod can send from an address that is not its own"
	done
}
'

try_on() {		# node pod command
	file=$work/tried/$1
	kube -n "$namespace" exec "$2" -- env NODE="$1" SERVERS="$servers" \
	    SERVICES="$services" sh -c "$CLIENT $3; :" >"$file.out" 2>"$file.error" ||
	    echo "the test cannot run: $(last_error "$file.error")" >>"$file.out"
	jq -R --arg node "$1" '{node: $node, text: .}' "$file.out" >"$file.json"
}

# Runs a command in all clients, and prints the faults that they find.
try() {			# command
	rm -rf "$work/tried"
	mkdir "$work/tried"
	for_each "$work/clients" try_on "$1"
	find "$work/tried" -name '*.json' -exec cat {} + >"$work/tried.json"
	query '$tried | grouped' --slurpfile tried "$work/tried.json"
}

try_guard() {
	query 'findings(guard_findings) | grouped' && try guard
}

try_policy() {
	try 'all unprotected'
	jq -n '{apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy",
	    metadata: {name: "server"}, spec: {podSelector: {matchLabels: {role: "server"}},
	    ingress: [{from: [{podSelector: {matchLabels: {role: "client"}}}],
		ports: [{port: 8080}]}]}}' | create || return
	query 'findings(select(.status and .status.Policy == null) |
	    "network policies are off; set policies=true in the chart") | grouped' |
	    grep . || try "all policy; $after_policy"
}

has_dns() {
	kube -n kube-system get services -o json | jq -e 'any(.items[];
	    .spec.clusterIP != "None" and any(.spec.ports[]?; .port == 53))' >/dev/null
}

try_pods() {
	step "pod to pod, on and between all nodes" try 'all reach'
	step "large packets" try 'all large'
	step Services try services
	after_policy=admitted
	[ ! -s "$work/faults" ] || after_policy=:
	if has_dns; then
		step DNS try dns
	else
		begin_line DNS
		echo "skipped: the cluster has none"
	fi
	step "the guard stops a forged address" try_guard
	step "a network policy" try_policy
}

# Where two nodes have no connection of their own, others relay for them.
tell_encryption() {
	query '(length * (length - 1) / 2) as $pairs | map(.node) as $nodes |
	    (map({(.node): true}) | add) as $known |
	    ([.[] | .node as $self | established[] | select(.Attrs.encrypted) |
		peer_node | select($known[.]) | [$self, .] | sort] | unique | length) as $direct |
	    if findings(absence, cleartext) != [] then
		"Only \($direct) of \($pairs) pairs of nodes are known to be encrypted."
	    elif $direct == $pairs then "Every pair of nodes is encrypted: \($pairs) of \($pairs)."
	    else "\($direct) of \($pairs) pairs of nodes have an encrypted connection. " +
		"The others have none of their own." end'
}

remove_pods() {
	[ -n "$namespace" ] || return 0
	begin_line "remove the pods"
	kube delete namespace "$namespace" --ignore-not-found --timeout=60s \
	    >/dev/null 2>&1 && echo ok ||
	    echo "not finished: see kubectl get namespace $namespace"
	namespace=
}

command_test() {
	find_nodes
	ask_nodes
	step "weaved runs on all $(query length) nodes" query 'findings(absence) | grouped'
	step "the nodes are connected" query 'findings(unconnected) | grouped'
	step "the connections are encrypted" query 'findings(cleartext) | grouped'
	step "new pods get the network of weaved" query 'findings(pods_network) | grouped'
	namespace=weave-test-$(od -An -N3 -tx1 /dev/urandom | tr -d ' ')
	step "start pods in $namespace" start_pods
	[ ! -s "$work/clients" ] || try_pods
	remove_pods
	tell_encryption
	[ -e "$work/failed" ] || { echo "The test passed."; return; }
	echo "The test failed. \"kubectl weave doctor\" may tell why."
	return 1
}

# The report. It never reads a Secret. A password may also stand in the
# environment or the arguments of a container, in annotations that repeat them,
# and in the ConfigMap's data.
SCRUB='del(.. | objects | .managedFields) |
	(.. | objects | select(has("annotations")).annotations) |=
	    with_entries(select(.key | startswith("kube-peers.weave.works/"))) |
	(.. | objects | select(has("name") and has("value") and
	    (.name | test("pass|secret|token|key"; "i"))).value) = "(removed)" |
	(.. | objects | (.command, .args | arrays)) |= (. as $all | [keys[] |
	    if . > 0 and ($all[. - 1] | test("-password$")) then "(removed)" else $all[.] end]) |
	(.. | strings) |= sub("(?<start>-password|PASSWORD)[= ](.|\n)*"; "\(.start) (removed)") |
	del(.. | objects | .data, .binaryData)'

report_node() {		# node pod
	folder=$work/weave-report/$1
	mkdir "$folder"
	in_daemon "$2" 'weavectl report' >"$folder/report.json" 2>&1 || :
	in_daemon "$2" 'for command in "weavectl status" "weavectl doctor" \
	    "weavectl compliance" "weavectl guard" "weavectl policy denied" \
	    "weavectl ps" "uname -a" "ip -d address" "ip route" "ip -6 route"; do
		echo "# $command"; $command; echo
	done' >"$folder/host.txt" 2>&1 || :
	# Other networks keep tokens and keys there, so only ours is copied.
	in_installer "$2" 'ls -l . /host/opt/cni/bin; tail -v -n 200 10-weave.conflist*' \
	    >"$folder/cni.txt" 2>&1 || :
	for log in "weave" "weave --previous" weave-cni; do
		# shellcheck disable=SC2086 # container and option
		kube -n kube-system logs "$2" --tail=20000 -c $log \
		    >"$folder/$(echo "$log" | sed 's/ -//').log" 2>&1 || :
	done
}

report_objects() {	# file argument...
	file=$work/weave-report/$1
	shift
	kube get "$@" -o json 2>"$file.error" | jq "$SCRUB" >"$file.json"
	[ -s "$file.error" ] || rm "$file.error"
}

command_report() {	# [file]
	archive=${1:-weave-report-$(date -u +%Y%m%d-%H%M%S).tar.gz}
	find_nodes
	ask_nodes
	mkdir "$work/weave-report"
	print_status >"$work/weave-report/status.txt"
	kube version >"$work/weave-report/version.txt" 2>&1 || :
	report_objects nodes nodes
	report_objects daemonset -n kube-system daemonsets,pods -l name=weave-net
	report_objects peers -n kube-system configmap weave-net
	report_objects events -n kube-system events
	report_objects policies -A networkpolicies
	report_objects cluster-policies $CLUSTER_POLICIES
	for_each "$work/daemons" report_node
	(umask 077 && tar -C "$work" -czf - weave-report >"$archive")
	echo "wrote $archive; it has names and addresses of nodes and pods, but no password"
}

# A new password. It goes into the Secret, and then the pods are deleted, so the
# DaemonSet stays as Helm made it, and a node that is down holds up nothing. A
# restarted daemon accepts both passwords until it is told to finish.
#
# What is left to do follows from what the nodes answer. The only state is the
# Secret's annotation UNFINISHED. Passwords and their hashes pass only through
# pipes and variables, never through a file, an argument or the environment.
UNFINISHED=weaved/rotation
unset stored wanted # the caller may have exported these names

sha256() {
	if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi |
	    cut -c 1-64
}

# Sets secret and key, and how many nodes may restart at once. "overwritten" is
# true after the "kubectl set env" of guides, which leaves the reference as text.
find_secret() {
	kube -n kube-system get daemonset weave-net -o json | jq -r '
	    [.spec.template.spec.containers[] | select(.name == "weave").env[]? |
		select(.name == "WEAVE_PASSWORD")][0] as $variable |
	    ($variable.value // "" | test("secretKeyRef|^valueFrom:")) as $overwritten |
	    ($variable.valueFrom.secretKeyRef // {} | [.name, .key]) as $reference |
	    .status.desiredNumberScheduled as $nodes |
	    if .spec.updateStrategy.type == "OnDelete" and
		(.status.updatedNumberScheduled // 0) < $nodes then "moving"
	    elif $reference[0] or $overwritten then [if $overwritten then
		.metadata.annotations["weaved/password-secret"] // "weave-passwd/weave-passwd" |
		    split("/")[] else $reference[] end, $overwritten,
		(.spec.updateStrategy.rollingUpdate.maxUnavailable // 1 |
		    if type == "string" then rtrimstr("%") | tonumber * $nodes / 100 | ceil
		    else . end | [., 1] | max) | tostring] | join(" ")
	    else "none" end' >"$work/secret"
	read -r secret key overwritten budget <"$work/secret" || exit 1
	[ -n "$key" ] || case $secret in
	moving) give_up "a restart would also update pods that wait to be deleted;" \
	    "first finish that, or the move from Weave Net" ;;
	*) give_up "the DaemonSet takes no WEAVE_PASSWORD from a Secret" ;;
	esac
}

# Sets "stored" to the Secret, and "wanted" to the hash of its password's base64.
# Both are empty if there is none.
read_secret() {
	stored=$(kube -n kube-system get secret "$secret" --ignore-not-found -o json)
	wanted=$(of_secret '.data[$key] // ""')
	[ -z "$wanted" ] || wanted=$(printf %s "$wanted" | sha256)
}

of_secret() {		# program
	printf %s "$stored" | jq -r --arg key "$key" --arg mark $UNFINISHED "$1"
}

# The chart never uses a password again whose hash is in "retired-passwords".
# The resourceVersion lets only one of two commands at the same time succeed.
write_secret() {
	owner=$(of_secret '.metadata.ownerReferences[0] // empty | "\(.kind) \(.name)"')
	[ -z "$owner" ] || give_up "the Secret $secret comes from $owner; change the" \
	    "password there, then run: kubectl weave rotate-key finish"
	if [ -n "$stored" ]; then
		set -- patch secret "$secret" --type merge --patch-file /dev/stdin
	else
		set -- create -f -
	fi
	{
		head -c 24 /dev/urandom | base64 | jq -R .
		printf '%s\n' "$stored"
		[ -z "$wanted" ] || printf '"%s\\n"' "$wanted"
	} | jq -s --arg name "$secret" --arg key "$key" --arg mark $UNFINISHED '
	    . as [$new, $old, $hash] | select($new | length == 32) |
	    {apiVersion: "v1", kind: "Secret", metadata: {name: $name,
		resourceVersion: $old.metadata.resourceVersion,
		annotations: {($mark): "unfinished"}},
	    data: {($key): $new, "retired-passwords":
		(($old.data["retired-passwords"] // "" | @base64d) + $hash)} |
		map_values(@base64)}' | kube -n kube-system "$@" >/dev/null
}

# Afterwards nobody owns the variable's fields, so that Helm may change them.
repair_variable() {
	kube -n kube-system patch daemonset weave-net --field-manager kubectl-weave \
	    --show-managed-fields -o json -p "$(jq -n --arg name "$secret" --arg key "$key" '
		{spec: {template: {spec: {containers: [{name: "weave", env: [{
		name: "WEAVE_PASSWORD", value: null,
		valueFrom: {secretKeyRef: {name: $name, key: $key, optional: true}}}]}]}}}}')" |
	    jq '[.metadata.managedFields | to_entries | reverse[] |
		select(.value.manager == "kubectl-weave") | "/metadata/managedFields/\(.key)" |
		{op: "test", path: "\(.)/manager", value: "kubectl-weave"}, {op: "remove", path: .}]' |
	    kube -n kube-system patch daemonset weave-net --type json \
	    --patch-file /dev/stdin >/dev/null
	echo "WEAVE_PASSWORD comes from the Secret $secret again."
}

# Writes whether a node was started with the Secret's password, and what else it
# accepts.
ask_password() {	# node pod [command;]
	{
		in_daemon "$2" "${3:-}"' weavectl -j rotate-key status && weavectl -j status keys &&
		    printf %s "$WEAVE_PASSWORD" | base64 | tr -d "\n" | sha256sum |
		    sed "s/ .*/\"/; s/^/\"/"' 2>"$work/answer/$1.error"
		printf '"%s"' "$wanted"
	} | jq -s --arg node "$1" 'select(length == 4) | {($node): {
		answers: true, stale: (.[2] != .[3]), finished: all(.[0][]; .Step == "before"),
		former: any(.[1][]; .Password == "former")}}' >"$work/answer/$1.json" || :
}

# Writes answers.json. "stale" are the pods that may have another password.
survey() {		# [command;]
	find_nodes
	rm -rf "$work/answer"
	mkdir "$work/answer"
	for_each "$work/daemons" ask_password "$@"
	find "$work/answer" -name '*.json' -exec cat {} + |
	    jq -s --slurpfile cluster "$work/cluster.json" 'add as $answers |
		$cluster[0].nodes[] | select(.pod) | . + ($answers[.node] // {stale: true})' \
	    >"$work/answers.json"
}

names_of() {		# condition
	query "map(select($1).node) | names"
}

await_pod() {		# node former-pod ready|idle
	until kube -n kube-system get pods -l name=weave-net -o json \
	    --field-selector "spec.nodeName=$1" | jq -e --arg old "$2" --arg was "$3" '
	    any(.items[] | select(.metadata.name != $old).status.containerStatuses[]?;
		.name == "weave" and (.ready or ($was == "idle" and .started)))' >/dev/null
	do
		[ "$(date +%s)" -lt "$end" ] || return 1
		sleep 1
	done
}

# Deletes the pods of the nodes in the file "batch", and waits for the next ones.
# A node that worked before has to work again, or else the others stay as they
# are. One that did not may have been waiting for the others' new password.
restart_batch() {
	# shellcheck disable=SC2046 # a list of words
	kube -n kube-system delete pod --wait=false --ignore-not-found \
	    $(cut -d ' ' -f 2 "$work/batch") >/dev/null
	end=$(($(date +%s) + START_SECONDS))
	while read -r name old was; do
		restarted=$((restarted + 1))
		if await_pod "$name" "$old" "$was" </dev/null; then
			echo "$name: restarted ($restarted of $count)"
		elif [ "$was" = ready ]; then
			give_up "$name is not ready after $START_SECONDS s; see kubectl weave" \
			    "status, then run this command again"
		else
			echo "$name: weaved still does not run ($restarted of $count)"
		fi
	done <"$work/batch"
}

# Restarts the stale pods of the nodes that are up; first those that do not work.
# A pod that does not answer gets only one restart.
restart_stale() {
	query '.[] | select(.up and .stale and (.answers or $round == 1)) |
	    "\(.node) \(.pod) \(if .state == "is ready" then "ready" else "idle" end)"' \
	    --argjson round "$round" | sort -s -k 3,3 >"$work/stale"
	count=$(($(wc -l <"$work/stale"))) restarted=0
	while [ $restarted -lt $count ]; do
		sed -n "$((restarted + 1)),$((restarted + budget))p" "$work/stale" >"$work/batch"
		restart_batch
	done
}

# Nodes come back, and a kubelet may not have seen the new Secret yet. So this
# asks again until no node has another password.
spread_password() {
	for round in 1 2 3 4 5; do
		read_secret
		[ -n "$wanted" ] || give_up "the Secret $secret has no password"
		case $(of_secret '.data["retired-passwords"] // "" | @base64d') in
		*"$wanted"*) give_up "something has put a retired password into the Secret" \
		    "$secret; change it at its source, then run: kubectl weave rotate-key finish"
		esac
		survey
		# Such a pod ends when its kubelet is back, also without a reboot.
		absent=$(query '.[] | select(.up | not).pod')
		# shellcheck disable=SC2086 # a list of words
		[ -z "$absent" ] || kube -n kube-system delete pod --wait=false \
		    --ignore-not-found $absent >/dev/null
		restart_stale
		[ $count != 0 ] || return 0
	done
	give_up "$(names_of '.answers and .stale'): the pods do not get the Secret's password"
}

# A connection that last proved the old password may stay for ten minutes.
refuse_old_password() {
	survey 'weavectl rotate-key finish >/dev/null 2>&1;'
	[ -z "$(names_of .former)" ] || echo "$(names_of .former): waiting for connections" \
	    "with the old password to end; that takes up to ten minutes"
	while [ -n "$(names_of .former)" ]; do
		sleep 5
		survey
	done
	left=$(names_of '.up and (if .answers then .stale or (.finished | not)
	    else .state | startswith("is not running") | not end)')
	[ -z "$left" ] ||
	    give_up "$left may still accept the old password; run this command again"
	[ -n "$(names_of .answers)" ] || give_up "weaved runs on no node; see kubectl weave status"
}

command_rotate_key() {	# [finish]
	find_secret
	read_secret
	survey
	mute=$(names_of '.up and .state == "is ready" and .answers == null')
	[ -z "$mute" ] || give_up "$mute: weavectl does not answer:" \
	    "$(cat "$work"/answer/*.error | last_error -)"
	if [ $# = 0 ] && [ -z "$(of_secret '.metadata.annotations[$mark] // ""')" ]; then
		write_secret
		echo "The Secret $secret has a new password."
	else
		echo "Going on with the password that the Secret $secret has."
	fi
	[ "$overwritten" = false ] || repair_variable
	spread_password
	refuse_old_password
	kube -n kube-system annotate secret "$secret" $UNFINISHED- >/dev/null
	query 'findings(select(.answers | not) | if .up then "weaved \(.state)" else "down" end +
	    "; it gets the new password when it is back") | grouped'
	echo "The old password is refused on all $(query 'map(select(.answers)) | length') nodes that run."
}

# Flows. Both nodes of a connection record it, so equal flows are merged.

FLOWS='
def age: if . < 120 then "\(.) s" elif . < 7200 then "\(. / 60 | floor) min"
	elif . < 172800 then "\(. / 3600 | floor) h" else "\(. / 86400 | floor) days" end;
def port: "\(.Port)/\(.Protocol)\(if .IPv6 then "6" else "" end)";
def flows: [.[].record.Flows[]?] |
	group_by([.Client.Name, .Server.Name, .Port, .Protocol, .IPv6, .Client, .Server]) |
	map(.[0] + {FirstSecondsAgo: map(.FirstSecondsAgo) | max,
		SecondsAgo: map(.SecondsAgo) | min, Passed: any(.Passed), Allowed: all(.Allowed)});
def recorded: map(.record.RecordedSeconds // empty) | min // 0;
def gaps: [findings(if .record then .record |
	(select(.Lost > 0) | "some connections were not recorded"),
	(select(.Omitted > 0) | "some flows were left out of the answer"),
	(select(.Uncertain > 0) |
		"some flows stand for several pods or addresses, which the file may tell apart")
	else absence end) | grouped];
'

# Writes the node's answer. "policy try" prints one also if its status is not 0.
ask_record() {		# node pod argument...
	name=$1 pod=$2 file=$work/answer/$1
	shift 2
	kube -n kube-system exec "$pod" -i -c weave -- timeout $ANSWER_SECONDS \
	    weavectl -j "$@" <"$work/input" >"$file.out" 2>"$file.error" || :
	jq -e -s --arg node "$name" '.[0] | select(.Flows) | {($node): {record: .}}' \
	    "$file.out" >"$file.json" 2>/dev/null ||
	    jq -n --arg node "$name" --arg error "$(last_error "$file.error")" \
	    '{($node): {error: $error | ltrimstr("weavectl: ")}}' >"$file.json"
}

ask_records() {		# argument...
	find_nodes
	mkdir "$work/answer"
	touch "$work/input"
	for_each "$work/daemons" ask_record "$@"
	merge_answers record
}

# Sets "only", "path" and "json". Not "namespace": remove_pods deletes that one.
flow_options() {	# letters argument...
	letters=$1 only='' path='' json=false
	shift
	while getopts ":$letters" letter; do
		case $letter in
		n) only=$OPTARG ;;
		f) path=$OPTARG ;;
		j) json=true ;;
		*) die "wrong option -$OPTARG; see kubectl weave help" ;;
		esac
	done
	[ $OPTIND -gt $# ] || die "too many arguments; see kubectl weave help"
}

warn_of_gaps() {
	query "$FLOWS"'gaps[] | "incomplete: " + .' >&2
	query "$FLOWS"'gaps == []' -e >/dev/null
}

command_flows() {
	flow_options jn: "$@"
	ask_records flows ${only:+-n "$only"}
	query "$FLOWS"'if $json then {Flows: flows, RecordedSeconds: recorded, Incomplete: gaps}
	    else ([["CLIENT", "SERVER", "PORT", "LAST", "NOW"]] + (flows | map([.Client.Name,
		.Server.Name, port, (.SecondsAgo | age) + " ago",
		(if .Allowed then "allowed" else "refused" end) + (.DecidedBy // {} | to_entries |
		    map("\(.key | ascii_downcase) \(.value)") | sort |
		    if . == [] then "" else " by " + join(" and ") end)])) | table),
	    "Recorded for \(recorded | age)." end' --argjson json $json
	warn_of_gaps
}

# The API server checks the file and turns it into JSON, but stores nothing.
try_file() {
	flow_options f:n: "$@"
	[ -n "$path" ] || die "policy try needs -f FILE"
	# Status 1 is only for flows that would be refused.
	trap 'rm -rf "$work"; exit 2' EXIT
	kube ${only:+-n "$only"} apply --dry-run=server -o json -f "$path" >"$work/checked"
	jq -c -s '{items: map(.items[]? // . | {apiVersion, kind, spec,
	    metadata: .metadata | {name, namespace}})}' "$work/checked" >"$work/input"
	ask_records policy try -f -
	query "$FLOWS"'(flows[] | ("would refuse  \(.Client.Name) to \(.Server.Name):\(port), " +
		"last seen \(.SecondsAgo | age) ago"), (.IsolatedBy | to_entries[] |
		"              no \(.key | ascii_downcase) rule allows it" + (.value |
		if . == [] then "" else "; isolated by " + join(", ") end)) | clean),
	    (gaps[], ([.[].record.Namespaces // {} | to_entries[]] | group_by(.key)[] |
		select(all(.value == 0)) | "no flow of the namespace \(.[0].key) has been recorded") |
		"cannot tell   " + clean),
	    "\(flows | length) flows would be refused. Recorded for \(recorded | age). " +
		"Nothing was changed."' >"$work/trial"
	cat "$work/trial"
	trap 'rm -rf "$work"' EXIT
	! grep -q '^would refuse' "$work/trial" || exit 1
	! grep -q '^cannot tell' "$work/trial" || exit 2
}

# A rule is {peer, port}. A peer without labels stands for its whole namespace.
SUGGEST='
def word: if type == "string" and test("\\A[a-zA-Z][a-zA-Z0-9./_-]+\\z") and
	(test("\\A(true|false|null|yes|no|on|off)\\z"; "i") | not) then . else tojson end;
def yaml: if type == "object" and . != {} then to_entries[] | (.key | word) as $key |
		.value | if (type == "object" or type == "array") and length > 0
		then "\($key):", "  " + yaml else "\($key): \(word)" end
	elif type == "array" and . != [] then .[] | [yaml] | "- " + .[0], "  " + .[1:][]
	else word end;
def peer($six): if .Namespace then
	(if .Namespace == $only then {} else {namespaceSelector:
		{matchLabels: {"kubernetes.io/metadata.name": .Namespace}}} end) +
	{podSelector: (if .Labels == {} then {} else {matchLabels: .Labels} end)}
	else {ipBlock: {cidr: (if .Address == null then (if $six then "::/0" else "0.0.0.0/0" end)
		elif .Address | contains(":") then .Address + "/128" else .Address + "/32" end)}} end;
def rule(other): . as $flow | {peer: other | peer($flow.IPv6),
	port: {port: .Port, protocol: .Protocol | ascii_upcase}};
def dns: {Server: {Namespace: "kube-system", Labels: {"k8s-app": "kube-dns"}},
	Port: 53, Protocol: ("udp", "tcp")};
def rules($side): group_by(.peer) | map({peer: .[0].peer, ports: map(.port) | unique}) |
	group_by(.ports) | map({($side): map(.peer), ports: .[0].ports});
def title: .Name | sub("^[^/]*/"; "") | ascii_downcase | gsub("[^a-z0-9]+"; "-") |
	.[:200] | ltrimstr("-") | rtrimstr("-") | if . == "" then "workload" else . end;
def note: if test("cidr: \"(0.0.0.0|::)/0")
	then . + "  # too many addresses to list; this admits all pods, too" else . end;
flows | map(select(.Passed and .Allowed)) | . as $flows |
[.[] | .Client, .Server | select(.Namespace == $only)] | unique | group_by(title)[] |
to_entries[] | .key as $number | .value | . as $self |
if .Labels == {} then "# \(.Name | clean) has no lasting label, so no policy can select it."
else "---", ({apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy",
	metadata: {name: (title + if $number > 0 then ".\($number + 1)" else "" end), namespace: $only},
	spec: {podSelector: {matchLabels: .Labels}, policyTypes: ["Ingress", "Egress"],
		ingress: [$flows[] | select(.Server == $self) | rule(.Client)] | rules("from"),
		egress: [($flows[] | select(.Client == $self)), dns | rule(.Server)] | rules("to")}} |
	yaml | note) end
'

suggest() {
	flow_options n: "$@"
	[ -n "$only" ] || die "policy suggest needs -n NAMESPACE"
	ask_records flows -n "$only"
	query "$FLOWS $SUGGEST" --arg only "$only" | tee "$work/suggested"
	warn_of_gaps
	[ -s "$work/suggested" ] || give_up "no flow of the namespace $only has been recorded"
}

command_policy() {	# try|suggest argument...
	case $1 in
	try) shift; try_file "$@" ;;
	suggest) shift; suggest "$@" ;;
	esac
}

run_weavectl() {	# node argument...
	pod=$(kube -n kube-system get pods -l name=weave-net \
	    --field-selector "spec.nodeName=$1" -o name | head -n 1)
	[ -n "$pod" ] || die "$1 is no node with a pod of weaved"
	shift
	terminal=
	case " $* " in *" -f - "*) terminal=-i ;; esac
	[ ! -t 0 ] || [ ! -t 1 ] || terminal=-it
	kube -n kube-system exec $terminal "$pod" -c weave -- weavectl "$@"
}

# Our options may stand anywhere. The other words stay in "$@".
context='' kubeconfig='' node='' namespace='' option=''
for word; do
	shift
	case $option$word in
	--context | --kubeconfig | --node) option=$word=; continue ;;
	--context=*) context=$option$word context=${context#*=} ;;
	--kubeconfig=*) kubeconfig=$option$word kubeconfig=${kubeconfig#*=} ;;
	--node=*) node=$option$word node=${node#*=} ;;
	*) set -- "$@" "$word" ;;
	esac
	option=
done
[ -z "$option" ] || die "${option%=} needs a value"
if [ -n "$node" ]; then
	run_weavectl "$node" "$@"
	exit
fi
case $#,${1:-} in
*,flows) ;;
*,policy)
	case ${2:-} in
	try | suggest) ;;
	*) die "name the node that shall run this: kubectl weave --node NODE $*" ;;
	esac
	;;
1,help | 1,-h | 1,--help) usage; exit ;;
1,status | 1,doctor | 1,test | [12],report | 1,rotate-key) ;;
2,rotate-key) [ "$2" = finish ] || die "after rotate-key, only finish can follow" ;;
0,) usage >&2; exit 2 ;;
*) die "name the node that shall run this: kubectl weave --node NODE $*" ;;
esac
command -v jq >/dev/null || die "jq is missing; install the package jq"
work=$(mktemp -d)
trap 'remove_pods; rm -rf "$work"' EXIT
trap 'echo; exit 130' INT TERM HUP
command=$(echo "$1" | tr - _)
shift
"command_$command" "$@"
