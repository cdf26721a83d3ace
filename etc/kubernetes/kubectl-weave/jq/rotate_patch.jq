# Makes the new Secret from the new password, the stored Secret and the hash of
# the old password.
# Variables: key mark name

. as [$new, $old, $hash] | select($new | length == 32) |
{apiVersion: "v1", kind: "Secret", metadata: {name: $name,
    resourceVersion: $old.metadata.resourceVersion,
    annotations: {($mark): "unfinished"}},
data: {($key): $new, "retired-passwords":
    (($old.data["retired-passwords"] // "" | @base64d) + $hash)} |
    map_values(@base64)}
