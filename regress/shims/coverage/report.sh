#!/bin/sh
# Runs the tests of a build with counters. Prints for each folder how many
# of its lines ran, and writes the others to BUILD/unrun/FOLDER.txt.
#
#   report.sh BUILD [kyua filter...]
set -eu

cd "$(dirname "$0")/../../.."
build=$1
shift

[ $# != 0 ] || set -- privsep net interop fuzz unit
rm -rf "$build/counters" "$build/unrun"
mkdir "$build/counters" "$build/unrun"
# Tests of the sandboxes may fail, because the counters need a little more room.
# Those with ThreadSanitizer fail, because this build lacks it.
AGAIN_MAX=0 regress/run/check.sh "$build" "$@" || :

llvm-profdata merge -sparse -failure-mode=all -o "$build/all.profdata" \
    "$build"/counters/*
llvm-cov show -instr-profile="$build/all.profdata" "$build/weaved" \
    -object "$build/weavectl" -object "$build/weave-net" \
    -show-instantiations=false -ignore-filename-regex='regress/|/usr/|version.h' |
    awk -F'|' -v top="$PWD/" -v out="$build/unrun" '
	/^\/.*:$/ {
		file = substr($0, length(top) + 1)
		folder = file
		sub(/\/[^\/]*$/, "", folder)
		list = folder
		gsub(/\//, "-", list)
	}
	$1 ~ /^ *[0-9]+$/ && $2 ~ /[0-9]/ {
		lines[folder]++
		if ($2 !~ /^ *0$/)
			next
		unrun[folder]++
		text = substr($0, length($1 $2) + 3)
		print file ($1 + 0) ":" text >(out "/" list ".txt")
	}
	END {
		for (folder in lines)
			printf "%-28s %6d lines %5d not run %5.1f %% run\n",
			    folder, lines[folder], unrun[folder],
			    100 - 100 * unrun[folder] / lines[folder]
	}' | sort
echo "The lines that no test runs are in $build/unrun."
