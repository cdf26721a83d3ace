# Prints the problems and the notes. The exit status is 1 if there is a problem.
# Variables: cluster tiers

def wrong_password: .CauseNumber | IN(1, 24, 25, 26); # see common/cause_table.h
def told($result): .doctor.Checks[]? | select(.Result == $result) |
    (.Peer // "" | if . == "" then ""
    else "to \((sub(".* at "; "") | node_at) // .): " end) +
    .Text + (.Advice | if . == "" then "" else "; " + . end);
(findings(absence, told("problem"), cleartext, guard_findings, pods_network,
    (select(any(.connections[]?; wrong_password and peer_node)) |
	"nodes have different passwords; run: kubectl weave rotate-key finish"),
    (select($tiers and .status and ([.status.Policy.ClusterPolicies[]?] | add // 0) == 0) |
	"the ClusterNetworkPolicies are not in force; weaved needs the chart of " +
	"this version with policies=true, and their API version v1alpha2"),
    (select(.status and .doctor == null) | "weavectl doctor did not answer"))) as $problems |
($problems | if . == [] then "ok       no problem found on \($cluster[0].nodes | length) nodes"
else "problem  " + grouped end),
(findings(told("note")) | "note     " + grouped),
exit(if $problems == [] then 0 else 1 end)
