#!/bin/bash
# shellcheck disable=SC2154 # check.sh includes this file
# The steps that replace weaved's pods under traffic, and measure what pods lose.
# That depends on the machine's load, so a gap fails a step only if LOSS_MS is set
# to the longest one allowed. The aim on an idle machine is 200.

address_of() { kubectl get pod "$1" -o 'jsonpath={.status.podIP}'; }
weaved_pods() { system get pods -l name=weave-net -o name | sort; }
has_pods() { [ "$(weaved_pods | wc -l)" = "$1" ]; }

# Besides the TCP stream: 100 pings a second from node 1 to node 2 and from there
# to node 3, pings that a policy forbids, and a search for them in clear.
start_probes() {	# image
	local ping='exec ping -i 0.01 -p 5a'
	start_traffic "$1"
	pod closed 2 "$1" 'sleep 3600'
	kubectl label pod closed closed=yes >/dev/null
	kubectl apply -f - >/dev/null <<-END
	{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
	"metadata": {"name": "closed", "labels": {"app": "traffic"}},
	"spec": {"podSelector": {"matchLabels": {"closed": "yes"}}}}
	END
	eventually 60 prints ' 0 packets received' kubectl exec source -- \
	    ping -c 1 -W 1 "$(address_of closed)"
	pod forbidden 1 "$1" "$ping $(address_of closed) >/tmp/pings"
	pod ping1 1 "$1" "$ping $(address_of relay) >/tmp/pings"
	pod ping2 2 "$1" "$ping $(address_of sink) >/tmp/pings"
	nodes on 0 sh -c 'tcpdump -U -i br0 -w /run/underlay udp or icmp or icmp6 \
	    >/dev/null 2>&1 & echo $! >/run/tcpdump.pid'
}

# Prints how many pings a pod has lost, the most in a row, and how many it sent.
lost_by() {
	kubectl exec "$1" -- cat /tmp/pings | awk -F 'seq=' '
	    / ttl=/ { gap = $2 - next_one; next_one = $2 + 1
		if (gap > 0) lost += gap; if (gap > most) most = gap }
	    END { print lost + 0, most + 0, next_one + 0 }'
}

still_answered() { [ "$(lost_by "$1" | cut -d ' ' -f 3)" -gt "$2" ]; }

end_probes() {		# [factor for LOSS_MS]
	local name lost most sent worst=0
	for name in ping1 ping2; do
		eventually 60 still_answered $name "$(lost_by $name | cut -d ' ' -f 3)"
		read -r lost most sent < <(lost_by $name)
		echo "$step: $name lost $lost of $sent pings; longest gap $((most * 10)) ms"
		worst=$((most > worst ? most : worst))
	done
	[ "$(lost_by forbidden)" = "0 0 0" ] || fail "forbidden pings were answered"
	# shellcheck disable=SC2016 # for the other shell
	nodes on 0 sh -c 'kill "$(cat /run/tcpdump.pid)" && [ "$(wc -c </run/underlay)" -gt 100000 ] &&
	    ! grep -q ZZZZZZZZZZZZZZZZ /run/underlay' || fail "pings passed in clear, or unseen"
	kubectl delete networkpolicy closed >/dev/null
	end_traffic
	[ -z "${LOSS_MS:-}" ] || [ $((worst * 10)) -le $((${1:-1} * LOSS_MS)) ] ||
	    fail "pods were cut off for too long"
	eventually 60 kubectl weave status
}

# The update has stopped at its first node, and the old pods are still there.
stays_stuck() {		# old pods
	sleep 30 # twice the time that a pod needs to become ready
	has_pods 4 || fail "the update went on"
	[ -z "$(comm -13 <(weaved_pods) <(echo "$1"))" ] || fail "an old pod was deleted"
	complains 'the update waits.* helm rollback weaved REVISION -n kube-system' status
	helm rollback weaved "$(helm history weaved -o json | jq '.[-2].revision')"
	rolled_out
	eventually 60 has_pods 3
	[ "$(weaved_pods)" = "$1" ] || fail "going back replaced the old pods"
}

step_hand_over() {
	start_probes "$image"
	install_chart --set podLabels.step=upgrade
	rolled_out
	install_chart
	rolled_out
	end_probes
}

step_hand_over_password() {
	local before
	start_probes "$image"
	kubectl weave rotate-key
	before=$(generation)
	install_chart
	[ "$(generation)" = "$before" ] || fail "helm upgrade restarts the pods again"
	end_probes
}

# New pods become ready some seconds after one another, and the update must end.
step_staggered() {
	install_chart --set podLabels.step=staggered,maxUnavailable=3
	eventually 120 prints ' 2/2 ' system get pods -l step=staggered
	system delete "$(system get pods -l step=staggered -o name | head -n 1)" >/dev/null
	rolled_out
	has_pods 3 || fail "an old pod has stayed"
}

# The hook refuses these upgrades, and the next good one passes.
step_refused() {
	local before values
	before=$(generation)$(password)
	! install_chart --set image=weaved:missing,imagePullPolicy=Never --timeout 15s ||
	    fail "Helm accepted a missing image"
	for values in password.secret=missing \
	    "settings.connection-limit=many,password.value=$(new_password)"; do
		! install_chart --set "$values" || fail "Helm accepted ${values%%,*}"
		prints '^weaved: ' system logs weave-net-check
	done
	install_chart
	[ "$(generation)$(password)" = "$before" ] || fail "a refused upgrade changed something"
}

set_ports() {
	local n
	for n in 1 2 3; do nodes on 0 ip link set "n$n" "$@"; done
}

# Prints how many readiness probes node 1 has run, whatever their results.
probes() {
	kubectl get --raw /api/v1/nodes/node1/proxy/metrics/probes |
	    awk '/^prober_probe_total.*"weave".*"Readiness"/ { n += $2 } END { print n + 0 }'
}

probes_beyond() { [ "$(probes)" -gt "$1" ]; }

# The nodes lose each other while an update is stuck. They keep the API server,
# because otherwise Kubernetes marks their pods as not ready, whatever probes say.
step_outage() {
	local pods
	pods=$(weaved_pods)
	start_traffic "$image"
	install_chart --no-hooks --set image=weaved:missing,imagePullPolicy=Never
	eventually 60 prints ErrImageNeverPull system get pods
	set_ports type bridge_slave isolated on
	eventually 120 prints 'no peer is connected' \
	    nodes on 1 curl -s --noproxy '*' 127.0.0.1:6784/readyz
	eventually 120 probes_beyond $(($(probes) + 4))
	set_ports type bridge_slave isolated off
	stays_stuck "$pods"
	end_traffic
}

# The whole switch fails after an upgrade with a mistyped image.
step_blackout() {
	local pods
	pods=$(weaved_pods)
	install_chart --set image=weaved:missing,imagePullPolicy=Never --timeout 15s || true
	set_ports nomaster
	eventually 120 prints '^ready: \.$' ready_nodes
	set_ports master br0
	rolled_out
	[ "$(weaved_pods)" = "$pods" ] || fail "an old pod was deleted"
	eventually 120 kubectl weave status
	install_chart
}

step_no_image() {
	local pods
	pods=$(weaved_pods)
	start_probes "$image"
	install_chart --no-hooks --set image=weaved:missing,imagePullPolicy=Never
	eventually 60 prints ErrImageNeverPull system get pods
	stays_stuck "$pods"
	end_probes
}

# The daemon refuses a range that overlaps the nodes' network.
step_crash_at_start() {
	local pods
	pods=$(weaved_pods)
	start_probes "$image"
	install_chart --no-hooks --set settings.ipalloc-range=10.77.0.0/16
	eventually 90 prints 'CrashLoopBackOff|Error' system get pods
	stays_stuck "$pods"
	end_probes
}

step_crash_later() {
	local pods new
	pods=$(weaved_pods)
	start_probes "$image"
	install_chart --set podLabels.step=crash
	eventually 60 has_pods 4
	new=$(comm -23 <(weaved_pods) <(echo "$pods"))
	eventually 90 prints 'fully established' system logs "$new"
	system exec "$new" -- kill -KILL -1 || true
	eventually 90 prints 'does not take over again' system logs "$new"
	stays_stuck "$pods"
	end_probes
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
	install_chart
	rolled_out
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
	install_chart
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

up_and_back() {		# release, factors for LOSS_MS
	local tag=weaved:${1##*/}
	remove_weaved
	helm install weaved "$1/chart" --set "image=$tag" >/dev/null
	rolled_out
	start_probes "$tag"
	helm upgrade weaved "$chart" --reuse-values --set "image=$image" >/dev/null
	rolled_out
	end_probes "$2"
	start_probes "$tag"
	helm rollback weaved
	rolled_out
	step="$step, back" end_probes "$3"
}

step_last_release() { up_and_back "$last_release" 1 1; }
# 0.3.0 cannot step aside. The way back has no hand-over at all.
step_before_hand_over() { up_and_back "$before_hand_over" 2 60; }
