# Says which period the list of refusals covers.
# Variables: cluster

(map(.denied.Since // empty) | max // empty | "The list is complete since \(.)" ) +
    if all(.denied) then "." else ", for the nodes that have answered." end
