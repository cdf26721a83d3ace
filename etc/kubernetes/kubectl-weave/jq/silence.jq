# Makes the entry of a node that has not answered. The input has the events of its
# pod's failed probes.
# Variables: error logged node unreachable

{($node): {$error, $logged, $unreachable,
    probe: [.[].items[]?] | max_by(.lastTimestamp).message}}
