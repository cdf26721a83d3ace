#!/usr/bin/env python3
"""Prints docs/findings.md from common/cause_table.h, for "make manual"."""
import pathlib
import re

NAMES = r"(?:/\*[\s*]*%s:((?:(?!\*/).)*)\*/\n)?"
TEXT = r'((?:"(?:[^"\\]|\\.)*"\s*)+)'
ROW = rf"^{NAMES}FINDING\((\d+),\s*\w+,\s*(\w+),\s*BY_(\w+),\s*\w+,\s*{TEXT},\s*{TEXT}\)"


def plain(literals):
    text = "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', literals))
    return text.replace('\\"', '"').replace("|", "\\|")


def fill(number, cells, comment):
    names = re.split(r" ?\| ?", re.sub(r"[\s*]+", " ", comment).strip()) if comment else []
    assert len(names) == cells.count("%s"), f"finding {number} needs a name for each %s"
    return re.sub("%s", lambda _: names.pop(0), cells)


table = (pathlib.Path(__file__).resolve().parents[2] / "common/cause_table.h").read_text()
rows = re.findall(ROW, table, re.M | re.S)
assert len(rows) == table.count("\nFINDING("), "a row has an unknown form"
print("""# Findings by number

<!-- "make manual" writes this page; see regress/manual/findings_page.py. -->

All [warnings and notes](warnings.md), by the number that `weavectl -j status` and the metric `weaved_findings` give.
Those from "client" follow from the rest of the status; the others come from a process of the daemon, which logs them.
Words in capitals stand for names and numbers.

| number | severity | from | says | advice |
|--:|---|---|---|---|""")
for comment, number, severity, finder, text, advice in sorted(rows, key=lambda row: int(row[1])):
    cells = fill(number, f"{plain(text)} | {plain(advice)}", comment)
    print(f"| {number} | {severity.lower()} | {finder.lower()} | {cells} |")
