# Prints the steps from one pod to another. The exit status is 1 after a problem.
# $tried has the lines of the client's own attempts.
# Variables: json tried

def connected: any(.Check == "client") and all(.Result == "ok" or (.Check == "dns" and .Result != "problem"));
# A node's failed probe says nothing about a client that has connected.
def beside_success: select(.Result == "ok" or (.Probe or (.Check | IN("answer", "masquerade", "client")) | not)) |
    if .Result != "problem" then . elif .Check == "weaved" then .Result = "unknown" else .Result = "note" end;

(if $tried | connected then map(beside_success) else . end) | .[:1] + $tried + .[1:] |
map({Node: ""} + del(.Backends, .Address, .Isolated, .Probe)) |
(if any(.Result == "problem") then "problem" else "ok" end) as $result |
if $json then {Result: $result, Checks: .}
else .[] | (.Result + " " * 9)[:9] + (.Check + " " * 11)[:11] +
    (if .Node == "" then "" else "\(.Node): " end) + .Text +
    (if .Advice == "" then "" else "; " + .Advice end) | gsub("[[:cntrl:]]"; " ") end,
("" | halt_error(if $result == "ok" then 0 else 1 end))
