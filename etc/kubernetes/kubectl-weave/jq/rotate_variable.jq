# Prints a patch that takes WEAVE_PASSWORD from the Secret.
# Variables: key name

{spec: {template: {spec: {containers: [{name: "weave", env: [{
name: "WEAVE_PASSWORD", value: null,
valueFrom: {secretKeyRef: {name: $name, key: $key, optional: true}}}]}]}}}}
