# shellcheck shell=bash disable=SC2154 # the variables are those of check.sh
# The steps of check.sh about pods that have just started, and about pods that
# cannot start.

group_starts() {
	echo start network first_packets broken_starts bad_edit
}

JOBS=50

blocked_connections() {
	local n
	for n in 1 2 3; do nodes on $n curl -fsm 10 --noproxy '*' http://127.0.0.1:6782/metrics; done |
	    awk '/^weavenpc_blocked_connections_total/ { n += $NF } END { print n + 0 }'
}

# Prints a Job whose pod looks up the server, and connects to it, without a retry.
first_packet_job() {	# name node role
	jq -nc --arg name "$1" --arg node "node$2" --arg role "$3" --arg image "$image" '{
	    apiVersion: "batch/v1", kind: "Job", metadata: {name: $name}, spec: {backoffLimit: 0,
	    template: {metadata: {labels: {role: $role}}, spec: {nodeName: $node, restartPolicy: "Never",
		containers: [{name: "job", image: $image, imagePullPolicy: "Never",
		    command: ["nc", "-z", "-w", "10", "server.default.svc.cluster.local", "80"]}]}}}}'
}

jobs_have_ended() { [ "$(kubectl get jobs | grep -cE ' (Complete|Failed) ')" = $JOBS ]; }

step_first_packets() {
	local n before
	pod server 3 "$image" 'httpd -p 80; sleep 3600'
	kubectl expose pod server --port 80 >/dev/null
	kubectl apply -f - >/dev/null <<-'END'
	{"apiVersion": "v1", "kind": "List", "items": [
	{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "default-deny"},
	"spec": {"podSelector": {}, "policyTypes": ["Ingress", "Egress"],
	    "ingress": [{"from": [{"podSelector": {"matchLabels": {"role": "client"}}}]}],
	    "egress": [{"to": [{"namespaceSelector": {}}]}]}},
	{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
	"metadata": {"name": "dns", "namespace": "kube-system"},
	"spec": {"podSelector": {}, "ingress": [{"from": [{"namespaceSelector": {}}]}]}}]}
	END
	# This pod finds out when the policies are in force on all nodes.
	pod early 1 "$image" 'until nc -z -w 2 server.default.svc.cluster.local 80; do sleep 1; done
	    echo reached; sleep 3600' --labels role=client
	eventually 60 prints reached kubectl logs early
	before=$(blocked_connections)
	for n in $(seq $JOBS); do first_packet_job "job$n" $((n % 2 + 1)) client; done | kubectl create -f - >/dev/null
	eventually 600 jobs_have_ended
	! prints Failed kubectl get jobs >/dev/null || fail "no first connection: $(kubectl logs -l role=client --prefix)"
	[ "$(blocked_connections)" = "$before" ] || fail "packets were refused: $(kubectl weave policy denied)"
	first_packet_job stranger 1 other | kubectl create -f - >/dev/null
	kubectl wait job/stranger --for condition=Failed --timeout 2m >/dev/null
	[ "$(blocked_connections)" != "$before" ] || fail "the metric has missed a refusal"
	kubectl delete jobs,networkpolicies,pods --all >/dev/null
	system delete networkpolicy dns >/dev/null
}

# Runs a script on node 3, after which the status must name the cause within a
# minute. After the second script, the pod must start and the status be ok.
break_and_repair() {	# cause script script
	local begun=$SECONDS
	nodes on 3 sh -ec "$2"
	kubectl run victim --image "$image" --command \
	    --overrides '{"spec": {"nodeName": "node3", "terminationGracePeriodSeconds": 1}}' -- sleep 3600 >/dev/null
	eventually 60 prints "^warning: node3: no network for the pod default/victim: .*$1" kubectl weave status
	echo "after $((SECONDS - begun)) s, $(grep victim "$work/last")"
	nodes on 3 sh -ec "$3"
	kubectl wait pod/victim --for condition=Ready --timeout 2m >/dev/null
	eventually 60 kubectl weave status
	kubectl delete pod victim >/dev/null
}

break_configuration() {	# cause program-of-jq
	local file=/etc/cni/net.d/10-weave.conflist
	break_and_repair "$1" "cp $file $file.good; jq '$2' $file >$file.bad; mv $file.bad $file" "mv $file.good $file"
}

# The first four causes are outside weaved.
step_broken_starts() {
	local socket=/run/weaved/weaved.sock shim
	shim=$(command -v containerd-shim-runc-v2)
	break_configuration 'failed to find plugin "linkerd-cni".* install that plugin' '.plugins += [{type: "linkerd-cni"}]'
	nodes on 3 cp /usr/lib/cni/tuning /opt/cni/bin
	break_configuration 'tuning.*no_such_key' '.plugins += [{type: "tuning", sysctl: {"net.core.no_such_key": "1"}}]'
	break_and_repair 'loopback.*permission denied' 'chmod -x /opt/cni/bin/loopback' 'chmod +x /opt/cni/bin/loopback'
	break_and_repair 'failed to start shim' "mount --bind /bin/false $shim" "umount $shim"
	break_configuration 'weave-net.*192\.0\.2\.0/24' '.plugins[0].ipam = {subnet: "192.0.2.0/24"}'
	break_and_repair "weave-net.*$socket" "mv $socket $socket.away" "mv $socket.away $socket"
}

daemons_with_host_network() {
	system get pods -l name=weave-net -o json |
	    jq '[.items[] | select(.spec.hostNetwork and .metadata.deletionTimestamp == null)] | length'
}

# This is what "kubectl apply" of a guide's shortened DaemonSet leaves. A node
# without a daemon gets its taints within 20 s, so nothing may happen for longer.
step_bad_edit() {
	local end
	system patch daemonset weave-net --type json -p '[
	    {"op": "remove", "path": "/spec/updateStrategy"}, {"op": "replace", "path": "/spec/template/spec",
	    "value": {"containers": [{"name": "weave", "image": "'"$image"'"}]}}]' >/dev/null
	eventually 60 prints '^2$' daemons_with_host_network
	for ((end = SECONDS + 45; SECONDS < end;)); do
		[ "$(daemons_with_host_network)" = 2 ] || fail "the edit has reached a second node"
		sleep 1
	done
	complains 'an edit has removed hostNetwork.*rollout undo daemonset weave-net' status
	system rollout undo daemonset weave-net >/dev/null
	rolled_out
	eventually 90 kubectl weave status
	install_chart --force-conflicts
	rolled_out
}
