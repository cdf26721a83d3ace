# Prints each node that has a pod, with its answer.
# Variables: cluster

add as $answers |
$cluster[0].nodes[] | select(.pod) | . + ($answers[.node] // {stale: true})
