# Prints an object for each line that pod/move.sh has printed.
# Variables: cluster texts

include "answers";
files_by_node | keys[] as $node | .[$node].network[] | split(" ") |
{$node, role: .[0], network: .[1], file: .[2:] | join(" ")}
