#!/usr/bin/env python3
"""Prints docs/findings.md from common/cause_table.h, for "make manual"."""
import pathlib
import re

TEXT = r'((?:"(?:[^"\\]|\\.)*"\s*)+)'
ROW = rf"^FINDING\((\d+),\s*\w+,\s*(\w+),\s*BY_(\w+),\s*\w+,\s*{TEXT},\s*{TEXT}\)"


def plain(literals):
    text = "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', literals))
    return text.replace('\\"', '"').replace("%s", "…").replace("|", "\\|")


table = (pathlib.Path(__file__).resolve().parents[2] / "common/cause_table.h").read_text()
rows = re.findall(ROW, table, re.M)
assert len(rows) == table.count("\nFINDING("), "a row has an unknown form"
print("""# Findings by number

<!-- "make manual" writes this page; see regress/manual/findings_page.py. -->

All [warnings and notes](warnings.md), by the number that `weavectl -j status` and the metric `weaved_findings` give.
Those from "client" follow from the rest of the status; the others come from a process of the daemon, which logs them.

| number | severity | from | says | advice |
|--:|---|---|---|---|""")
for number, severity, finder, text, advice in rows:
    print(f"| {number} | {severity.lower()} | {finder.lower()} | {plain(text)} | {plain(advice)} |")
