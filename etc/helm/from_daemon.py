#!/usr/bin/env python3
"""Prints files/daemon.json of the chart, for "make generated".

That file has the tables of the daemon's source that the chart and "kubectl
weave" need, too:

    vital          the settings that an update must not lose, with their defaults
    virtualNodes   the labels of Linux nodes that cannot run weaved
    volatileLabels the labels that differ between the pods of one workload
    nameLabels     the labels that name a workload
    refusing       the verdicts of policies by which a connection is refused
    typos          how far a word may be from the one that is suggested for it
"""
import json
import pathlib
import re

SOURCE = pathlib.Path(__file__).resolve().parents[2]


def array(path, name):
    """Returns the text between the braces of a C array's definition."""
    return re.search(rf"\b{name}\[\w*\][^=]*= \{{(.*?)\}};", (SOURCE / path).read_text(), re.S)[1]


def constant(path, name):
    return int(re.search(rf"#define {name} (\d+)", (SOURCE / path).read_text())[1])


def strings(text):
    return re.findall(r'"([^"]*)"', text)


def default(key):
    found = re.search(r'\.fallback = "([^"]*)"', key)
    return found[1] if found else ""


keys = array("weaved/parent/conf/key.c", "conf_keys").split("\n    {")
virtual = strings(array("weaved/kube/core/node_parse.c", "virtual"))
print(json.dumps({
    "vital": {strings(key)[0]: default(key) for key in keys if ".vital = true" in key},
    "virtualNodes": [{"key": key, "value": value} for key, value in zip(virtual[::2], virtual[1::2])],
    "volatileLabels": strings(array("weaved/kube/flows/workload.c", "volatile_labels")),
    "nameLabels": strings(array("weaved/kube/flows/workload.c", "name_labels")),
    "refusing": re.findall(r'\{"([a-z-]+)",\s*"refused', array("common/output/policy.c", "verdicts")),
    "typos": {"most": constant("common/output/spelling.h", "SPELLING_TYPOS_MAX"),
              "lettersForEach": constant("common/output/spelling.h", "SPELLING_LETTERS_PER_TYPO")},
}, indent=2))
