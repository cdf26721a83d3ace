# Makes an answer like a node's from a list of Events.
# Variables: since
include "refusal_events";

(($since[:-1] | tonumber) * {s: 1, m: 60, h: 3600, d: 86400}[$since[-1:]]) as $seconds |
{denied: {Refusals: refusals | map(select(.SecondsAgo <= $seconds) |
	del(.Pod, .ClientWorkload, .ServerWorkload))}}
