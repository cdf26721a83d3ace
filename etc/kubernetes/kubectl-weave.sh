#!/bin/sh
# "kubectl weave": looks at weaved on all nodes of a cluster. Install this file
# as kubectl-weave in a directory of PATH. It needs kubectl and jq.
# kubectl-weave(8) is its manual.
#
# shellcheck disable=SC2016 # jq and the pods' shells expand their own variables
set -eu

PARALLEL=16 # nodes that are asked at the same time
ANSWER_SECONDS=60 # for one command in a pod
START_SECONDS=${KUBECTL_WEAVE_WAIT:-120} # for the pods of the test to start

usage() {
	cat <<-END
	usage: kubectl weave [--context NAME] [--kubeconfig FILE] COMMAND

	  status                  show a line for each node, warnings first
	  doctor                  find out what is wrong, on all nodes
	  test                    start pods on all nodes and try the network
	  report [FILE]           write an archive for a bug report, without secrets
	  --node NODE COMMAND...  run weavectl on that node, such as "status ipam"
	END
}

die() {
	echo "kubectl weave: $*" >&2
	exit 2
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
def host: sub(":[0-9]+$"; "") | ltrimstr("[") | rtrimstr("]");
def node_at: $cluster[0].at[host];
def peer_node: if .NickName != "" then .NickName else .Address | node_at end;
def established: [.connections[]? | select(.State == "established")];
def guard_findings: select(.status) | .status.Guard |
	if .On != true then "the guard is off, so a pod can pose as any other; " +
		"set guard=true in the chart"
	elif .InForce == false then "the guard is not in force" else empty end;
def absence: select(.status | not) |
	"weaved \(.state)\(.error | if . == "" then "" else ": " + . end)";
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
def warnings: absence, .status.Warnings[]?, unconnected, cleartext, guard_findings,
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
# which address.
find_nodes() {
	kube get nodes -o json >"$work/nodes.json"
	kube -n kube-system get pods -l name=weave-net -o json >"$work/pods.json"
	jq -s '(.[1].items | sort_by(.metadata.creationTimestamp) |
	    map(select(.spec.nodeName) | {(.spec.nodeName): .}) | add // {}) as $pods |
	    .[0].items | map(select(.status.nodeInfo.operatingSystem != "windows")) | {
		pods: $pods | length,
		at: [.[] | {(.status.addresses[]?.address): .metadata.name}] | add,
		nodes: map(.metadata.name as $node | $pods[$node] as $pod |
		    [$pod.status.containerStatuses[]? | select(.name == "weave")][0] as $c | {
			node: $node,
			pod: $pod.metadata.name,
			image: [$pod.spec.containers[]? | select(.name == "weave")][0].image,
			state: (if $pod == null then "has no pod on this node"
			    elif $c.ready then "is ready"
			    elif $c.state.running then "is not ready"
			    else "is not running (\($c.state[]?.reason // "starting"))" end)
		})}' "$work/nodes.json" "$work/pods.json" >"$work/cluster.json"
	[ "$(jq .pods "$work/cluster.json")" != 0 ] ||
	    die "there is no pod of weaved in kube-system; is it installed?"
	jq -r '.nodes[] | select(.pod) | "\(.node) \(.pod)"' "$work/cluster.json" \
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

# Writes the node's answer as one JSON object. If weaved does not answer, the
# end of its log usually says why.
ask_node() {		# node pod more
	file=$work/answer/$1
	in_daemon "$2" "weavectl -j status && weavectl -j status connections && { $3 :; }" \
	    >"$file.out" 2>"$file.error" &&
	    jq -e -s --arg node "$1" 'select(length >= 2) | {($node):
		{status: .[0], connections: .[1], doctor: .[2]}}' \
	    "$file.out" >"$file.json" 2>>"$file.error" && return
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
	find "$work/answer" -name '*.json' -exec cat {} + |
	    jq -s --slurpfile cluster "$work/cluster.json" 'add as $answers |
		$cluster[0].nodes[] | . + ($answers[.node] // {error: ""}) |
		if .status == null and (.state | startswith("is") and endswith("ready"))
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
		else ["down", "-", "-", "-", "-", "-"] end | map(tostring | clean))) |
	    (transpose | map(map(length) | max)) as $widths | .[] |
	    [., $widths] | transpose | map(.[0] + " " * (.[1] + 2 - (.[0] | length))) |
	    add | sub(" +$"; ""))'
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
	query 'def told($result): .doctor.Checks[]? | select(.Result == $result) |
		(.Peer // "" | if . == "" then "" else "to \(node_at // .): " end) +
		.Text + (.Advice | if . == "" then "" else "; " + . end);
	    (findings(absence, told("problem"), cleartext, guard_findings,
		(select(.status and .doctor == null) | "weavectl doctor did not answer")) |
	    if . == [] then "ok       no problem found on \($cluster[0].nodes | length) nodes"
	    else "problem  " + grouped end),
	    (findings(told("note")) | "note     " + grouped)' >"$work/doctor"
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
	    grep . || try 'all policy'
}

has_dns() {
	kube -n kube-system get services -o json | jq -e 'any(.items[];
	    .spec.clusterIP != "None" and any(.spec.ports[]?; .port == 53))' >/dev/null
}

try_pods() {
	step "pod to pod, on and between all nodes" try 'all reach'
	step "large packets" try 'all large'
	step Services try services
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
	for_each "$work/daemons" report_node
	(umask 077 && tar -C "$work" -czf - weave-report >"$archive")
	echo "wrote $archive; it has names and addresses of nodes and pods, but no password"
}

run_weavectl() {	# node argument...
	pod=$(kube -n kube-system get pods -l name=weave-net \
	    --field-selector "spec.nodeName=$1" -o name | head -n 1)
	[ -n "$pod" ] || die "$1 is no node with a pod of weaved"
	shift
	terminal=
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
1,help | 1,-h | 1,--help) usage; exit ;;
1,status | 1,doctor | 1,test | [12],report) ;;
0,) usage >&2; exit 2 ;;
*) die "name the node that shall run this: kubectl weave --node NODE $*" ;;
esac
command -v jq >/dev/null || die "jq is missing; install the package jq"
work=$(mktemp -d)
trap 'remove_pods; rm -rf "$work"' EXIT
trap 'echo; exit 130' INT TERM HUP
command=$1
shift
"command_$command" "$@"
