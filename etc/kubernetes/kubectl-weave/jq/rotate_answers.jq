# Prints each node that has a pod, with the step of its rotation and its keys.
# Variables: cluster texts

include "answers";
each_node(if (printed | length) == 2 and extra.stale != null then
	{answers: true, stale: extra.stale, finished: all(printed[0][]; .Step == "before"),
	    former: any(printed[1][]; .Password == "former")}
    else {stale: true} end) | select(.pod)
