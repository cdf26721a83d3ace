# Prints the nodes on which pods of the test do not start, with the reason.
# Variables: cluster events test

$events[0].items as $events | [$test[0].items[] |
select(.status.phase != "Running") | .metadata.name as $pod |
{node: .spec.nodeName, text: ("pods do not start: " + (([$events[] |
    select(.involvedObject.name == $pod and .type == "Warning")] |
    last.message) // .status.message // "the node does not run them"))}] |
unique_by(.node) | grouped
