# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# The value encryptionScope.

group_encryption() {
	echo start network scope_default scope_pods scope_pod_to_node scope_addresses \
	    scope_node_to_node scope_closed scope_test scope_bypass scope_off scope_uninstall
}

step_scope_default() {
	prints 'scope is pod-to-node' helm get notes weaved >/dev/null
	[ "$(kubectl weave status | grep -c ' pod-to-node$')" = 3 ] || fail "a node lacks the scope"
	switch_to pod-to-pod maxUnavailable=100%
}

step_scope_pod_to_node() {
	switch_to pod-to-node
	check_rows node-node outside-node
	prints '^ok +encryption' kubectl weave doctor client host2:8080 >/dev/null
	prints '^note +encryption .*not encrypted' kubectl weave doctor host1 host2:8080 >/dev/null
}

# From now on each node has a second InternalIP, and node 2 a floating address.
# Only in its mode iptables does kube-proxy serve NodePorts there.
step_scope_addresses() {
	local n length=24
	second=10.77.0.1 floating=10.77.0.50 floating_port=8080
	[[ $STACK == 4* ]] || second=fd00:77::1 floating=fd00:77::50 length='64 nodad'
	[ "$PROXY" != iptables ] || floating_port=30083
	node_port host1 8080 30083
	for n in 1 2 3; do
		nodes on $n sh -c "ip address add $second$n/$length dev eth0"
		kubectl patch node node$n --subresource status --type json -p '[{"op": "add",
		    "path": "/status/addresses/-", "value": {"type": "InternalIP", "address": "'$second$n'"}}]' >/dev/null
	done
	nodes on 2 sh -c "ip address add $floating/$length dev eth0"
	for n in 1 2 3; do
		eventually 60 prints further-addresses kubectl get node node$n -o 'jsonpath={.metadata.annotations}'
	done
	eventually 60 kubectl weave status
	check_rows node-node outside-node pod-floating
	[[ $(node_addresses 2) == *"${second}2" ]] || fail "node 2 has lost its second InternalIP"
	prints '^ok +encryption' kubectl weave doctor client host2:8080 >/dev/null
	eventually 60 kubectl weave status
}

# One connection between two nodes lives through the switch.
step_scope_node_to_node() {
	local to
	to=$(node_addresses 2 | cut -d ' ' -f 1)
	kubectl exec host2 -- sh -c "setsid nc -d -l $to 7000 >/tmp/numbers 2>&1 &"
	kubectl exec host1 -- sh -c "setsid sh -c 'sleep 1; while echo \$((n += 1)); do sleep 0.2; done |
	    nc $to 7000' >/dev/null 2>&1 &"
	eventually 30 kubectl exec host2 -- test -s /tmp/numbers
	switch_to node-to-node
	eventually 60 kubectl exec host2 -- grep -qx "$(($(kubectl exec host2 -- tail -n 1 /tmp/numbers) + 5))" /tmp/numbers
	check_rows ${second:+pod-floating}
}

step_scope_test() {	# [pod]
	kubectl weave test | tee "$work/test"
	grep -q "${1:-node} to node, through the overlay *ok" "$work/test"
}

# Another program clears weaved's marks on node 1, which must not matter. Then only
# the test's port that needs no overlay answers, as if the overlay were bypassed.
step_scope_bypass() {
	switch_to pod-to-node maxUnavailable=100%
	nodes on 1 nft 'table inet other { chain pre { type filter hook prerouting priority 0;
	    tcp dport 6785-6786 meta mark set 0 ct mark set 0; }; }'
	step_scope_test pod
	nodes on 1 nft add rule inet other pre tcp dport 6785 drop
	prints 'node1: traffic with the node node2 .* bypasses the overlay' kubectl weave test ||
	    fail "the test missed cleartext"
	nodes on 1 nft delete table inet other
}

loops_work() {
	local name
	for name in loop1 loop2 loop3; do
		eventually 120 kubectl exec $name -- rm -f /tmp/got
		eventually 120 kubectl exec $name -- grep -q MARKER /tmp/got
	done
}

# After its reboot, node 2 starts the pod loop2 at the same time as weaved.
step_scope_closed() {
	local found loop='while sleep 0.1; do timeout 1 wget -q -O - http://@/MARKER-loop. >>/tmp/got; done'
	server loop1 1 8091 '"hostNetwork": true' "${loop/@/$(node_at 2 8080)}"
	server loop2 2 8092 '"hostNetwork": true' "${loop/@/$(node_at 1 8080)}"
	server loop3 1 80 '' "${loop/@/$(node_at 2 8080)}"
	start_capture br0
	loops_work
	switch_to node-to-node podLabels.step=update
	loops_work
	# shellcheck disable=SC2016 # for the node's shell, which sees only its own processes
	nodes on 2 sh -c 'kill -9 $(pidof weaved)'
	loops_work
	nodes stop 2
	nodes start 2
	loops_work
	rolled_out
	found=$(end_capture)
	[ -z "$found" ] || fail "in clear: $found"
	kubectl delete pod loop1 loop2 loop3 >/dev/null
}

check_no_scope() {	# node...
	local n
	for n; do
		! prints '6783|fwmark|encryption-scope' nodes on "$n" sh -c \
		    'ip rule; ip -6 rule; ip route show table all; nft list tables' >/dev/null ||
		    fail "node $n has kept routes or rules"
		! prints weaved/encryption kubectl get node "node$n" -o 'jsonpath={.metadata.annotations}' >/dev/null ||
		    fail "node $n has kept an annotation"
	done
	eventually 60 send_row node-node "$(node_at 2 8080)"
}

step_scope_off() {
	switch_to pod-to-pod maxUnavailable=100%
	check_no_scope 1 2 3
}

# Neither a dead node nor an image that no node has may hold an uninstall up.
step_scope_uninstall() {
	switch_to node-to-node maxUnavailable=100%
	nodes stop 3
	helm uninstall weaved --timeout 1m >/dev/null
	eventually 60 prints '^node3$' system get pods -l name=weave-net -o 'jsonpath={..spec.nodeName}'
	check_no_scope 1 2
	install_chart --set image=missing:1,imagePullPolicy=Never
	helm uninstall weaved --timeout 1m >/dev/null
}
