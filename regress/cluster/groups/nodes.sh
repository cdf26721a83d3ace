# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# Nodes that are full, down, cut off or set up wrongly.

group_nodes() {
	[ -z "$HOST_RANGES" ] || return 0
	echo start network full_node node_down daemon_away udp_blocked settings wrong_password \
	    reboot cleartext
}

# Two pods leave node 3 no room for a second pod of weaved, and a third one waits.
step_full_node() {
	local free
	start_probes "$image"
	free=$(kubectl get node node3 -o json | jq '.status.allocatable.cpu | tonumber * 1000 - 255')
	kubectl create deployment filler --image "$image" --dry-run=client -o json -- sleep 3600 |
	    jq --arg cpu "$((free / 2))m" '.spec.replicas = 3 | .spec.template.spec |=
		(.nodeSelector = {"kubernetes.io/hostname": "node3"} |
		.terminationGracePeriodSeconds = 1 |
		.containers[0].resources.requests.cpu = $cpu)' | kubectl apply -f - >/dev/null
	eventually 90 prints '2/3' kubectl get deployment filler
	kubectl label nodes --all --overwrite weaved=wanted >/dev/null
	install_chart --set nodeSelector.weaved=wanted
	rolled_out
	prints Preempted kubectl get events >/dev/null || fail "the node was not full"
	end_probes
	# A pod takes the room of weaved's pod. The next pod of weaved displaces one,
	# which the runtime must delete while no daemon runs.
	eventually 90 prints '2/3' kubectl get deployment filler
	kubectl label node node3 --overwrite weaved=unwanted >/dev/null
	eventually 60 has_pods 2
	kubectl run last --image "$image" --overrides '{"spec": {"nodeName": "node3", "containers":
	    [{"name": "last", "image": "'"$image"'", "resources": {"requests": {"cpu": "250m"}}}]}}'
	kubectl label node node3 --overwrite weaved=wanted >/dev/null
	eventually 60 has_pods 3
	rolled_out
	kubectl delete deployment/filler pod/last --ignore-not-found >/dev/null
}

step_node_down() {
	nodes stop 3
	eventually 120 prints '^ready: node1 node2\.$' ready_nodes
	install_chart --set podLabels.step=down
	# The pod of the node that is down does not count as updated.
	eventually 180 prints '^2$' system get daemonset weave-net \
	    -o 'jsonpath={.status.updatedNumberScheduled}'
	nodes start 3
	rolled_out
}

network_unavailable() {
	kubectl get node node3 -o 'jsonpath={.status.conditions[?(@.type=="NetworkUnavailable")].status}'
}

step_daemon_away() {
	local pod
	pod=$(daemon_on 3)
	system exec "$pod" -- kill -STOP -1
	eventually 120 prints True network_unavailable
	eventually 60 prints network-unavailable kubectl get node node3 -o 'jsonpath={.spec.taints}'
	kubectl run waiting --image "$image" --overrides '{"spec": {"terminationGracePeriodSeconds": 1,
	    "nodeSelector": {"kubernetes.io/hostname": "node3"}}}' --command -- sleep 3600 >/dev/null
	eventually 60 prints Unschedulable kubectl get pod waiting -o 'jsonpath={.status.conditions}'
	system delete "$pod" >/dev/null
	rolled_out
	eventually 60 prints False network_unavailable
	kubectl wait pod/waiting --for condition=Ready --timeout 2m >/dev/null
	kubectl delete pod waiting >/dev/null
}

step_udp_blocked() {
	nodes on 1 nft 'table inet block { chain input { type filter hook input priority -9;
	    ip saddr 10.77.0.2 meta l4proto udp drop;
	    ip6 saddr fd00:77::2 meta l4proto udp drop; }; }'
	# Node 3 relays, so pods do not suffer.
	eventually 90 prints 'note: node1: no connection to node2: .*UDP' kubectl weave status
	eventually 90 prints 'note +node[12]: to node[12]: .*UDP' kubectl weave doctor
	eventually 90 kubectl weave status
	prints 'node1: no connection to node2' kubectl weave test | tee "$work/test"
	grep -q 'pod to pod.* ok$' "$work/test" || fail "node 3 does not relay"
	nodes on 1 nft delete table inet block
}

# The ConfigMap of the guides, and the guard switched off.
step_settings() {
	system patch configmap weave-net --type merge -p \
	    '{"data": {"weave-net-config": "{\"fastdp\": true, \"encryption\": false}"}}'
	install_chart --set guard=false
	restart_all
	system logs "$(daemon_on 1)" | grep fastdp | grep -E 'Fastdp enabled|ESP in this kernel'
	eventually 30 prints 'weave-net-config.*"encryption"' system logs "$(daemon_on 1)"
	complains 'node1, node2, node3: the guard is off' status
	prints 'node1, node2, node3: a pod can send from an address that is not its own' \
	    kubectl weave test | tee "$work/test" || fail "the test missed the guard"
	grep -q 'Every pair of nodes is encrypted' "$work/test"
}

# Only node 3 restarts with another password. The reboot makes it forget the
# former one, which it would otherwise go on accepting.
step_wrong_password() {
	system patch secret weave-passwd -p '{"stringData": {"weave-passwd": "not that of the others"}}'
	nodes stop 3
	nodes start 3
	complains 'node1, node2: no connection to node3: .*password' status
	complains 'run: kubectl weave password finish' doctor
	kubectl weave password finish
	eventually 60 prints '^node3 .* 2  *2 ' kubectl weave status
}

# A node has its CNI configuration from before, but weaved cannot start.
step_reboot() {
	system patch secret weave-passwd --type json -p '[{"op": "remove", "path": "/data/weave-passwd"}]'
	nodes stop 3
	nodes start 3
	complains 'node3: weaved .*no password' status
	eventually 90 nodes on 3 test ! -e /etc/cni/net.d/10-weave.conflist
	eventually 90 prints '^ready: node1 node2\.$' ready_nodes
}

# Without encryption the fast path works on every kernel.
step_cleartext() {
	install_chart --set encryption=false
	restart_all
	system logs "$(daemon_on 1)" | grep fastdp | grep 'Fastdp enabled'
	[ "$STACK" = 6 ] || eventually 60 prints 'established.* fastdp ' \
	    kubectl weave --node node1 status connections
	complains 'node1, node2, node3: encryption is off' status
}
