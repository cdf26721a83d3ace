# Functions that choose the next step of the move from Flannel. $move has "step",
# which is the chart's value fromFlannel, and "flannel", which is null once Flannel
# is gone. The facts of a node are:
#
#   ready      the node and its networks run, and it has answered
#   cordoned   it takes no new pods
#   drained    a drain would take no pod away
#   labelled   its label asks for weaved
#   linked     weave-net-move has followed that label
#   chosen     the network of its first CNI configuration: flannel, weave or other
#   given      the network that new pods get; Multus keeps the one from its start
#   old_pods   what removes Flannel's pods and their hostPorts: none, delete or reboot
#   cleanup    how far the step "finish" is: pending, done, or it needs a reboot

def has_moved: .chosen == "weave" and .given == "weave" and .old_pods == "none";

# Takes the facts of a node, and returns what it needs next, or null.
def node_action($move):
	($move.step == "finish") as $finishing |
	($finishing and $move.flannel == null) as $cleaning |
	(.old_pods == "reboot" or ($cleaning and .cleanup == "reboot")) as $needs_reboot |
	if .ready | not then "await_node"
	elif .given == "other" or .chosen == "other" or (.linked and .chosen != "weave") then "clear_file"
	# During "finish", nothing follows the label.
	elif $finishing and .chosen != "weave" then "resume"
	elif ($finishing | not) and .labelled != .linked then "await_link"
	elif .given != .chosen then "restart_multus"
	elif has_moved and ($needs_reboot | not) then
		if .cordoned then "uncordon" elif $cleaning and .cleanup != "done" then "await_cleanup" else null end
	elif .cordoned and .drained | not then "drain"
	elif .chosen != "weave" then "label"
	elif $needs_reboot then "reboot"
	else "delete_pods" end;

# Takes {node, cordoned, action} of each node, and returns the next {node, action}.
# What brings a node back comes first, so that a reboot waits for all others to be
# ready, and a drain for all others to take pods.
def next_step($move):
	def first_of(actions): first(actions as $action | .[] | select(.action == $action));
	map(select(.cordoned)) as $cordoned |
	first_of("uncordon", "resume", "clear_file", "restart_multus", "await_link", "label", "delete_pods",
	    "await_node", "reboot") //
	# Each node that is still cordoned now waits for its drain.
	($cordoned[1] | values | .action = "uncordon") //
	$cordoned[0] //
	first_of("drain", "await_cleanup") //
	{action: (if $move.flannel then "delete_flannel" elif $move.step != "finish" then "finish" else "end" end)};
