# Keeps only those fields of the checked objects that the nodes need.

{items: map(.items[]? // . | {apiVersion, kind, spec,
metadata: .metadata | {name, namespace}})}
