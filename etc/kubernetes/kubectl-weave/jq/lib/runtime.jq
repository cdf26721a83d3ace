# Functions for the messages of kubelet and container runtime.

# Leaves out the words around the error, and the ID, which is new at each attempt.
def runtime_error: ltrimstr("(combined from similar events): ") | ltrimstr("Failed to create pod sandbox: ") |
	ltrimstr("rpc error: code = Unknown desc = ") | .[:10000] | gsub("[0-9a-f]{64}"; "ID") |
	ltrimstr("failed to setup network for sandbox \"ID\": ") | rtrimstr("\n") |
	if length > 800 then "\(.[:500]) ... \(.[-295:])" else . end;
