# Tests what "kubectl weave status" says during the move from Flannel.

# For its cluster, whose kubectl answers from files.
# shellcheck source=regress/etc/plugin_test.sh
. "$WEAVED_SRCDIR/regress/etc/plugin_test.sh"

moving_cluster() {
	cluster
	ready='conditions: [{type: "Ready", status: "True"}]'
	change nodes.json ".items[] |= (.status += {$ready} | .spec.podCIDR = \"10.244.1.0/24\")"
	jq -n '{items: [{kind: "DaemonSet", metadata: {name: "weave-net-move", annotations: {"weaved/from-flannel": "true"}}}]}' >chart.json
	echo '{"items": []}' >everything.json
}

status_leads_through_the_move_from_flannel_body() {
	moving_cluster
	jq -n '{items: [{spec: {nodeName: "b"}, status: {phase: "Running", podIP: "10.244.1.9"}},
	    {metadata: {ownerReferences: [{name: "kube-flannel-ds"}]}, spec: {nodeName: "b"}, status: {'"$ready"'}},
	    {kind: "NetworkPolicy", metadata: {namespace: "shop", name: "shut"}}]}' >everything.json
	echo flannel >b.cni/10-flannel.conflist
	change b.status '.Findings = [{Number: (508, 661), Severity: "warning", Text: "elsewhere", Advice: "remove the file"}]'
	weave_says 1 '^note: b: next step: kubectl drain b' status
	atf_check -o match:'^warning: b: .*unencrypted' -o match:'2 of 3 nodes .*policies are off' \
	    -o match:shop/shut -o not-match:'remove|ignored' cat out
	change nodes.json '.items[1].spec.unschedulable = true'
	weave_says 1 'next step: kubectl label node b' status
	change nodes.json '.items[1].metadata.labels["weaved/network"] = "weave"'
	weave_says 1 'next step: wait' status
	ln -s 10-weave.conflist b.cni/05-weave.conflist
	weave_says 1 'b: next step: reboot' status
	change everything.json '.items[0].status.podIP = "10.244.128.9"'
	change b.status '.Findings = []'
	weave_says 0 'next step: kubectl uncordon b' status
	change nodes.json 'del(.items[1].spec.unschedulable)'
	touch c.silent
	weave_says 1 'c: next step: wait' status
	rm c.silent
	echo other >c.cni/10-calico.conflist
	weave_says 1 '2 of 3 nodes have moved' status
	rm c.cni/10-calico.conflist
	weave_says 0 'next step: delete Flannel' status
	change everything.json 'del(.items[1])'
	weave_says 0 'next step: helm .*fromFlannel=finish' status
	change chart.json '.items[0].metadata.annotations[] = "finish"'
	weave_says 0 "a: next step: wait until Flannel's rules" status
	change everything.json '.items += [{metadata: {labels: {name: "weave-net-move"}},
	    spec: {nodeName: ("a", "b", "c"), containers: [{args: ["finish"]}]}, status: {'"$ready"'}}]'
	weave_says 0 'next step: helm .*policies=true' status
}

status_warns_of_policies_that_are_enforced_body() {
	moving_cluster
	weave_says 0 'next step' status
	change everything.json '.items = [{metadata: {namespace: "a", name: "r"},
	    spec: {nodeName: "b", containers: [{name: "kube-router"}]}}]'
	weave_says 1 '^warning: .*enforced today by the container kube-router of a/r' status
	change everything.json '.items[0].spec.containers[0].args = ["--run-firewall=false"]'
	weave_says 0 'next step' status
	k3s='.items[0].metadata.annotations["k3s.io/node-args"]'
	change nodes.json "$k3s"' = (["server"] | tojson)'
	weave_says 1 'enforced today by k3s' status
	change nodes.json "$k3s"' = (["server", "--disable-network-policy"] | tojson)'
	weave_says 0 'next step' status
}

status_says_what_the_move_changes_for_a_node_body() {
	moving_cluster
	echo flannel >b.cni/10-flannel.conflist
	change nodes.json '.items[1] |= (.status.addresses += [{type: "InternalIP", address: "192.0.2.1"}] |
	    .metadata.annotations["flannel.alpha.coreos.com/public-ip"] = "192.0.2.9")'
	weave_says 1 '^note: b: .*changes from 192.0.2.9 to ' status
	atf_check -o not-match:IPv6 cat out
	change nodes.json '.items[1] |= (.metadata.annotations = {"flannel.alpha.coreos.com/public-ipv6": "fd00::1",
	    "flannel.alpha.coreos.com/public-ip": first(.status.addresses[] | select(.type == "InternalIP")).address})'
	weave_says 1 '^note: b: .*only for IPv4' status
	atf_check -o not-match:'changes from' cat out
}

advice_is_safe_and_ends_the_move_from_every_state_body() {
	atf_check python3 "$WEAVED_SRCDIR/regress/etc/move_model.py" \
	    "$WEAVED_SRCDIR/etc/kubernetes/kubectl-weave/jq/lib/move_steps.jq"
}

# Adds a ready pod with one of Flannel's addresses to node b.
add_pod() {		# name, kind of its owner, more for jq
	change everything.json '.items += [{spec: {nodeName: "b"}, metadata: {namespace: "shop", name: "'"$1"'",
	    creationTimestamp: "2026-01-01T00:00:00Z", ownerReferences: [{kind: "'"$2"'", name: "'"$1"'"}]},
	    status: {phase: "Running", podIP: "10.244.1.9", conditions: [{type: "Ready", status: "True"}]}} | '"${3:-.}]"
}

# Node b is the last one to move. It is cordoned, and has followed its label.
b_has_switched() {
	moving_cluster
	change nodes.json '.items[1] |= (.metadata.labels["weaved/network"] = "weave" | .spec += {unschedulable: true,
	    taints: [{key: "node.kubernetes.io/unschedulable", timeAdded: "2026-01-02T00:00:00Z"}]})'
	echo flannel >b.cni/10-flannel.conflist
	ln -s 10-weave.conflist b.cni/05-weave.conflist
}

only_host_ports_and_static_pods_need_a_reboot_body() {
	b_has_switched
	add_pod report Job '.status.phase = "Succeeded"'
	weave_says 0 'next step: kubectl uncordon b$' status
	add_pod agent DaemonSet
	weave_says 1 'next step: kubectl -n shop delete pod agent$' status
	add_pod edge DaemonSet '.spec.containers = [{ports: [{hostPort: 80}]}]'
	weave_says 1 'b: next step: reboot' status
	change everything.json '.items[].status.conditions = [{type: "PodReadyToStartContainers", status: "False"}]'
	weave_says 0 'next step: kubectl uncordon b$' status
	add_pod static Node
	weave_says 1 'b: next step: reboot' status
}

reboot_stays_due_when_the_pod_with_the_host_port_has_gone_body() {
	b_has_switched
	touch b.cni/flannel-had-host-port
	ln -s /bin/true bin/ip
	weave_says 1 'b: next step: reboot' status
	atf_check -o match:'^warning: b: .*hostPort' -o not-match:'unencrypted' cat out
	ln -sf /bin/false bin/ip
	weave_says 0 'next step: kubectl uncordon b$' status
}

cordon_is_not_taken_for_a_drain_body() {
	b_has_switched
	add_pod pinned ReplicaSet '.metadata.creationTimestamp = "2026-01-03T00:00:00Z"'
	weave_says 1 'next step: .* delete pod pinned$' status
	add_pod web ReplicaSet
	weave_says 1 'next step: kubectl drain b [^;]*$' status
	add_pod front ReplicaSet '.spec.containers = [{ports: [{hostPort: 80}]}]'
	add_pod bare none 'del(.metadata.ownerReferences)'
	weave_says 1 'next step: kubectl drain b .*first delete .*: shop/bare; then reboot' status
}

node_has_not_moved_while_multus_uses_flannel_body() {
	b_has_switched
	add_pod kube-multus-ds DaemonSet '.spec.hostNetwork = true'
	echo '{"type": "multus-shim", "clusterNetwork": "/host/etc/cni/net.d/10-flannel.conflist"}' >b.cni/00-multus.conf
	weave_says 1 'next step: kubectl -n shop delete pod kube-multus-ds;' status
	atf_check -o match:'2 of 3 nodes' -o match:'b: still on Flannel' cat out
	sed -i s/10-flannel/05-weave/ b.cni/00-multus.conf
	weave_says 0 'next step: kubectl uncordon b' status
}

status_tells_what_holds_the_finish_up_body() {
	moving_cluster
	change chart.json '.items[0].metadata.annotations[] = "finish"'
	mover='.metadata.labels.name = "weave-net-move" | .spec += {hostNetwork: true, containers: [{args: ["finish"]}]}'
	add_pod mover DaemonSet "$mover"' | .spec.nodeName = ("a", "b", "c")'
	change everything.json '.items[1].status = {initContainerStatuses: [{lastState:
	    {terminated: {exitCode: 1, message: "earlier\nopen FORWARD\n"}}}]}'
	weave_says 0 'b: next step: open FORWARD;' status
	change everything.json '.items[1].status.initContainerStatuses[0].lastState.terminated.exitCode = 3'
	weave_says 0 'next step: kubectl drain b' status
	change nodes.json '.items[0].metadata.annotations["k3s.io/node-args"] =
	    (["server", "--disable-network-policy"] | tojson)'
	weave_says 0 'next step: turn off .*#k3s' status
	change nodes.json '.items[0].metadata.annotations[] = (["server", "--flannel-backend", "none"] | tojson)'
	weave_says 0 'next step: kubectl drain b' status
	echo flannel >c.cni/10-flannel.conflist
	weave_says 1 'next step: helm .*fromFlannel=true$' status
	atf_check -o match:'install it again' cat out
}

flannel_with_wireguard_is_not_called_cleartext_body() {
	moving_cluster
	echo flannel >b.cni/10-flannel.conflist
	change nodes.json '.items[].metadata.annotations["flannel.alpha.coreos.com/backend-type"] = "wireguard"'
	weave_says 1 'b: still on Flannel.* encrypted only by Flannel' status
}
