# Prints the refused connections of all nodes, the newest last.
# Variables: json only

def refusers($side; $isolating): ($side | ascii_downcase) as $direction |
	(.[$side + "ClusterRules"][]? | select(.Action == "Deny") |
		"\($direction) rule \(.Rule) of the cluster policy \(.Policy)"),
	"the \($direction) policy \($isolating[]?)",
	(select(.Refusers[$side] == "OtherNamespace") | "the \($direction) of a pod in another namespace");
def policies: [refusers("Egress"; .ClientIsolatedBy), refusers("Ingress"; .ServerIsolatedBy)] |
	if . == [] then "" else " by " + join(" and ") end;
[.[] | {Node: .node} + .denied.Refusals[]? |
	select($only == "" or any(.Client, .Server; startswith($only + "/")))] | sort_by(-.SecondsAgo) |
if $json then . else .[] |
	"\(.Node): \(.Client) to \(if .Server | contains("/") then .Server else .ServerName // .Server end)" +
	" (\(.ServerAddress)) port \(.Port)/\(.Protocol)\(if .Combined then " and further connections" else "" end)," +
	" \(.Packets) packet\(if .Packets == 1 then "" else "s" end)," +
	" the last \(.SecondsAgo) s ago, refused\(policies)\(if .DNS then ": " + .DNS else "" end)" | clean end
