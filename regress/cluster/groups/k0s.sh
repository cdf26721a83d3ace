# shellcheck shell=bash disable=SC2154 # the variables are those of check.sh
# The steps of check.sh in which k0s installs the chart, with the manual's configuration.

group_k0s() {
	is_default_cluster || return 0
	needs k0s/bin/k0s
	echo k0s works policy k0s_suggest k0s_tunnel k0s_update runtime_restart node_reboot \
	    k0s_uninstall
}

step_k0s() {
	k0s version
	mkdir -p "$work/k0s"
	example docs/reference/helm.md ClusterConfig >"$work/k0s/k0s.yaml"
	tar -C "${chart%/*}" -chzf "$work/k0s/weaved.tgz" weaved
	INSTALLER=k0s K0S_FILES=$work/k0s cluster_with k0s 2
	eventually 300 prints 'STATUS: deployed' helm status weaved
	rolled_out
	system rollout status deployment coredns --timeout 4m
	system rollout status daemonset konnectivity-agent --timeout 4m
}

# The agent of node 2 is a pod, and keeps its tunnel without the mesh.
step_k0s_tunnel() {
	cut_mesh 2
	eventually 60 is_refused friend
	eventually 120 prints 'node2: no connection to node1' kubectl weave status
	system logs "$(daemon_on 2)" --tail 1 --request-timeout 20s
	cut_mesh 2 delete
	policy_holds
}

call_hook() { kubectl get --raw /api/v1/namespaces/default/pods/hook:80/proxy/ --request-timeout 10s; }
call_hook_by_any_agent() { for _ in $(seq 10); do call_hook; done; }

# The API server calls a pod through konnectivity, as it calls a webhook.
step_k0s_suggest() {
	pod hook 2 "$full_image" 'touch /tmp/index.html; httpd -f -p 80 -h /tmp' --labels app=hook
	eventually 60 call_hook
	under_suggestion 'konnectivity-agent +default/hook' call_hook_by_any_agent
}

reconfigure_k0s() {	# script of sed
	nodes on 1 sed -i "$1" /etc/k0s/k0s.yaml
	restart_program 1 k0s
}

step_k0s_update() { updates reconfigure_k0s 's/^\( *\)range: .*/&\n\1podLabels: {updated: once}/'; }

step_k0s_uninstall() {
	# shellcheck disable=SC2016 # for sed
	reconfigure_k0s '/extensions:/,$d'
	eventually 300 is_uninstalled
}
