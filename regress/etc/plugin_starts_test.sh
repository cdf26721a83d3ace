# Tests what "kubectl weave" says about pods that get no network.

# For its cluster, whose kubectl answers from files.
# shellcheck source=regress/etc/plugin_test.sh
. "$WEAVED_SRCDIR/regress/etc/plugin_test.sh"

waits() {		# pod node
	change waiting.json '.items += [{metadata: {namespace: "shop", name: "'"$1"'", uid: "'"$1"'"},
	    spec: {nodeName: "'"$2"'"}, status: {phase: "Pending"}}]'
}

# Adds the newest event, in the words of kubelet and containerd.
has_failed() {		# pod error
	export POD="$1" ERROR="$2"
	change events.json '.items += [.items | length | {reason: "FailedCreatePodSandBox", lastTimestamp: todate,
	    metadata: {namespace: "shop"}, involvedObject: {namespace: "shop", name: env.POD, uid: env.POD},
	    message: ("Failed to create pod sandbox: rpc error: code = Unknown desc = " +
		"failed to setup network for sandbox \"\(tostring * 64)\": \(env.ERROR)")}]'
}

cluster_with_failure() {
	tested_cluster
	export KUBECTL_WEAVE_WAIT=0
	waits web b
	has_failed web 'disk full'
}

each_command_names_node_and_cause_body() {
	cluster_with_failure
	waits db c
	has_failed db 'an earlier cause'
	has_failed db 'disk full'
	for command in test doctor status; do
		weave_says 1 ' b, c: no network for the pod shop/web and 1 more: disk full$' $command
	done
	atf_check -o match:'^a  *ok' -o match:'^b  *warning' cat out
}

failure_is_over_once_the_pod_pulls_its_image_body() {
	cluster_with_failure
	# The kubelet's next attempt often comes within the same second.
	change events.json '.items += [.items[0] | .reason = "Pulling"]'
	weave_says 0 '^b  *ok' status
	has_failed web 'disk full again'
	weave_says 1 'no network for the pod shop/web: disk full again$' status
}

advice_fits_the_plugin_and_its_directory_body() {
	cluster_with_failure
	change pods.json '.items[].spec.volumes = [{name: "cni-bin", hostPath: {path: "/opt/cni/bin"}}]'
	has_failed web 'failed to find plugin "weave-net" in path [/usr/lib/cni]'
	weave_says 1 'search /opt/cni/bin, .* --set cni.binDir=/usr/lib/cni$' status
	has_failed web 'failed to find plugin "portmap" in path [/usr/libexec/cni /opt/cni/bin/]'
	weave_says 1 '; delete the pod of weaved' status
	has_failed web 'failed to find plugin "istio-cni" in path [/opt/cni/bin]'
	weave_says 1 '; install that plugin' status
	has_failed web 'incompatible CNI versions; config is "1.0.0"'
	weave_says 1 '; update that plugin' status
}

missing_or_old_plugin_is_named_without_events_body() {
	cluster
	rm events.json a.bin/portmap
	for node in b=0.4.0 c=1.0.0; do
		printf '#!/bin/sh\necho '\''{"supportedVersions": ["%s"]}'\' "${node#*=}" \
		    >"${node%=*}.bin/portmap"
	done
	chmod +x b.bin/portmap c.bin/portmap
	weave_says 1 '^warning: a, b: no pod can start, because the CNI plugin portmap' status
	rm a.bin/weave-net
	weave_says 1 'plugin weave-net is missing or too old; delete the pod of weaved' status
}

nested_type_names_no_plugin_body() {
	cluster
	change b.cni/10-weave.conflist '.plugins += [{type: "portmap", policy: {type: "k8s"}}]'
	echo '{"type": "weave-cut-off"' >c.cni/10-weave.conflist
	weave_says 0 '^b  *ok' status
	change b.cni/10-weave.conflist '.plugins[0].ipam = {type: "dhcp"}'
	weave_says 1 '^warning: b: .* plugin dhcp is missing' status
}

pod_with_a_wrong_setting_is_only_a_note_body() {
	cluster_with_failure
	cp waiting.json plain.json
	for setting in '.runtimeClassName = "gpu"' '.setHostnameAsFQDN = true' '.securityContext.sysctls = [{}]'; do
		jq ".items[0].spec |= ($setting)" plain.json >waiting.json
		weave_says 0 '^note: b: the runtime refuses the pod shop/web, .*: disk full$' status
	done
	weave_says 0 '^ok ' doctor
	weave_says 0 'The test passed' test
	has_failed web 'plugin type="tuning" failed (add)'
	weave_says 1 '^warning: b: no network for the pod shop/web' status
	cp plain.json waiting.json
	has_failed web 'container init was OOM-killed (memory limit too low?)'
	weave_says 0 '^note: b: the runtime refuses' status
}

old_event_is_no_problem_body() {
	cluster_with_failure
	cp waiting.json failed.json
	for change in '.metadata.uid = "successor"' '.metadata.deletionTimestamp = "now"' \
	    '.status.conditions = [{type: "PodReadyToStartContainers", status: "False", lastTransitionTime: (now | floor | todate)}]'; do
		jq ".items[0] |= ($change)" failed.json >waiting.json
		weave_says 0 '^b  *ok' status
	done
	change waiting.json '.items = []'
	weave_says 0 '^b  *ok' status
	jq '.items[0] | .status = {phase: "Running", podIP: "10.32.0.1"}' failed.json >web.pod
	weave_says 0 '^b  *ok' status
}

pod_that_shows_its_old_address_is_found_body() {
	cluster_with_failure
	jq '.items[0] | .status = {phase: "Running", podIP: "10.32.0.1",
	    conditions: [{type: "PodReadyToStartContainers", status: "False"}]}' waiting.json >web.pod
	change waiting.json '.items = []'
	weave_says 1 'shop/web: disk full$' status
}

static_pod_is_found_body() {
	cluster_with_failure
	change waiting.json '.items[0].metadata += {uid: "mirror", annotations: {"kubernetes.io/config.mirror": "web"}}'
	weave_says 1 'shop/web: disk full$' status
}

warning_outlasts_the_event_with_the_cause_body() {
	cluster_with_failure
	change events.json '.items[0] += {reason: "SandboxChanged", count: 1}'
	weave_says 0 '^b  *ok' status
	change events.json '.items[0].count = 300'
	weave_says 1 'shop/web: the kubelet keeps trying' status
}

long_wait_without_an_event_is_a_note_body() {
	cluster
	waits new a
	waits web b
	change waiting.json '.items[].metadata |= (.creationTimestamp = (now - {new: -60, web: 60}[.name] | floor | todate))'
	weave_says 0 '^note: b: no address .* shop/web; ' status
}

unreadable_events_give_unknown_body() {
	tested_cluster
	rm events.json
	weave_says 0 '^a  *unknown' status
	weave_says 0 '^unknown  a, b, c: ' doctor
	atf_check -o not-match:^ok cat out
	weave_says 0 '"Result": "unknown"' doctor -j
	weave_says 0 '^new pods get .* unknown' test
}

healthy_pods_are_not_read_body() {
	cluster
	has_failed web 'long ago'
	change events.json '.items |= [.[0] | .involvedObject.name += "\(range(500))"]'
	weave_says 0 '^b  *ok' status
	atf_check -o inline:'5\n' grep -c ' pod web' calls
	atf_check -o not-match:'pods -A' grep -v status.podIP=, calls
}

event_stays_short_text_body() {
	cluster_with_failure
	has_failed 'x --all' odd
	has_failed web "$(printf 'failed to find plugin "weave-net" in path [/x;id]\n\033[2J%5000s' end)"
	weave_says 1 'id]  .2J .*end$' status
	atf_check -o not-match:'binDir|--all' cat out calls
	atf_check test "$(wc -c <out)" -lt 1500
}

test_waits_for_the_next_attempt_of_a_pod_body() {
	cluster_with_failure
	unset KUBECTL_WEAVE_WAIT
	printf '#!/bin/sh\njq -n "{items: []}" >waiting.json\n' >bin/sleep
	chmod +x bin/sleep
	weave_says 0 'The test passed' test
}

test_waits_for_a_node_to_become_ready_body() {
	tested_cluster
	cp nodes.json ready.json
	change nodes.json '.items[0].status.conditions = [{type: "Ready", status: "False",
	    message: "cni plugin not initialized"}]'
	weave_says 1 'a: the node is NotReady' test
	unset KUBECTL_WEAVE_WAIT
	printf '#!/bin/sh\ncp ready.json nodes.json\n' >bin/sleep
	chmod +x bin/sleep
	weave_says 0 'The test passed' test
}
