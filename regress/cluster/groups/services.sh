# shellcheck shell=bash disable=SC2154 # the variables are those of check.sh
# The steps of check.sh that try Services and hostPorts at each encryption scope, as
# far as Kubernetes' Conformance tests do not. They use the cluster's primary family.
#
# Each node N has the pods webN and hostN, the latter with hostNetwork. A client is
# a pod's name, a node's number, or 0 for a machine outside the cluster.

group_services() {
	echo start network services_pods services_pod_to_node services_node_to_node
}

WEBS=web1,web2,web3 HOSTS=host1,host2,host3 NOBODY='timeout|refused'
case $STACK in
4*) EXTERNAL=203.0.113.250 BALANCER=203.0.113.7 OUTSIDE=10.77.0.100 ;;
*) EXTERNAL=2001:db8::250 BALANCER=2001:db8::7 OUTSIDE=fd00:77::100 ;;
esac

# Prints a pod that runs probe.py with the node's Python.
probe_pod() {		# name node app [spec [container [port]]]
	jq -nc --arg name "$1" --arg node "node$2" --arg app "$3" --arg image "$image" \
	    --arg probe "$PWD/regress/cluster/groups/services/probe.py" --arg port "${6:-8080}" \
	    --argjson spec "{${4:-}}" --argjson container "{${5:-}}" '{apiVersion: "v1", kind: "Pod",
	    metadata: {name: $name, labels: {app: $app, name: $name}},
	    spec: ({nodeName: $node, terminationGracePeriodSeconds: 1,
		volumes: [{name: "root", hostPath: {path: "/"}}],
		containers: [{name: "probe", image: $image, imagePullPolicy: "Never",
		    volumeMounts: [{name: "root", mountPath: "/host", readOnly: true}],
		    command: ["chroot", "/host", "/usr/bin/python3", "-IS", $probe, "serve", $name, $port]
		} + $container]} + $spec)}'
}

host_port_pod() {	# name protocol address
	probe_pod "$1" 2 port '' \
	    '"ports": [{"containerPort": 8080, "hostPort": 54323, "protocol": "'"$2"'", "hostIP": "'"$3"'"}]'
}

probe_service() {	# name label=value [spec [target port]]
	jq -nc --arg name "$1" --arg label_is "$2" --argjson spec "{${3:-}}" --argjson to "${4:-8080}" \
	    '{apiVersion: "v1", kind: "Service", metadata: {name: $name},
	    spec: ({type: "NodePort", selector: ($label_is | split("=") | {(.[0]): .[1]}),
		ports: [("TCP", "UDP") | {name: ascii_downcase, protocol: ., port: 80, targetPort: $to}]
	    } + $spec)}'
}

apply_pods() {
	kubectl apply -f - >/dev/null
	kubectl wait pods --all --for condition=Ready --timeout 5m >/dev/null
	kubectl get nodes,pods,services -o json >"$work/objects.json"
}

field() {		# kind name path
	jq -r "first(.items[] | select(.kind == \"$1\" and .metadata.name == \"$2\") | $3)" "$work/objects.json"
}
node_ip() { field Node "node$1" '.status.addresses[] | select(.type == "InternalIP").address'; }
pod_ip() { field Pod "$1" .status.podIP; }
cluster_ip() { field Service "$1" .spec.clusterIP; }
server_pid() { pgrep -f "$PWD/regress/cluster/groups/services/probe.py serve $1 "; }

# Prints "SERVER CLIENT" for each distinct answer. A Service's name as the port
# stands for its NodePort.
probe() {		# client protocol address port [option of probe.py...]
	local pid port=$4
	case $1 in
	[0-9]) pid=$(pgrep -P "$(cat "$CLUSTER/$1/pid")") ;;
	*) pid=$(server_pid "$1") ;;
	esac
	[[ $port == [0-9]* ]] || port=$(field Service "$4" ".spec.ports[] | select(.name == \"$2\").nodePort")
	nsenter -t "$pid" -n /usr/bin/python3 -IS regress/cluster/groups/services/probe.py "$2" "$3" "$port" "${@:5}"
}

# Succeeds if the answers match the pattern: "SERVER,..." or "SERVER CLIENT".
answer_is() {		# pattern client protocol address port [option...]
	local found fields=1
	[[ $1 != *' '* ]] || fields=1,2
	found=$(probe "${@:2}" | cut -d ' ' -f $fields | sort -u | paste -sd ,)
	[[ $found =~ ^($1)$ ]] || { echo "${*:2}: expected $1, but got $found"; return 1; }
}

answers() { answer_is "$1" "$2" tcp "${@:3}" && answer_is "$1" "$2" udp "${@:3}"; }
all_answer() { answers "$@" n=40; }

step_services_pods() {
	local n near='"internalTrafficPolicy": "Local"' direct='"externalTrafficPolicy": "Local"'
	kubectl get nodes -o json >"$work/objects.json"
	{
		for n in 1 2 3; do
			probe_pod web$n $n web
			probe_pod host$n $n host '"hostNetwork": true' '' 8090
		done
		probe_pod client1 1 client
		probe_pod client2 2 client
		host_port_pod port-lo TCP 127.0.0.1
		host_port_pod port-tcp TCP "$(node_ip 2)"
		host_port_pod port-udp UDP "$(node_ip 2)"
		probe_service web app=web
		probe_service hosts app=host '' 8090
		probe_service sticky app=web '"sessionAffinity": "ClientIP"'
		probe_service one name=web2
		probe_service empty app=none
		probe_service moving app=moving
		probe_service near name=web2 "$near"
		probe_service near-host name=host2 "$near" 8090
		probe_service direct name=web2 "$direct"', "type": "LoadBalancer"'
		probe_service direct-host name=host2 "$direct" 8090
		probe_service external name=web2 '"externalIPs": ["'$EXTERNAL'"]'
	} | apply_pods
	kubectl patch service direct --subresource status \
	    -p '{"status": {"loadBalancer": {"ingress": [{"ip": "'$BALANCER'", "ipMode": "VIP"}]}}}' >/dev/null
	nodes on 0 ip route replace $BALANCER via "$(node_ip 2)"
	nodes on 0 ip route replace $EXTERNAL via "$(node_ip 1)"
}

# Only pods send in these cases, so pod-to-node must encrypt all of them.
from_pods_to_host_network() {
	all_answer $HOSTS client1 "$(cluster_ip hosts)" 80
	all_answer $HOSTS client1 "$N1" hosts
	all_answer $HOSTS client1 "$N2" hosts
}

from_pods_large_requests() {
	all_answer $WEBS client1 "$(cluster_ip web)" 80 size=2000
	all_answer $HOSTS client1 "$(cluster_ip hosts)" 80 size=2000
	answer_is web2 client1 tcp "$N3" one size=2000000
}

from_pods_to_themselves() {
	answers web2 web2 "$(cluster_ip one)" 80
	answers web2 web2 "$N1" one
	answers web2 web2 "$N2" one
}

from_pods_with_local_policies() {
	answers web2 client2 "$(cluster_ip near)" 80
	answers host2 client2 "$(cluster_ip near-host)" 80
	answer_is "$NOBODY" client1 tcp "$(cluster_ip near)" 80
	answers "web2 ($N1|$(pod_ip client1))" client1 "$N2" direct
	answers web2 client1 "$N1" direct
	answers "web2 $(pod_ip client1)" client1 $BALANCER 80
}

from_pods_to_other_addresses() {
	local client
	for client in client1 client2; do
		answers web2 $client $EXTERNAL 80
		answer_is port-tcp $client tcp "$N2" 54323
		answer_is port-udp $client udp "$N2" 54323
	done
	answer_is refused client1 tcp "$(cluster_ip empty)" 80
}

# Nodes send in these cases, or pass on what comes from outside.
from_nodes_to_host_network() {
	all_answer $HOSTS 1 "$(cluster_ip hosts)" 80
	all_answer $HOSTS 1 "$(cluster_ip hosts)" 80 size=2000
	all_answer $HOSTS 1 "$N1" hosts
	all_answer $HOSTS 1 "$N2" hosts
}

health_check_says() {	# status node
	local at
	at=$(with_port "$(node_ip "$2")" "$(field Service direct .spec.healthCheckNodePort)")
	prints "^$1\$" nodes on 1 curl -sgm 8 --noproxy '*' -o /dev/null -w '%{http_code}' "http://$at/healthz" >/dev/null
}

from_nodes_with_local_policies() {
	answers web2 2 "$(cluster_ip near)" 80
	answers host2 2 "$(cluster_ip near-host)" 80
	answer_is "$NOBODY" 1 tcp "$(cluster_ip near)" 80
	answers "web2 $N1" 1 "$N2" direct
	answers "host2 $N1" 1 "$N2" direct-host
	answer_is "$NOBODY" 1 tcp "$N3" direct
	health_check_says 200 2
	health_check_says 503 3
}

from_nodes_to_other_addresses() {
	local client
	for client in 0 1 2; do
		answer_is port-tcp $client tcp "$N2" 54323
		answer_is port-udp $client udp "$N2" 54323
	done
	answers web2 1 $EXTERNAL 80
	[[ $STACK == 4* ]] || return 0
	answer_is port-lo 2 tcp 127.0.0.1 54323 "src=$N2"
	[ "$PROXY" = iptables ] || return 0
	answer_is $WEBS 1 tcp 127.0.0.1 web n=40
	answer_is $HOSTS 1 tcp 127.0.0.1 hosts n=40
}

from_nodes_for_outside_clients() {
	all_answer $WEBS 0 "$N1" web
	all_answer $HOSTS 0 "$N1" hosts
	answers 'web.' 0 "$N2" sticky n=15
	answers web2 0 $EXTERNAL 80
	answers "web2 $OUTSIDE" 0 $BALANCER 80
	answers "web2 $OUTSIDE" 0 "$N2" direct
	answers "host2 $OUTSIDE" 0 "$N2" direct-host
	answer_is "$NOBODY" 0 tcp "$N1" direct
}

# These clients keep their source ports, so conntrack remembers the old backend.
fixed_ports_reach() {	# server
	answer_is "$1" client1 udp "$(cluster_ip moving)" 80 sport=12345 &&
	    answer_is "$1" client1 udp "$N2" moving sport=12346 &&
	    answer_is "$1" 1 udp "$N2" moving sport=12347
}

move_backend() {	# name node hostNetwork
	probe_pod "$1" "$2" moving "\"hostNetwork\": $3" | apply_pods
	kubectl delete pods -l "app=moving,name!=$1" >/dev/null
	eventually 40 fixed_ports_reach "$1"
}

from_nodes_to_moving_udp_backend() {
	eventually 40 fixed_ports_reach "$NOBODY"
	move_backend moving-a 2 false
	move_backend moving-b 3 false
	move_backend moving-c 3 true
	kubectl delete pods -l app=moving >/dev/null
}

run_cases() {		# prefix clear|hidden
	local name found
	start_capture br0 "not host $OUTSIDE and not port 6783"
	for name in $(compgen -A function "$1"); do
		echo "$name"
		"$name"
	done
	found=$(end_capture)
	[ "${found:+clear}" = "${2#hidden}" ] || fail "$1*: expected $2, but in clear: ${found:-nothing}"
}

try_services() {	# how nodes' traffic travels
	local n
	N1=$(node_ip 1) N2=$(node_ip 2) N3=$(node_ip 3)
	for n in 1 2 3; do
		eventually 90 all_answer $WEBS $n "$(cluster_ip web)" 80
		eventually 90 all_answer $HOSTS $n "$(cluster_ip hosts)" 80
	done
	run_cases from_pods_ hidden
	run_cases from_nodes_ "$1"
}

step_services_pod_to_node() { try_services clear; }

step_services_node_to_node() {
	switch_to node-to-node maxUnavailable=100%
	try_services hidden
}
