# shellcheck shell=bash disable=SC2154 # the variables are those of check.sh
# The steps of check.sh that move a cluster from the real Flannel. They do what
# "kubectl weave status" prints, and take the rest from docs/guides/migrate-flannel.md.

group_flannel() {
	is_default_cluster || return 0
	needs flannel/kube-flannel.yml
	echo flannel application move_begins move_and_back move_nodes move_finishes move_ends moved
}

# Prints a block of the guide's commands.
guide_block() {		# heading number [node]
	sed -n "/^## $1/,/^## /p" docs/guides/migrate-flannel.md | awk -v RS= -v n="$2" '/^    / && ++seen == n' |
	    sed "s|HOST/PATH/weaved:VERSION|$image|; s|NODE|node${3:-}|; s|policies.yaml|$work/&|g
	    s|kube-flannel.yml|$NEIGHBOURS/flannel/&|; s|ssh node\(.\) reboot|reboot_node \1|
	    s|rollout status|& --timeout 5m|" | grep .
}

guide() {
	local commands
	commands=$(guide_block "$@")
	eval "$commands"
}

status_says() { eventually 180 prints "$1" kubectl weave status; }
edge_on() { kubectl get pods -l app=edge --field-selector "spec.nodeName=node$1" -o "jsonpath={.items[0].$2}"; }
in_edge() { kubectl exec "$(edge_on "$1" metadata.name)" -- "${@:2}"; }
edge_serves() { nodes on 0 curl -fsm 3 --noproxy '*' "http://10.77.0.$1:8080/"; }

# Runs a command while a client on each of these nodes uses the one before it. A
# request may take "patience" seconds; the default leaves no time to repeat a lookup.
without_loss() {	# "node..." command...
	local n other=${1##* } lost=
	for n in $1; do
		# shellcheck disable=SC2016 # for the pod's shell
		in_edge "$n" sh -c 'rm -f /tmp/log; setsid sh -c "$0" visitor "$@" >/dev/null 2>&1 &' \
		    "$(cat regress/cluster/groups/flannel/visitor.sh)" "10.77.0.$other" "$(edge_on "$other" status.podIP)" "${patience:-4}"
		eventually 30 in_edge "$n" grep -q ok /tmp/log
		other=$n
	done
	"${@:2}"
	for n in $1; do
		in_edge "$n" touch /tmp/stop
		eventually 60 prints '^end$' in_edge "$n" cat /tmp/log
		echo "node$n: $(grep -c ok "$work/last") requests passed"
		! grep failed "$work/last" || lost=yes
	done
	[ -z "$lost" ] || fail "requests were lost during: ${*:2}"
}

step_flannel() {
	PODS=10.244.0.0/16 cluster_with flannel 3
	kubectl apply -f "$NEIGHBOURS/flannel/kube-flannel.yml" >/dev/null
	kubectl -n kube-flannel rollout status daemonset kube-flannel-ds --timeout 4m
}

# Like the application, the name server must survive a drain.
step_application() {
	local n
	dns_objects | system create --dry-run=client -o json -f - | jq 'if .kind != "Pod" then . else
	    {apiVersion: "apps/v1", kind: "Deployment", metadata, spec: {replicas: 2,
	    selector: {matchLabels: .metadata.labels}, template: {metadata: .metadata | {labels},
	    spec: (.spec | del(.nodeName) | .containers[0] += {lifecycle: {preStop: {sleep: {seconds: 8}}},
	    resources: {requests: {cpu: "100m"}},
	    readinessProbe: {tcpSocket: {port: 53}, periodSeconds: 2}})}}} end' | system create -f -
	sed "s|@IMAGE@|$image|" regress/cluster/groups/flannel/application.yaml | kubectl create -f -
	system create poddisruptionbudget coredns --selector app=coredns --min-available 1
	kubectl create poddisruptionbudget web --selector app=web --min-available 1
	system rollout status deployment coredns --timeout 3m
	kubectl rollout status deployment web --timeout 3m
	for n in 1 2 3; do eventually 90 gets "$(edge_on $n metadata.name)"; done
	start_capture n2
	without_loss '1 2 3' true
	prints 'edge long' end_capture || fail "the capture misses Flannel's cleartext"
}

step_move_begins() {
	local advised
	advised=$(upgrade --set "image=$image" 2>&1 | grep '^ *helm upgrade' | xargs) || true
	[ "$advised" = "$(guide_block 'Install weaved' 1 | sed 's/\\$//; 2q' | xargs)" ] ||
	    fail "Helm does not advise the guide's command: $advised"
	prints NotFound system get daemonset weave-net
	without_loss '1 2 3' guide 'Install weaved' 1
	status_says '0 of 3 nodes'
	cat "$work/last"
}

# Prints "NODES: STEP", and fails while the status asks to wait.
next_step() {
	kubectl weave status >"$work/status" || true
	sed -n 's/^note: \(.*\): next step: /\1: /p' "$work/status" | grep -v ': wait until' || { cat "$work/status"; false; }
}

# Does what the status prints, up to and including a step. The file "taken" lists them.
follow_status() {	# pattern
	local line advice
	: >"$work/taken"
	until grep -q "$1" "$work/taken"; do
		eventually 300 next_step
		line=$(cat "$work/last")
		! grep -qxF "$line" "$work/taken" || fail "the status repeats $line"
		echo "$line" | tee -a "$work/taken"
		advice=${line#*: }
		case $advice in
		kubectl* | helm*) eval "${advice%%;*}" >/dev/null ;;
		'reboot this node') reboot_node "${line:4:1}" ;;
		'delete Flannel'*) guide 'Remove Flannel' 1 >/dev/null ;;
		*) fail "unknown advice" ;;
		esac
		[ "$(kubectl get nodes | grep -c SchedulingDisabled)" -le 1 ] || fail "two nodes are cordoned"
	done
}

move_node() {		# node reboots
	follow_status "uncordon node$1"
	[ "$(grep -c ': reboot' "$work/taken")" = "$2" ] || fail "node$1 needs $2 reboots"
	eventually 120 prints '^10\.244\.[12][0-9][0-9]\.' edge_on "$1" status.podIP
	eventually 60 edge_serves "$1"
}

take_back() {
	guide 'Take a node back' 1 "$1"
	status_says "node$1: next step: .*to take it back, reboot and uncordon it"
	guide 'Take a node back' 2 "$1"
	eventually 120 prints '^10\.244\.[0-9]\.' edge_on "$1" status.podIP
	eventually 60 edge_serves "$1"
}

step_move_and_back() {
	without_loss '2 3' move_node 1 1
	without_loss '2 3' take_back 1
}

# Flannel's rule for the hostPort outlasts the pod.
move_after_losing_host_port() {
	follow_status 'label node node1'
	status_says 'node1: next step: reboot'
	kubectl delete pod "$(edge_on 1 metadata.name)" >/dev/null
	move_node 1 1
}

step_move_nodes() {
	without_loss '2 3' move_after_losing_host_port
	without_loss '1 3' move_node 2 0
	without_loss '1 2' move_node 3 0
}

remove_flannel() {
	follow_status fromFlannel=finish
	status_says 'next step: .*policies=true'
	grep default/forgotten "$work/last"
}

step_move_finishes() {
	without_loss '1 2 3' remove_flannel
	! nodes on 2 sh -c 'ip link; iptables-save; ls /etc/cni/net.d' | grep -iE 'flannel|cni0|05-weave' ||
	    fail "something of Flannel is left"
	system exec daemonset/weave-net-move -c 'done' -- sh -c '! grep -E " /host| /cni|serviceaccount" /proc/mounts' ||
	    fail "a pod of weave-net-move keeps its access"
}

end_move() {
	follow_status policies=true
	guide 'Turn policies on' 3
}

step_move_ends() {
	rm -f "$work/policies.yaml"
	guide 'Turn policies on' 1
	! guide 'Turn policies on' 1 || fail "a repeated command overwrites the policies"
	# As the guide says, the resolver may have to ask again, which it does after 5 s.
	patience=9 without_loss '1 2 3' end_move
	eventually 60 prints '^would refuse +default/edge.* to default/web:80' guide 'Turn policies on' 4
	sed -i 's/^\( *\)policyTypes:/\1ingress: [{}]\n&/' "$work/policies.yaml"
	guide 'Turn policies on' 4
}

step_moved() {
	start_capture n2
	without_loss '1 2 3' eventually 120 has_no_finding
	! prints '[a-z]' end_capture || fail "pods' text is readable"
	nodes start 4
	eventually 180 prints pod/ daemon_on 4
	rolled_out
	step_works
}
