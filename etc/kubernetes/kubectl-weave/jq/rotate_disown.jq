# Prints a patch that removes this plugin from the managers of fields.

[.metadata.managedFields | to_entries | reverse[] |
select(.value.manager == "kubectl-weave") | "/metadata/managedFields/\(.key)" |
{op: "test", path: "\(.)/manager", value: "kubectl-weave"}, {op: "remove", path: .}]
