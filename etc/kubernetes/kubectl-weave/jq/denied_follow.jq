# Prints a line for each new or changed Event of a watch.

select(.type != "DELETED").object |
"\(.involvedObject.namespace)/\(.involvedObject.name): \(.message)" | gsub("[[:cntrl:]]"; " ")
