# Prints the problems and the notes. The exit status is 1 if there is a problem.
# Variables: cluster json tiers

def wrong_password: .CauseNumber | IN(1, 24, 25, 26); # see common/cause_table.h
def told($result): .doctor.Checks[]? | select(.Result == $result and (follows | not)) |
    sentence;
(findings(beside(told("problem")),
    (select(any(.connections[]?; wrong_password and peer_node)) |
	"nodes have different passwords; run: kubectl weave rotate-key finish"),
    (select($tiers and .status and ([.status.Policy.ClusterPolicies[]?] | add // 0) == 0) |
	"the ClusterNetworkPolicies are not in force; weaved needs the chart of " +
	"this version with policies=true, and their API version v1alpha2"),
    (select(.status and .doctor == null) | "weavectl doctor did not answer"))) as $problems |
if $json then {Result: (if $problems == [] then "ok" else "problem" end),
    Checks: [($problems[] | {Node: .node, Result: "problem", Text: .text}),
	(findings(told("note"))[] | {Node: .node, Result: "note", Text: .text})]} else
($problems | if . == [] then "ok       no problem found on \($cluster[0].nodes | length) nodes"
else "problem  " + grouped end),
(findings(told("note")) | "note     " + grouped) end,
exit(if $problems == [] then 0 else 1 end)
