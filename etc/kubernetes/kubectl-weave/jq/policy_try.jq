# Prints the flows that would be refused, and the refused ones that would pass.
# The exit status is 1 if one would be refused, and otherwise 2 if the records do
# not suffice to tell. $others has the kinds
# of the objects that were left out, and $changes comes from policy_changes.jq.
# Variables: changes cluster others
include "records";

def by_key(f): [.[].record | f // {} | to_entries[]] | group_by(.key)[] |
	{key: .[0].key, values: map(.value)};
def selects: by_key(.Selects) | .values |= (add | unique);
def unrecorded: gaps[],
	(by_key(.Namespaces) | select(all(.values[]; . == 0)) |
		select(.key | IN(($changes[0] | (.same | map(split("/")[0])) - (.changed // []))[]) | not) |
		"no flow of the namespace \(.key) has been recorded"),
	(map(.record // empty) | select(. != [] and all(.Passing == 0 and .Namespaces == {})) |
		"no flow has been recorded"),
	(selects | select(.values == [] and (.key | IN($changes[0].same[]) | not)) |
		"\(.key) selects no workload; check its labels and namespace");
def unknown: $changes[0].doubts[], (select($changes[0].changed != []) | unrecorded);
def counted($noun): "\(length) \($noun)\(if length == 1 then "" else "s" end)";
# A cluster policy's rule is a phrase, while the name of a NetworkPolicy is one word.
def reason: (.key | ascii_downcase) as $side | .value |
	if .[0] // "" | contains(" ") then "denied by \($side) \(.[0])"
	else "no \($side) rule allows it" +
		if . == [] then "" else "; isolated by " + join(", ") end end;

flows as $flows | ([.[].record.Opens[]?] | merged) as $opened |
($flows[] | "would refuse  \(flow), last seen \(.SecondsAgo | age) ago" +
	if .Partly then ", for some of its pods, ports or addresses" else "" end,
	(.IsolatedBy | to_entries[] | "              " + reason) | clean),
($opened[] | "would allow   \(flow), refused now, last seen \(.SecondsAgo | age) ago" | clean),
(selects | select(.values != []) | "policy        \(.key) selects " +
	(.values | (.[:8] | join(", ")) + if length > 8 then " and more" else "" end) | clean),
($others[0] | select(. != []) |
	"left out      \(counted("object")) other than policies: \(names)" | clean),
(unknown | "cannot tell   " + clean),
(if $flows == [] and $changes[0].changed == [] and $changes[0].doubts == []
	then "0 flows would be refused, because the file changes no policy."
elif $flows == [] and any(.record | not) then "Not all nodes have judged the file."
else if $flows == [] and [unknown] != [] then "Cannot tell whether flows would be refused."
	else "\($flows | counted("flow")) would be refused." end +
	if $opened == [] then "" else " \($opened | counted("refused flow")) would pass." end +
	" Recorded for \(recorded | age)." end +
	" Nothing was changed."),
exit(if $flows != [] then 1 elif [unknown] != [] then 2 else 0 end)
