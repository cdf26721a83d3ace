#!/usr/bin/env python3
"""Prints docs/reference/findings.md, for "make manual".

The rows come from common/cause_table.h, and the prose from findings_page.txt.
After @ROWS@, that file has lines "NUMBER: when this finding shows and ends".
"""
import itertools
import pathlib
import re

NAMES = r"(?:/\*[\s*]*%s:((?:(?!\*/).)*)\*/\n)?"
TEXT = r'((?:"(?:[^"\\]|\\.)*"\s*)+)'
ROW = rf"^{NAMES}FINDING\((\d+),\s*\w+,\s*(\w+),\s*BY_(\w+),\s*\w+,\s*{TEXT},\s*{TEXT}\)"
PLUGIN_ROW = rf"^{NAMES}PLUGIN\((\d+),\s*\w+,\s*(\w+),()\s*{TEXT},\s*{TEXT}\)"


def plain(literals):
    text = "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', literals))
    return text.replace('\\"', '"').replace("|", "\\|")


def fill(number, cells, comment):
    names = re.split(r" ?\| ?", re.sub(r"[\s*]+", " ", comment).strip()) if comment else []
    assert len(names) == cells.count("%s"), f"finding {number} needs a name for each %s"
    return re.sub("%s", lambda _: names.pop(0), cells)


def spans(numbers):
    """Writes ascending numbers as in "1 to 3, 7, 8"."""
    words = []
    for _, pairs in itertools.groupby(enumerate(numbers), lambda pair: pair[1] - pair[0]):
        run = [str(number) for _, number in pairs]
        words += [f"{run[0]} to {run[-1]}"] if len(run) > 2 else run
    return ", ".join(words)


script = pathlib.Path(__file__).resolve()
table = (script.parents[2] / "common/cause_table.h").read_text()
plugin_rows = re.findall(PLUGIN_ROW, table, re.M | re.S)
rows = sorted(re.findall(ROW, table, re.M | re.S) + plugin_rows, key=lambda row: int(row[1]))
assert len(rows) == table.count("\nFINDING(") + table.count("\nPLUGIN("), "a row has an unknown form"
prose, remarks = script.with_suffix(".txt").read_text().split("@ROWS@\n")
when = dict(line.split(": ", 1) for line in remarks.splitlines())

prose = prose.replace("@PLUGIN@", spans(int(row[1]) for row in plugin_rows))
print(prose.replace("@CLIENT@", spans(int(row[1]) for row in rows if row[3] == "CLIENT")), end="")
first_with, details = {}, []
for comment, number, severity, _, text, advice in rows:
    says, advice = fill(number, f"{plain(text)}\n{plain(advice)}", comment).split("\n")
    if len(advice.split()) > 5 and first_with.setdefault(advice, number) != number:
        advice = f"as for {first_with[advice]}"
    label = number
    if number in when:
        label = f"[{number}](#when-a-finding-shows-and-ends)"
        details.append(f"* **{number}**, *{says}*. {when.pop(number)}")
    print(f"| {label}{' (note)' if severity == 'NOTE' else ''} | {says} | {advice} |")
assert not when, f"there are no findings {list(when)}"
print("\n## When a finding shows and ends\n", *details, sep="\n")
