# shellcheck shell=bash disable=SC2154 # the variables are those of check.sh
# The steps of check.sh with MetalLB in layer 2, and NodeLocal DNSCache.

group_addons() {
	[ "$STACK" = 4 ] || return 0
	needs addons/{metallb-native,nodelocaldns}.yaml
	echo addons dns_cache metallb policy addons_serve addons_suggest addons_scopes works \
	    addons_speakers runtime_restart node_reboot dns_cache addons_serve uninstall
}

metallb() { kubectl -n metallb-system "$@"; }
visit() { nodes on 0 curl -fsm 3 --noproxy '*' "http://$1/cgi-bin/who" "${@:2}"; }

step_addons() {
	PODS=10.32.0.0/12 cluster_with addons 3
	eventually 60 prints / kubectl get node node3 -o 'jsonpath={.spec.podCIDR}'
	step_network
}

# This kernel may lack dummy devices. The cache takes any device of that name.
step_dns_cache() {
	local n
	for n in 1 2 3; do
		nodes on $n sh -c '[ -e /sys/class/net/nodelocaldns ] || ip link add nodelocaldns type bridge'
	done
	sed "s/__PILLAR__LOCAL__DNS__/169.254.20.10/g; s/__PILLAR__DNS__DOMAIN__/cluster.local/g
	    s/__PILLAR__DNS__SERVER__/$dns/g" "$NEIGHBOURS/addons/nodelocaldns.yaml" | kubectl apply -f - >/dev/null
	system rollout status daemonset node-local-dns --timeout 4m
	# Pods bypass the cache until it adds its rules, a minute after its start.
	for n in 1 2 3; do
		eventually 120 prints "OUTPUT -d $dns/32 -p udp .*NOTRACK" nodes on $n iptables-save -t raw
	done
}

step_metallb() {
	# The API server calls MetalLB's webhook.
	nodes on 0 ip route add 10.96.0.0/16 via 10.77.0.1
	kubectl apply -f "$NEIGHBOURS/addons/metallb-native.yaml" >/dev/null
	metallb rollout status daemonset speaker --timeout 5m
	jq -n '{apiVersion: "metallb.io/v1beta1", metadata: {name: "lan"}} + ({kind: "L2Advertisement"},
	    {kind: "IPAddressPool", spec: {addresses: ["10.77.0.200/29"]}})' >"$work/pool.json"
	eventually 120 metallb apply -f "$work/pool.json"
	# shellcheck disable=SC2016 # for the pod's shell
	pod shop 2 "$image" 'cd /tmp; mkdir cgi-bin; touch index.html
	    printf "#!/bin/sh\necho; echo \$REMOTE_ADDR\n" >cgi-bin/who; chmod +x cgi-bin/who
	    httpd -f -p 0.0.0.0:80' --labels app=shop --restart Always
	kubectl expose pod shop --name cluster --port 80 --type LoadBalancer --load-balancer-ip 10.77.0.201
	kubectl expose pod shop --name local --port 80 --type LoadBalancer --load-balancer-ip 10.77.0.202 \
	    --overrides '{"spec": {"externalTrafficPolicy": "Local"}}'
}

cache_answers() {
	nodes on 1 curl -fs --noproxy '*' 127.0.0.1:9253/metrics | awk '/^coredns_dns_responses_total.*NOERROR/ { n += $2 } END { print n + 0 }'
}

step_addons_serve() {
	local address before
	eventually 120 visit 10.77.0.201
	eventually 120 prints '^10\.77\.0\.100$' visit 10.77.0.202
	for address in 10.77.0.20{1,2}; do
		eventually 30 gets friend "$address"
		eventually 30 nodes on 3 curl -fsm 3 --noproxy '*' "$address"
	done
	before=$(cache_answers)
	policy_holds
	[ "$(cache_answers)" -gt "$before" ] || fail "the node's cache has not answered"
	# No cache has this name, so the question goes to CoreDNS on another node.
	eventually 30 prints NXDOMAIN kubectl exec friend -- nslookup "new$SECONDS.default.svc.cluster.local." 169.254.20.10
	eventually 120 has_no_finding
}

new_visitor_is_served() {
	visit 10.77.0.201 --interface 10.77.0.99
	visit 10.77.0.202 --interface 10.77.0.99
	gets friend
}

step_addons_suggest() {
	nodes on 0 ip address replace 10.77.0.99/32 dev lo
	under_suggestion default/shop new_visitor_is_served
}

step_addons_scopes() {
	local scope
	for scope in pod-to-pod node-to-node; do
		updates upgrade --set encryptionScope=$scope
		step_addons_serve
	done
}

# A speaker that heard no other would announce the addresses of healthy nodes.
step_addons_speakers() {
	local node=3 since
	! prints node3 metallb get servicel2statuses -o 'jsonpath={..status.node}' || node=1
	since=$(date -u +%FT%TZ)
	cut_mesh $node
	for _ in $(seq 30); do
		nodes on 0 ip neighbour flush to 10.77.0.201
		visit 10.77.0.201 >/dev/null || fail "the Service is away"
		sleep 1
	done
	metallb logs -l component=speaker --since-time "$since" --tail -1 >"$work/speakers"
	! grep NodeLeave "$work/speakers" || fail "the speakers have lost each other"
	cut_mesh $node delete
	policy_holds
}
