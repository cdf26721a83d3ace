#!/bin/bash
# Runs make or kyua, and replaces their line for each file or passed case by a
# count: one line on a terminal, else a line every 20 s. V=1 shows everything.
#
#   progress.sh LABEL UNIT COMMAND...
set -uo pipefail

label=$1 unit=$2
shift 2
[ -z "${V:-}" ] || exec "$@"

filter() {
	local count=0 shown=-17 erase='' line
	[ ! -t 1 ] || erase=$'\r\e[K'
	while IFS= read -r line || [ -n "$line" ]; do
		case $line in
		'  CC  '* | '  LINK  '* | '  TIDY  '* | '  BPF  '* | '  JOIN  '*) ;;
		*'  ->  passed'* | *'  ->  skipped'*) ;;
		*'  ->  '*) echo "$erase$line" ;;
		'' | 'Results '* | [0-9]*/*' passed ('*) continue ;;
		*) echo "$erase$line"; continue ;;
		esac
		count=$((count + 1))
		if [ -n "$erase" ]; then
			printf %s "$erase$label: $count $unit"
		elif [ $((SECONDS - shown)) -ge 20 ]; then
			echo "$label: $count $unit"
			shown=$SECONDS
		fi
	done
	[ $count = 0 ] || echo "$erase$label: $count $unit in $SECONDS s"
}

"$@" 2>&1 | filter
