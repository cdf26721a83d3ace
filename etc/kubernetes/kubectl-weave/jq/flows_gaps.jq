# Prints what the records lack. The exit status is 1 if they lack something.
# Variables: cluster
include "records";

(gaps[] | "incomplete: " + .), exit(if gaps == [] then 0 else 1 end)
