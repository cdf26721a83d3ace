#!/usr/bin/env python3
"""Breaks conditions of the product one at a time, and lists those that no test notices.

    mutants.py BUILD

SINCE    takes the conditions that have changed since this commit
FILES    takes all conditions of these files instead
N, SEED  how many mutants are drawn, and how
ONLY     kyua filters for the tests; SLOW=yes adds the cases beyond regress/quick

A condition is that of an "if", or one operand of && or || there or in a "return".
A mutant either disables it, as if it were not written, or inverts it.

1. A copy of the tree is built once, with all these conditions switchable (runtime.c).
2. Each case runs unchanged, and records which values the conditions have had. This
   is kept until the product or the case's program changes.
3. Each mutant runs only with cases in which it would make a difference, the most
   promising first, until one fails twice or hangs, or BUDGET is used up.
"""
import collections
import concurrent.futures
import glob
import hashlib
import json
import os
import random
import re
import shutil
import subprocess
import sys
import time

FIRST_MUTANT = 1 << 20
FALSE, TRUE, INVERTED = range(3)
BUDGET = 300  # s that the cases of one mutant may take when they pass
PRODUCT = ["common", "weaved", "weavectl", "weave-net"]
OTHER_TEXT = re.compile(
    r'/\*.*?\*/|"(?:\\.|[^"\\])*"|\'(?:\\.|[^\'\\])*\'|^#(?:\\\n|[^\n])*', re.S | re.M)

top = os.path.realpath(os.path.dirname(__file__) + "/../..")
build = os.path.realpath(sys.argv[1])
work = build + "/mutants"
tree, hits = work + "/tree", work + "/hits"


def option(name, default=""):
    return os.environ.get(name) or default


def output(*command):
    return subprocess.check_output(command, cwd=top, text=True)


def read(path):
    with open(path) as file:
        return file.read()


def digest(*texts):
    return hashlib.sha256("\0".join(texts).encode()).hexdigest()


def changed_lines(path, since):
    blame = output("git", "blame", "-s", "--ignore-revs-file", ".git-blame-ignore-revs",
                   "--contents", path, "^" + since, "--", path)
    return {i + 1 for i, line in enumerate(blame.splitlines()) if line[0] != "^"}


def operands(code, start, end, neutral=FALSE):
    """Yields start and end of each operand, and the value that disables it."""
    while code[start].isspace():
        start += 1
    while code[end - 1].isspace():
        end -= 1
    depth, cuts, enclosed = 0, {"||": [], "&&": [], "?": [], ",": []}, code[start] == "("
    for token in re.finditer(r"[][(){}?,]|\|\||&&", code[start:end]):
        depth += (token[0] in "([{") - (token[0] in ")]}")
        if depth == 0 and token[0] in cuts:
            cuts[token[0]].append(start + token.start())
        if depth == 0 and start + token.end() < end:
            enclosed = False
    operator = "||" if cuts["||"] else "&&"
    if enclosed and code[end - 1] == ")":
        yield from operands(code, start + 1, end - 1, neutral)
    elif cuts["?"] or cuts[","] or not cuts[operator]:
        yield start, end, neutral
    else:
        for a, b in zip([start - 2] + cuts[operator], cuts[operator] + [end]):
            yield from operands(code, a + 2, b, FALSE if operator == "||" else TRUE)


def conditions(text):
    code = OTHER_TEXT.sub(lambda m: (" " if m[0][0] in "/#" else "_") * len(m[0]), text)
    for found in re.finditer(r"\bif \(|\breturn ", code):
        end, depth = found.end(), 1
        if found[0] == "return ":
            parts = list(operands(code, end, code.index(";", end)))
            yield from parts if len(parts) > 1 else []
            continue
        while depth > 0:
            depth += (code[end] == "(") - (code[end] == ")")
            end += 1
        yield from operands(code, found.end(), end - 1)


def copy_tree():
    """Returns the conditions as (file, line, text, neutral), and a hash of the product."""
    chosen, found, product = option("FILES").split(), [], []
    paths = output("git", "ls-files", "-co", "--exclude-standard").splitlines()
    for path in sorted(p for p in paths if re.search(r"\.(c|h|mk|awk|sh|jq)$|^Makefile$", p)):
        if not os.path.isfile(f"{top}/{path}"):
            continue
        text = read(f"{top}/{path}")
        ours = path.split("/")[0] in PRODUCT
        if ours and path.endswith(".c") and "/bpf/" not in path and (not chosen or path in chosen):
            lines = None if chosen else changed_lines(path, option("SINCE"))
            for start, end, neutral in reversed(list(conditions(text))):
                line = text.count("\n", 0, start) + 1
                if chosen or line in lines:
                    found.append((path, line, " ".join(text[start:end].split()), neutral))
                    text = f"{text[:start]}mutant({len(found) - 1}, {text[start:end]}){text[end:]}"
        if ours:
            product.append(text)
        write_copy(path, text)
    for path in glob.glob("**/*.c", root_dir=tree, recursive=True):
        if not os.path.exists(f"{top}/{path}"):
            os.remove(f"{tree}/{path}")
    return found, digest(*product)


def write_copy(path, text):
    """Writes a file of the copy, unless make has compiled this text already."""
    if not os.path.exists(f"{tree}/{path}") or read(f"{tree}/{path}") != text:
        os.makedirs(os.path.dirname(f"{tree}/{path}"), exist_ok=True)
        with open(f"{tree}/{path}", "w") as file:
            file.write(text)
        shutil.copymode(f"{top}/{path}", f"{tree}/{path}")


def build_tree():
    subprocess.check_call(["cc", "-O2", "-fPIE", "-I.", f'-DHITS="{hits}"', "-c",
                           "regress/mutants/runtime.c", "-o", "runtime.o"], cwd=tree)
    subprocess.check_call(
        ["regress/run/progress.sh", "building", "files", "make", f"-j{os.cpu_count()}", "BUILD=build",
         "CFLAGS=", "WARN=-w", "CPPFLAGS=-include regress/mutants/runtime.h", "mutable"],
        cwd=tree, env=dict(os.environ, MAKEFLAGS="", OPT="-O1",
                           LDFLAGS="runtime.o -Wl,--wrap=landlock_enforce"))
    for release in glob.glob(build + "/[0-9a-f]*/build"):
        link = f"{tree}/build/{release.split('/')[-2]}"
        if not os.path.lexists(link):
            os.symlink(os.path.dirname(release), link)


def kyua(verb, *arguments):
    return ["kyua", "--config=none", "--logfile=/dev/null", verb,
            f"--kyuafile={top}/regress/Kyuafile", f"--build-root={tree}/build/regress", *arguments]


def list_cases():
    quick = output("sed", "/^#/d; /^$/d", top + "/regress/quick").splitlines()
    cases = output(*kyua("list", *option("ONLY", "privsep net interop setup fuzz unit").split())).split()
    return [c for c in cases if option("SLOW") or re.fullmatch("|".join(quick), c)]


def passes(case, selector, seconds):
    with subprocess.Popen(
            ["prlimit", f"--locks={selector}:", *kyua("debug", case)],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            env=dict(os.environ, HOME=work, WEAVED_SRCDIR=top, WEAVED_BUILDDIR=tree + "/build",
                     PATH=os.environ["PATH"] + ":/usr/sbin:/sbin")) as run:
        try:
            return run.wait(seconds) == 0
        except subprocess.TimeoutExpired:
            run.terminate()
            return False


def record(number, case, count, product):
    """Returns how long the case takes, and the bytes that runtime.c has set."""
    sources = glob.glob(f"{top}/regress/{case.split(':')[0]}.*")
    saved = f"{work}/records/{digest(case, product, *map(read, sources))}"
    if not os.path.exists(saved):
        path, begun = f"{hits}/{number}", time.monotonic()
        with open(path, "wb") as file:
            os.fchmod(file.fileno(), 0o666)
            file.truncate(2 * count)
        if not passes(case, number, 600):
            print(f"{case} fails without a mutant, and is left out", flush=True)
            return 0, set()
        with open(path, "rb") as file, open(saved, "w") as out:
            json.dump([time.monotonic() - begun, [i for i, b in enumerate(file.read()) if b]], out)
    seconds, indexes = json.loads(read(saved))
    return seconds, set(indexes)


def most_promising_first(cases, path, found, records):
    """A case is promising if it is quick, is named like the file, and gives the
    file's conditions values that few other cases give them."""
    words = set(re.split(r"[/_]", path[:-2])) - {"weaved"}
    in_file = {i for i in range(2 * len(found)) if found[i // 2][0] == path}
    users = collections.Counter(i for case in cases for i in records[case][1] & in_file)

    def promise(case):
        seconds, values = records[case]
        rarity = sum(1 / users[i] for i in values & in_file)
        return rarity * (1 + len(words & set(re.split(r"[/_:]", case)))) / seconds

    return sorted(cases, key=promise, reverse=True)


def survives(number, change, found, records):
    """Returns None if a test notices the mutant, and otherwise why none does."""
    wanted = {2 * number + value for value in (FALSE, TRUE) if value != change}
    cases = most_promising_first([case for case in records if wanted & records[case][1]],
                                 found[number][0], found, records)
    spent = 0
    for tried, case in enumerate(cases):
        seconds = records[case][0]
        if spent > BUDGET:
            return f"{tried} of {len(cases)} cases tried"
        spent += seconds
        selector = FIRST_MUTANT + 3 * number + change
        if not any(passes(case, selector, 2 * seconds + 15) for _ in range(2)):
            return None
    return f"{len(cases)} cases tried" if cases else "no case gets there"


def main():
    for directory in (tree, hits, work + "/records"):
        os.makedirs(directory, exist_ok=True)
    found, product = copy_tree()
    if not found:
        sys.exit("no condition has changed")
    build_tree()
    draw = random.Random(int(option("SEED", "1")))
    mutants = [(number, draw.choice([found[number][3], INVERTED]))
               for number in sorted(draw.sample(range(len(found)), min(len(found), int(option("N", "20")))))]
    cases, noticed = list_cases(), 0
    print(f"{len(mutants)} of {len(found)} conditions, {len(cases)} cases", flush=True)
    with concurrent.futures.ThreadPoolExecutor(5 * os.cpu_count()) as pool:
        records = dict(zip(cases, pool.map(
            lambda i: record(i, cases[i], len(found), product), range(len(cases)))))
        for (number, change), why in zip(mutants, pool.map(
                lambda m: survives(*m, found, records), mutants)):
            path, line, text, _ = found[number]
            noticed += why is None
            if why is not None:
                print(f"{path}:{line}: {('always false', 'always true', 'inverted')[change]}: "
                      f"{text} ({why})", flush=True)
    print(f"{noticed} of {len(mutants)} mutants noticed ({100 * noticed // len(mutants)} %)")


main()
