# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# The nodes themselves: their ports, their coming and going, and what their
# kubelets may claim.

url_of() { if [[ $1 == *:* ]]; then echo "http://[$1]:$2/file"; else echo "http://$1:$2/file"; fi; }
fetch_on() { nodes on "$1" curl -fsgm 3 --noproxy '*' "$(url_of "$2" "$3")"; }

# The control plane is the client outside the cluster.
step_node_port() {
	local address addresses
	pod server 2 "$image" 'touch /tmp/file; httpd -f -p 80 -h /tmp'
	kubectl expose pod server --type NodePort --port 80 --overrides '{"spec":
	    {"ipFamilyPolicy": "PreferDualStack", "ports": [{"port": 80, "nodePort": 30080}]}}' >/dev/null
	addresses=$(node_addresses 1 && echo && node_addresses 2)
	for address in $addresses; do eventually 60 fetch_on 0 "$address" 30080; done
	addresses=$(kubectl get pod/server service/server -o \
	    'jsonpath={.items[0].status.podIPs[*].ip} {.items[1].spec.clusterIPs[*]}')
	for address in $addresses; do eventually 60 fetch_on 3 "$address" 80; done
	kubectl delete pod/server service/server >/dev/null
}

# Runs those lines of docs/guides/kubernetes-tasks.md on the control plane,
# which has no systemd.
as_outside() {		# lines, as an address of sed
	nodes on 0 env KUBECONFIG="$CLUSTER/admin.conf" KUBECACHEDIR="$CLUSTER/cache" sh -ec "$(
	    sed -n 's/^    outside# //p' docs/guides/kubernetes-tasks.md |
	    sed -n "s/10.0.1.11/10.77.0.1/; s/systemctl restart //; $1p")"
}

step_outside() {
	local address PATH=$PATH
	PATH=$build/debian/$(dpkg --print-architecture):$PATH
	pod server 2 "$image" 'touch /tmp/file; httpd -f -p 80 -h /tmp'
	address=$(address_of server)
	! fetch_on 0 "$address" 80 || fail "the pod answers without a route"
	as_outside 1
	eventually 60 fetch_on 0 "$address" 80

	install_chart --set 'noMasqSubnets={10.77.0.100/32}' --set maxUnavailable=100%
	rolled_out
	# This is what kube-proxy's --conntrack-tcp-be-liberal does.
	nodes on 1 sh -c 'sysctl -qw net.netfilter.nf_conntrack_tcp_be_liberal=1 && pkill -x kube-proxy'
	nodes on 0 sh -c 'touch /run/file; setsid -f busybox httpd -fvv -p 81 -h /run >/run/clients 2>&1'
	eventually 60 kubectl exec server -- timeout 3 wget -q --spider http://10.77.0.100:81/file
	nodes on 0 grep -m 1 -wF "$address" /run/clients || fail "the LAN does not see the pod's address"

	nodes on 0 ip route delete 10.32.0.0/12
	as_outside '2,$'
	eventually 60 fetch_on 0 "$address" 80
	eventually 60 prints '^ok: 3 peers' nodes on 0 weavectl status
	eventually 60 kubectl weave status
	nodes on 0 weavectl reset
	kubectl delete pod server >/dev/null
}

ranges_in_force() {	# number
	[ -z "$HOST_RANGES" ] || eventually 60 prints "HostRanges: $1 in force" \
	    system exec "$(daemon_on 1)" -- weavectl config compliance
}

step_new_node() {
	local address addresses
	pod client 1 "$image" 'sleep 3600'
	nodes start 4
	eventually 180 prints '^ready: .*node4' ready_nodes
	pod server 4 "$image" 'sleep 3600'
	addresses=$(kubectl get pod server -o 'jsonpath={.status.podIPs[*].ip}')
	for address in $addresses; do
		eventually 30 kubectl exec client -- ping -c 1 -W 1 "$address"
	done
	eventually 60 kubectl weave status
	ranges_in_force 4
	nodes stop 4
	kubectl delete node node4 >/dev/null
	ranges_in_force 3
	kubectl delete pods -A --field-selector spec.nodeName=node4 --force >/dev/null 2>&1
	eventually 120 kubectl weave status
	eventually 120 kubectl weave doctor
	kubectl delete pod client >/dev/null
}

# static_pod NAMESPACE LABEL: asks whether the kubelet of node 1 may report it.
static_pod() {
	kubectl get node node1 -o json | jq --arg key "$2" '{apiVersion, kind: "Pod", metadata: {
	    name: "static", labels: {($key): "web"}, annotations: {"kubernetes.io/config.mirror": "1"},
	    ownerReferences: [{apiVersion, kind, name: "node1", uid: .metadata.uid, controller: true}]},
	    spec: {nodeName: "node1", containers: [{name: "web", image: "web"}]}}' |
	    kubectl --kubeconfig "$CLUSTER/node1.conf" -n "$1" create --dry-run=server --validate=false -f -
}

step_kubelets() {
	kubectl get node node2 -o json | jq '.metadata.annotations["weaved/host"] = "other"' |
	    prints 'not allowed to modify' kubectl --kubeconfig "$CLUSTER/node1.conf" \
	    replace --dry-run=server --validate=false -f -
	echo '{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "new"},
	    "spec": {"podCIDR": "10.32.0.0/24"}}' | prints 'may not choose' kubectl \
	    --as system:node:new --as-group system:nodes create --dry-run=server --validate=false -f -
	static_pod kube-system component
	prints 'a static pod must be' static_pod kube-system app
	prints 'a static pod must be' static_pod default component
	kubectl weave doctor | tee "$work/said"
	! grep 'could not try' "$work/said" || fail "doctor did not try the policy"
	kubectl delete validatingadmissionpolicybinding weaved-kubelets >/dev/null
	complains 'a new kubelet can take the range of another node' doctor
	install_chart
	eventually 60 kubectl weave doctor
}
