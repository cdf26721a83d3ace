# Prints the steps from one pod to another. The exit status is 1 after a problem.
# $tried has the lines of the client's own attempts.
# Variables: json tried

def connected: any(.Check == "client") and all(.Result == "ok" or (.Check == "dns" and .Result != "problem"));
# A node's failed probe says nothing about a client that has connected.
def beside_success: select(.Result == "ok" or (.Probe or (.Check | IN("answer", "masquerade", "client")) | not)) |
    if .Result != "problem" then . elif .Check == "weaved" then .Result = "unknown" else .Result = "note" end;
# A client that lacks the programs fails at each attempt for the same reason.
def without_repeats: if any(.Check == "client" and .Result == "unknown")
    then map(select(.Check != "dns" or .Result != "unknown")) else . end;
def conclusion: if any(.Result == "problem") then "a problem; the last line \"problem\" is closest to its cause"
    elif $tried | connected then "the client connects"
    elif any(.Result == "unknown" and (.Check | IN("weaved", "policy"))) then "cannot tell; see the lines \"unknown\""
    else "no problem found, but the client itself has not shown that it connects" end;

(if $tried | connected then map(beside_success) else . end) | .[:1] + ($tried | without_repeats) + .[1:] |
map({Node: ""} + del(.Backends, .Address, .Isolated, .Probe)) |
(if any(.Result == "problem") then "problem" else "ok" end) as $result |
if $json then {Result: $result, Checks: .}
else (.[] | (.Result + " " * 9)[:9] + (.Check + " " * 11)[:11] +
    (if .Node == "" then "" else "\(.Node): " end) + .Text +
    (if .Advice == "" then "" else "; " + .Advice end) | gsub("[[:cntrl:]]"; " ")),
    "Result: \(conclusion)" end,
("" | halt_error(if $result == "ok" then 0 else 1 end))
