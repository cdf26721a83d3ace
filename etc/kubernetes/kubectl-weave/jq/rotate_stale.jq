# Lists the pods to restart: node, pod, and "ready" or "idle".
# Variables: cluster round

.[] | select(.up and .stale and (.answers or $round == 1)) |
"\(.node) \(.pod) \(if .ready then "ready" else "idle" end)"
