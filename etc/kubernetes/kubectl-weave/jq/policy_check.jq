# Prints what the nodes have found when they tried the suggested policies. The exit
# status is 1 if a recorded flow would be refused, or a node has not tried them all.
# Variables: cluster
include "records";

[(flows[] | "the suggestions would refuse \(flow); do what their comments say, or add a rule"),
	(findings(select(.record | . == null or .Omitted > 0) |
		{Text: (.refusal // "the suggestions were not tried with all flows")}) | grouped)] as $faults |
([.[].record.Doubts[]? | flow] | select(. != []) |
	"note: cannot tell whether the suggestions admit \(names)" | clean),
($faults[] | "warning: " + clean),
exit(if $faults == [] then 0 else 1 end)
