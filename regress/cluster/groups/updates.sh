# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# Updates that succeed.

group_updates() {
	echo start network hand_over_password hand_over
	[ -n "$HOST_RANGES" ] || echo staggered
}

step_hand_over() {
	start_probes "$image"
	install_chart --set podLabels.step=upgrade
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
