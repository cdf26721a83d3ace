#!/usr/bin/env python3
"""Prints docs/reference/findings.md, for "make manual".

    findings_page.py BUILD

The rows come from daemon_tables.c, and the prose from findings_page.txt.
After @ROWS@, that file has lines "NUMBER: when this finding shows and ends".
"""
import itertools
import json
import pathlib
import re
import subprocess
import sys


def cells(row):
    """Returns what is wrong and the advice, with the placeholders filled in."""
    text = f"{row['wrong']}\n{row['advice']}"
    names = list(row["placeholders"])
    assert len(names) == text.count("%s"), f"finding {row['number']} needs PLACEHOLDERS() with a name for each %s"
    return re.sub("%s", lambda _: names.pop(0), text).replace("|", "\\|").split("\n")


def spans(numbers):
    """Writes ascending numbers as in "1 to 3, 7, 8"."""
    words = []
    for _, pairs in itertools.groupby(enumerate(numbers), lambda pair: pair[1] - pair[0]):
        run = [str(number) for _, number in pairs]
        words += [f"{run[0]} to {run[-1]}"] if len(run) > 2 else run
    return ", ".join(words)


causes = json.loads(subprocess.check_output(f"{sys.argv[1]}/regress/manual/daemon_tables"))["causes"]
rows = sorted((cause for cause in causes if "finder" in cause), key=lambda row: row["number"])
prose, remarks = pathlib.Path(__file__).with_suffix(".txt").read_text().split("@ROWS@\n")
when = dict(line.split(": ", 1) for line in remarks.splitlines())

for finder in "PLUGIN", "CLIENT":
    prose = prose.replace(f"@{finder}@", spans(row["number"] for row in rows if row["finder"] == f"BY_{finder}"))
print(prose, end="")
first_with, details = {}, []
for row in rows:
    number = str(row["number"])
    says, advice = cells(row)
    if len(advice.split()) > 5 and first_with.setdefault(advice, number) != number:
        advice = f"as for {first_with[advice]}"
    label = number
    if number in when:
        label = f"[{number}](#when-a-finding-shows-and-ends)"
        details.append(f"* **{number}**, *{says}*. {when.pop(number)}")
    print(f"| {label}{' (note)' if row['severity'] == 'NOTE' else ''} | {says} | {advice} |")
assert not when, f"there are no findings {list(when)}"
print("\n## When a finding shows and ends\n", *details, sep="\n")
