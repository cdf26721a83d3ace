# Prints each node with its answer. A good answer has the field $field.
# Variables: cluster field

add as $answers |
$cluster[0].nodes[] | . + ($answers[.node] // {error: ""}) |
if .[$field] == null and .running
then .state = "does not answer" else . end
