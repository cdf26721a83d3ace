# Adds to cluster.json the facts of the move from Flannel; see lib/move_steps.jq.
# The input is that file, the nodes, a list with all pods and NetworkPolicies, and
# an object for each line that pod/move.sh has printed.

def number: split(".") | reduce .[] as $byte (0; . * 256 + ($byte | tonumber));
def within($cidr): ($cidr | split("/")) as [$base, $length] | ("\(.)\($base)" | test("^[0-9.]+$")) and
	((number - ($base | number)) | . >= 0 and . < pow(2; 32 - ($length | tonumber)));
def by(key): map(select(key)) | group_by(key) | INDEX(.[0] | key);
def full_name: .metadata | "\(.namespace)/\(.name)";
def condition($type; $status): any(.status.conditions[]?; .type == $type and .status == $status);
def is_ready: condition("Ready"; "True");

# These take a pod. The owner of a static pod is its Node.
def owner: .metadata.ownerReferences[0];
def is_flannel: owner.name // "" | startswith("kube-flannel");
def is_multus: owner.kind == "DaemonSet" and (owner.name | test("multus(-ds.*)?$"));
# After a reboot, a pod shows its old address until it has a new sandbox.
def has_address_in($cidr): (.spec.hostNetwork or condition("PodReadyToStartContainers"; "False") | not) and
	any(.status.podIP | values; within($cidr));
# The runtime deletes a pod with today's configuration, so the old rule for a
# hostPort would stay, and hide that of the next pod.
def has_host_port: any(.spec | (.containers, .initContainers)[]?.ports[]?; .hostPort);
def is_replaced: owner.kind | IN(null, "Node") | not;
# A pod that has come despite the cordon would come again after another drain.
def awaits_drain($cordoned_at): is_replaced and owner.kind != "DaemonSet" and
	($cordoned_at == null or .metadata.creationTimestamp <= $cordoned_at);

def runs_flannel_in_k3s: .metadata.annotations["k3s.io/node-args"] // "" |
	startswith("[\"server\"") and (contains("\"--flannel-backend\",\"none\"") | not);
def enforces_in_k3s: runs_flannel_in_k3s and (.metadata.annotations["k3s.io/node-args"] |
	test("\"--disable-network-policy\"(]|,\"true|,\"-)") | not);
# Takes a pod, and names its container that is known to enforce NetworkPolicies.
def enforcer: (.metadata | "\(.namespace)/\(.ownerReferences[0].name // .name)") as $owner | .spec.containers[]? |
	select((.name | IN("kube-network-policies", "kube-router", "calico-node", "cilium-agent")) and
	    all(.args[]?; . != "--run-firewall=false")) | "the container \(.name) of \($owner)";

# Takes the pods of a node. The exit status 3 is NEEDS_REBOOT of from-flannel.sh.
def cleanup_facts:
	map(select(.metadata.labels.name == "weave-net-move" and .spec.containers[0].args == ["finish"]))[0] |
	(.status.initContainerStatuses[0] | .state.terminated // .lastState.terminated) as $last | {
	    cleanup: (if is_ready then "done" elif $last.exitCode == 3 then "reboot" else "pending" end),
	    obstacle: [$last | select(.exitCode == 1).message | values | split("\n")[] | select(. != "")][-1]};

def node_facts($pods; $files):
	(.spec.podCIDR // "none") as $cidr |
	[.spec.taints[]? | select(.key == "node.kubernetes.io/unschedulable")][0].timeAdded as $cordoned_at |
	($pods | map(select(has_address_in($cidr)))) as $old | {
	    node: .metadata.name,
	    ready: (is_ready and $files.chosen != null and all($pods[] | select(is_flannel or is_multus); is_ready)),
	    cordoned: (.spec.unschedulable == true),
	    drained: (any($pods[]; awaits_drain($cordoned_at)) | not),
	    labelled: (.metadata.labels["weaved/network"] == "weave"),
	    linked: ($files.linked != null),
	    chosen: $files.chosen.network,
	    given: $files.given.network,
	    old_pods: (if $files.stale then "reboot" elif $old == [] then "none"
		elif all($old[]; is_replaced and (has_host_port | not)) then "delete" else "reboot" end),
	    # The others are only for the wording.
	    file: ($files | if .given.network == "other" then .given else .chosen end).file,
	    old_names: ($old | map(full_name)),
	    old_host_port: any($old[]; has_host_port and awaits_drain($cordoned_at)),
	    unowned: ($pods | map(select(owner == null) | full_name)),
	    multus: ($pods | map(select(is_multus) | full_name)),
	    address: [.status.addresses[]? | select(.type == "InternalIP").address][0],
	    flannel_address: .metadata.annotations["flannel.alpha.coreos.com/public-ip"],
	    ipv6: (.metadata.annotations["flannel.alpha.coreos.com/public-ipv6"] != null),
	    encrypted: (.metadata.annotations["flannel.alpha.coreos.com/backend-type"] | IN("wireguard", "ipsec"))
	} + ($pods | cleanup_facts);

.[1].items as $nodes | .[2].items as $items |
($items | map(select(.status.phase | IN("Succeeded", "Failed") | not)) | by(.spec.nodeName)) as $pods |
(.[3:] | by(.node)) as $files |
.[0] | .move += {
    flannel: (if any($pods[][]; is_flannel) then "pods" elif any($nodes[]; runs_flannel_in_k3s) then "k3s" else null end),
    enforcer: [($pods[][] | enforcer), ($nodes[] | select(enforces_in_k3s) | "k3s")][0],
    policies: [$items[] | select(.kind == "NetworkPolicy") | full_name],
    nodes: [$nodes[] | node_facts($pods[.metadata.name] // []; $files[.metadata.name] // [] | INDEX(.role))] |
	INDEX(.node)}
