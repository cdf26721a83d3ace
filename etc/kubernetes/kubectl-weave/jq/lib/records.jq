# Functions for the flows that the nodes have recorded. Both nodes of a
# connection record it, so equal flows are merged.

def port: "\(.Port)\(.EndPort // "" | if . == "" then . else "-\(.)" end)/" +
	"\(.Protocol)\(if .IPv6 then "6" else "" end)";
def flow: "\(.Client.Name) to \(.Server.Name):\(port)";
def owned: .Kind != null and .Kind != "None" and .Kind != "Job";
def identity: if owned then {Name, Kind} else del(.Kind) end;
def shared: reduce .[1:][] as $other (.[0]; with_entries(select($other[.key] == .value)));
def merged_end: max_by(.Kind) + if .[0] | owned then {Labels: map(.Labels) | shared} else {} end;
def merged: group_by([.Client.Name, .Server.Name, .Port, .EndPort, .Protocol, .IPv6,
		(.Client, .Server | identity)]) |
	map(.[0] + {Client: map(.Client) | merged_end, Server: map(.Server) | merged_end,
		FirstSecondsAgo: map(.FirstSecondsAgo) | max, SecondsAgo: map(.SecondsAgo) | min,
		Passed: any(.Passed), Allowed: all(.Allowed)});
def flows: [.[].record.Flows[]?] | merged;
# A record that is about as old as its node has missed nothing.
def recorded: map(select(.record) | {seconds: .record.RecordedSeconds,
		life: (now - (.created | fromdate? // 0))}) |
	[(map(.seconds) | max // 0), (.[] | select(.life > .seconds + 900).seconds)] | min;
def record_gaps:
	(select(.Lost > 0) | "some connections were not recorded" +
		([.Losses[]?.By | select(. != "")] |
		if . == [] then "" else "; too many flows come from or go to " + names end)),
	(select(.Omitted > 0) | "some flows were left out of the answer"),
	(select(.Waiting > 0) |
		"a pod has talked that the API server does not list yet; try again in a minute"),
	(select(.Uncertain > 0) |
		"some flows stand for several pods or addresses, which the file may tell apart, or depend on domainNames" +
		", on who listens to a multicast or broadcast, or on a deleted namespace" +
		([.Doubts[]? | flow] | if . == [] then "" else ": " + names end));
def gaps: [findings(if .record then {Text: (.record | record_gaps)}
	elif .refusal then {Text: .refusal} else absence end) | grouped];
