"""Follows the advice for the move from Flannel from every state of three nodes.

    move_model.py PATH/move_steps.jq

That file explains the facts. This one says when each action can work, and what it does.
"""
import collections
import functools
import itertools
import json
import subprocess
import sys

EITHER = (False, True)
NETWORKS = ("flannel", "weave", "other")
FACTS = dict(ready=EITHER, cordoned=EITHER, drained=EITHER, labelled=EITHER, linked=EITHER,
             chosen=NETWORKS, given=NETWORKS, old_pods=("none", "delete", "reboot"),
             cleanup=("pending", "done", "reboot"))
Node = collections.namedtuple("Node", FACTS)
Move = collections.namedtuple("Move", "step flannel")
NODES = [Node(*values) for values in itertools.product(*FACTS.values())]
MOVES = [Move(step, flannel) for step in ("true", "finish") for flannel in ("pods", None)]
# More actions than this on one node are a loop.
PATIENCE = 20


def ask(function, move, inputs):
    with open(sys.argv[1], encoding="utf-8") as file:
        program = f"{file.read()} map({function}({json.dumps(move._asdict())}))"
    return json.loads(subprocess.check_output(["jq", "-c", program], input=json.dumps(inputs).encode()))


@functools.cache
def actions(move):
    return dict(zip(NODES, ask("node_action", move, [node._asdict() for node in NODES])))


def on_weaved(node):
    return node.chosen == node.given == "weave" and node.old_pods == "none"


def is_cleaning(move):
    return move == ("finish", None)


def can_work(move, node, action):
    empty = node.cordoned and node.drained
    follows_label = move.step == "true"
    stays_on_weaved = node.chosen == node.given == "weave" and (node.labelled == node.linked or not follows_label)
    needs_reboot = node.old_pods == "reboot" or is_cleaning(move) and node.cleanup == "reboot"
    if not node.ready:
        return action == "await_node"
    return {
        "clear_file": "other" in (node.chosen, node.given) or node.linked and node.chosen == "flannel",
        "resume": not follows_label and node.chosen == "flannel",
        "await_link": follows_label and node.labelled != node.linked,
        "restart_multus": node.given != node.chosen,
        "drain": not empty and (needs_reboot or not on_weaved(node)),
        "label": empty and follows_label and not node.labelled,
        "delete_pods": empty and stays_on_weaved and node.old_pods == "delete",
        "reboot": empty and stays_on_weaved and needs_reboot,
        "uncordon": node.cordoned and stays_on_weaved and on_weaved(node),
        "await_cleanup": is_cleaning(move) and on_weaved(node) and node.cleanup == "pending",
        None: stays_on_weaved and on_weaved(node) and not node.cordoned and
        (node.cleanup == "done" or not is_cleaning(move)),
    }[action]


def outcomes(node, action):
    """Returns what the node may look like afterwards, with and without Multus and DaemonSets."""
    linked = "weave" if node.linked else "flannel"
    labelled = "weave" if node.labelled else "flannel"
    changes = {
        "await_node": [dict(ready=True)],
        "clear_file": [dict(chosen=linked, given=linked)],
        "await_link": [dict(linked=node.labelled, chosen=labelled, given=given) for given in (labelled, node.given)],
        "restart_multus": [dict(given=node.chosen, ready=False)],
        "drain": [dict(cordoned=True, drained=True, old_pods=pods) for pods in FACTS["old_pods"]],
        "label": [dict(labelled=True)],
        "delete_pods": [dict(old_pods="none")],
        "reboot": [dict(old_pods="none", cleanup="pending", ready=False)],
        "uncordon": [dict(cordoned=False, drained=False)],
        "await_cleanup": [dict(cleanup="done")],
    }[action]
    return [node._replace(**change) for change in changes]


@functools.cache
def check_node(move, node, taken=0):
    """Each action can work, and they lead to an end."""
    action = actions(move)[node]
    assert can_work(move, node, action), f"{action} cannot work for {node} in {move}"
    assert taken < PATIENCE, f"no end for {node} in {move}"
    if action == "resume":
        check_node(move._replace(step="true"), node, taken + 1)
    elif action is not None:
        for later in outcomes(node, action):
            check_node(move, later, taken + 1)


def check_step(move, nodes, step):
    """The step takes no second node out, and brings the end nearer."""
    if all(node["action"] is None for node in nodes):
        return step == {"action": "delete_flannel" if move.flannel else "end" if is_cleaning(move) else "finish"}
    own = nodes[step["node"]]
    others = [node for node in nodes if node is not own]
    another_is_down = any(node["action"] == "await_node" for node in others)
    another_is_cordoned = any(node["cordoned"] for node in others)
    if step["action"] != own["action"]:
        # The only step back. It cannot repeat, because no advice cordons a second node.
        return (step["action"], own["action"]) == ("uncordon", "drain") and own["cordoned"] and another_is_cordoned
    if step["action"] == "drain":
        return not another_is_down and not another_is_cordoned
    if step["action"] == "reboot":
        return not another_is_down
    return step["action"] is not None


def check_clusters(move):
    """next_step sees only the cordon and the action, so these stand for all triples of NODES."""
    kinds = {(node.cordoned, action) for node, action in actions(move).items()}
    clusters = [[dict(node=i, cordoned=cordoned, action=action) for i, (cordoned, action) in enumerate(triple)]
                for triple in itertools.product(kinds, repeat=3)]
    for nodes, step in zip(clusters, ask("next_step", move, clusters), strict=True):
        assert check_step(move, nodes, step), f"{step} is wrong for {nodes} in {move}"


def main():
    for move in MOVES:
        for node in NODES:
            check_node(move, node)
        check_clusters(move)


main()
