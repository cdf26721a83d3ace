# Prints each node with the value that it has printed as $field, or with its error.
# Variables: cluster field texts

include "answers";
each_node(if .out then {($field): .out[0]} else {error: last_error} end) | mark_silent($field)
