# shellcheck shell=bash disable=SC2154 # the variables are those of check.sh
# What the groups with other projects' programs share. README.md says what the
# folder NEIGHBOURS must have.

full_image=docker.io/library/$image
[ -z "${NEIGHBOURS:-}" ] || PATH=$NEIGHBOURS/k0s/bin:$NEIGHBOURS/crio/bin:$PATH

# Ends the check unless NEIGHBOURS has these files.
needs() {
	local file
	for file in cni/portmap "$@"; do
		[ -z "${NEIGHBOURS:-}" ] || [ ! -e "$NEIGHBOURS/$file" ] || continue
		echo "missing in the folder NEIGHBOURS: $file; see regress/cluster/README.md" >&2
		exit 1
	done
}

# Starts a cluster whose nodes have that folder's images, and current CNI plugins.
cluster_with() {	# folder nodes
	local n
	nodes down
	nodes up "$2" "$build/weaved-image.tar" "$NEIGHBOURS/$1"/*.tar
	for n in $(seq "$2"); do nodes on "$n" cp --remove-destination "$NEIGHBOURS"/cni/* /opt/cni/bin; done
	eventually 120 kubectl get serviceaccount default
	kubectl get nodes -o 'custom-columns=:.status.nodeInfo.kubeletVersion,:.status.nodeInfo.containerRuntimeVersion' --no-headers
}

# Prints the example of a page that has this kind.
example() {		# page kind
	awk -v RS='```(yaml)?' "/\\nkind: $2\\n/" "$1" | sed "s|HOST/PATH/weaved:VERSION|$full_image|"
}

upgrade() { helm upgrade --install weaved "$chart" --reset-then-reuse-values "$@" >/dev/null; }
generation_beyond() { [ "$(generation)" -gt "$1" ]; }
has_no_finding() { kubectl weave status | awk '{ print } /^(warning|note):/ { found = 1 } END { exit found }'; }
gets() { kubectl exec "$1" -- timeout 3 wget -q -O - "http://${2:-web.default.svc.cluster.local.}/"; }
is_refused() { prints 'terminated with exit code' gets "$@"; }

# Ends a program of a node, and waits until the node has started it again.
restart_program() {	# node name
	local pid
	pid=$(nodes on "$1" cat "/run/$2.pid")
	nodes on "$1" kill "$pid"
	eventually 180 nodes on "$1" grep -vx "$pid" "/run/$2.pid"
}

# The kubelet reports the same boot ID as before, so wait for a new container.
reboot_node() {
	local pod path='jsonpath={.status.containerStatuses[0].restartCount}' before
	pod=$(daemon_on "$1")
	before=$(system get "$pod" -o "$path")
	nodes stop "$1"
	nodes start "$1"
	eventually 300 restarted_since "$before" "$pod" "$path"
	rolled_out
}
restarted_since() { [ "$(system get "$2" -o "$3")" -gt "$1" ]; }

# Breaks the mesh at one node, or with "delete" repairs it.
cut_mesh() {		# node [delete]
	if [ $# = 2 ]; then
		nodes on "$1" nft delete table inet cut
	else
		nodes on "$1" nft 'table inet cut { chain c { type filter hook prerouting priority -400;
		    iifname eth0 th dport 6783-6784 drop; iifname eth0 th sport 6783-6784 drop; }; }'
	fi
}

step_works() {
	eventually 180 has_no_finding
	cat "$work/last"
	kubectl weave test | tee "$work/test"
	! grep -q skipped "$work/test" || fail "the test skipped a step"
}

policy_holds() {
	eventually 180 gets friend
	eventually 60 is_refused stranger
}

# Its pods stay for the later steps.
step_policy() {
	pod web 2 "$full_image" 'echo hello >/tmp/index.html; httpd -f -p 80 -h /tmp' --labels app=web --restart Always
	pod friend 1 "$full_image" 'sleep 9999' --labels app=friend --restart Always
	pod stranger 1 "$full_image" 'sleep 9999' --labels app=stranger --restart Always
	kubectl expose pod web --port 80 >/dev/null
	eventually 90 gets stranger
	kubectl create -f - <<-END
	apiVersion: networking.k8s.io/v1
	kind: NetworkPolicy
	metadata: {name: web}
	spec: {podSelector: {matchLabels: {app: web}}, ingress: [{from: [{podSelector: {matchLabels: {app: friend}}}]}]}
	END
	policy_holds
}

# Runs a command under the policies that weaved suggests, once it has recorded a flow.
under_suggestion() {	# pattern command...
	eventually 90 prints "$1" kubectl weave policy flows -n default
	kubectl weave policy suggest -n default >"$work/suggested.yaml"
	kubectl create -f "$work/suggested.yaml"
	eventually 60 prints suggested kubectl weave --node node1 policy explain default/friend default/web:81
	eventually 60 prints suggested kubectl weave --node node2 policy explain default/friend default/web:81
	"${@:2}"
	kubectl delete -f "$work/suggested.yaml" >/dev/null
}

# The command replaces weaved's pods, and TCP connections survive that.
updates() {
	local before
	before=$(generation)
	start_traffic "$full_image" 1
	"$@"
	eventually 300 generation_beyond "$before"
	rolled_out
	end_traffic
	policy_holds
}

step_update() { updates upgrade --set podLabels.updated=once; }

web_instance() { kubectl get pod web -o 'jsonpath={.status.podIP} {..containerID}'; }

# Only a new kubelet notices that the runtime has forgotten a pod's address.
step_runtime_restart() {
	local before runtime=containerd kubelet=kubelet
	! nodes on 2 test -e /run/crio.pid || runtime=crio
	! nodes on 2 test -e /run/k0s.pid || kubelet=k0s/kubelet
	before=$(web_instance)
	start_traffic "$full_image" 1
	restart_program 2 $runtime
	restart_program 2 $kubelet
	pod later 2 "$full_image" 'sleep 9999'
	end_traffic
	policy_holds
	[ "$(web_instance)" = "$before" ] || fail "the pod was replaced"
}

step_node_reboot() {
	reboot_node 2
	policy_holds
	eventually 180 has_no_finding
}

is_uninstalled() {
	prints NotFound system get daemonset weave-net &&
	    prints 'No resources' system get pods -l name=weave-net &&
	    ! prints weaved/encryption-scope kubectl get nodes -o 'jsonpath={..annotations}' &&
	    ! prints encryption-scope nodes on 2 nft list tables
}

step_uninstall() {
	helm uninstall weaved --wait >/dev/null
	eventually 90 is_uninstalled
}
