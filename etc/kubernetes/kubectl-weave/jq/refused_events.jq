# Makes an answer like a node's record of flows from a list of Events. The newest
# comes first, because that one says who refuses a flow that has several.
include "refusal_events";

{record: {Flows: [.items[] | refusal] | sort_by(.SecondsAgo) | map(
	{Client: .ClientWorkload, Server: .ServerWorkload, Port, Protocol, IPv6, SecondsAgo, Refusers, Combined})}}
