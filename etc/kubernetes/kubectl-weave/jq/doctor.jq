# Prints the problems and the notes. The exit status is 1 if there is a problem.
# Variables: cluster json kubelets tiers

def wrong_password: .CauseNumber | IN(1, 24, 25, 26); # see common/cause_table.h
def told($result): .doctor.Checks[]? | select(.Result == $result and (follows | not)) |
    sentence;
def notes: told("note"), (select($kubelets | .other == null or .range == null) |
    "could not try whether kubelets can undo hostRanges, which needs the right to impersonate them");
(findings(beside(told("problem")),
    (select(any(.connections[]?; wrong_password and peer_node)) |
	"nodes have different passwords; run: kubectl weave password finish"),
    (select($tiers and .status and ([.status.Policy.ClusterPolicies[]?] | add // 0) == 0) |
	"the ClusterNetworkPolicies are not in force; weaved needs the chart of " +
	"this version with policies=true, and their API version v1alpha2"),
    (select($kubelets.other) | "hostRanges protects nothing, because a kubelet can change other " +
	"nodes; enable the admission plugin NodeRestriction in kube-apiserver"),
    (select($kubelets.range) | "a new kubelet can take the range of another node; install the " +
	"chart's ValidatingAdmissionPolicy weaved-kubelets and its binding"),
    (select(.status and .doctor == null) | "weavectl doctor did not answer"))) as $problems |
if $json then {Result: (if $problems == [] then "ok" else "problem" end),
    Checks: [($problems[] | {Node: .node, Result: "problem", Text: .text}),
	(findings(notes)[] | {Node: .node, Result: "note", Text: .text})]} else
($problems | if . == [] then "ok       no problem found on \($cluster[0].nodes | length) nodes"
else "problem  " + grouped end),
(findings(notes) | "note     " + grouped) end,
exit(if $problems == [] then 0 else 1 end)
