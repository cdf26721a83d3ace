# Prints the flows, as a table or as JSON.
# Variables: cluster json
include "records";

if $json then {Flows: flows, RecordedSeconds: recorded, Incomplete: gaps}
else ([["CLIENT", "SERVER", "PORT", "LAST", "NOW"]] + (flows | map([.Client.Name,
    .Server.Name, port, (.SecondsAgo | age) + " ago",
    ((if .DependsOnNames then " on " else " by " end) as $by |
    (if .Doubt then "cannot tell: \(.Doubt)" elif .DependsOnNames then "depends"
	elif .Allowed then "allowed" else "refused" end) + (.DecidedBy // {} | to_entries |
	map("\(.key | ascii_downcase) \(.value)") | sort |
	if . == [] then "" else $by + join(" and ") end))])) | table),
"Recorded for \(recorded | age)." end
