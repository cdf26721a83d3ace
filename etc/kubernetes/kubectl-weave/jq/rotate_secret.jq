# Reads the DaemonSet. Prints the name and the key of the Secret, whether
# WEAVE_PASSWORD was overwritten, how many nodes may restart at once, and whether
# an update starts new pods beside the old ones. Prints "moving" or "none" if the
# password cannot be changed.

[.spec.template.spec.containers[] | select(.name == "weave").env[]? |
    select(.name == "WEAVE_PASSWORD")][0] as $variable |
($variable.value // "" | test("secretKeyRef|^valueFrom:")) as $overwritten |
($variable.valueFrom.secretKeyRef // {} | [.name, .key]) as $reference |
.status.desiredNumberScheduled as $nodes |
.spec.updateStrategy.rollingUpdate as $rolling |
($rolling.maxSurge // 0 | IN(0, "0%") | not) as $surge |
if .spec.updateStrategy.type == "OnDelete" and
    (.status.updatedNumberScheduled // 0) < $nodes then "moving"
elif $reference[0] or $overwritten then [if $overwritten then
    .metadata.annotations["weaved/password-secret"] // "weave-passwd/weave-passwd" |
	split("/")[] else $reference[] end, $overwritten,
    (if $surge then $rolling.maxSurge else $rolling.maxUnavailable // 1 end |
	if type == "string" then rtrimstr("%") | tonumber * $nodes / 100 | ceil
	else . end | [., 1] | max), $surge | tostring] | join(" ")
else "none" end
