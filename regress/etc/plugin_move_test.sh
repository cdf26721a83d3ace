# Tests what "kubectl weave status" says during the move from Flannel.

# For its cluster, whose kubectl answers from files.
# shellcheck source=regress/etc/plugin_test.sh
. "$WEAVED_SRCDIR/regress/etc/plugin_test.sh"

status_leads_through_the_move_from_flannel_body() {
	cluster
	ready='conditions: [{type: "Ready", status: "True"}]'
	change nodes.json ".items[] |= (.status += {$ready} | .spec.podCIDR = \"10.244.1.0/24\")"
	jq -n '{items: [{kind: "DaemonSet", metadata: {name: "weave-net-move", annotations: {"weaved/from-flannel": "true"}}}]}' >chart.json
	jq -n '{items: [{spec: {nodeName: "b"}, status: {phase: "Running", podIP: "10.244.1.9"}},
	    {metadata: {ownerReferences: [{name: "kube-flannel-ds"}]}, spec: {nodeName: "b"}, status: {'"$ready"'}},
	    {kind: "NetworkPolicy", metadata: {namespace: "shop", name: "shut"}}]}' >everything.json
	echo flannel >b.cni/10-flannel.conflist
	change b.status '.Findings = [{Number: (508, 661), Severity: "warning", Text: "elsewhere", Advice: "remove the file"}]'
	weave_says 1 '^note: b: next step: kubectl drain b' status
	atf_check -o match:'^warning: b: .*in clear' -o match:'2 of 3 nodes .*policies are off' \
	    -o match:shop/shut -o not-match:remove cat out
	change nodes.json '.items[1].spec.unschedulable = true'
	weave_says 1 'next step: kubectl label node b' status
	change nodes.json '.items[1].metadata.labels["weaved/network"] = "weave"'
	weave_says 1 'next step: wait' status
	ln -s 10-weave.conflist b.cni/05-weave.conflist
	weave_says 1 'b: next step: reboot' status
	change everything.json '.items[0].status.podIP = "10.244.128.9"'
	change b.status '.Findings = []'
	weave_says 0 'next step: kubectl uncordon b' status
	change nodes.json 'del(.items[1].spec.unschedulable)'
	touch c.silent
	weave_says 1 'c: next step: wait' status
	rm c.silent
	echo other >c.cni/10-calico.conflist
	weave_says 1 '2 of 3 nodes have moved' status
	rm c.cni/10-calico.conflist
	weave_says 0 'next step: delete Flannel' status
	change everything.json 'del(.items[1])'
	weave_says 0 'next step: helm .*fromFlannel=finish' status
	change chart.json '.items[0].metadata.annotations[] = "finish"'
	weave_says 0 "a: next step: wait until Flannel's rules" status
	change everything.json '.items += [{metadata: {labels: {name: "weave-net-move"}},
	    spec: {nodeName: ("a", "b", "c"), containers: [{args: ["finish"]}]}, status: {'"$ready"'}}]'
	weave_says 0 'next step: helm .*policies=true' status
}
