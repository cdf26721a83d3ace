# Prints the refused connections of all nodes, the newest last.
# Variables: json only

def policies: [(.EgressClusterRules[]?, .IngressClusterRules[]? | select(.Action == "Deny") |
	"rule \(.Rule) of the cluster policy \(.Policy)"), .ClientIsolatedBy[]?, .ServerIsolatedBy[]?] |
	if . == [] then "" else " by " + join(" and ") end;
[.[] | {Node: .node} + .denied.Refusals[]? |
	select($only == "" or any(.Client, .Server; startswith($only + "/")))] | sort_by(-.SecondsAgo) |
if $json then . else .[] |
	"\(.Node): \(.Client) to \(if .Server | contains("/") then .Server else .ServerName // .Server end)" +
	" (\(.ServerAddress)) port \(.Port)/\(.Protocol), \(.Packets) packet\(if .Packets == 1 then "" else "s" end)," +
	" the last \(.SecondsAgo) s ago, refused\(policies)\(if .DNS then ": " + .DNS else "" end)" end
