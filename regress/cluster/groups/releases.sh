# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# Upgrades from earlier releases, and the way back.

group_releases() {
	is_default_cluster || return 0
	echo start upgrade upgrade_chart before_hand_over last_release
}

# Installs a release by its manifest, and upgrades it to the chart under traffic.
step_upgrade() {
	local before
	add_dns
	new_password | system create secret generic weave-passwd --from-file weave-passwd=/dev/stdin
	kubectl apply -f "$old_manifest/weaved.yaml" >/dev/null
	rolled_out
	start_dns
	prints 'Version: 0.1.0' kubectl weave --node node1 status >/dev/null
	before=$(password)
	start_traffic weaved:latest
	install_chart --take-ownership --force-conflicts
	rolled_out
	system delete daemonset weave-net --cascade=orphan >/dev/null
	install_chart
	prints '"maxSurge":1' system get daemonset weave-net -o 'jsonpath={.spec.updateStrategy}'
	! system get daemonset weave-net -o yaml | grep -E 'pod-to-node|snooping' ||
	    fail "the upgrade was taken for a first installation"
	rolled_out
	end_traffic
	[ "$(password)" = "$before" ] || fail "the upgrade replaced the password"
	eventually 60 kubectl weave status
	cat "$work/last"
	kubectl weave test
}

# Installs a release by its chart, with a password among the values.
step_upgrade_chart() {
	local before tag=weaved:${old_chart##*/}
	remove_weaved
	new_password | helm install weaved "$old_chart/chart" --set "image=$tag" \
	    --set-file password.value=/dev/stdin >/dev/null
	rolled_out
	before=$(password)
	start_traffic "$tag"
	helm upgrade weaved "$chart" --reset-then-reuse-values --set "image=$image" >/dev/null
	rolled_out
	[ "$(password)" = "$before" ] || fail "the upgrade replaced the password"
	helm rollback weaved
	rolled_out
	helm upgrade weaved "$chart" --reuse-values --set "image=$image" >/dev/null
	rolled_out
	kubectl weave rotate-key
	# The release's revisions contain the Secret, which Helm 4 no longer owns.
	prints conflict helm rollback weaved 1
	[ "$(password)" != "$before" ] || fail "the retired password is back"
	end_traffic
	eventually 60 kubectl weave status
	kubectl weave test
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
