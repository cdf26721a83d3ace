# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# Helm in the hands of an operator.

group_habits() {
	is_default_cluster || return 0
	echo habits
}

# An upgrade as operators type it, with a quota, a broken node and the ranges of k3s.
step_habits() {
	local bare=(helm upgrade weaved "$chart" --set "image=$image")
	PODS=10.42.0.0/16 SERVICES=10.43.0.0/16 dns=10.43.0.10
	nodes down
	PODS=$PODS SERVICES=$SERVICES nodes up 2 "$build/weaved-image.tar"
	eventually 60 prints / kubectl get node node1 -o 'jsonpath={.spec.podCIDR}'
	helm install weaved "$chart" --set mtu=1300,resources.limits.memory=512Mi >/dev/null
	rolled_out
	start_dns
	kubectl get nodes -o 'jsonpath={..containerRuntimeVersion}{"\n"}'
	# A daemon that restarts must not make its node NotReady.
	system exec "$(daemon_on 2)" -c weave -- kill 1
	eventually 60 prints '^1$' system get "$(daemon_on 2)" -o \
	    'jsonpath={.status.containerStatuses[?(@.name=="weave")].restartCount}'
	rolled_out
	! prints NodeNotReady kubectl get events -A || fail "a restart made a node NotReady"
	system create quota pods --hard limits.memory=8Gi,requests.cpu=8 >/dev/null
	kubectl create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "broken",
	    "labels": {"kubernetes.io/os": "linux"}}, "status": {"conditions": [{"type": "Ready", "status": "False"}],
	    "allocatable": {"cpu": "99", "memory": "999Gi", "pods": "110"}}}' >/dev/null
	prints "would reset mtu .1300.*--reset-then-reuse-values" "${bare[@]}" ||
	    fail "the upgrade has forgotten the MTU"
	! "${bare[@]}" --reset-then-reuse-values --set settings.mtu=many || fail "the check has passed"
	eventually 30 prints 'the check refused the last upgrade: weaved: ' kubectl weave status
	prints 'helm rollback weaved REVISION -n kube-system' "${bare[@]}" --reset-then-reuse-values --set podLabels.new=x ||
	    fail "the notes do not say how to roll back"
	kubectl delete node broken >/dev/null
	rolled_out
	helm test weaved --timeout 2m | grep 'Phase: *Succeeded'
	# The status names a node whose last pod of weaved has gone. The node gets no
	# taint, because a new pod might not tolerate it.
	helm upgrade weaved "$chart" --reuse-values --no-hooks --set image=weaved:missing,imagePullPolicy=Never >/dev/null
	system delete "$(system get pods -l name=weave-net --field-selector spec.nodeName=node2,status.phase=Running -o name)" >/dev/null
	eventually 60 prints 'node2: weaved is not running .ErrImageNeverPull' kubectl weave status
	prints False kubectl get node node2 -o \
	    'jsonpath={.status.conditions[?(@.type=="NetworkUnavailable")].status}'
	! helm upgrade weaved "$chart" --reuse-values --timeout 10s || fail "the check has passed"
	helm uninstall weaved >/dev/null
	eventually 60 prints NotFound system get pod weave-net-check
}
