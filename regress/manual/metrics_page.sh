#!/bin/sh
# Prints docs/reference/metrics.md. Its tables come from the daemon's own help texts, and
# from the alerts for Prometheus. "make manual" writes the page, and "make lint"
# checks that it is current.
#
#   metrics_page.sh BUILD
# shellcheck disable=SC2016 # the backquotes are Markdown
set -eu
export LC_ALL=C

cd "$(dirname "$0")/../.."
rules=etc/prometheus/weaved.rules.yml
served=$("$1/regress/manual/all_metrics")

# A metric that only some hosts have could be missing from the sample.
grep -ohE '"weave(d|npc)?_[a-z_]*[a-z]' weaved/http/*.c | tr -d '"' |
    while read -r name; do
	echo "$served" | grep -q "^# HELP $name " && continue
	echo "regress/manual/all_metrics.c does not print $name" >&2
	exit 1
done

metrics() {
	echo "$served" | awk '
	$2 == "HELP" { name = $3; sub(/^# HELP [^ ]* /, ""); help[name] = $0; next }
	$2 == "TYPE" {
		if ($4 != (name ~ /_total$/ ? "counter" : "gauge"))
			type[name] = " (" $4 ")"
		next
	}
	{
		gsub(/="[^"]*"/, "")
		if (sub(/^[^{]*\{/, "`") && sub(/\}.*/, "`")) {
			gsub(/,/, "`, `")
			labels[name] = $0
		}
	}
	END {
		for (name in help)
			printf "| `%s`%s | %s | %s |\n", name, type[name],
			    labels[name], help[name]
	}' | tr -s ' ' | sort
}

alerts() {
	python3 - $rules <<'END'
import re, sys, yaml

def plain(text):
    text = re.sub(r"{{ \$labels\.(\w+) }}", lambda m: m[1].upper(), text)
    text = re.sub(r"}}B\b", "}} bytes", text)
    return re.sub(r"{{ \$value[^}]*}}", "N", text).replace("INSTANCE", "HOST")

for group in yaml.safe_load(open(sys.argv[1]))["groups"]:
    for rule in group["rules"]:
        notes = rule["annotations"]
        print("| `%s` | %s | %s | %s. %s |" % (rule["alert"],
            rule["labels"]["severity"], rule.get("for", "0m"),
            plain(notes["summary"]), plain(notes["description"])))
END
}

cat <<'END'
# Metrics and alerts

<!-- "make manual" writes this page; see regress/manual/metrics_page.sh. -->

This page lists all [metrics](#metrics) that weaved serves at `/metrics`, and all [alerts](#alerts) that come with it.
[Monitoring](../guides/monitoring.md#prometheus-and-grafana) tells how to switch them on. `etc/grafana/weaved.json` is a dashboard for Grafana.

## Metrics

Those that begin with `weave_` or `weavenpc_` have the names of Weave Net's metrics. Those of network policies and of the guard
appear only while the feature is on. The label `peer` is a peer ID; `weaved_peer_info` has the nickname for it.
Unless another type is given, those that end in `_total` are counters, and the rest are gauges.

| metric | labels | meaning |
|---|---|---|
END
metrics
cat <<END

## Alerts

\`$rules\` has the expressions. An alert fires when its expression has held for the time in the third column.
\`WeavedWarning\` passes on each [warning](findings.md) of a daemon, with its number as a label. The others are for what is critical, or what no daemon sees.

An update, a reboot of less than 5 minutes, a scale-down and a single restart of a process fire none. While a node is down, and for 5 minutes after one was taken
away, the warnings about absent peers do not count; \`WeavedPartialMesh\` still notices a split. It expects that each scrape job has only one mesh.
A conflict about addresses counts for 15 minutes after its warning has ended, so a single one fires. A pod over its budget for broadcasts or multicast counts for 3 minutes, so repeated bursts fire.

| alert | severity | after | meaning |
|---|---|---|---|
END
alerts
