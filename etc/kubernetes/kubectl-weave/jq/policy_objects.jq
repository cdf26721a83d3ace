# Keeps only those fields of the checked objects that the nodes need. Of two
# policies with one name the last one counts, as with kubectl apply.
# Variables: delete
include "objects";

{items: [objects_of | select(is_policy) |
	{apiVersion, kind, metadata: .metadata | {name, namespace}} +
	if $delete then {"$patch": "delete"} else {spec} end] |
group_by(.metadata) | map(last)}
