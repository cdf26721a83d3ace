# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# Updates that fail, and must leave the old pods at work.

group_stuck() {
	[ -z "$HOST_RANGES" ] || return 0
	echo start network refused no_image crash_at_start crash_later outage blackout
}

# A new pod whose daemon starts at all could become ready after 15 s.
outlast_trial() { sleep 30; }

# The update has stopped at its first node, and the old pods are still there.
stays_stuck() {		# old pods
	has_pods 4 || fail "the update went on"
	[ -z "$(comm -13 <(weaved_pods) <(echo "$1"))" ] || fail "an old pod was deleted"
	complains 'the update waits.* helm rollback weaved REVISION -n kube-system' status
	helm rollback weaved "$(helm history weaved -o json | jq '.[-2].revision')"
	rolled_out
	eventually 60 has_pods 3
	[ "$(weaved_pods)" = "$1" ] || fail "going back replaced the old pods"
}

# The hook refuses these upgrades, and the next good one passes.
step_refused() {
	local before values
	before=$(generation)$(password)
	! install_chart --set image=weaved:missing,imagePullPolicy=Never --timeout 5s ||
	    fail "Helm accepted a missing image"
	for values in password.secret=missing \
	    "settings.connection-limit=many,password.value=$(new_password)"; do
		! install_chart --set "$values" || fail "Helm accepted ${values%%,*}"
		prints '^weaved: ' system logs weave-net-check
	done
	install_chart
	[ "$(generation)$(password)" = "$before" ] || fail "a refused upgrade changed something"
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
	outlast_trial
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
	outlast_trial
	stays_stuck "$pods"
	end_probes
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
	install_chart --set image=weaved:missing,imagePullPolicy=Never --timeout 5s || true
	set_ports nomaster
	eventually 120 prints '^ready: \.$' ready_nodes
	set_ports master br0
	rolled_out
	[ "$(weaved_pods)" = "$pods" ] || fail "an old pod was deleted"
	eventually 120 kubectl weave status
	install_chart
}
