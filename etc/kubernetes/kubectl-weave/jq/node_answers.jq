# Prints each node with what ask_node has found out.
# Variables: cluster texts

include "answers";
def first_logged_error: first(.log[]? | capture("^(weaved|[0-9T:.-]*Z error [a-z]*): (?<text>.*)").text) // "";
each_node(if printed | length >= 2 then
	(printed | {status: .[0], connections: .[1], doctor: .[2]}) + {stale: extra.stale} +
	(((extra.cni | strings | @base64d? | split("\n")) // .cni | values | cni) //
	    {installer_log: .installer[-1]})
    else {error: last_error, logged: first_logged_error, unreachable: has("unreachable"),
	probe: [.events[]?.items[]?] | max_by(.lastTimestamp).message} end) |
mark_silent("status")
