# During the move from Flannel, prints each node's answer with "move_warning" and
# "move_notes" in place of the findings that advise to remove Flannel's file
# (CAUSE_PODS_ELSEWHERE) and its rule for masquerading (CAUSE_HEALTH_SOURCE), which the move still needs.
# Variables: cluster

include "move_steps";

$cluster[0].move as $move |
def facts: (.ready and .status != null) as $serves | $move.nodes[.node] | .ready = (.ready and $serves);
def without($number): del((.status.Findings, .doctor.Checks)[]? | select(.Number == $number));
def guide: "docs/guides/migrate-flannel.md";
def see_mover: "after a minute, see the log of the container move in its pod of weave-net-move";
def when(condition; text): if condition then text else "" end;
def delete_pods: map(split("/")) | group_by(.[0]) |
	map("kubectl -n \(.[0][0]) delete pod \(map(.[1]) | join(" "))") | join(" && ");

# Takes a node's answer, and returns the words for each action.
def wording: {
	resume: helm_upgrade("fromFlannel=true"),
	finish: helm_upgrade("fromFlannel=finish"),
	"end": helm_upgrade("fromFlannel=false,policies=true"),
	delete_flannel: (if $move.flannel == "k3s" then "turn off the Flannel of k3s, in the order of \(guide)#k3s"
	    else "delete Flannel, after which no node can go back" end)
} + (facts | {
	await_node: "wait until this node and its networks are ready",
	await_link: "wait until this node follows its label; \(see_mover)",
	await_cleanup: (if .obstacle then "\(.obstacle); the node tries again within five minutes"
	    else "wait until Flannel's rules are removed from this node; \(see_mover)" end),
	clear_file: "make the CNI configuration \(.file) lead to that of weaved, or give it a later name",
	restart_multus: ((if .multus == [] then "restart Multus on this node" else .multus | delete_pods end) +
	    "; Multus chooses its network when it starts; if this step comes again, see \(guide)#multus"),
	drain: ("kubectl drain \(.node) --ignore-daemonsets --delete-emptydir-data" +
	    when(.unowned != []; "; first delete these pods, which no controller would replace: \(.unowned | names)") +
	    when(.old_host_port and .given == "weave"; "; then reboot this node, or Flannel's rules for hostPorts stay")),
	"label": ("kubectl label node \(.node) weaved/network=weave --overwrite" +
	    when($move.flannel; "; or, to take it back, reboot and uncordon it")),
	delete_pods: (.old_names | delete_pods),
	reboot: "reboot this node",
	uncordon: "kubectl uncordon \(.node)"});

def warning: facts | (if .encrypted then "encrypted only by Flannel" else "in clear" end) as $exposure |
	if .given == "flannel" then "still on Flannel, so the pods' traffic is \($exposure)"
	elif .old_names != [] then "some pods are on Flannel, so their traffic is \($exposure)"
	elif .old_pods == "reboot" then "Flannel's old rule for a hostPort blocks that port until a reboot"
	else null end;

def cluster_notes:
	"move from Flannel: \(map(select(facts | has_moved)) | length) of \(length) nodes have moved, " +
	    "and weaved's network policies are off; see \(guide)",
	($move.policies | select(. != []) |
	    "weaved enforces these NetworkPolicies from the last step on; try them first, as that guide says: \(names)"),
	(select($move.flannel == null and any(warning)) | "Flannel has no pods; if you have deleted it, " +
	    "install it again, because a node that reboots without it cannot reach the pods on Flannel");

(map(facts | {node, cordoned, action: node_action($move)}) | next_step($move)) as $next |
[cluster_notes] as $notes |
.[] | . + {
    move_warning: warning,
    move_notes: [$notes[], (select(($next.node // .node) == .node) | "next step: " + wording[$next.action])]} |
if .move_warning then without(CAUSE_PODS_ELSEWHERE) else . end | without(CAUSE_HEALTH_SOURCE) |
if facts.given == "flannel" or (.foreign // "" | contains("flannel")) then .foreign = "" else . end
