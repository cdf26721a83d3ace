# Functions for the flows that the nodes have recorded. Both nodes of a
# connection record it, so equal flows are merged.

def age: if . < 120 then "\(.) s" elif . < 7200 then "\(. / 60 | floor) min"
	elif . < 172800 then "\(. / 3600 | floor) h" else "\(. / 86400 | floor) days" end;
def port: "\(.Port)/\(.Protocol)\(if .IPv6 then "6" else "" end)";
def flows: [.[].record.Flows[]?] |
	group_by([.Client.Name, .Server.Name, .Port, .Protocol, .IPv6, .Client, .Server]) |
	map(.[0] + {FirstSecondsAgo: map(.FirstSecondsAgo) | max,
		SecondsAgo: map(.SecondsAgo) | min, Passed: any(.Passed), Allowed: all(.Allowed)});
def recorded: map(.record.RecordedSeconds // empty) | min // 0;
def gaps: [findings(if .record then .record |
	(select(.Lost > 0) | "some connections were not recorded"),
	(select(.Omitted > 0) | "some flows were left out of the answer"),
	(select(.Uncertain > 0) |
		"some flows stand for several pods or addresses, which the file may tell apart")
	else absence end) | grouped];
