#!/bin/sh
# Runs targets of make one after the other, also after a failure. Says first which
# will run, and lists their results and times at the end. Succeeds only if all have
# passed. With PLAN=yes it runs none.
#
#   all.sh LOGS TARGET[:VARIABLE]...
#
# Each target goes through once.sh. It cannot run if its variable is empty, or if
# it ends with a line that begins with "missing ". LOGS gets the
# output of each.
set -u

logs=$1 passed=0 failed=0 skipped=0 results='' due=''
shift
mkdir -p "$logs" || exit 2

record() {		# result, time, reason
	case $1 in
	passed) passed=$((passed + 1)) ;;
	FAILED) failed=$((failed + 1)) ;;
	*) skipped=$((skipped + 1)) ;;
	esac
	results="$results$(printf '%-13s %8s  %s%s' "$1" "$2" "$target" "${3:+: $3}")
"
}

plan() {		# TARGET[:VARIABLE]
	target=${1%:*} variable=${1#*:}
	if [ "$1" != "$target" ] && [ -z "$(printenv "$variable")" ]; then
		echo "$target: cannot run without $variable"
		record 'could not run' - "set $variable"
		return
	fi
	said=$(make --no-print-directory PLAN=yes "$target" 2>&1)
	echo "$said"
	case $said in
	*'passed with the same inputs'*) record passed earlier ;;
	*) due="$due $target" ;;
	esac
}

run() {
	log=$logs/$target.log began=$(date +%s)
	echo "$(date +%R) $target, with its output in $log"
	make --no-print-directory "$target" >"$log" 2>&1 </dev/null
	status=$?
	took=$(date -u -d "@$(($(date +%s) - began))" +%T)
	if why=$(tail -n 5 "$log" | grep -m 1 '^missing '); then
		record 'could not run' "$took" "$why"
	elif [ $status = 0 ]; then
		record passed "$took"
	else
		record FAILED "$took" "see $log"
	fi
}

for item; do
	plan "$item"
done
[ -z "${PLAN:-}" ] || exit 0
for target in $due; do
	run
done
echo "$results$passed passed, $failed failed, $skipped skipped"
[ $((failed + skipped)) = 0 ]
