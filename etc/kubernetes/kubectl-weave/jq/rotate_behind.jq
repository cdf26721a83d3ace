# Reads the DaemonSet and its pods. Lists the nodes that are up and still have a
# pod from before the last change of the password, also one that is ending.
# Variables: cluster

def checksum: [.metadata.annotations["checksum/password", "weaved/rotated"]];
(.[0].spec.template | checksum) as $wanted |
[.[1].items[] | select(checksum != $wanted).spec.nodeName] as $behind |
$cluster[0].nodes[] | select(.up).node | select(IN($behind[]))
