# Prints each node with its recorded flows, or with its error.
# Variables: cluster texts

include "answers";
each_node((.out[0] | objects | select(.Flows) | {record: .}) //
    (last_error | {error: ., refusal: (select(startswith("weavectl: "))[10:] // null)})) |
mark_silent("record")
