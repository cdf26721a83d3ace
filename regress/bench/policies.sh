#!/bin/sh
# Compares what network policies cost in two builds, in turns: the time of the
# first rules, of a change and of a packet, and the memory of netcfg. Both
# builds must have the program policy_size_test.
#
# usage: policies.sh BUILD OTHER-BUILD [ROUNDS]
set -eu

for _ in $(seq "${3:-5}"); do
	for build in "$1" "$2"; do
		test=$(find "$build/regress" -name policy_size_test -type f)
		WEAVED_BUILDDIR=$build "$test" -r /dev/null large_policy_sets_load 2>/dev/null |
		    sed -n "s|^policies|$build\t&|p"
	done
done | sort -s -k3,3n -k1,1
