#!/bin/bash
# Tests the image and the chart on a real cluster of three nodes, which nodes.sh
# starts on this machine. "make check-cluster" runs it.
#
#   check.sh BUILD GROUP
#   check.sh BUILD STEP...
#
# Each group starts a cluster of its own; the end of this file lists their steps.
# PROXY and STACK choose the kind of cluster, as for nodes.sh. HOST_RANGES=yes
# sets the chart's value hostRanges. With KEEP=yes the cluster stays at the end,
# and a later call with steps uses it.
set -euo pipefail

cd "$(dirname "$0")/../.."
export PROXY=${PROXY:-iptables} STACK=${STACK:-4}
HOST_RANGES=${HOST_RANGES:-}
build=$(realpath "$1")
shift
work=$build/cluster/$PROXY-$STACK${HOST_RANGES:+-ranges}
export CLUSTER=$work/nodes
PATH=$work/bin:$build/tools/bin:$PATH
chart=etc/helm/weaved
image=weaved:$(sed -n 's/^appVersion: //p' $chart/Chart.yaml)
# The releases from which an upgrade is tested, by manifest and by chart.
old_manifest=$build/cluster/173ffb0b old_chart=$build/cluster/6bd124bc
before_hand_over=$build/cluster/cbfe96fc before_generations=$build/cluster/c0d1bb43
last_release=$build/cluster/$(grep -oE '\b[0-9a-f]{7,8}\b' regress/lib/hosts/releases.h | tail -n 1)
more_images=() # for the nodes of the step "start"
totals= # the last line, if a step counts tests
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
new_password() { head -c 24 /dev/urandom | base64 | tr -d '\n'; }
generation() { system get daemonset weave-net -o 'jsonpath={.metadata.generation}'; }

none_ending() {
	! prints . system get pods -l name=weave-net -o 'jsonpath={..deletionTimestamp}'
}

rolled_out() {
	system rollout status daemonset weave-net --timeout 4m >/dev/null
	eventually 60 none_ending
	kubectl wait node --all --for condition=Ready --timeout 2m >/dev/null
}

# Installs or upgrades the chart, with these values besides the defaults.
install_chart() {
	{ helm get values weaved -o json 2>/dev/null || echo null; } | jq '{settings: (.settings // {} |
	    map_values(null)), guard: true, policies: true, encryption: true, hostRanges: false,
	    password: {secret: ""}}' >"$work/defaults.json"
	helm upgrade --install weaved $chart --reset-values -f "$work/defaults.json" --set "range=$range" \
	    ${HOST_RANGES:+--set hostRanges=true} "$@" >/dev/null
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
start_traffic() {	# image [last node]
	local next listen='nc -d -l 7000'
	[[ $STACK != 6* ]] || listen='nc -6 -d -l 7000'
	pod sink "${2:-3}" "$1" "$listen >/tmp/numbers"
	next=$(kubectl get pod sink -o 'jsonpath={.status.podIP}')
	pod relay 2 "$1" "$listen | { sleep 1; nc $next 7000; }"
	next=$(kubectl get pod relay -o 'jsonpath={.status.podIP}')
	# With CRI-O, a pod may not ping at all.
	pod source 1 "$1" "while ping -c 1 -W 1 $next | grep ' 0 packets received'; do :; done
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
	kubectl delete pods -l app=traffic >/dev/null
}

step_start() {
	local images=("$build/weaved-image.tar" "${more_images[@]}") old cloud=
	for old in upgrade="$old_manifest" upgrade_chart="$old_chart" manifest_0_9="$before_generations" \
	    before_hand_over="$before_hand_over" last_release="$last_release"; do
		[[ " $steps " = *" ${old%%=*} "* ]] || continue
		old=${old#*=}
		regress/cluster/old_image.sh "${old##*/}" "$old" "$build/image/cache"
		images+=("$old/image.tar")
	done
	nodes down
	[[ " $steps " != *' scope_addresses '* ]] || cloud=yes
	CLOUD=$cloud PODS=${HOST_RANGES:+10.32.0.0/12} nodes up 3 "${images[@]}"
	[ -z "$cloud" ] || kubectl taint nodes --all node.cloudprovider.kubernetes.io/uninitialized- >/dev/null
	[ -z "$HOST_RANGES" ] ||
	    eventually 60 prints / kubectl get node node3 -o 'jsonpath={.spec.podCIDR}'
	kubectl version | grep Server
}

step_validation() {
	local said
	said=$(helm lint --strict $chart 2>&1) || fail "$said"
	! grep -E 'INFO|WARN|ERROR' <<<"$said" || fail "helm lint has remarks"
	said=$({
		helm template weaved $chart --set metrics.dashboard=true --skip-tests |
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

# Prints the objects of the cluster's name server. Its program comes from this machine.
dns_objects() {
	sed "s|@IMAGE@|$image|; s|@ADDRESS@|$dns|; s|@PROGRAM@|$(
	    realpath "$(command -v coredns)")|" regress/cluster/dns.yaml
}

add_dns() { dns_objects | system apply -f - >/dev/null; }

start_dns() {
	add_dns
	system wait pod/coredns --for condition=Ready --timeout 2m >/dev/null
}

# As after kubeadm, the Service kube-dns is there first, so the chart finds it.
step_network() {
	add_dns
	install_chart
	rolled_out
	start_dns
	eventually 60 kubectl weave status
}

step_install() {
	step_network
	cat "$work/last"
	kubectl weave doctor
	kubectl weave test | tee "$work/test"
	! grep -q skipped "$work/test" || fail "the test skipped a step"
	! prints weave-test kubectl get namespaces >/dev/null || fail "the test left its pods"
	helm test weaved --timeout 2m | grep 'Phase: *Succeeded'
}

# as_node1 ARGUMENT...: kubectl with the rights of weaved's pod on node 1.
as_node1() {
	local pod
	pod=$(daemon_on 1)
	kubectl config view --raw -o json | jq --rawfile token <(system create token weave-net \
	    --bound-object-kind Pod --bound-object-name "${pod#pod/}") \
	    '.users[0].user = {token: $token | rtrimstr("\n")}' >"$work/node1.conf"
	system --kubeconfig "$work/node1.conf" "$@"
}

# patch_status NODE PATCH: kubectl reads before it patches, which weaved may not.
patch_status() {
	local server
	as_node1 version >/dev/null
	server=$(jq -r '.clusters[0].cluster.server' "$work/node1.conf")
	jq -r '"Authorization: Bearer \(.users[0].user.token)"' "$work/node1.conf" |
	    nodes run curl -sg --noproxy '*' --cacert "$CLUSTER/ca.crt" -H @- -X PATCH -d "$2" \
	    -H 'Content-Type: application/merge-patch+json' \
	    "$server/api/v1/nodes/$1/status?dryRun=All" | jq -r '.message // "allowed"'
}

step_rights() {
	local ours='{"metadata": {"annotations": {"weaved/bridge-address": "10.32.0.9"}}}' patch
	prints ^allowed patch_status node1 "$ours"
	prints 'only its own node' patch_status node2 "$ours"
	for patch in '{"metadata": {"labels": {"a": "b"}}}' '{"metadata": {"annotations": {"a": "b"}}}' \
	    '{"metadata": {"annotations": null}}' '{"metadata": {"finalizers": ["a/b"]}}' \
	    '{"status": {"addresses": [{"type": "InternalIP", "address": "10.77.0.2"}]}}'; do
		prints "may not change its node's" patch_status node1 "$patch"
	done
	prints 'only the ConfigMap weave-net' as_node1 create configmap other
}

# The configuration of another network sorts first on node 3.
step_leftover() {
	local file=/etc/cni/net.d/10-containerd-net.conflist
	nodes on 3 cp /usr/lib/cni/{bridge,host-local} /opt/cni/bin
	nodes on 3 tee $file >/dev/null <<-END
	{"cniVersion": "1.0.0", "name": "other", "plugins": [{"type": "bridge", "bridge": "cni0",
	"ipam": {"type": "host-local", "subnet": "10.88.0.0/16"}}]}
	END
	complains 'node3: the CNI configuration 10-containerd-net.conflist comes before' status
	pod stranger 3 "$image" 'sleep 3600'
	nodes on 3 rm $file
	complains 'node3: .*default/stranger' doctor
	kubectl delete pod stranger >/dev/null
	nodes on 3 ip link delete cni0
	eventually 90 kubectl weave status
}

# The container weave-cni cannot write on node 3.
step_read_only() {
	nodes on 3 mount -o remount,bind,ro /opt/cni/bin
	system delete "$(daemon_on 3)" >/dev/null
	complains 'node3: the container weave-cni is not running .*Read-only' status
	nodes on 3 mount -o remount,bind,rw /opt/cni/bin
	system delete "$(daemon_on 3)" >/dev/null
	rolled_out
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

step_way() {
	local client family=ip
	pod server 2 "$image" 'httpd -f -p 80 -h /tmp' --labels app=server
	pod client 1 "$image" 'sleep 3600'
	kubectl expose pod server --name front --port 8080 --target-port 80 >/dev/null
	eventually 60 prints '^ok +service +node1: .* accepts' kubectl weave doctor client front:8080
	cat "$work/last"
	prints '^problem +answer +node2: .* refuses TCP port 81' \
	    kubectl weave doctor default/client default/server:81
	# node1 sees only silence. With a scope, packets for node2 itself pass no
	# chain of the bridge family, so node2 finds nothing.
	nodes on 2 nft 'table bridge t { chain c { type filter hook prerouting priority 0;
	    iifname weave-tap meta l4proto { tcp, icmp } drop; }; }'
	prints '^problem +answer +node1: .* look on its node for a rule' \
	    kubectl weave doctor client server:80
	# node2 names a rule that also drops the client's answers to its own probe.
	client=$(kubectl get pod client -o 'jsonpath={.status.podIP}')
	[[ $client != *:* ]] || family=ip6
	nodes on 2 nft "table inet t { chain c { type filter hook prerouting priority 0;
	    $family saddr $client meta l4proto tcp drop; }; }"
	prints '^problem +answer +node2: .* in chain c of table inet t drops' \
	    kubectl weave doctor client server:80
	nodes on 2 nft 'delete table bridge t; delete table inet t'
	jq -n '{apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: {name: "shut"},
	    spec: {podSelector: {matchLabels: {app: "server"}}}}' | kubectl create -f -
	eventually 60 prints '^problem +policy +node2: .* default/shut' \
	    kubectl weave -n default doctor client svc/front
	kubectl delete pod/server pod/client service/front networkpolicy/shut >/dev/null
}

# The operator's Deny holds against a NetworkPolicy that allows everything. The
# kind is defined while the daemons run.
step_cluster_policy() {
	local address fetch
	pod server 2 "$image" 'touch /tmp/file; httpd -f -p 80 -h /tmp'
	pod client 1 "$image" 'sleep 3600'
	address=$(kubectl get pod server -o 'jsonpath={.status.podIP}')
	[[ $address != *:* ]] || address=[$address]
	fetch=(kubectl exec client -- timeout 3 wget -q --spider "http://$address/file")
	eventually 60 "${fetch[@]}"
	# The first attempt defines the kind.
	eventually 60 kubectl apply -f regress/cluster/tiers.yaml
	eventually 90 prints 'terminated with exit code' "${fetch[@]}"
	eventually 60 prints 'refused by .*cluster policy no-web, tier Admin' \
	    kubectl weave --node node2 policy explain default/client default/server:80
	eventually 60 kubectl weave doctor
	kubectl delete crd clusternetworkpolicies.policy.networking.k8s.io >/dev/null
	eventually 60 "${fetch[@]}"
	kubectl delete pod/server pod/client networkpolicy/open >/dev/null
	eventually 60 kubectl weave status
}

# From no policy to default-deny, with traffic that goes through Services.
step_flows() {
	local name serve='touch /tmp/file; httpd -p 81 -h /tmp; httpd -f -p 80 -h /tmp'
	fetch() { kubectl -n shop exec "$1" -- timeout 3 wget -q --spider "http://$2/file"; }
	kubectl create namespace shop >/dev/null
	eventually 60 kubectl -n shop get serviceaccount default
	for name in web:1 db:2 idle:3; do
		kubectl -n shop run "${name%:*}" --image "$image" --image-pull-policy Never \
		    --overrides '{"spec": {"nodeName": "node'"${name#*:}"'", "terminationGracePeriodSeconds": 1}}' \
		    --labels "app=${name%:*}" --command -- sh -c "$serve" >/dev/null
	done
	kubectl -n shop wait pods --all --for condition=Ready --timeout 2m >/dev/null
	kubectl -n shop expose pod db --port 80,81 >/dev/null
	eventually 60 fetch web db.shop.svc.cluster.local
	eventually 60 prints '^shop/web +shop/db +80/tcp' kubectl weave flows -n shop
	cat "$work/last"
	echo '{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata":
	    {"name": "default-deny", "namespace": "shop"},
	    "spec": {"podSelector": {}, "policyTypes": ["Ingress", "Egress"]}}' >"$work/deny.json"
	prints '^would refuse  shop/web to shop/db:80' kubectl weave policy try -f "$work/deny.json"
	kubectl weave policy suggest -n shop >"$work/shop.yaml"
	kubectl weave policy try -f "$work/shop.yaml"
	kubectl apply -f "$work/shop.yaml"
	# A connection that passed before the policy is in force would be a flow, too.
	eventually 60 prints refused kubectl weave --node node2 policy explain shop/idle shop/db:80
	# By address, because a lookup would be a flow that default-deny refuses.
	eventually 60 prints 'terminated with exit code' fetch idle \
	    "$(kubectl -n shop get service db -o 'jsonpath={.spec.clusterIP}' | sed 's/.*:.*/[&]/')"
	! fetch web db.shop.svc.cluster.local:81 || fail "a port passes that was never used"
	kubectl weave policy try -f "$work/deny.json"
	kubectl apply -f "$work/deny.json"
	fetch web db.shop.svc.cluster.local
	kubectl delete namespace shop >/dev/null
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
	system exec "$(daemon_on 1)" -- wget -T 5 -q -O /dev/null 127.0.0.1:6784/status
	prints 'Service: ipam' kubectl weave --node node2 status >/dev/null
}

step_report() {
	kubectl weave report "$work/report.tar.gz"
	tar -xzOf "$work/report.tar.gz" weave-report/node3/report.json | jq -e .Router.Peers >/dev/null
	prints 10-weave.conflist tar -xzOf "$work/report.tar.gz" weave-report/node3/cni.txt >/dev/null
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
	new_password | install_chart --set-file password.value=/dev/stdin
	rolled_out
	for n in 1 2 3; do
		eventually 30 prints 'password changed' system logs "$(daemon_on $n)"
	done
	end_traffic
	eventually 60 kubectl weave status
}

# refuses PASSWORD NODE: a daemon on the control plane, with this password in
# base64, is told that it is wrong.
refuses() {
	local peer=10.77.0.$2
	[[ $STACK != 6* ]] || peer=[fd00:77::$2]
	# shellcheck disable=SC2016 # for the other shell
	WEAVE_PASSWORD=$(base64 -d <<<"$1") nodes on 0 sh -c '"$0/etc/accounts.sh"
	    "$1/weaved" -d -o "peers=$2" -o listen=:: -o fast-path=no 2>/run/log &
	    for _ in $(seq 60); do
		"$1/weavectl" status connections 2>&1 | grep -E "mismatch|established" && break
		sleep 0.5
	    done; kill $!; wait' "$PWD" "$build/debian/$(dpkg --print-architecture)" "$peer" |
	    grep 'password mismatch'
}

# With node 3 down, and interrupted after the first node.
step_rotate_key() {
	local old new
	old=$(password)
	start_traffic "$image" 1
	nodes stop 3
	eventually 120 prints '^ready: node1 node2\.$' ready_nodes
	# The command ends at its next line of output.
	kubectl weave rotate-key 2>&1 | head -n 1 || true
	new=$(password)
	[ "$new" != "$old" ] || fail "the Secret has the old password"
	kubectl weave rotate-key 2>&1 | tee "$work/said"
	grep -q '^node3: down' "$work/said"
	[ "$(password)" = "$new" ] || fail "the second run made another password"
	! grep -qF -e "$new" -e "$(base64 -d <<<"$new")" "$work/said" || fail "it printed the password"
	refuses "$old" 1
	refuses "$old" 2
	nodes start 3
	rolled_out
	eventually 120 kubectl weave status
	refuses "$old" 3
	end_traffic
}

# After the last two steps, Helm's revisions and values have retired passwords.
step_rollback() {
	local before
	before=$(password)
	start_traffic "$image"
	prints 'password.value has no effect' helm upgrade weaved $chart --reuse-values >/dev/null ||
	    fail "Helm does not tell of the retired password"
	# the revision before password.value
	helm rollback weaved "$(helm history weaved -o json | jq '.[-3].revision')"
	rolled_out
	[ "$(password)" = "$before" ] || fail "a retired password is back"
	end_traffic
	eventually 60 kubectl weave status
}

# Guides for Weave Net begin with this Secret.
step_secret_first() {
	local before
	start_traffic "$image"
	helm uninstall weaved --wait >/dev/null
	system delete secret weave-passwd >/dev/null
	new_password | system create secret generic weave-passwd --from-file weave-passwd=/dev/stdin
	before=$(password)
	install_chart
	rolled_out
	[ "$(password)" = "$before" ] || fail "the chart replaced the password"
	end_traffic
	eventually 60 kubectl weave status
}

# A guide's way to a new password. Its repair must leave Helm in charge.
step_set_env() {
	system set env daemonset/weave-net -c weave \
	    WEAVE_PASSWORD=valueFrom:secretKeyRef:name=weave-passwd-new,key=weave-passwd
	rolled_out
	complains 'kubectl set env cannot' status
	kubectl weave rotate-key
	system get secret weave-passwd -o json | jq '{apiVersion, kind, data, metadata: {name: "mine"}}' |
	    system create -f -
	install_chart --set password.secret=mine,maxUnavailable=100%
	install_chart --set maxUnavailable=100%
	rolled_out
	system delete secret mine >/dev/null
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
	# Node 3 relays, so pods do not suffer.
	eventually 90 prints 'note: node1: no connection to node2: .*UDP' kubectl weave status
	eventually 90 prints 'note +node[12]: to node[12]: .*UDP' kubectl weave doctor
	eventually 90 kubectl weave status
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
	complains 'run: kubectl weave password finish' doctor
	kubectl weave password finish
	eventually 60 prints '^node3 .* 2  *2 ' kubectl weave status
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

# Removes weaved as docs/guides/kubernetes.md says.
remove_weaved() {
	local n
	helm uninstall weaved --wait >/dev/null
	system delete configmap/weave-net secret/weave-passwd >/dev/null
	for n in 1 2 3; do
		nodes on $n sh -c 'rm -rf /etc/cni/net.d/10-weave.conflist* \
		    /opt/cni/bin/weave-* /var/lib/weaved/*'
		nodes stop $n
		nodes start $n
	done
}

# Installs a release by its manifest, and upgrades it to the chart under traffic.
step_upgrade() {
	local before
	remove_weaved
	new_password | system create secret generic weave-passwd --from-file weave-passwd=/dev/stdin
	kubectl apply -f "$old_manifest/weaved.yaml" >/dev/null
	rolled_out
	prints 'Version: 0.1.0' kubectl weave --node node1 status >/dev/null
	before=$(password)
	start_traffic weaved:latest
	install_chart --take-ownership --force-conflicts
	rolled_out
	system delete daemonset weave-net --cascade=orphan >/dev/null
	install_chart
	prints '"maxSurge":1' system get daemonset weave-net -o 'jsonpath={.spec.updateStrategy}'
	! system get daemonset weave-net -o yaml | grep -E 'pod-to-node|snooping' ||
	    fail "the upgrade was taken for a first installation"
	rolled_out
	end_traffic
	[ "$(password)" = "$before" ] || fail "the upgrade replaced the password"
	eventually 60 kubectl weave status
	cat "$work/last"
	kubectl weave test
}

# Installs a release by its chart, with a password among the values.
step_upgrade_chart() {
	local before tag=weaved:${old_chart##*/}
	remove_weaved
	new_password | helm install weaved "$old_chart/chart" --set "image=$tag" \
	    --set-file password.value=/dev/stdin >/dev/null
	rolled_out
	before=$(password)
	start_traffic "$tag"
	helm upgrade weaved $chart --reset-then-reuse-values --set "image=$image" >/dev/null
	rolled_out
	[ "$(password)" = "$before" ] || fail "the upgrade replaced the password"
	helm rollback weaved
	rolled_out
	helm upgrade weaved $chart --reuse-values --set "image=$image" >/dev/null
	rolled_out
	kubectl weave rotate-key
	# The release's revisions contain the Secret, which Helm 4 no longer owns.
	prints conflict helm rollback weaved 1
	[ "$(password)" != "$before" ] || fail "the retired password is back"
	end_traffic
	eventually 60 kubectl weave status
	kubectl weave test
}

# Replaces the cluster by one of two nodes with these ranges.
other_cluster() {	# pods services
	nodes down
	PODS=$1 SERVICES=$2 nodes up 2 "$build/weaved-image.tar"
	eventually 60 prints / kubectl get node node1 -o 'jsonpath={.spec.podCIDR}'
	dns=${2%.*}.10
	prints "probably: --set range=$1" helm install weaved $chart ||
	    fail "Helm does not name the cluster's range"
}

# An upgrade as operators type it, with a quota, a broken node and the ranges of k3s.
step_habits() {
	local bare=(helm upgrade weaved "$chart" --set "image=$image")
	PODS=10.42.0.0/16 SERVICES=10.43.0.0/16 dns=10.43.0.10
	nodes down
	PODS=$PODS SERVICES=$SERVICES nodes up 2 "$build/weaved-image.tar"
	helm install weaved $chart --set range=$PODS,resources.limits.memory=512Mi >/dev/null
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
	prints "would reset range .$PODS.*--reset-then-reuse-values" "${bare[@]}" ||
	    fail "the upgrade has forgotten the range"
	! "${bare[@]}" --reset-then-reuse-values --set settings.mtu=many || fail "the check has passed"
	eventually 30 prints 'the check refused the last upgrade: weaved: ' kubectl weave status
	prints 'helm rollback weaved REVISION -n kube-system' "${bare[@]}" --reset-then-reuse-values --set podLabels.new=x ||
	    fail "the notes do not say how to roll back"
	kubectl delete node broken >/dev/null
	rolled_out
	helm test weaved --timeout 2m | grep 'Phase: *Succeeded'
	# The status names a node whose last pod of weaved has gone. The node gets no
	# taint, because a new pod might not tolerate it.
	helm upgrade weaved $chart --reuse-values --no-hooks --set image=weaved:missing,imagePullPolicy=Never >/dev/null
	system delete "$(system get pods -l name=weave-net --field-selector spec.nodeName=node2,status.phase=Running -o name)" >/dev/null
	eventually 60 prints 'node2: weaved is not running .ErrImageNeverPull' kubectl weave status
	prints False kubectl get node node2 -o \
	    'jsonpath={.status.conditions[?(@.type=="NetworkUnavailable")].status}'
	! helm upgrade weaved $chart --reuse-values --timeout 10s || fail "the check has passed"
	helm uninstall weaved >/dev/null
	eventually 60 prints NotFound system get pod weave-net-check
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
	prints 'cannot use the Service .*--cluster-cidr' kubectl weave test ||
	    fail "the test missed that kube-proxy hides clients"
	prints '10\.244\.' kubectl weave doctor || fail "doctor does not name the cluster's range"
}

# shellcheck source=regress/cluster/conformance.sh
. regress/cluster/conformance.sh
# shellcheck source=regress/cluster/defaults.sh
. regress/cluster/defaults.sh
# shellcheck source=regress/cluster/encryption.sh
. regress/cluster/encryption.sh
# shellcheck source=regress/cluster/handover.sh
. regress/cluster/handover.sh
# shellcheck source=regress/cluster/installer.sh
. regress/cluster/installer.sh
# shellcheck source=regress/cluster/members.sh
. regress/cluster/members.sh
# shellcheck source=regress/cluster/names.sh
. regress/cluster/names.sh
# shellcheck source=regress/cluster/services.sh
. regress/cluster/services.sh
# shellcheck source=regress/cluster/starts.sh
. regress/cluster/starts.sh
# shellcheck source=regress/cluster/truth.sh
. regress/cluster/truth.sh
# shellcheck source=regress/cluster/neighbours.sh
. regress/cluster/neighbours.sh
# shellcheck source=regress/cluster/with_addons.sh
. regress/cluster/with_addons.sh
# shellcheck source=regress/cluster/with_crio.sh
. regress/cluster/with_crio.sh
# shellcheck source=regress/cluster/with_flannel.sh
. regress/cluster/with_flannel.sh
# shellcheck source=regress/cluster/with_flux.sh
. regress/cluster/with_flux.sh
# shellcheck source=regress/cluster/with_k0s.sh
. regress/cluster/with_k0s.sh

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
	[ $status != 0 ] || echo "passed in $SECONDS s, with PROXY=$PROXY STACK=$STACK${HOST_RANGES:+ HOST_RANGES=yes}"
	[ -z "$totals" ] || echo "$totals"
}

[ "$(id -u)" = 0 ] || fail "the cluster needs root"
case $*${HOST_RANGES:+,ranges} in
use)
	set -- start validation missing_secret install rights pod node_port way truth cluster_policy \
	    flows names new_node guides report leftover read_only
	[ "$STACK" != 4 ] || set -- "$@" outside ;;
use,ranges) set -- start install kubelets rights pod node_port way cluster_policy flows new_node ;;
updates)
	set -- start network hand_over outage staggered
	[ "$STACK" != 4 ] || set -- "$@" last_release ;;
updates,ranges) set -- start network hand_over hand_over_password ;;
stuck) set -- start network refused no_image crash_at_start crash_later blackout ;;
habits) set -- habits; [ "$STACK" = 4 ] || set -- ;;
nodes)
	set -- start network full_node node_down daemon_away udp_blocked settings wrong_password \
	    reboot cleartext ;;
encryption | encryption,ranges)
	set -- start network scope_default scope_pods scope_pod_to_node scope_addresses \
	    scope_node_to_node scope_closed scope_test scope_bypass scope_off scope_uninstall ;;
services | services,ranges)
	set -- start network services_pods services_pod_to_node services_node_to_node ;;
starts | starts,ranges) set -- start network first_packets bad_edit ;;
passwords) set -- start network hand_over_password rotation rotate_key rollback secret_first set_env ;;
releases)
	set -- start network upgrade upgrade_chart before_hand_over
	[ "$STACK" = 4 ] || set -- ;;
defaults)
	set -- start manifest_0_9 scope_pods doctor_patches overlay doctor_upgrades argo
	[ "$STACK" = 4 ] || set -- ;;
distributions)
	set -- k3s cluster_cidr kubeadm external_address chained_bandwidth start_closed
	[ "$STACK" = 4 ] || set -- ;;
conformance | conformance,ranges) set -- suites_cluster suites_network suites ;;
k0s)
	needs k0s/bin/k0s
	set -- k0s works policy k0s_suggest k0s_tunnel k0s_update runtime_restart node_reboot \
	    k0s_uninstall ;;
flux)
	needs flux/{helm-controller.{crds,deployment},source-controller.crds}.yaml
	set -- flux flux_adopts works policy flux_update flux_rollback flux_drift runtime_restart \
	    node_reboot flux_uninstall ;;
crio)
	needs crio/bin/{crio,pinns,conmon,crun} crio/multus-daemonset.yml
	set -- crio policy multus works update runtime_restart crio_without_daemon node_reboot uninstall \
	    containerd policy multus ;;
addons | addons,ranges)
	needs addons/{metallb-native,nodelocaldns}.yaml
	set -- addons dns_cache metallb policy addons_serve addons_suggest addons_scopes works \
	    addons_speakers runtime_restart node_reboot dns_cache addons_serve uninstall ;;
flannel)
	needs flannel/kube-flannel.yml
	set -- flannel application move_begins move_and_back move_nodes move_finishes move_ends moved ;;
defaults,ranges | flannel,ranges | k0s,ranges | flux,ranges | crio,ranges) set -- ;;
habits,ranges | stuck,ranges | nodes,ranges | passwords,ranges | releases,ranges | distributions,ranges) set -- ;;
esac
[ $# != 0 ] || { echo "this group has no steps for this kind of cluster"; exit; }
steps=$*
rm -rf "$work/failed"
etc/kubernetes/kubectl-weave/build.sh | install -D /dev/stdin "$work/bin/kubectl-weave"
trap finish EXIT
trap 'exit 1' INT TERM HUP
for step; do
	echo "== $step, after $SECONDS s"
	"step_$step"
done
