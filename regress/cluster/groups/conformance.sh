# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of check.sh
# The steps of check.sh that run Kubernetes' own suites; see ../conformance/README.md.

group_conformance() {
	echo suites_cluster suites_network suites
}

suites=$build/conformance results=$work/conformance

suites_images() {
	"$suites/e2e.test" --list-images | grep -E '/(agnhost|busybox|nginx|pause|.*dnsutils|.*dns-testing|distroless-iptables|regression.*):'
	sed -n 's/^ *image: //p' "$suites/network-policy-api/conformance/base/manifests.yaml" | sort -u
}

step_suites_cluster() {
	local n names
	regress/conformance/build.sh "$suites"
	more_images=("$suites"/{agnhost,regression}.tar)
	# The runtime starts a process for each probe. Both variables save CPU time.
	GOGC=400 OCI_RUNTIME=crun step_start
	names=$(suites_images)
	for n in 1 2 3; do
		grep -v regression <<<"$names" | nodes on $n xargs ctr -n k8s.io images tag --force docker.io/library/agnhost:latest
		grep regression <<<"$names" | nodes on $n xargs ctr -n k8s.io images tag docker.io/library/regression:latest
		# By this, cleartext.py tells the node's packets from those of its pods.
		# A call to the node's own NodePort gets the hop limit of lo.
		nodes on $n sysctl -w net.ipv4.ip_default_ttl=128 net.ipv6.conf.{eth0,lo}.hop_limit=128
	done >/dev/null
	kubectl create -f "$suites"/network-policy-api/config/crd/experimental/policy.*.yaml
}

step_suites_network() {
	add_dns
	install_chart ${VALUES:+--set "$VALUES"}
	rolled_out
	start_dns
	# The API server's proxy connects to pods.
	[ "$STACK" = 6 ] || nodes on 0 ip route replace 10.32.0.0/12 via 10.77.0.1
	[ "$STACK" = 4 ] || nodes on 0 ip route replace fd00:32::/64 via fd00:77::1
	[[ ${VALUES:-} == *encryption=false* ]] || eventually 90 kubectl weave status
}

# Ends the capture. Fails if it is incomplete, or has what should be encrypted.
judge_capture() {
	local scope=pod-to-node
	[[ ${VALUES:-} != *node-to-node* ]] || scope=node-to-node
	end_capture >/dev/null
	eventually 30 nodes on 0 grep 'dropped by kernel' /run/tcpdump.log
	nodes on 0 cp /run/cable "$results/nodes.pcap"
	regress/conformance/cleartext.py "$results/nodes.pcap" $scope >"$results/cleartext" &&
	    ! grep -v '^0 ' "$work/last"
}

tests_that() { grep -c "^$1" "$results/results" || :; }

step_suites() {
	local traits=("STACK=$STACK" "PROXY=$PROXY")
	[ ! -e "$suites/no-sctp" ] || traits+=(no-sctp)
	rm -rf "$results"
	mkdir "$results"
	start_capture br0 "-s 400 not host 10.77.0.100 and not host fd00:77::100"
	nodes run regress/conformance/suites.py "$suites" "$results" "${image#*:}" "${traits[@]}"
	[ "$(tests_that '[pf]a')" != 0 ] || fail "ONLY selects no test that can run"
	judge_capture || printf 'failed\tthe capture\n' >>"$results/results"
	tail -n 10 "$results/cleartext"
	[ ! -e "$suites/no-sctp" ] ||
	    echo "This kernel has no SCTP sockets. In the tests of policies, a handshake on raw sockets stands in."
	echo "The results and logs are in $results."
	totals="$(tests_that passed) passed, $(tests_that failed) failed, $(tests_that skipped) skipped"
	! grep ^failed "$results/results" || exit 1
}
