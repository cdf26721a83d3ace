#!/usr/bin/python3
"""Runs both suites on the cluster that KUBECONFIG names.

  suites.py PROGRAMS RESULTS VERSION TRAIT...

PROGRAMS is the directory of build.sh, and VERSION that of weaved. The traits of
the cluster select parts of the file "skips". RESULTS gets the logs, the suites'
own reports, and the file "results" with a line for each test. The variable ONLY
is a regular expression that selects tests by name.
"""
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys

# Tests at a time. With more, starting a probe can take longer than the suites allow.
PROCESSES = min(3 * os.cpu_count(), 16)
# These address the Internet or a cloud's metadata, whatever another e2e.test calls them in full.
NEVER = "Internet connection|Provider:|DNS configMap"

programs, results = map(pathlib.Path, sys.argv[1:3])
version, traits = sys.argv[3], {"always", *sys.argv[4:]}
only = os.environ.get("ONLY", "")


def read_skips():
    """Returns the reason for each name that this cluster skips."""
    skips = {}
    for line in pathlib.Path(__file__).with_name("skips").read_text().splitlines():
        if heading := re.fullmatch(r"(\w[\w ,=-]*): (.*)", line):
            applies, reason = traits & set(heading[1].split(", ")), heading[2]
        elif line.startswith("\t") and applies:
            skips["[sig-network] " + line.strip()] = reason
    return skips


def run(name, command, total, marker):
    """Returns whether the command has succeeded. It prints a line with the marker for each test."""
    count = 0
    with open(results / f"{name}.log", "w", buffering=1) as log, subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as process:
        for line in process.stdout:
            log.write(line)
            if re.match(marker, line):
                count += 1
                if count % 5 == 1 or "FAILED" in line:
                    print(f"{name}: test {count} of {total}", "has failed" * ("FAILED" in line), flush=True)
            elif name == "policy" and "Error Trace:" in line:
                print(f"{name}: test {count} of {total} has failed", flush=True)
    return process.returncode == 0


def ginkgo(part, *options):
    return [programs / "bin/ginkgo", "--no-color", "--silence-skips", "--force-newlines", "--timeout=3h",
            f"--json-report={results}/{part}.json", *options, (programs / "e2e.test").resolve(), "--",
            "--provider=skeleton", "--num-nodes=3", "--disable-log-dump", "--dump-logs-on-failure=false"]


def read_report(part):
    """Returns the state of each test in Ginkgo's report."""
    tests = json.loads((results / f"{part}.json").read_text())[0]["SpecReports"]
    return {" ".join(test["ContainerHierarchyTexts"] + [test["LeafNodeText"]]).strip(): test["State"]
            for test in tests if test["LeafNodeType"] == "It"}


def kubernetes_tests():
    subprocess.run(ginkgo("list", "--dry-run"), stdout=subprocess.DEVNULL, check=True)
    return {name for name in read_report("list") if name.startswith("[sig-network]")}


def kubernetes(part, names):
    """Returns the result of each of these tests, by its name."""
    if not names:
        return {}
    focus = [f"--focus={re.escape(name)} *$" for name in names]
    succeeded = run(part, ginkgo(part, f"--procs={PROCESSES}", f"--skip={NEVER}", *focus), len(names), "•")
    states, found = read_report(part), {}
    for name in names:
        state = states.get(name, "not run")
        found[name] = state if state in ("passed", "failed") else f"failed: {state}"
    return with_exit_status(found, part, succeeded)


def policy():
    """The same for the suite of ClusterNetworkPolicy."""
    sources = "".join(file.read_text() for file in programs.glob("network-policy-api/conformance/tests/*.go"))
    names = re.findall(r'ShortName: +"(\w+)"', sources)
    wanted = [name for name in names if re.search(only, name)]
    if only and not wanted:
        return {}
    command = [programs / "bin/policy.test", "-test.v", f"-test.run=TestConformanceProfiles/^({'|'.join(wanted)})$",
               "--all-features", "--conformance-profiles=ClusterNetworkPolicy", "--organization=weaved",
               "--project=weaved", "--url=none", f"--version={version}", "--additional-info=make check-conformance"
               + (", with SCTP as a handshake on raw sockets" if "no-sctp" in traits else "")]
    # The report would count the other tests as passed.
    if wanted == names:
        command.append(f"--report-output={results}/policy-report.yaml")
    succeeded = run("policy", command, len(wanted), r"=== RUN +\w+/\w+$")
    passed = re.findall(r"--- PASS: \w+/(\w+) ", (results / "policy.log").read_text())
    found = {name: "passed" if name in passed else "failed" for name in wanted}
    return with_exit_status(found, "policy", succeeded and bool(names))


def with_exit_status(found, suite, succeeded):
    """A suite can also fail outside its tests."""
    if not succeeded and not any(result.startswith("failed") for result in found.values()):
        found[f"the suite {suite}"] = "failed"
    return found


def main():
    known, skips = kubernetes_tests(), read_skips()
    # A renamed test would run, and might wait for many minutes.
    if unknown := sorted(set(skips) - known):
        sys.exit("\n".join(["these lines of the file skips name no test:", *unknown]))
    selected = {name for name in known if re.search(only, name)}
    found = {name: f"skipped: {reason}" for name, reason in skips.items() if name in selected}
    wanted = selected - set(found)
    # These need all processors, for thousands of probes or for a least throughput.
    netpol = {name for name in wanted if "[Feature:NetworkPolicy]" in name}
    throughput = {name for name in wanted if "[Feature:Networking-Performance]" in name}
    # The others mostly wait, so they run side by side.
    with concurrent.futures.ThreadPoolExecutor() as pool:
        cluster_policies = pool.submit(policy)
        found |= kubernetes("network", wanted - netpol - throughput)
        found |= cluster_policies.result()
    found |= kubernetes("netpol", netpol)
    found |= kubernetes("throughput", throughput)
    (results / "results").write_text("".join(f"{found[name]}\t{name}\n" for name in sorted(found)))


main()
