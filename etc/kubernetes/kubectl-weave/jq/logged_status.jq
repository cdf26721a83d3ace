# Like node_answers.jq, for the files of read_reports.
# Variables: cluster seconds texts

include "answers";
include "logged";
each_node({files: .}) | .files as $files |
logged_answer({status: .Status, connections: .OtherConnections, unlisted_connections: .EncryptedConnections}) |
. + ((select(.status and .installer == null) | $files.cni[0] | strings | @base64d? | split("\n") | cni) //
    {installer_log: $files.installer[-1]}) |
mark_silent("status")
