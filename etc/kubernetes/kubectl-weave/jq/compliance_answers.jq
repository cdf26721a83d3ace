# Prints each node with its report, from weavectl or from its log.
# Variables: cluster from_logs seconds texts

include "answers";
include "logged";
# 0.11.0 has no option --brief, and its problems have no numbers.
def brief: if has("Peers") then {Ciphers: [.Peers[] | .Cipher // "none"], OldestKeyAge: ([.Peers[].KeyAge] | max),
	Findings: [{Number: null, Text: .Problems[]}]} + del(.Peers) else . end;
def reports: if $from_logs then each_node({files: .}) | logged_answer({report: .Report})
	else each_node(if .out then {report: (.out[0] | brief)} else {error: last_error} end) end | mark_silent("report");

# The nodes seldom differ about the namespaces, so only a difference is passed on.
foreach reports as $node ({}; ($node.report | {WithoutDefaultDeny, OpenPorts}) as $own | {$own, differs: (.own != $own)};
    ($node | del(.report.WithoutDefaultDeny, .report.OpenPorts)) + if .differs then {namespaces: .own} else {} end)
