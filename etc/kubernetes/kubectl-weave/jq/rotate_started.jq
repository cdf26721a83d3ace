# Says whether the pod that follows the pod $old is ready. If the node was
# "idle" before, the pod only has to run.
# Variables: old was

any(.items[] | select(.metadata.name != $old).status.containerStatuses[]?;
.name == "weave" and (.ready or ($was == "idle" and .started)))
