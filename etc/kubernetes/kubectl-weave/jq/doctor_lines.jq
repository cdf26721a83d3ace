# Prints the steps from one pod to another. The exit status is 1 after a problem.
# Variables: json

map({Node: ""} + del(.Backends, .Address, .Isolated)) |
(if any(.Result == "problem") then "problem" else "ok" end) as $result |
if $json then {Result: $result, Checks: .}
else .[] | (.Result + " " * 9)[:9] + (.Check + " " * 11)[:11] +
    (if .Node == "" then "" else "\(.Node): " end) + .Text +
    (if .Advice == "" then "" else "; " + .Advice end) | gsub("[[:cntrl:]]"; " ") end,
("" | halt_error(if $result == "ok" then 0 else 1 end))
