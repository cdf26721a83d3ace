#!/usr/bin/env python3
"""Copies the daemon's tables, as daemon_tables.c prints them, into other files.

    from_daemon.py [--check] BUILD

"make manual" runs this. With --check it only names the files that are outdated.
"""
import json
import pathlib
import re
import subprocess
import sys
import textwrap

SOURCE = pathlib.Path(__file__).resolve().parents[2]
PLUGIN = "etc/kubernetes/kubectl-weave/generated"
LIVES = {
    "stays": "outlives the daemon",
    "stays-protected": "outlives the daemon; protected from Linux 6.9 on",
    "until-stop": "ends with the daemon, unless that crashes; protected from Linux 6.9 on",
    "until-exit": "ends with the daemon; protected; exists from Linux 5.13 on",
}


def lines(items):
    return "".join(f"{item}\n" for item in items)


def between(text, begin, end, new):
    """Returns the text with "new" in place of what is between two marks."""
    start = text.index(begin) + len(begin)
    return text[:start] + new + text[text.index(end, start):]


def chart_tables(tables, _):
    """What both the chart and "kubectl weave" need."""
    return json.dumps({
        # the settings that an update must not lose, with their defaults
        "vital": {setting["name"]: setting["default"] for setting in tables["settings"] if setting["vital"]},
        # the labels of Linux nodes that cannot run weaved
        "virtualNodes": tables["labels"]["virtualNodes"],
        # the labels that differ between the pods of one workload
        "volatileLabels": tables["labels"]["volatile"],
        # the labels that name a workload
        "nameLabels": tables["labels"]["name"],
        # the verdicts of policies by which a connection is refused
        "refusing": [verdict["word"] for verdict in tables["verdicts"] if verdict["refuses"]],
        # how far a word may be from the one that is suggested for it
        "typos": tables["typos"],
    }, indent=2) + "\n"


def chart_schema(tables, old):
    names = ", ".join(sorted(json.dumps(setting["name"]) for setting in tables["settings"]))
    rows = textwrap.wrap(names, 71, break_on_hyphens=False)
    return between(old, '"propertyNames": {"enum": [\n', "      ]},", lines(8 * " " + row for row in rows))


def plugin_causes(tables, _):
    return lines(f"CAUSE_{cause['name']} {cause['number']}" for cause in tables["causes"])


def plugin_commands(tables, _):
    return lines(tables["commands"])


def plugin_tables(tables, _):
    sentences = ",\n".join(f'"{cause["number"]}": {json.dumps([cause["wrong"], cause["advice"]])}'
                           for cause in tables["causes"] if cause.get("finder") == "BY_PLUGIN")
    passwords = [cause["number"] for cause in tables["causes"] if cause.get("topic") == "PASSWORD"]
    return lines([f"def sentences: {{\n{sentences}}};",
                  f"def password_causes: {passwords};",
                  f"def daemon_tables: {chart_tables(tables, None).strip()};"])


def nft_name(table, bridge):
    return f"{table['family']} {table['prefix']}{bridge}{table['suffix']}"


def package_purge(tables, old):
    return between(old, "writes the rest of this function.\n", "} 2>/dev/null",
                   lines(f'\tnft "delete table {nft_name(table, "$bridge")}"' for table in tables["nftables"]))


def install_page(tables, old):
    rows = lines(f"| `{nft_name(table, 'weave')}` | {table['purpose']} | {LIVES[table['life']]} |"
                 for table in tables["nftables"])
    names = " \\\n".join(f'        "{nft_name(table, "$bridge")}"' for table in tables["nftables"])
    command = lines(["    for table in \\", names, "    do",
                     '        if nft list tables | grep -qxF "table $table"; then nft "delete table $table"; fi',
                     "    done"])
    new = between(old, "| table | purpose | life |\n|---|---|---|\n", "\n#", rows)
    return between(new, "    bridge=weave\n", "\n#", command)


def unknown_deletions(tables):
    """Yields a complaint for each table that a page deletes, and weaved does not make."""
    known = [nft_name(table, "weave") for table in tables["nftables"]]
    for page in sorted(SOURCE.glob("docs/*/*.md")):
        for name in re.findall(r"nft delete table (\w+ weaved-[\w-]+)", page.read_text()):
            if name not in known:
                yield f"{page.relative_to(SOURCE)}: weaved has no table {name}"


# Each function gets the tables and the file's present text, and returns its new text.
FILES = {
    "docs/reference/install.md": install_page,
    "etc/debian/postrm": package_purge,
    "etc/helm/weaved/files/daemon.json": chart_tables,
    "etc/helm/weaved/values.schema.json": chart_schema,
    f"{PLUGIN}/causes": plugin_causes,
    f"{PLUGIN}/commands": plugin_commands,
    f"{PLUGIN}/tables.jq": plugin_tables,
}


def main():
    tables = json.loads(subprocess.check_output(f"{sys.argv[-1]}/regress/manual/daemon_tables"))
    problems = list(unknown_deletions(tables))
    for name, renew in FILES.items():
        old = (SOURCE / name).read_text()
        new = renew(tables, old)
        if new == old:
            continue
        if sys.argv[1] == "--check":
            problems.append(f'{name} is outdated; run "make generated"')
        else:
            (SOURCE / name).write_text(new)
    sys.exit("\n".join(problems) or None)


main()
