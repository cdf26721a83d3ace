# Prints the warnings, and a line for each node.
# Variables: cluster json

if $json then {Nodes: map({Name: .node, Warnings: [warnings], Notes: [notes],
    Status: .status})} else
([(findings(warnings) | grouped | "warning: " + .),
    (findings(notes) | grouped | "note: " + .)] | select(. != []) | .[], ""),
([["NODE", "STATE", "VERSION", "CONNECTED", "ENCRYPTED", "GUARD", "POLICIES"] +
    if any(scope) then ["SCOPE"] else [] end] +
(map(. + {count: [warnings] | length}) | sort_by(.count == 0, .node) |
    map([.node] + if .status then [
	(if .count > 0 then "warning" elif $cluster[0].sandboxes then "ok" else "unknown" end), .status.Version,
	(established | length),
	(established | map(select(.Attrs.encrypted)) | length),
	(if .status.Guard.On then "on" else "off" end),
	.status.Policy.State // "off", scope.InForce // "pod-to-pod"]
    else [if unreachable then "unknown" else "down" end, "-", "-", "-", "-", "-", "-"] end)) |
    (.[0] | length) as $columns | map(.[:$columns]) | table) end
