#!/bin/sh
# Runs targets of make one after the other, also after a failure, and lists the
# results. Succeeds only if all have passed.
#
#   all.sh LOGS TARGET[:VARIABLE]...
#
# A target cannot run if its variable is empty, or if it ends with a line that
# begins with "skipped: " or "missing ". LOGS gets the output of each.
set -u

logs=$1 passed=0 failed=0 skipped=0 results=''
shift
mkdir -p "$logs" || exit 2

record() {		# result, its reason
	results="$results$(printf '%-14s %s%s' "$1" "$target" "${2:+: $2}")
"
}

for item; do
	target=${item%:*} variable=${item#*:}
	log=$logs/$target.log
	if [ "$item" != "$target" ] && [ -z "$(printenv "$variable")" ]; then
		echo "skipped: set $variable" >"$log"
	else
		echo "$(date +%R) $target, with its output in $log"
		make --no-print-directory "$target" >"$log" 2>&1 </dev/null
	fi
	status=$?
	if why=$(tail -n 5 "$log" | grep -Em 1 '^(skipped: |missing )'); then
		record 'could not run' "${why#skipped: }"
		skipped=$((skipped + 1))
	elif [ $status = 0 ]; then
		record passed
		passed=$((passed + 1))
	else
		record FAILED "see $log"
		failed=$((failed + 1))
	fi
done
echo "$results$passed passed, $failed failed, $skipped skipped"
[ $((failed + skipped)) = 0 ]
