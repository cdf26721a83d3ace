# Prints the namespace of the test. Its clients need NET_ADMIN.
# Variables: name

{apiVersion: "v1", kind: "Namespace",
metadata: {name: $name, labels:
    {"pod-security.kubernetes.io/enforce": "privileged"}}}
