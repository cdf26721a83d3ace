# Sorts the objects of the user's files. The policies of a namespace that the
# files have yet to make are "early", because the API server would refuse them.
# $present has those of the files' namespaces and workloads that exist.
# Variables: only present
include "objects";

[objects_of] | (map(select(.kind == "Namespace").metadata.name) -
	[$present | objects_of | select(.kind == "Namespace").metadata.name]) as $new |
map(select(is_policy)) as $policies |
def early: .kind == "NetworkPolicy" and ((.metadata.namespace // $only) | IN($new[]));
{others: map(select(is_policy | not).kind),
early: $policies | map(select(early) | .metadata.namespace //= $only),
policies: {apiVersion: "v1", kind: "List", items: $policies | map(select(early | not))}}
