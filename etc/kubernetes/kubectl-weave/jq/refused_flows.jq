# Keeps only the flows of a node's record that were refused, and still would be.
# They are marked like flows that pass, because suggestions are made for those.

if .record then .record |= (del(.FromOwnNode) | .Flows |= map(
	select(.Refusers and (.Passed or .Group or .Doubt | not)) | .Passed = true | .Allowed = true))
else . end
