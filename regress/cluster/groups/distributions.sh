# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# Clusters with other ranges, and one that kubeadm has made; see ../kubeadm.sh.

group_distributions() {
	is_default_cluster || return 0
	echo k3s cluster_cidr kubeadm external_address chained_bandwidth start_closed
}

chart_finds() {		# range
	prints "addresses from $1" helm install weaved "$chart" --dry-run=server ||
	    fail "the chart does not find the cluster's range"
}

# Replaces the cluster by one of two nodes with these ranges.
other_cluster() {	# pods services
	nodes down
	PODS=$1 SERVICES=$2 nodes up 2 "$build/weaved-image.tar"
	eventually 60 prints / kubectl get node node1 -o 'jsonpath={.spec.podCIDR}'
	dns=${2%.*}.10
	chart_finds "$1"
}

step_k3s() {
	other_cluster 10.42.0.0/16 10.43.0.0/16
	install_chart
	complains '10\.43\.0\.1' status
	install_chart --set range=10.42.0.0/16
	restart_all
	start_dns
	kubectl weave test
}

step_cluster_cidr() {
	other_cluster 10.244.0.0/16 10.96.0.0/16
	install_chart
	rolled_out
	start_dns
	kubectl weave test
	prints '10\.244\.' kubectl weave doctor || fail "doctor does not name the cluster's range"
}

step_kubeadm() {
	nodes down
	INSTALLER=kubeadm PODS=10.244.0.0/16 nodes up 3 "$build/weaved-image.tar"
	eventually 120 prints / kubectl get node node3 -o 'jsonpath={.spec.podCIDR}'
	# Another network has left a portmap of before CNI 1.0.0.
	nodes on 2 sh -c 'cat >/opt/cni/bin/portmap && chmod +x /opt/cni/bin/portmap' <<-'END'
	#!/bin/sh
	[ "$CNI_COMMAND" = VERSION ] && echo '{"supportedVersions":["0.3.1","0.4.0"]}'
	END
	# The CoreDNS of conda-forge is too old for these lines of kubeadm's.
	system get configmap coredns -o json | sed 's/ *disable [a-z]* cluster.local\\n//g' |
	    system replace -f - >/dev/null
	chart_finds 10.244.0.0/16
	range='' install_chart
	rolled_out
	system rollout status deployment coredns --timeout 4m
	eventually 90 kubectl weave status
	cat "$work/last"
	kubectl weave test | tee "$work/test"
	! grep -q skipped "$work/test" || fail "the test skipped a step"
}

step_external_address() {
	eventually 60 prints '^10\.77\.0\.3$' kubectl weave --node node1 status targets
	! grep 192.168.3.2 "$work/last" || fail "node1 still dials the address that leads nowhere"
	system delete "$(daemon_on 3)" >/dev/null
	rolled_out
	eventually 90 kubectl weave doctor
}

# The plugin bandwidth is added as Kubernetes' guide says.
step_chained_bandwidth() {
	local conf=/etc/cni/net.d/10-weave.conflist
	nodes on 1 sh -ec "cp /usr/lib/cni/bandwidth /opt/cni/bin
	    jq '.plugins += [{type: \"bandwidth\", capabilities: {bandwidth: true}}]' $conf >$conf.new
	    mv $conf.new $conf"
	pod limited 1 "$image" 'sleep 3600' --annotations kubernetes.io/ingress-bandwidth=7M \
	    --annotations kubernetes.io/egress-bandwidth=7M
	[ "$(nodes on 1 tc qdisc | grep -c 'tbf.* rate 7Mbit')" = 2 ] || fail "the pod has no limits"
	kubectl delete pod limited >/dev/null
}

# shellcheck disable=SC2016
step_start_closed() {
	sed '/^---/,$d' regress/cluster/tiers.yaml | kubectl apply -f - >/dev/null
	awk -v RS='```(yaml)?' '/name: start-closed/' docs/guides/policies.md >"$work/closed.yaml"
	eventually 60 kubectl apply -f "$work/closed.yaml"
	system create secret docker-registry login --docker-server registry.test \
	    --docker-username reader --docker-password none >/dev/null
	install_chart --set range=10.244.0.0/16 --set 'imagePullSecrets={login}'
	restart_all
	eventually 90 prints '"Baseline": *1' kubectl weave --node node2 -j status
	eventually 90 kubectl weave status
	kubectl weave test >"$work/test" &
	eventually 60 prints '^login$' kubectl get pods -A -l role=server \
	    -o 'jsonpath={range .items[*]}{.spec.imagePullSecrets[*].name}{"\n"}{end}'
	prints 'weave-test-.* login .*dockerconfigjson' kubectl get secrets -A >/dev/null ||
	    fail "the pods of the test lack the Secret"
	wait $! || fail "$(cat "$work/test")"
	kubectl delete -f "$work/closed.yaml" >/dev/null
}
