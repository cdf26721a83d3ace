# Prints the nodes on which pods of the test do not start, with the reason.
# Variables: cluster events test
include "runtime";

def reason: .metadata.name as $pod |
	([$events[0].items[] | select(.involvedObject.name == $pod and .type == "Warning")] | last.message) //
	.status.message // "the node does not run them";

findings(.node as $node |
    first($test[0].items[] | select(.spec.nodeName == $node and .status.phase != "Running") | reason) as $reason |
    {Text: ("pods do not start: " + with_cni_advice($reason | runtime_error))}) | grouped
