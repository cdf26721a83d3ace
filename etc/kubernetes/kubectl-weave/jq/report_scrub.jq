# Removes what may be a password: in the environment or the arguments of a
# container, in annotations that repeat them, and in the ConfigMap's data.

del(.. | objects | .managedFields) |
(.. | objects | select(has("annotations")).annotations) |=
    with_entries(select(.key | startswith("kube-peers.weave.works/"))) |
(.. | objects | select(has("name") and has("value") and
    (.name | test("pass|secret|token|key"; "i"))).value) = "(removed)" |
(.. | objects | (.command, .args | arrays)) |= (. as $all | [keys[] |
    if . > 0 and ($all[. - 1] | test("-password$")) then "(removed)" else $all[.] end]) |
(.. | strings) |= sub("(?<start>-password|PASSWORD)[= ](.|\n)*"; "\(.start) (removed)") |
del(.. | objects | .data, .binaryData)
