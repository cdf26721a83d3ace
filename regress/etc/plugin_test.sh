# Tests "kubectl weave" against a kubectl that answers from files. "make
# check-cluster" runs it on a real cluster.

weave() {
	sh "$WEAVED_BUILDDIR/kubectl-weave" "$@"
}

# weave_says STATUS PATTERN ARGUMENT...
weave_says() {
	wanted=$1 pattern=$2
	shift 2
	status=0
	weave "$@" >out 2>&1 || status=$?
	[ "$status" = "$wanted" ] || atf_fail "status $status: $(cat out)"
	atf_check -o match:"$pattern" cat out
}

# change FILE PROGRAM: edits JSON with jq.
change() {
	jq "$2" "$1" >changed || atf_fail "cannot change $1"
	mv changed "$1"
}

# Makes a healthy cluster of the nodes a, b and c. The answers of weavectl come
# from the golden files, so that the plugin's fields are those of weavectl.
cluster() {
	golden=$WEAVED_SRCDIR/regress/golden
	mkdir bin
	cat >bin/kubectl <<-'END'
	#!/bin/sh
	echo "$*" >>calls
	pod=$(echo "$*" | sed -n 's/.*\(exec\|logs\) pod-\([a-z]\).*/\2/p')
	case $* in
	*'-o name') case $* in *nodeName=[abc]\ *) echo pod/it ;; esac ;;
	*exec*weave-cni*) for script; do :; done
		sh -c "cd $pod.cni$(printf %s "${script#*net.d}" | sed "s,/host/opt/cni/bin,../$pod.bin,")" ;;
	*'create -f -') cat >>created ;;
	*'get secret login'*) cat login.json ;;
	*weave-test-*'get '*) echo '{"items": []}' ;;
	*'get nodes'*) cat nodes.json ;;
	*'get '*pods*) cat pods.json ;;
	*'get '*configmap*) cat map.json ;;
	*'get cluster'*) cat tiers.json ;;
	*'get '*) echo '{"items": []}' ;;
	*'-j status'*) cat "$pod.status" "$pod.connections" "$pod.doctor" ;;
	*logs*) [ ! -e "$pod.log" ] || cat "$pod.log" ;;
	esac
	END
	chmod +x bin/kubectl
	PATH=$PWD/bin:$PATH
	jq -n '{items: ["a", "b", "c"] | to_entries | map({metadata: {name: .value},
	    status: {addresses: [{address: "10.0.0.\(.key + 1)"},
		{address: "fd00::\(.key + 1)"}]}})}' >nodes.json
	jq '.items |= map({metadata: {name: "pod-\(.metadata.name)"},
	    spec: {nodeName: .metadata.name, containers: [{name: "weave"}]},
	    status: {containerStatuses: [{name: "weave", ready: true,
		state: {running: {}}}]}})' nodes.json >pods.json
	echo '{}' >map.json
	for node in a b c; do
		jq '.Warnings = [] | .Guard = {On: true}' "$golden/status.json" >$node.status
		jq --arg self $node '[.[0] + {NickName: (["a", "b", "c"] - [$self])[]}]' \
		    "$golden/connections.json" >$node.connections
		jq '.Checks = []' "$golden/doctor-well.json" >$node.doctor
		mkdir $node.cni $node.bin
		touch $node.bin/weave-net $node.bin/portmap
		cp "$WEAVED_SRCDIR/etc/cni/10-weave.conflist" $node.cni/
	done
}

atf_test_case healthy
healthy_body() {
	cluster
	change nodes.json '.items += [{"kubernetes.io/os": "windows"}, {type: "virtual-kubelet"},
	    {"eks.amazonaws.com/compute-type": "fargate"} | {metadata: {name: "z", labels: .}}]'
	weave_says 0 '^c  *ok  *0\.[0-9.]*  *2  *2  *on  *off$' status
	atf_check -o not-match:warning cat out
	weave_says 0 'no problem found on 3 nodes' doctor
}

atf_test_case faults
faults_body() {
	cluster
	change c.status '.Guard.On = false | .Warnings = ["odd\u001b[2J"]'
	change b.status '.Guard.On = false'
	change c.connections '.[0].Attrs.encrypted = false | .[1] += {State: "failed",
	    NickName: "", Address: "[fd00::2]:6783", Cause: "the peer says no", CauseNumber: 25}'
	weave_says 1 '^warning: b, c: the guard is off' status
	atf_check -o match:'^warning: c: no connection to b: the peer says no$' \
	    -o match:'^warning: c: the connection to a is not encrypted$' \
	    -o match:'^warning: c: odd \[2J$' cat out
	atf_check -o inline:'b\nc\na\n' sed -n 's/^\([abc]\) .*/\1/p' out
	change a.doctor '.Checks = [{Peer: "8a:3e:00:00:00:03(c) at 10.0.0.3:6783", Result: "problem",
	    Text: "no UDP", Advice: "open it"}]'
	weave_says 1 '^problem  a: to c: no UDP; open it$' doctor
	atf_check -o match:'b, c: the guard is off' \
	    -o match:'^problem  c: nodes have different passwords; .* rotate-key finish$' cat out
}

# "ok" means that pods get our network.
atf_test_case pods_network
pods_network_body() {
	cluster
	echo '{"type": "multus"}' >a.cni/00-multus.conf
	echo '{"type": "flannel"}' >b.cni/10-flannel.conflist
	rm -r c.cni
	echo 'cp: Read-only file system' >c.log
	change pods.json '.items[2].status.containerStatuses += [{name: "weave-cni",
	    state: {waiting: {reason: "CrashLoopBackOff"}}}]'
	change nodes.json '.items[2].status.conditions = [{type: "Ready", status: "False",
	    message: "cni plugin not initialized"}]'
	weave_says 1 '^warning: b: the CNI configuration 10-flannel.conflist comes before' status
	atf_check -o match:'^a  *ok' \
	    -o match:'c: the node is NotReady: cni plugin not initialized$' \
	    -o match:'c: the container weave-cni is not running .*: Read-only' cat out
	weave_says 1 '^problem  b: the CNI configuration' doctor
}

atf_test_case cluster_policies
cluster_policies_body() {
	cluster
	echo '{"items": []}' >tiers.json
	weave_says 0 'no problem found' doctor
	echo '{"items": [{}]}' >tiers.json
	change a.status '.Policy = {ClusterPolicies: {Admin: 0, Baseline: 1}}'
	change b.status '.Policy = {ClusterPolicies: {Admin: 0, Baseline: 0}}'
	weave_says 1 '^problem  b, c: the ClusterNetworkPolicies are not in force' doctor
}

# A node that does not answer is named, and the others are shown.
atf_test_case down
down_body() {
	cluster
	echo '{"half' >a.status
	rm b.status
	echo 'weaved: no password' >b.log
	change pods.json '.items[1].status.containerStatuses[0] += {ready: false,
	    state: {waiting: {reason: "CrashLoopBackOff"}}}'
	change nodes.json '.items += [{metadata: {name: "d"}}, {metadata: {name: "e"},
	    status: {conditions: [{type: "Ready", status: "Unknown", message: "silent"}]}}]'
	change pods.json '.items += [.items[0] | .metadata.name = "pod-e" | .spec.nodeName = "e"]'
	weave_says 1 '^warning: a: weaved does not answer' status
	atf_check -o match:'b: weaved is not running \(CrashLoopBackOff\): no password$' \
	    -o match:'d: weaved has no pod on this node$' -o match:'^c  *ok' \
	    -o match:'e: the node is down: silent$' cat out
	atf_check -o not-match:pod-e cat calls
	echo '{"items": []}' >pods.json
	weave_says 2 'is it installed' status
}

atf_test_case report
report_body() {
	cluster
	change pods.json '.items[0].metadata.annotations = {applied: "hunter1"} |
	    .items[0].spec.containers[0] += {args: ["--password", "hunter2", "--password=hunter3"],
		command: ["sh", "-c", "WEAVE_PASSWORD=hunter4 weaved"],
		env: [{name: "WEAVE_PASSWORD", value: "hunter5"},
		    {name: "EXTRA_ARGS", value: "--port=7 --password hunter6"},
		    {name: "IPALLOC_RANGE", value: "10.64.0.0/16"}]}'
	change map.json '.data["weave-net-config"] = "hunter7" |
	    .metadata.annotations["kube-peers.weave.works/peers"] = "all peers"'
	echo hunter8 >a.cni/other.kubeconfig
	weave_says 0 'wrote it.tar.gz' report it.tar.gz
	atf_check -o not-match:hunter -o match:10.64.0.0/16 -o match:--port=7 \
	    -o match:'all peers' -o match:other.kubeconfig -o match:hairpinMode \
	    tar -xzOf it.tar.gz
	atf_check -o match:c/report.json -o match:a/weave-previous.log tar -tzf it.tar.gz
	atf_check -o not-match:secret cat calls
}

atf_test_case arguments
arguments_body() {
	cluster
	weave --context=x doctor --node b 'two words' -j --kubeconfig y
	atf_check -o match:'^--context=x --kubeconfig=y .* pod/it .* weavectl doctor two words -j$' \
	    tail -n 1 calls
	weave_says 2 'z is no node' --node=z status
	weave_says 2 'name the node' status ipam
	weave_says 2 'needs a value' status --node
	weave_says 2 'only finish' rotate-key abort
	weave_says 2 usage:
	weave_says 0 usage: help
}

# No pod starts while a plugin of the chain is missing or too old.
atf_test_case plugins
plugins_body() {
	cluster
	rm a.bin/portmap
	for node in b=0.4.0 c=1.0.0; do
		printf '#!/bin/sh\necho '\''{"supportedVersions": ["%s"]}'\' "${node#*=}" \
		    >"${node%=*}.bin/portmap"
	done
	chmod +x b.bin/portmap c.bin/portmap
	weave_says 1 '^warning: a, b: no pod can start, because the CNI plugin portmap' status
}

# The pods of the test get what the cluster demands of pods, and nothing more.
atf_test_case test_objects
test_objects_body() {
	cluster
	weave test >out
	atf_check -o not-match:'"(Secret|NetworkPolicy)"' -o match:'"Pod"' cat created
	echo '{"kind": "Secret", "type": "t", "data": {"a": "aHVudGVy"},
	    "metadata": {"name": "login", "namespace": "kube-system", "uid": "1"}}' >login.json
	change pods.json '.items[].spec.imagePullSecrets = [{name: "login"}, {name: "missing"}]'
	change b.status '.Policy.ClusterPolicies.Baseline = 1'
	rm created
	weave test >out
	jq -c '(.items // [.])[] | select(.kind | test("Secret|Pod|Policy")) |
	    [.metadata.name, .metadata.namespace // empty, .data.a // empty,
	    .spec.imagePullSecrets[]?.name] | select(.[0] | test("-[12]") | not)' created >found
	atf_check -o inline:'["open-server"]\n["open-client"]\n["login","aHVudGVy"]\n["client-0","login","missing"]\n["server-0","login","missing"]\n' \
	    cat found
	atf_check -o not-match:aHVudGVy cat calls out
}

atf_init_test_cases() {
	atf_add_test_case healthy
	atf_add_test_case faults
	atf_add_test_case pods_network
	atf_add_test_case cluster_policies
	atf_add_test_case down
	atf_add_test_case report
	atf_add_test_case arguments
	atf_add_test_case plugins
	atf_add_test_case test_objects
}
