# A pod that has lost its sandbox can go on showing its old address. So this prints
# "NAMESPACE POD" for the five pods with the newest events that are not in the
# input, the list of pods without an address.
# Variables: events

def name: "\(.namespace) \(.name)";

INDEX(.items[].metadata | name; .) as $listed |
[$events[].items[] | {pod: .involvedObject | name, lastTimestamp} | select($listed[.pod] | not)] |
group_by(.pod) | map(max_by(.lastTimestamp)) | sort_by(.lastTimestamp) | .[-5:][].pod |
select(test("\\A[a-z0-9][a-z0-9-]* [a-z0-9][a-z0-9.-]*\\z"))
