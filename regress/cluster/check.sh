#!/bin/bash
# Tests the image and the chart on a real cluster of three nodes, which nodes.sh
# starts on this machine. "make check-cluster" runs it.
#
#   check.sh BUILD [STEP...]
#
# PROXY and STACK choose the kind of cluster, as for nodes.sh. With KEEP=yes the
# cluster stays at the end, and a later call with steps uses it.
set -euo pipefail

cd "$(dirname "$0")/../.."
export PROXY=${PROXY:-iptables} STACK=${STACK:-4}
build=$(realpath "$1")
shift
work=$build/cluster/$PROXY-$STACK old=$build/cluster/old
export CLUSTER=$work/nodes
PATH=$work/bin:$build/tools/bin:$PATH
chart=etc/helm/weaved
image=weaved:$(sed -n 's/^appVersion: //p' $chart/Chart.yaml)
release=173ffb0b # the release from which an upgrade is tested
case $STACK in
4) range=10.32.0.0/12 dns=10.96.0.10 ;;
46) range='10.32.0.0/12\,fd00:32::/64' dns=10.96.0.10 ;;
64) range='fd00:32::/64\,10.32.0.0/12' dns=fd00:96::a ;;
6) range=fd00:32::/64 dns=fd00:96::a ;;
*) echo "STACK is none of 4, 46, 64 and 6" >&2; exit 2 ;;
esac

nodes() { regress/cluster/nodes.sh "$@"; }
kubectl() { nodes run kubectl "$@"; }
system() { kubectl -n kube-system "$@"; }
helm() { nodes run helm -n kube-system "$@"; }

fail() {
	echo "FAILED: $*" >&2
	exit 1
}

# eventually SECONDS COMMAND...: waits until the command succeeds.
eventually() {
	local end=$((SECONDS + $1))
	shift
	until "$@" >"$work/last" 2>&1; do
		[ $SECONDS -lt $end ] || { cat "$work/last"; fail "timed out: $*"; }
		sleep 1
	done
}

# prints PATTERN COMMAND...: succeeds if the command's output has the pattern.
prints() {
	local output
	output=$("${@:2}" 2>&1) || true
	echo "$output"
	grep -Eq -e "$1" <<<"$output"
}

# complains PATTERN COMMAND: waits until "kubectl weave COMMAND" fails with it.
complains() {
	eventually 90 prints "$1" kubectl weave "$2"
	cat "$work/last"
	! kubectl weave "$2" >/dev/null || fail "kubectl weave $2 succeeded"
}

daemon_on() {
	system get pods -l name=weave-net --field-selector "spec.nodeName=node$1" -o name
}

ready_nodes() {
	kubectl get nodes -o json | jq -r '[.items[] | select(any(.status.conditions[];
	    .type == "Ready" and .status == "True")).metadata.name] | "ready: \(join(" "))."'
}

password() { system get secret weave-passwd -o 'jsonpath={.data.weave-passwd}'; }
generation() { system get daemonset weave-net -o 'jsonpath={.metadata.generation}'; }

rolled_out() {
	system rollout status daemonset weave-net --timeout 4m >/dev/null
	kubectl wait node --all --for condition=Ready --timeout 2m >/dev/null
}

# Installs or upgrades the chart, with these values besides the defaults.
install_chart() {
	helm upgrade --install weaved $chart --reset-values --set "range=$range" "$@" >/dev/null
}

# Restarts the daemons all at once, which is quicker than a rollout.
restart_all() {
	system delete pods -l name=weave-net >/dev/null
	rolled_out
}

# pod NAME NODE IMAGE SCRIPT [OPTION...]
pod() {
	kubectl run "$1" --image "$3" --image-pull-policy Never --restart Never \
	    --overrides '{"spec": {"nodeName": "node'"$2"'", "terminationGracePeriodSeconds": 1}}' \
	    --labels app=traffic "${@:5}" --command -- sh -c "$4" >/dev/null
	kubectl wait "pod/$1" --for condition=Ready --timeout 2m >/dev/null
}

# Sends numbers from node 1 by way of node 2 to node 3, on two TCP connections
# that are never made again.
start_traffic() {	# image
	local next listen='nc -d -l 7000'
	[[ $STACK != 6* ]] || listen='nc -6 -d -l 7000'
	pod sink 3 "$1" "$listen >/tmp/numbers"
	next=$(kubectl get pod sink -o 'jsonpath={.status.podIP}')
	pod relay 2 "$1" "$listen | { sleep 1; nc $next 7000; }"
	next=$(kubectl get pod relay -o 'jsonpath={.status.podIP}')
	pod source 1 "$1" "until ping -c 1 -W 1 $next; do :; done
	    while echo \$((n += 1)); do sleep 0.2; done | nc $next 7000"
	eventually 60 numbers_beyond 0
}

numbers() { kubectl exec sink -- sh -c 'wc -l </tmp/numbers'; }
numbers_beyond() { [ "$(numbers)" -gt "$1" ]; }

end_traffic() {
	eventually 60 numbers_beyond "$(numbers)"
	kubectl exec sink -- cat /tmp/numbers |
	    awk '$1 != NR { exit 1 } END { print NR, "numbers arrived in order" }' ||
	    fail "numbers are missing"
	kubectl delete pods -l app=traffic --wait=false >/dev/null
}

step_start() {
	local images=("$build/weaved-image.tar")
	if [ "$STACK" = 4 ]; then
		regress/cluster/old_image.sh $release "$old" "$build/image/cache"
		images+=("$old/image.tar")
	fi
	nodes down
	nodes up 3 "${images[@]}"
	kubectl version | grep Server
}

step_validation() {
	local said
	said=$(helm lint --strict $chart 2>&1) || fail "$said"
	! grep -E 'INFO|WARN|ERROR' <<<"$said" || fail "helm lint has remarks"
	said=$({
		helm template weaved $chart --set metrics.dashboard=true |
		    kubectl apply --dry-run=server --validate=strict -f - &&
		kubectl apply --dry-run=server --validate=strict -k etc/kubernetes
	} 2>&1 >/dev/null) || fail "$said"
	[ -z "$said" ] || fail "$said"
}

step_missing_secret() {
	local n
	install_chart --set password.secret=missing
	for n in 1 2 3; do
		eventually 90 prints 'waiting until weaved' system logs "$(
		    eventually 60 prints pod/ daemon_on $n; daemon_on $n)" -c weave-cni
	done
	complains 'node1, node2, node3: weaved .*password' status
	prints '^ready: \.$' ready_nodes || fail "nodes are Ready without a network"
	helm uninstall weaved --wait >/dev/null
}

# Starts the cluster's name server. Its program comes from this machine.
start_dns() {
	sed "s|@IMAGE@|$image|; s|@ADDRESS@|$dns|; s|@PROGRAM@|$(
	    realpath "$(command -v coredns)")|" regress/cluster/dns.yaml |
	    system apply -f - >/dev/null
	system wait pod/coredns --for condition=Ready --timeout 2m >/dev/null
}

step_install() {
	install_chart
	rolled_out
	start_dns
	eventually 60 kubectl weave status
	cat "$work/last"
	kubectl weave doctor
	kubectl weave test | tee "$work/test"
	! grep -q skipped "$work/test" || fail "the test skipped a step"
	! prints weave-test kubectl get namespaces >/dev/null || fail "the test left its pods"
}

# A pod reaches itself through a Service, and its bandwidth is limited.
step_pod() {
	local address start
	pod self 1 "$image" 'head -c 500000 /dev/zero >/tmp/file; httpd -f -p 80 -h /tmp' \
	    --annotations kubernetes.io/egress-bandwidth=1M
	kubectl expose pod self --port 80 --selector app=traffic >/dev/null
	address=$(kubectl get service self -o 'jsonpath={.spec.clusterIP}')
	[[ $address != *:* ]] || address=[$address]
	eventually 60 kubectl exec self -- timeout 3 wget -q --spider "http://$address/file"
	start=$SECONDS
	kubectl exec self -- timeout 60 wget -q -O /dev/null "http://$address/file"
	[ $((SECONDS - start)) -ge 3 ] || fail "4 Mbit passed a limit of 1 Mbit/s at once"
	kubectl delete pod/self service/self >/dev/null
}

# What guides for Weave Net tell people to type.
step_guides() {
	local n
	for n in 1 2 3; do
		eventually 30 prints 'Encryption enabled' system logs "$(daemon_on $n)" --tail 10
	done
	system logs "$(daemon_on 1)" -c weave | grep fastdp | grep 'Fastdp disabled'
	prints '^weave_flows [1-9]' system exec "$(daemon_on 1)" -- \
	    wget -q -O - 127.0.0.1:6784/metrics >/dev/null || fail "weave_flows is 0"
	prints 'Service: ipam' kubectl weave --node node2 status >/dev/null
}

step_report() {
	kubectl weave report "$work/report.tar.gz"
	tar -xzOf "$work/report.tar.gz" weave-report/node3/report.json | jq -e .Router.Peers >/dev/null
	! prints "$(password)|$(password | base64 -d)" tar -xzOf "$work/report.tar.gz" \
	    >/dev/null || fail "the report has the password"
}

step_rotation() {
	local before n
	before=$(password)$(generation)
	install_chart
	[ "$(password)$(generation)" = "$before" ] ||
	    fail "an upgrade without changes replaced the password or the pods"
	start_traffic "$image"
	head -c 24 /dev/urandom | base64 | tr -d '\n' |
	    install_chart --set-file password.value=/dev/stdin
	rolled_out
	for n in 1 2 3; do
		eventually 30 prints 'password changed' system logs "$(daemon_on $n)"
	done
	end_traffic
	eventually 60 kubectl weave status
}

# The ConfigMap of the guides, and the guard switched off.
step_settings() {
	system patch configmap weave-net --type merge -p \
	    '{"data": {"weave-net-config": "{\"fastdp\": true, \"encryption\": false}"}}'
	install_chart --set guard=false
	restart_all
	system logs "$(daemon_on 1)" | grep fastdp | grep -E 'Fastdp enabled|ESP in this kernel'
	eventually 30 prints 'weave-net-config.*"encryption"' system logs "$(daemon_on 1)"
	complains 'node1, node2, node3: the guard is off' status
	prints 'node1, node2, node3: a pod can send from an address that is not its own' \
	    kubectl weave test | tee "$work/test" || fail "the test missed the guard"
	grep -q 'Every pair of nodes is encrypted' "$work/test"
}

step_udp_blocked() {
	nodes on 1 nft 'table inet block { chain input { type filter hook input priority -9;
	    ip saddr 10.77.0.2 meta l4proto udp drop;
	    ip6 saddr fd00:77::2 meta l4proto udp drop; }; }'
	complains 'node1: no connection to node2: .*UDP' status
	complains 'node[12]: to .*node[12].*UDP' doctor
	prints 'node1: no connection to node2' kubectl weave test | tee "$work/test"
	grep -q 'pod to pod.* ok$' "$work/test" || fail "node 3 does not relay"
	nodes on 1 nft delete table inet block
}

# Only node 3 restarts with another password. The reboot makes it forget the
# former one, which it would otherwise go on accepting.
step_wrong_password() {
	system patch secret weave-passwd -p '{"stringData": {"weave-passwd": "not that of the others"}}'
	nodes stop 3
	nodes start 3
	complains 'node1, node2: no connection to node3: .*password' status
}

# A node has its CNI configuration from before, but weaved cannot start.
step_reboot() {
	system patch secret weave-passwd --type json -p '[{"op": "remove", "path": "/data/weave-passwd"}]'
	nodes stop 3
	nodes start 3
	complains 'node3: weaved .*no password' status
	eventually 90 nodes on 3 test ! -e /etc/cni/net.d/10-weave.conflist
	eventually 90 prints '^ready: node1 node2\.$' ready_nodes
}

# Without encryption the fast path works on every kernel.
step_cleartext() {
	install_chart --set encryption=false
	restart_all
	system logs "$(daemon_on 1)" | grep fastdp | grep 'Fastdp enabled'
	[ "$STACK" = 6 ] || eventually 60 prints 'established.* fastdp ' \
	    kubectl weave --node node1 status connections
	complains 'node1, node2, node3: encryption is off' status
}

# Removes weaved as docs/kubernetes.md says, installs the release by its
# manifest, and upgrades it to the chart under traffic.
step_upgrade() {
	local n before
	helm uninstall weaved --wait >/dev/null
	system delete configmap/weave-net secret/weave-passwd >/dev/null
	for n in 1 2 3; do
		nodes on $n sh -c 'rm -rf /etc/cni/net.d/10-weave.conflist* \
		    /opt/cni/bin/weave-* /var/lib/weaved/*'
		nodes stop $n
		nodes start $n
	done
	system create secret generic weave-passwd \
	    --from-literal=weave-passwd="$(head -c 24 /dev/urandom | base64)" >/dev/null
	kubectl apply -f "$old/weaved.yaml" >/dev/null
	rolled_out
	prints 'Version: 0.1.0' kubectl weave --node node1 status >/dev/null
	before=$(password)
	start_traffic weaved:latest
	install_chart --take-ownership --force-conflicts
	rolled_out
	end_traffic
	[ "$(password)" = "$before" ] || fail "the upgrade replaced the password"
	eventually 60 kubectl weave status
	cat "$work/last"
	kubectl weave test
}

finish() {
	local status=$?
	if [ $status != 0 ]; then
		echo "step $step failed; logs are in $work/failed"
		mkdir -p "$work/failed"
		timeout 60 regress/cluster/nodes.sh run kubectl weave report \
		    "$work/failed/report.tar.gz" || true
		(cd "$CLUSTER" && cp --parents ./*/*.log "$work/failed") || true
	fi
	if [ "${KEEP:-}" = yes ]; then
		echo "the cluster stays: CLUSTER=$CLUSTER regress/cluster/nodes.sh"
	else
		nodes down
	fi
	[ $status != 0 ] || echo "passed in $SECONDS s, with PROXY=$PROXY STACK=$STACK"
}

[ "$(id -u)" = 0 ] || fail "the cluster needs root"
if [ $# = 0 ]; then
	set -- start validation missing_secret install pod guides report \
	    rotation udp_blocked settings wrong_password reboot cleartext
	# The release had no IPv6.
	[ "$STACK" != 4 ] || set -- "$@" upgrade
fi
rm -rf "$work/failed"
install -D etc/kubernetes/kubectl-weave.sh "$work/bin/kubectl-weave"
trap finish EXIT
trap 'exit 1' INT TERM HUP
for step; do
	echo "== $step, after $SECONDS s"
	"step_$step"
done
