#!/bin/sh
# Checks the sources of "kubectl weave": compiles each program of jq, lints the
# scripts for pods, and sees that the file made from the sources is up to date.
set -u

cd "$(dirname "$0")/../../etc/kubernetes/kubectl-weave" || exit 2
failed=0
tables=$(cat generated/tables.jq)

# Without input, jq compiles a program but does not run it. query() in common.sh
# puts findings.jq before the program, and so does this. jq 1.7 wants an
# expression after the last function.
for file in jq/*.jq; do
	variables=$(sed -n '/^# Variables:/{s///; s/ \([a-z_]*\)/ --arg \1 x/gp;}' "$file")
	# shellcheck disable=SC2046,SC2086 # lists of words
	jq $variables "$tables$(./numbered.sh jq/lib/findings.jq \
	    $(sed -n '/"tables"/!s|^include "\(.*\)";$|jq/lib/\1.jq|p' "$file") "$file" |
	    grep -v '^include '; tail -n 1 "$file" | sed -n 's/.*;$/./p')" </dev/null || { echo "$file does not compile"; failed=1; }
done
if grep -nE '(jq|query) .*-e( |$)' ./*.sh; then
	echo "jq -e succeeds on empty input; use holds() of common.sh"
	failed=1
fi
if grep -rnE 'Number *(==|\| IN\() *[0-9]' jq; then
	echo "write a finding's name, such as CAUSE_NO_PATH, and not its number"
	failed=1
fi
./build.sh | cmp -s - ../kubectl-weave.sh || {
	echo 'etc/kubernetes/kubectl-weave.sh is outdated; run "make generated"'
	failed=1
}
shellcheck --shell=sh pod/*.sh || failed=1
exit $failed
