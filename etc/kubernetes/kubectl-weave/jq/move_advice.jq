# During the move from Flannel, prints each node's answer with "move_warning" and
# "move_notes" in place of the findings that advise to remove Flannel's file
# (508) and its rule for masquerading (661), which the move still needs.
# Variables: cluster

$cluster[0].move as $move |
def facts: $move.nodes[.node];
def stage: if .foreign == null then "unknown"
	elif .foreign | contains("flannel") then (if facts.labelled then "switching" else "flannel" end)
	elif .foreign != "" then "unknown"
	elif facts.old_pods then "reboot" else "moved" end;
def first_with(condition; text): first(.[] | select(condition) | {node, text: text});
def without($number): del((.status.Findings, .doctor.Checks)[]? | select(.Number == $number));
def see_mover: "see the log of its pod of weave-net-move";
# One node at a time, so a node whose move has begun comes first.
def next_step:
	first_with(stage == "unknown" or (facts.ready and .ready | not); "wait until this node and its networks are ready") //
	first_with(stage == "switching"; "wait until this node follows its label; after a minute, " + see_mover) //
	first_with(stage == "reboot"; if facts.cordoned then "reboot this node" else "drain and reboot this node" end) //
	first_with(stage == "flannel" and facts.cordoned; "kubectl label node \(.node) weaved/network=weave; " +
	    "or, to take it back, reboot and uncordon it") //
	first_with(facts.cordoned; "kubectl uncordon \(.node)") //
	first_with(stage == "flannel"; "kubectl drain \(.node) --ignore-daemonsets --delete-emptydir-data") //
	first_with($move.step == "finish" and (facts.clean | not);
	    "wait until Flannel's rules are removed from this node; after a minute, " + see_mover) //
	{text: (.[0] | if $move.flannel then "delete Flannel, after which no node can go back"
	    elif $move.step != "finish" then helm_upgrade("fromFlannel=finish")
	    else helm_upgrade("fromFlannel=false,policies=true") end)};
next_step as $next |
"move from Flannel: \(map(select(stage == "moved")) | length) of \(length) nodes have moved, and network policies are off; see docs/guides/migrate-flannel.md" as $progress |
.[] | . + {
    move_warning: (if stage == "reboot" then "some pods are on Flannel, so their traffic is in clear"
	elif stage | IN("flannel", "switching") then "still on Flannel, so the pods' traffic is in clear" else null end),
    move_notes: [$progress,
	($move.policies | select(. != []) | "the last step turns on NetworkPolicies that Flannel has ignored; " +
	    "try them first, as that guide says: " + names),
	(select(($next.node // .node) == .node) | "next step: " + $next.text)]} |
if .move_warning then without(508) else . end | without(661) |
if .foreign // "" | contains("flannel") then .foreign = "" else . end
