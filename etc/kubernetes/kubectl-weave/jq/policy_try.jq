# Prints the flows that would be refused. The exit status is 1 if there are any,
# and otherwise 2 if the records do not suffice to tell.
# Variables: cluster
include "records";

def unknown: gaps[], ([.[].record.Namespaces // {} | to_entries[]] | group_by(.key)[] |
	select(all(.value == 0)) | "no flow of the namespace \(.[0].key) has been recorded");
(flows[] | ("would refuse  \(.Client.Name) to \(.Server.Name):\(port), " +
	"last seen \(.SecondsAgo | age) ago"), (.IsolatedBy | to_entries[] |
	"              no \(.key | ascii_downcase) rule allows it" + (.value |
	if . == [] then "" else "; isolated by " + join(", ") end)) | clean),
(unknown | "cannot tell   " + clean),
"\(flows | length) flows would be refused. Recorded for \(recorded | age). " +
	"Nothing was changed.",
exit(if flows != [] then 1 elif [unknown] != [] then 2 else 0 end)
