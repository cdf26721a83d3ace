# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# Finds out which kinds of traffic are in clear. Clients are on node 1 or outside,
# and servers on node 2. Requests and replies have a marker, which tcpdump looks for
# on that node's cable.

ROWS='pod-pod node-pod outside-pod pod-bridge pod-node pod-service pod-hostport
    pod-nodeport pod-thirdnode node-node outside-node pod-second pod-floating pod-push
    pod-exempt node-exempt outside-direct'

# server NAME NODE PORT [SPEC [SCRIPT [OPTION...]]]
server() {
	pod "$1" "$2" "$image" "cd /tmp; for row in ${ROWS//$'\n'/} loop; do echo MARKER-\$row. >MARKER-\$row.; done
	    httpd -p $3; ${5:-sleep 3600}" --labels "app=scope,server=$1" --restart Always \
	    --overrides '{"spec": {"nodeName": "node'"$2"'", "terminationGracePeriodSeconds": 1'"${4:+, $4}"'}}' "${@:6}"
}

node_port() {		# pod port node-port
	kubectl expose pod "$1" --type NodePort --port "$2" --overrides \
	    '{"spec": {"ports": [{"port": '"$2"', "nodePort": '"$3"'}]}}' >/dev/null
}

with_port() { if [[ $1 == *:* ]]; then echo "[$1]:$2"; else echo "$1:$2"; fi; }
node_at() { with_port "$(node_addresses "$1" | cut -d ' ' -f 1)" "$2"; }
ready_since() { kubectl get nodes -o 'jsonpath={..conditions[?(@.type=="Ready")].lastTransitionTime}'; }

start_capture() {	# device [filter]
	nodes on 0 sh -c "rm -f /run/tcpdump.log
	    tcpdump -Z root --immediate-mode -U -B 16384 -i $1 -w /run/cable ${2:-} 2>/run/tcpdump.log >/dev/null &
	    echo \$! >/run/tcpdump.pid"
	eventually 30 nodes on 0 grep listening /run/tcpdump.log
}

# Prints the rows whose marker was on the wire. A last request to an exempt port
# shows that tcpdump has written all before it.
end_capture() {
	nodes on 1 curl -sgm 3 --noproxy '*' "http://$(node_at 2 10250)/END-OF-CAPTURE" >/dev/null || true
	eventually 30 nodes on 0 grep -aq END-OF-CAPTURE /run/cable
	# shellcheck disable=SC2016 # for the other shell
	nodes on 0 sh -c 'kill "$(cat /run/tcpdump.pid)"; grep -ao "MARKER-[a-z-]*\." /run/cable; :' |
	    sed 's/^MARKER-//; s/\.$//' | sort -u | paste -sd ' '
}

send_row() {		# row address:port
	local url=http://$2/MARKER-$1.
	case $1 in
	pod-*) kubectl exec client -- timeout 3 wget -q -O - "$url" ;;
	node-*) nodes on 1 curl -fsgm 3 --noproxy '*' "$url" ;;
	*) nodes on 0 curl -fsgm 3 --noproxy '*' "$url" ;;
	esac | grep MARKER
}

pushed() { kubectl exec client -- grep -c MARKER /tmp/pushed; }
pushed_beyond() { [ "$(pushed)" -gt "$1" ]; }

# A server on node 2 keeps sending to a pod, while that node's conntrack is flushed.
send_across_flush() {
	local to
	to=$(node_addresses 2 | cut -d ' ' -f 1)
	kubectl exec host2 -- sh -c "setsid sh -c 'while echo MARKER-pod-push.; do sleep 0.2; done |
	    nc -l $to 7001' >/dev/null 2>&1 &"
	kubectl exec client -- sh -c "setsid sh -c 'until nc -d $to 7001; do sleep 1; done' >/tmp/pushed 2>&1 &
	    echo \$! >/tmp/push.pid"
	eventually 60 pushed_beyond 0
	nodes on 2 conntrack -F 2>/dev/null
	eventually 60 pushed_beyond $(($(pushed) + 5))
	# shellcheck disable=SC2016 # for the pod's shell
	kubectl exec client -- sh -c 'kill -- -"$(cat /tmp/push.pid)"'
}

send_rows() {
	local bridge
	bridge=$(kubectl get node node2 -o 'jsonpath={.metadata.annotations.weaved/bridge-address}')
	[ "$STACK" != 6 ] || bridge=$(nodes on 2 ip -j address show weave scope global | jq -r '.[0].addr_info[0].local')
	eventually 60 send_row pod-pod "$(with_port "$(address_of web)" 80)"
	eventually 60 send_row node-pod "$(with_port "$(address_of web)" 80)"
	eventually 60 send_row outside-pod "$(node_at 1 30080)"
	eventually 60 send_row pod-bridge "$(with_port "$bridge" 8080)"
	eventually 60 send_row pod-node "$(node_at 2 8080)"
	eventually 60 send_row pod-service "$(with_port "$(kubectl get service host2 -o 'jsonpath={.spec.clusterIP}')" 8080)"
	eventually 60 send_row pod-hostport "$(node_at 2 8081)"
	eventually 60 send_row pod-nodeport "$(node_at 2 30080)"
	[ -n "${third_is_down:-}" ] || eventually 60 send_row pod-thirdnode "$(node_at 2 30082)"
	eventually 60 send_row node-node "$(node_at 2 8080)"
	eventually 60 send_row outside-node "$(node_at 1 30081)"
	if [ -n "${second:-}" ]; then
		eventually 60 send_row pod-second "$(with_port "${second}2" 8080)"
		eventually 60 send_row pod-floating "$(with_port "$floating" "$floating_port")"
	fi
}

check_rows() {		# the rows that must be found in clear, sorted
	local found
	start_capture n2
	send_rows
	send_across_flush
	found=$(end_capture)
	echo "in clear: ${found:-nothing}"
	[ "$found" = "$*" ] || fail "expected in clear: ${*:-nothing}"
}

switch_to() {		# scope [value]
	local before
	before=$(ready_since)
	install_chart --set "encryptionScope=$1${2:+,$2}"
	rolled_out
	eventually 60 kubectl weave status
	[ "$(ready_since)" = "$before" ] || fail "a node was NotReady"
}

start_servers() {
	local n
	for n in 1 2 3; do nodes on $n sysctl -qw net.ipv4.conf.all.rp_filter=1; done
	server client 1 80
	server web 2 80 '' '' --port 80 --override-type strategic --overrides '{"spec": {"nodeName": "node2",
	    "containers": [{"name": "web", "ports": [{"containerPort": 80, "hostPort": 8081}]}]}}'
	server third 3 80
	server host1 1 8080 '"hostNetwork": true'
	server host2 2 8080 '"hostNetwork": true'
	node_port web 80 30080
	node_port host2 8080 30081
	node_port third 80 30082
}

step_scope_pods() {
	start_servers
	check_rows node-node outside-node pod-hostport pod-node pod-nodeport pod-push pod-service pod-thirdnode
	prints '^note +encryption .*not encrypted' kubectl weave doctor client host2:8080
}
