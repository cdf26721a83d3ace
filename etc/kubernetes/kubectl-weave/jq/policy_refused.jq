# Prints, as YAML, policies that admit the refused flows of the workload $name in
# the namespace $only. $kind may be empty. The input is from refused_flows.jq.
#
# A "permit" is one side of such a flow, {side, subject, peer, flow}. Each gets a
# policy with a name of its own, so that a later run replaces no earlier rule. That
# policy has only the direction that refuses, so that it isolates nothing further.
# Variables: cluster context kind name only
include "records";
include "objects";
include "blocks";
include "workloads";
include "runs";
include "suggest_index";
include "suggest_peers";
include "suggest_grants";
include "suggest_policy";
include "yaml";

# Takes an end of a flow.
def is_chosen: .Namespace == $only and
	if $kind == "Pod" then any(.pods[]; .kind == "Pod" and .name == $name)
	elif $kind == "Job" then any(.pods[].owner; .kind == "Job" and .name == $name) or (is_job and short_name == $name)
	elif $kind == "" then short_name == $name or any(.pods[]; .name == $name)
	else .Kind == $kind and short_name == $name end;

# These take a flow.
def is_dns: .Port == 53 or (.Protocol == "udp" and (.Server | is_cluster_dns));
def permits: . as $flow |
	{side: "Egress", subject: .Client, peer: .Server}, {side: "Ingress", subject: .Server, peer: .Client} |
	select($flow.Refusers[.side] and .subject.Namespace) | . + {$flow, refuser: $flow.Refusers[.side]};

# These take a permit. This returns why no policy of the namespace can help, if so.
def obstacle: (.side | ascii_downcase) as $direction | .subject as $subject |
	if .subject.Namespace != $only then
		"the \($direction) of \($subject.Name) refuses it. Its owners can run: kubectl weave policy suggest " +
		"-n \($subject.Namespace) --refused \($subject | short_name)"
	elif .refuser == "Admin" then "a cluster policy denies the \($direction), which no NetworkPolicy can override. Ask the cluster's operator."
	elif .refuser == "Limit" then "the namespace's policies exceed a limit of weaved. Ask the cluster's operator."
	elif .subject | is_selectable | not then "\($subject.Name) has no lasting label, so no policy can select it."
	else null end;

# Without the objects of its namespace, a peer's notes would be wrong.
def with_peer_notes: .Namespace as $in |
	if $in == null then .
	elif is_cluster_dns then .selector = {matchLabels: {"k8s-app": "kube-dns"}} | .notes = []
	elif .selector == {} then .notes = ["\(.Name) has no label that names it, so all pods of its namespace are admitted."]
	elif any($context[0][]; .namespace == $in) or .selector.matchLabels["weaved/workload"] then .
	else .notes = ["Ask the owners of \(.Name) whether the labels used for it are its own, and will stay."] end;

def grants($index): (.flow | (.Client, .Server) |= with_peer_notes) as $flow |
	if .side == "Ingress" then .subject | client_grants($index; $flow)
	elif $flow | is_dns then {port: {port: $flow.Port, protocol: ("TCP", "UDP")}} + ($flow.Server | end_peers($index; $flow.IPv6))
	else server_grants($index; $flow) end;

def permit_name: (.subject | title | .[:90]) + if .side == "Ingress" then "-from-" else "-to-" end +
	(.peer | if .Node then "nodes" elif .Namespace == $only then short_name else .Name end | .[:70]) + "-" +
	(if .side == "Egress" and (.flow | is_dns) then "dns" else .flow | port end) | as_name;

def permit_notes:
	"Admits \(.flow | flow), last refused \(.flow.SecondsAgo | age) ago.", .subject.notes[],
	(select(.flow.Combined) | "This is one of many refused connections, as in a scan. The Events lack the others."),
	(select(.side == "Egress" and (.flow | is_dns)) |
		"Without DNS, a pod cannot try its servers. Apply this, let it try again, and repeat the command."),
	(select(.refuser == "Baseline") | "So far only a cluster policy refuses this. With this policy, " +
		"all other \(.side | ascii_downcase) of \(.subject.Name) needs a rule, too.");

# Takes the permits of one policy.
def document($index; $position): (map(grants($index)) | without_covered) as $grants |
	(.[0] | permit_name | unused_name($index; $position)) as $name | .[0] as {$side, $subject} |
	($grants | rules(if $side == "Ingress" then "from" else "to" end)) as $rules |
	if $rules == [] then "No policy for \(.[0].flow | flow): \($grants[].note)" | comment
	else "---", (([.[] | permit_notes] + [$grants[] | grant_notes] | unique[]) | comment),
		({podSelector: $subject.selector, policyTypes: [$side], ($side | ascii_downcase): $rules} | policy($name) | yaml)
	end;

suggest_index as $index |
[$index.flows_from[][], ($index.flows_to[][] | select(.Client.Namespace | not)) |
	select(any(.Client, .Server; is_chosen)) | permits] |
if . == [] then
	[$index.workloads[] | select(.Namespace == $only) | short_name] |
	"kubectl weave: no refused connection of \($only)/\($name) is known" +
	(if . == [] then "" else "; these have some: \(names)" end | clean) + "\n" | halt_error(1)
else
	("Each policy admits one refused flow. Delete those whose flow should stay refused." | comment),
	(.[] | select(obstacle) | "No policy for \(.flow | flow): \(obstacle)" | comment),
	(map(select(obstacle | not)) | group_by(permit_name)[] | group_by(.subject.selector) |
		to_entries[] | .key as $position | .value | document($index; $position))
end
