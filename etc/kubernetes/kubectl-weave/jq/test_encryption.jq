# Says how many pairs of nodes are encrypted. Where two nodes have no connection
# of their own, others relay for them.
# Variables: cluster

(length * (length - 1) / 2) as $pairs | map(.node) as $nodes |
(map({(.node): true}) | add) as $known |
([.[] | .node as $self | established[] | select(.Attrs.encrypted) |
    peer_node | select($known[.]) | [$self, .] | sort] | unique | length) as $direct |
if findings(absence, cleartext) != [] then
    "Only \($direct) of \($pairs) pairs of nodes are known to be encrypted."
elif $direct == $pairs then "Every pair of nodes is encrypted: \($pairs) of \($pairs)."
else "\($direct) of \($pairs) pairs of nodes have an encrypted connection. " +
    "The others have none of their own." end,
([.[] | scope] | select(any) | map(.InForce // "pod-to-pod") |
if index("pod-to-pod") then "Traffic to the nodes' own addresses (hostNetwork, hostPort, " +
    "NodePort) is not encrypted; see the value encryptionScope."
elif index("pod-to-node") then "Traffic from a node or hostNetwork pod to another " +
    "node's own address is not encrypted; see the value encryptionScope."
else empty end),
([.[] | clear_family] | unique[] | "\(.) traffic to the nodes' own addresses is not encrypted.")
