# shellcheck shell=bash disable=SC2154 # the variables are those of check.sh
# The steps of check.sh in which Flux's helm-controller has the manual's HelmRelease.
# A web server and the status of a HelmChart stand in for source-controller.

group_flux() {
	is_default_cluster || return 0
	needs flux/{helm-controller.{crds,deployment},source-controller.crds}.yaml
	echo flux flux_adopts works policy flux_update flux_rollback flux_drift runtime_restart \
	    node_reboot flux_uninstall
}

flux() { kubectl -n flux-system "$@"; }
flux_says() { eventually 400 prints "$1" system get helmrelease weaved -o 'jsonpath={.status.conditions[*].message}'; }
flux_spec() { system patch helmrelease weaved --type merge -p "{\"spec\": $1}" >/dev/null; }
flux_is_done() {
	eventually 400 prints '^([0-9]+) \1 True$' system get helmrelease weaved -o \
	    'jsonpath={.metadata.generation} {.status.observedGeneration} {.status.conditions[?(@.type=="Ready")].status}'
	prints '^0$' flux get pods -o 'jsonpath={..restartCount}' >/dev/null || fail "helm-controller has crashed"
}

# Applies the HelmRelease from standard input, and provides its chart.
flux_release() {
	local name
	kubectl apply -f -
	eventually 120 prints helmchart system get helmcharts -o name
	name=$(system get helmcharts -o name)
	system patch "$name" --subresource status --type merge -p "$(jq -n --arg revision "${image#*:}" \
	    --arg sum "$(sha256sum <"$work/flux/weaved.tgz")" '{status: {observedGeneration: 1,
	    conditions: [{type: "Ready", status: "True", reason: "Succeeded", message: "", observedGeneration: 1,
	    lastTransitionTime: now | todate}], artifact: {path: "weaved.tgz", url: "http://10.77.0.100/weaved.tgz",
	    $revision, digest: "sha256:\($sum[:64])", lastUpdateTime: now | todate}}}')"
}

# Flux's pods need a network, so Helm installs weaved first.
step_flux() {
	cluster_with flux 2
	step_network
	mkdir -p "$work/flux"
	tar -C "${chart%/*}" -chzf "$work/flux/weaved.tgz" weaved
	nodes on 0 busybox httpd -h "$work/flux"
	kubectl create namespace flux-system
	kubectl create clusterrolebinding flux --clusterrole cluster-admin --serviceaccount flux-system:default
	kubectl create -f "$NEIGHBOURS/flux/helm-controller.crds.yaml" -f "$NEIGHBOURS/flux/source-controller.crds.yaml"
	kubectl patch --local -f "$NEIGHBOURS/flux/helm-controller.deployment.yaml" -o json \
	    -p '{"spec": {"template": {"spec": {"nodeName": "node1"}}}}' | flux create -f -
	flux rollout status deployment helm-controller --timeout 4m
}

# The check refuses Flux's very first upgrade, whose range is the nodes' network.
step_flux_adopts() {
	local before
	before=$(password)
	example docs/reference/helm.md HelmRelease | sed 's|range: .*|range: 10.77.0.0/16|' | flux_release
	flux_says 'pre-upgrade hooks failed'
	eventually 60 prints 'the check refused the last upgrade: .*overlaps' kubectl weave status
	example docs/reference/helm.md HelmRelease | kubectl apply -f -
	flux_is_done
	rolled_out
	[ "$(password)" = "$before" ] || fail "Flux has replaced the password"
}

step_flux_update() {
	updates flux_spec '{"values": {"podLabels": {"updated": "once"}}}'
	flux_is_done
}

# First the check refuses an upgrade; then one fails that had no check.
step_flux_rollback() {
	local before
	before=$(daemon_on 1; daemon_on 2)
	flux_spec '{"values": {"range": "10.77.0.0/16"}}'
	flux_says 'rollback .* succeeded'
	flux_spec '{"timeout": "30s", "values": {"range": "10.32.0.0/12", "check": false,
	    "image": "weaved:missing", "imagePullPolicy": "Never"}}'
	flux_says 'upgrade failed .*(DaemonSet|deadline)'
	eventually 300 prints "^$full_image " system get daemonset weave-net -o 'jsonpath={..image}'
	flux_spec '{"timeout": "10m", "values": {"check": null, "image": "'"$full_image"'", "imagePullPolicy": null}}'
	flux_is_done
	rolled_out
	[ "$(daemon_on 1; daemon_on 2)" = "$before" ] || fail "a working pod was replaced"
	system delete pod weave-net-check --ignore-not-found
	policy_holds
}

# Flux restores a deleted object, and lets a new password pass.
step_flux_drift() {
	# The HelmChart must stay as it is, because nothing would renew its status.
	flux_spec '{"interval": "10s", "chart": {"spec": {"interval": "10m"}}}'
	system delete role weave-net
	eventually 120 system get role weave-net
	updates kubectl weave password rotate
	flux_is_done
}

# Flux's pod still reaches the API server afterwards, so it can install anew.
step_flux_uninstall() {
	system delete helmrelease weaved --timeout 3m
	eventually 90 is_uninstalled
	example docs/reference/helm.md HelmRelease | flux_release
	flux_is_done
	policy_holds
}
