#!/bin/sh
# Prints the patterns of the slow cases: the lines of regress/slow, and one for
# the cases of each release but the last.
cd "$(dirname "$0")/.." || exit 2
grep -v '^#\|^$' slow
grep -soE '\b[0-9a-f]{7,8}\b' lib/hosts/releases.h | sed '$d; s/^/.*_/'
