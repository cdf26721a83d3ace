# During the move from Flannel, prints each node's answer with "move_warnings" and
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

# These two take a node's facts.
def old_network: (if .encrypted then "encrypted only by Flannel" else "unencrypted" end) as $exposure |
	if .given == "flannel" then finding(CAUSE_MOVE_NODE_LEFT; [$exposure])
	elif .old_names != [] then finding(CAUSE_MOVE_PODS_LEFT; [$exposure])
	elif .old_pods == "reboot" then finding(CAUSE_MOVE_PORT_BLOCKED)
	else empty end;
def changes: select(.given == "flannel") |
	(select(.flannel_address and .address and .flannel_address != .address) |
	    finding(CAUSE_MOVE_ADDRESS; [.flannel_address, .address])),
	(select(.ipv6) | finding(CAUSE_MOVE_IPV6));

def common_notes:
	finding(CAUSE_MOVE_UNDER_WAY; [(map(select(facts | has_moved)) | length), length]),
	($move.policies | select(. != []) | finding(CAUSE_MOVE_POLICIES; [names])),
	(select($move.flannel == null and any(.[] | facts | old_network; true)) | finding(CAUSE_MOVE_NO_FLANNEL));

(map(facts | {node, cordoned, action: node_action($move)}) | next_step($move)) as $next |
[common_notes] as $notes |
.[] | . + {
    move_warnings: [($move.enforcer | values | finding(CAUSE_MOVE_ENFORCER; [.])), (facts | old_network)],
    move_notes: [$notes[], (facts | changes),
	(select(($next.node // .node) == .node) | finding(CAUSE_MOVE_NEXT; [wording[$next.action]]))]} |
if any(facts | old_network; true) then without(CAUSE_PODS_ELSEWHERE) else . end | without(CAUSE_HEALTH_SOURCE) |
if facts.given == "flannel" or (.foreign // "" | contains("flannel")) then .foreign = "" else . end
