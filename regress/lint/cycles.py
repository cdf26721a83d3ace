#!/usr/bin/env python3
"""Fails unless the files that call each other in a circle are those in "cycles".

    cycles.py BUILD

A file in such a cycle cannot be read or tested alone. The calls are taken from
the symbols of the objects in BUILD.
"""
import collections
import pathlib
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]


def read_calls(build):
    """Returns for each source file, without its ending, the files that it calls."""
    objects = [str(path.relative_to(ROOT).with_suffix(".o"))
               for folder in ("common", "weaved", "weavectl", "weave-net")
               for path in (ROOT / folder).rglob("*.c") if path.parent.name != "bpf"]
    listing = subprocess.check_output(["nm", "-A", "-g", "-P", *objects], cwd=f"{build}/obj", text=True)
    symbols = [line.replace(".o:", "", 1).split()[:3] for line in listing.splitlines()]
    home = {symbol: file for file, symbol, kind in symbols if kind != "U"}
    calls = collections.defaultdict(set)
    for file, symbol, kind in symbols:
        if kind == "U" and symbol in home:
            calls[file].add(home[symbol])
    return calls


def reached_from(start, calls):
    reached, pending = set(), [start]
    while pending:
        new = calls.get(pending.pop(), set()) - reached
        reached |= new
        pending += new
    return reached


def describe(cycle):
    """A cycle stays in one folder; layers.sh sees to that."""
    paths = sorted(map(pathlib.Path, cycle))
    return f"{paths[0].parent}: {' '.join(path.name for path in paths)}"


calls = read_calls(sys.argv[1])
reached = {file: reached_from(file, calls) for file in calls}
found = {describe(other for other in reached[file] if file in reached.get(other, ()))
         for file in calls if file in reached[file]}
listed = {line for line in (HERE / "cycles").read_text().splitlines() if not line.startswith("#")}
for cycle in sorted(found - listed):
    print(f"these files call each other in a circle: {cycle}")
for cycle in sorted(listed - found):
    print(f"regress/lint/cycles has another list: {cycle}")
if found != listed:
    sys.exit("move functions if a cycle has grown; update regress/lint/cycles if it has shrunk")
