# shellcheck shell=bash disable=SC2154 # the variables are those of check.sh
# The steps of check.sh with CRI-O and Multus.

group_crio() {
	is_default_cluster || return 0
	needs crio/bin/{crio,pinns,conmon,crun} crio/multus-daemonset.yml
	echo crio policy multus works update runtime_restart crio_without_daemon node_reboot uninstall \
	    containerd policy multus
}

step_crio() {
	INSTALLER=crio cluster_with crio 2
	image=$full_image add_dns
	upgrade --set "image=$full_image"
	rolled_out
}

# The same nodes with containerd, whose version 1 reads no result of CNI 1.1.0.
step_containerd() {
	cluster_with crio 2
	step_network
}

# The pods of earlier steps stay, and so are older than Multus.
step_multus() {
	kubectl apply -f "$NEIGHBOURS/crio/multus-daemonset.yml" >/dev/null
	system rollout status daemonset kube-multus-ds --timeout 4m
	eventually 90 nodes on 2 test -s /etc/cni/net.d/00-multus.conflist
	jq -n '{apiVersion: "k8s.cni.cncf.io/v1", kind: "NetworkAttachmentDefinition", metadata: {name: "second"},
	    spec: {config: {cniVersion: "1.0.0", type: "bridge", bridge: "second",
	    ipam: {type: "host-local", subnet: "192.168.9.0/24"}} | tojson}}' | kubectl create -f -
	pod two 2 "$full_image" 'sleep 9999' --labels app=friend --restart Always \
	    --annotations k8s.v1.cni.cncf.io/networks=second
	prints 'inet 192\.168\.9\.' kubectl exec two -- ip -o -4 address show net1
	eventually 60 gets two
	system exec "$(daemon_on 2)" -c weave -- weavectl migrate claim
}

# CRI-O starts while weaved is down.
step_crio_without_daemon() {
	local before
	before=$(web_instance)
	start_traffic "$full_image" 1
	# shellcheck disable=SC2016 # for the other shell
	nodes on 2 sh -ec 'kill -STOP "$(cat /run/kubelet.pid)"; crun --root /run/crun kill "${0#*//}" KILL' \
	    "$(system get "$(daemon_on 2)" -o 'jsonpath={.status.containerStatuses[0].containerID}')"
	restart_program 2 crio
	eventually 30 nodes on 2 timeout 5 crio status info
	# shellcheck disable=SC2016
	nodes on 2 sh -c 'kill -KILL "$(cat /run/kubelet.pid)"'
	pod later 2 "$full_image" 'sleep 9999'
	end_traffic
	policy_holds
	[ "$(web_instance)" = "$before" ] || fail "the pod was replaced"
}
