# Lists the pods of the test that run. Leaves out nodes that lack one of their
# pods.

[.items[] | select(.status.phase == "Running")] |
group_by(.spec.nodeName) | map(select(map(select(.metadata.labels.role != "host")) | length == 2)[])
