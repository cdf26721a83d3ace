#!/bin/sh
# Fails if folders of the product call each other in a circle, by the symbols of
# the objects in BUILD. A call through a function pointer does not count.
#
#   layers.sh BUILD
set -eu

build=$(realpath "$1")
cd "$(dirname "$0")/../.."
# BUILD may still have the objects of moved sources.
objects=$(find common weaved weavectl weave-net -name '*.c' \
    -not -path 'weaved/bpf/*' | sed 's/c$/o/')
cd "$build/obj"
# shellcheck disable=SC2086 # a list of files
symbols=$(nm -A -g -P $objects)

# Prints "CALLER CALLEE" for each symbol that a folder uses.
calls() {
	echo "$symbols" | awk '
	{ sub(/\/[^\/]*$/, "", $1) }
	$3 == "U" { uses[$1, $2] }
	$3 != "U" { home[$2] = $1 }
	END {
		for (use in uses) {
			split(use, part, SUBSEP)
			if (part[2] in home)
				print part[1], home[part[2]]
		}
	}'
}

calls | sort -u | tsort >/dev/null || {
	echo "these folders call each other in a circle; see docs/internals/architecture.md"
	exit 1
}
