# shellcheck shell=bash disable=SC2154 # the variables are those of check.sh
# The steps of check.sh in which machine 2 is a node of a cluster. The control
# plane and node1 are namespaces of ../cluster/nodes.sh.

# Writes the unit and the kubeconfig of a program of Kubernetes.
share_service() {	# program account option...
	kubectl --kubeconfig "$CLUSTER/$2.conf" config view --flatten >"$share/$1.conf"
	cat >"$share/$1.service" <<-END
	[Unit]
	Wants=network-online.target
	After=network-online.target containerd.service
	[Service]
	ExecStart=/usr/local/bin/$1 --kubeconfig=/mnt/$1.conf ${*:3}
	Restart=always
	RestartSec=5
	[Install]
	WantedBy=multi-user.target
	END
}

# Kubernetes asks for this on each node, whatever its pod network.
prepare_for_kubernetes() {
	on 2 sh -e <<-END
	echo net.ipv4.ip_forward=1 | tee /etc/sysctl.d/kubernetes.conf | sysctl -qp -
	sed -i '/grpc.v1.cri"]\$/a sandbox_image = "pause:latest"' /etc/containerd/config.toml
	cat >>/etc/containerd/config.toml <<TOML
	[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
	runtime_type = "io.containerd.runc.v2"
	options = {SystemdCgroup = true, BinaryName = "$oci_runtime"}
	TOML
	END
}

prepare_as_the_guide_says() {
	local guide=docs/guides/kubernetes.md
	{
		commands $guide 'modprobe br_netfilter'
		commands $guide 'restart containerd'
		[ "$release,$oci_runtime" != trixie,crun ] || commands $guide apparmor_parser
	} | on 2 sh -e >/dev/null
}

step_node() {
	begin
	nodes up 1 "$build/weaved-image.tar"
	nodes account node2 /O=system:nodes/CN=system:node:node2
	cp -L "$CLUSTER"/images/*.tar "$share"
	share_service kubelet node2 --node-ip=10.77.0.2 --cgroup-driver=systemd --housekeeping-interval=60s \
	    --resolv-conf=/run/systemd/resolve/resolv.conf --cluster-dns="$dns" --cluster-domain=cluster.local
	share_service kube-proxy proxy --cluster-cidr=10.32.0.0/12
	boot 2
	on 2 test -e /sys/fs/cgroup/cgroup.controllers || fail "the control groups are not of version 2"
	prepare_for_kubernetes
	prepare_as_the_guide_says
	on 2 sh -e <<-'END'
	for archive in /mnt/*.tar; do ctr -n k8s.io images import "$archive" >/dev/null; done
	cp /mnt/*.service /etc/systemd/system
	systemctl -q enable --now kubelet kube-proxy
	END
	await kubectl get node node2 -o wide
	cat "$work/last"
}

# The nodes have the image already, so "make push" is left out.
step_install() {
	local values=$image profile='containerd.* \(enforce\)' script
	[ "$release,$oci_runtime" != bookworm,crun ] || values+=,privileged=true profile=unconfined
	dns_objects | sed s/node2/node1/ | system apply -f - >/dev/null
	script=$(commands README.md 'helm upgrade' |
	    sed "/make push/d; s|HOST/PATH/weaved:VERSION|$values|; s|/usr/local/bin|$work/bin|")
	KUBECTL_WEAVE_WAIT=$DEADLINE nodes run timeout $((2 * DEADLINE)) sh -ec "$script"
	prints "$profile" system exec "$(daemon_on 2)" -- cat /proc/1/attr/current ||
	    fail "weaved has another profile of AppArmor"
}

web_pod() {		# name node role
	kubectl run "$1" --image "$image" --labels "role=$3" --overrides '{"spec": {"nodeName": "node'"$2"'"}}' \
	    --command -- sh -c 'trap exit TERM; httpd -p 80; sleep 86400 & wait' >/dev/null
}

reaches_server() { kubectl exec "$1" -- nc -v -z -w 10 "$(address_of server)" 80; }
is_refused() { prints 'timed out' reaches_server "$1" >/dev/null; }

policy_holds() {
	await reaches_server friend
	await reaches_server neighbour
	is_refused stranger || fail "the policy admits a stranger"
}

step_policy() {
	web_pod server 2 server
	web_pod neighbour 2 client
	web_pod friend 1 client
	web_pod stranger 1 other
	kubectl wait pods --all --for condition=Ready --timeout "${DEADLINE}s" >/dev/null
	await reaches_server stranger
	kubectl create -f - <<-'END'
	{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "server"},
	"spec": {"podSelector": {"matchLabels": {"role": "server"}}, "ingress": [{
	    "from": [{"podSelector": {"matchLabels": {"role": "client"}}}],
	    "ports": [{"port": 80}, {"port": 7000, "protocol": "SCTP"}]}]}}
	END
	await is_refused stranger
	policy_holds
}

namespace_of() {	# pod
	on 2 ip -all netns exec ip -o address show to "$(address_of "$1")" |
	    awk '$1 == "netns:" { name = $2 } / inet / { print name }'
}

# Both pods are on the machine, because the kernel of node1 may lack SCTP.
step_sctp() {
	local address client server port
	address=$(address_of server) client=$(namespace_of neighbour) server=$(namespace_of server)
	for port in 7000 7001; do
		serve_sctp 2 "$server" $port
		await sctp_answers 2 "$server" "$address:$port"
	done
	sctp_answers 2 "$client" "$address:7000" || fail "the policy refuses the port that it names"
	! sctp_answers 2 "$client" "$address:7001" || fail "the policy admits another port"
}

numbers() { kubectl exec neighbour -- sh -c 'wc -l </tmp/numbers'; }
numbers_beyond() { [ "$(numbers)" -gt "$1" ]; }

# A new daemon must work within 5 s, and the probes of two pods take all of an
# emulated CPU. So this stops the kubelet while the next daemon takes over, but not
# for so long that the node becomes NotReady.
pause_kubelet_at_hand_over() {
	cat >"$share/pause" <<-'END'
	has_logged() { find /var/log/containers -type l -newer /run/update -exec cat {} + | grep -q "$1"; }

	until has_logged 'to step aside'; do sleep 1; done
	systemctl kill --signal STOP kubelet
	SECONDS=0
	until has_logged 'network policies are in force' || [ $SECONDS -ge 30 ]; do sleep 3; done
	systemctl kill --signal CONT kubelet
	END
	on 2 sh -ec 'touch /run/update; systemd-run -q bash /mnt/pause'
}

# One TCP connection from node1 to the machine lasts through the update.
step_hand_over() {
	kubectl exec neighbour -- sh -c 'nc -d -l 7000 >/tmp/numbers 2>&1 &'
	await prints :7000 kubectl exec neighbour -- ss -ltn
	kubectl exec friend -- sh -c "{ while echo \$((n += 1)); do sleep 1; done |
	    nc $(address_of neighbour) 7000; } >/dev/null 2>&1 &"
	await numbers_beyond 0
	pause_kubelet_at_hand_over
	system rollout restart daemonset weave-net
	system rollout status daemonset weave-net --timeout "${DEADLINE}s" >/dev/null
	await has_pods 2
	system logs "$(daemon_on 2)" | grep 'asking the running weaved to step aside' ||
	    fail "the new daemon has not taken over from the old one"
	prints '^0 0$' system get "$(daemon_on 2)" -o 'jsonpath={..restartCount}' >/dev/null || fail "the new pod has restarted"
	await numbers_beyond "$(numbers)"
	policy_holds
}

step_node_reboot() {
	reboot_machine 2
	policy_holds
	await kubectl weave status
	cat "$work/last"
}
